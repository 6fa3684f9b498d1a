package parquet

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// partLimits end a part. It takes no further series once it has reached one, and a series is split when the part has
// twice the bytes or samples.
type partLimits struct {
	bytes    int // of the samples file
	samples  int64
	series   int
	keyBytes int
}

var defaultPartLimits = partLimits{bytes: 8 << 20, samples: 8 << 20, series: 8192, keyBytes: 4 << 20}

// reached reports whether b has so many times the bytes or samples of a part.
func (l partLimits) reached(b *partBuilder, factor int) bool {
	return b.samples.content.Len() >= factor*l.bytes || b.samples.rows >= int64(factor)*l.samples
}

// WriteDay implements outbound.ArchiveFiles.
func (a *Archive) WriteDay(
	ctx context.Context, url string, day archive.Day, attempt string, source outbound.SeriesSource,
) (archive.Version, bool, error) {
	w, err := a.newDayWriter(url, day, attempt)
	for err == nil {
		var series rawdata.Series
		if series, err = source.Next(ctx); errors.Is(err, io.EOF) {
			return w.finish(ctx)
		} else if err == nil {
			err = w.addSeries(ctx, &series)
		}
	}
	return archive.Version{}, false, err
}

// WriteProbe implements outbound.ArchiveFiles.
func (a *Archive) WriteProbe(ctx context.Context, url, attempt string) (archive.Version, string, error) {
	w, err := a.newDayWriter(url, archive.DayMin, attempt)
	if err != nil {
		return archive.Version{}, "", err
	}
	v, _, err := w.putManifest(ctx)
	return v, manifestObject(v).Name, err
}

// dayWriter stores the parts of a day one by one, and then the manifest.
type dayWriter struct {
	archive  *Archive
	store    outbound.ObjectStore
	version  archive.Version
	manifest manifest
	part     *partBuilder // nil between parts
	last     position     // of the last sample
	lastAt   int64
	times    []int64 // scratch
}

func (a *Archive) newDayWriter(url string, day archive.Day, attempt string) (*dayWriter, error) {
	store, err := a.stores.Open(url)
	return &dayWriter{
		archive: a, store: store, version: archive.Version{Day: day, Attempt: attempt},
		manifest: manifest{Format: format, Day: day.String()},
	}, err
}

func (w *dayWriter) addSeries(ctx context.Context, s *rawdata.Series) error {
	if s.IsDeferred() {
		return fmt.Errorf("archive %s: the series %s came without its samples", w.version.Day, s.Series.Key())
	}
	for i := range s.Columns {
		c := &s.Columns[i]
		for lo := 0; lo < c.Len(); lo += groupRows {
			hi := min(lo+groupRows, c.Len())
			w.times = slices.Grow(w.times[:0], hi-lo)
			if err := w.add(ctx, s.Series, c.Times(lo, hi, w.times), c.Values()[lo:hi]); err != nil {
				return err
			}
		}
	}
	return context.Cause(ctx)
}

// add appends samples, at least one, of the last series or a later one.
func (w *dayWriter) add(ctx context.Context, series metric.Series, times []int64, values []float64) error {
	where := position{Metric: series.Name().String(), Key: series.Key()}
	if where.before(w.last) || where == w.last && times[0] < w.lastAt || !slices.IsSorted(times) ||
		!spanOf(w.version.Day).Covers(metric.Interval{From: times[0], To: times[len(times)-1]}) {
		return fmt.Errorf("archive %s: samples of %s are out of order or of another day", w.version.Day, where.Key)
	}
	for len(times) > 0 {
		if err := w.enter(ctx, where, series.Tags(), point{times[0], values[0]}); err != nil {
			return err
		}
		n, _ := slices.BinarySearch(times, hourOf(times[0])+hourMicros)
		n = min(n, w.part.samples.room())
		if w.archive.limits.reached(w.part, 2) {
			n = 1 // the rest of a payload
		}
		if err := w.part.add(times[:n], values[:n]); err != nil {
			return err
		}
		w.lastAt, times, values = times[n-1], times[n:], values[n:]
	}
	return nil
}

