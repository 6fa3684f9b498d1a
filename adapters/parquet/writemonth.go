package parquet

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	pq "github.com/apache/arrow-go/v18/parquet"

	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// WriteMonth implements outbound.ArchiveFiles. It merges the series files of the days, which are sorted alike.
func (a *Archive) WriteMonth(
	ctx context.Context, url string, days []archive.Version, attempt string,
) (archive.Month, error) {
	store, err := a.stores.Open(url)
	if err != nil {
		return archive.Month{}, err
	}
	w := &monthWriter{store: store, manifest: monthManifest{Format: monthFormat, Days: days}}
	w.month.Version = archive.Version{Day: month(days).first(), Attempt: attempt}
	w.month.Last = days[len(days)-1].Day
	err = a.mergePieces(ctx, url, days, func(pieces []piece) error {
		if b := w.part; b != nil && b.reached(a.limits) {
			if err := w.endPart(ctx); err != nil {
				return err
			}
		}
		return w.add(pieces)
	})
	if err == nil {
		err = w.finish(ctx)
	}
	return w.month, err
}

// monthWriter stores the parts of a month one by one, and then the manifest.
type monthWriter struct {
	store    outbound.ObjectStore
	month    archive.Month
	manifest monthManifest
	part     *monthBuilder // nil between parts
}

// monthBuilder encodes the files of a monthPart in memory.
type monthBuilder struct {
	monthPart
	series, days    *table
	seriesNames     names
	keys            *texts
	present, finite *numbers[int64]
	dayNames        names
	dayTimes        *numbers[int64]
	dayRollups      rollups
	outlines        *texts
	labels          map[[3]string]daySet // by metric, key and value
	keyBytes        int
	outlineBytes    int
}

// outlineBytesMax ends a monthly part, since its writer holds the outlines of a row group in memory.
const outlineBytesMax = 16 << 20

func (b *monthBuilder) reached(l partLimits) bool {
	return int(b.series.rows) >= l.series || b.keyBytes >= l.keyBytes || b.outlineBytes >= outlineBytesMax
}

func newMonthBuilder(firstMetric string) *monthBuilder {
	required, r := pq.Repetitions.Required, newRollups()
	b := &monthBuilder{
		monthPart: monthPart{First: firstMetric}, seriesNames: newNames(), keys: &texts{name: "key"},
		present: integers("days", required), finite: integers("finite_days", required),
		dayNames: newNames(), dayTimes: timestamps("time", required), dayRollups: r, labels: map[[3]string]daySet{},
		outlines: &texts{name: outlineColumn},
	}
	b.series = newTable(b.seriesNames.metric, b.keys, b.seriesNames.tags, b.present, b.finite)
	b.days = newTable(
		b.dayNames.metric,
		b.dayNames.tags,
		b.dayTimes,
		r.count,
		r.sum,
		r.sumError,
		r.min,
		r.max,
		b.outlines,
	)
	return b
}

// add takes all pieces of the next series.
func (w *monthWriter) add(pieces []piece) error {
	name, key := pieces[0].Metric, pieces[0].Key
	series, err := metric.ParseSeriesKey(key)
	if err != nil {
		return err
	}
	if w.part == nil {
		w.part = newMonthBuilder(name)
	}
	b, tags := w.part, encodeTags(series.Tags())
	var present, finite daySet
	for _, p := range pieces {
		day := p.day()
		present |= 1 << (day - w.month.Day)
		if p.total.Count() > 0 {
			finite |= 1 << (day - w.month.Day)
		}
		b.dayNames.add(name, tags, 1)
		b.dayTimes.add(int64(day.Start()))
		b.dayRollups.add(p.total)
		b.outlines.add(p.outline, 1)
		b.outlineBytes += len(p.outline)
		if err := b.days.added(1); err != nil {
			return err
		}
	}
	w.addLabels(name, series.Tags(), present)
	b.Last = name
	b.keyBytes += len(key)
	b.seriesNames.add(name, tags, 1)
	b.keys.add(key, 1)
	b.present.add(int64(present))
	b.finite.add(int64(finite))
	return b.series.added(1)
}

func (w *monthWriter) addLabels(name string, tags metric.Tags, present daySet) {
	m := &w.manifest
	if n := len(m.Metrics); n == 0 || m.Metrics[n-1].Name != name {
		m.Metrics = append(m.Metrics, monthMetric{Name: name, TagKeys: map[string]daySet{}})
	}
	entry := &m.Metrics[len(m.Metrics)-1]
	entry.Days |= present
	for _, tag := range tags.All() {
		entry.TagKeys[tag.Key] |= present
		w.part.labels[[3]string{name, tag.Key, tag.Value}] |= present
	}
}

func (b *monthBuilder) labelsTable() (*table, error) {
	name, label, value := &texts{name: "metric", ascending: true}, &texts{name: "label"}, &texts{name: "value"}
	days := integers("days", pq.Repetitions.Required)
	t := newTable(name, label, value, days)
	ascending := func(a, b [3]string) int { return slices.Compare(a[:], b[:]) }
	for _, row := range slices.SortedFunc(maps.Keys(b.labels), ascending) {
		name.add(row[0], 1)
		label.add(row[1], 1)
		value.add(row[2], 1)
		days.add(int64(b.labels[row]))
		if err := t.added(1); err != nil {
			return nil, err
		}
	}
	return t, nil
}

// endPart stores the current part, if there is one.
func (w *monthWriter) endPart(ctx context.Context) error {
	b := w.part
	if b == nil {
		return nil
	}
	w.part = nil
	labels, err := b.labelsTable()
	if err != nil {
		return err
	}
	for _, file := range []struct {
		kind   string
		table  *table
		stored *object
	}{{"series", b.series, &b.Series}, {"labels", labels, &b.Labels}, {"days", b.days, &b.Days}} {
		content, err := file.table.finish()
		if err != nil {
			return err
		}
		name := fmt.Sprintf("%s-%05d.parquet", file.kind, len(w.manifest.Parts))
		if *file.stored, err = w.put(ctx, name, content); err != nil {
			return err
		}
	}
	w.manifest.Parts = append(w.manifest.Parts, b.monthPart)
	return nil
}

func (w *monthWriter) put(ctx context.Context, file string, content []byte) (object, error) {
	o := objectOf(w.month.Prefix()+file, content)
	w.month.Bytes += o.Bytes
	return o, o.put(ctx, w.store, content)
}

func (w *monthWriter) finish(ctx context.Context) error {
	if err := w.endPart(ctx); err != nil {
		return err
	}
	content, err := json.Marshal(w.manifest)
	if err != nil {
		return err
	}
	o, err := w.put(ctx, "manifest.json", content)
	w.month.Checksum = o.Checksum
	return err
}