// enter makes sure that there is a part whose last piece takes the next sample. Payloads are never split.
func (w *dayWriter) enter(ctx context.Context, where position, tags metric.Tags, next point) error {
	if b, limits := w.part, w.archive.limits; b != nil {
		full := limits.reached(b, 1) || len(b.pieces) >= limits.series || b.keyBytes >= limits.keyBytes
		if where == w.last && (!limits.reached(b, 2) || rawdata.RecordTime(next.at, next.value) < next.at) {
			return nil
		}
		if full {
			if err := w.endPart(ctx); err != nil {
				return err
			}
		}
	}
	if w.part == nil {
		w.part = newPartBuilder()
	}
	// The source may reuse the memory of a series.
	w.last = position{Metric: strings.Clone(where.Metric), Key: strings.Clone(where.Key)}
	return w.part.begin(w.last, tags, next.at)
}

// endPart stores the current part, if there is one.
func (w *dayWriter) endPart(ctx context.Context) error {
	b := w.part
	if b == nil {
		return nil
	}
	w.part = nil
	files, err := b.finish()
	if err != nil {
		return err
	}
	named := func(kind string, content []byte) object {
		file := fmt.Sprintf("%s-%05d.parquet", kind, len(w.manifest.Parts))
		return objectOf(objectName(w.version.Day, w.version.Attempt, file), content)
	}
	p := &part{
		First: b.pieces[0].position, Last: b.pieces[len(b.pieces)-1].position,
		Samples: named("samples", files.samples), Hours: named("hours", files.hours),
		Series: named("series", files.series),
	}
	if err := w.archive.checkEncoding(ctx, p.Samples, files.samples, b); err != nil {
		return err
	}
	for o, content := range map[object][]byte{p.Samples: files.samples, p.Hours: files.hours, p.Series: files.series} {
		if err := o.put(ctx, w.store, content); err != nil {
			return err
		}
	}
	return w.list(p, b.pieces)
}

// list adds a stored part to the manifest.
func (w *dayWriter) list(p *part, pieces []piece) error {
	m := &w.manifest
	m.Parts = append(m.Parts, p)
	for i := range pieces {
		first, last := metric.Timestamp(pieces[i].first), metric.Timestamp(pieces[i].last)
		if n := len(m.Metrics); n == 0 || m.Metrics[n-1].Name != pieces[i].Metric {
			m.Metrics = append(m.Metrics, summary{Name: pieces[i].Metric, First: first, Last: last})
		}
		s := &m.Metrics[len(m.Metrics)-1]
		s.Samples += pieces[i].samples.to - pieces[i].samples.from
		s.Finite += int64(pieces[i].total.Count())
		s.First, s.Last = min(s.First, first), max(s.Last, last)
		series, err := metric.ParseSeriesKey(pieces[i].Key)
		if err != nil {
			return err
		}
		for _, tag := range series.Tags().All() {
			if at, has := slices.BinarySearch(s.TagKeys, tag.Key); !has {
				s.TagKeys = slices.Insert(s.TagKeys, at, strings.Clone(tag.Key))
			}
		}
	}
	return nil
}

// finish stores the manifest. It reports false if the day has no samples.
func (w *dayWriter) finish(ctx context.Context) (archive.Version, bool, error) {
	if err := w.endPart(ctx); err != nil || len(w.manifest.Parts) == 0 {
		return archive.Version{}, false, err
	}
	return w.putManifest(ctx)
}

func (w *dayWriter) putManifest(ctx context.Context) (archive.Version, bool, error) {
	content, err := json.Marshal(w.manifest)
	if err != nil {
		return archive.Version{}, false, err
	}
	if len(content) > manifestBytesMax {
		return archive.Version{}, false, fmt.Errorf("archive %s: the manifest of %d metrics exceeds %d bytes",
			w.version.Day, len(w.manifest.Metrics), manifestBytesMax)
	}
	o := objectOf(manifestObject(w.version).Name, content)
	if err := o.put(ctx, w.store, content); err != nil {
		return archive.Version{}, false, err
	}
	w.version.Checksum = o.Checksum
	return w.version, true, nil
}
