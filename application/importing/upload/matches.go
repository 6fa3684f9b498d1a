package upload

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/raftmetrics/raftmetrics/domain/guess"
	"github.com/raftmetrics/raftmetrics/domain/merge"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// note counts a match.
func note(m *inbound.Matches, r, other row) {
	join(m, inbound.Matches{Count: 1, Row: r, Other: other, Tags: changedTags(r, other)})
}

// join adds further matches.
func join(m *inbound.Matches, more inbound.Matches) {
	if r := more.Row; m.Count == 0 || cmp.Or(cmp.Compare(r.Source, m.Row.Source), cmp.Compare(r.Line, m.Row.Line)) < 0 {
		m.Row, m.Other = r, more.Other
	}
	m.Count += more.Count
	for _, key := range more.Tags {
		if i, known := slices.BinarySearch(m.Tags, key); !known {
			m.Tags = slices.Insert(m.Tags, i, key)
		}
	}
}

// changedTags returns the keys in which two rows differ, some of them twice.
func changedTags(r, other row) (keys []string) {
	a, b := r.Series.Tags(), other.Series.Tags()
	for _, tag := range slices.Concat(a.All(), b.All()) {
		own, _ := a.Get(tag.Key)
		if others, _ := b.Get(tag.Key); own != others {
			keys = append(keys, tag.Key)
		}
	}
	return keys
}

// extend adds a time to the interval with this key.
func extend[K comparable](intervals map[K]metric.Interval, key K, at metric.Timestamp) {
	times, known := intervals[key]
	if !known {
		times = metric.NoTime
	}
	intervals[key] = times.Hull(metric.Instant(int64(at)))
}

// eachStored visits the stored samples of a metric as rows.
func eachStored(
	ctx context.Context, t outbound.ImportTarget, name metric.Metric, times metric.Interval, visit func(row),
) error {
	selection := guess.Selection{Metrics: []string{name.String()}, From: times.First(), To: times.Last()}
	return t.Scan(ctx, selection, 0, asRows(visit))
}

// asRows returns a visitor of stored values that passes their samples on as rows.
func asRows(visit func(row)) func(rawdata.Run) {
	var rows []merge.Row
	return func(run rawdata.Run) {
		rows = merge.AppendRows(rows[:0], 0, rawdata.ColumnOf(run.Times, run.Values))
		for _, r := range rows {
			visit(storedRow(run.Series, r))
		}
	}
}

func storedRow(series metric.Series, r merge.Row) row {
	return row{Identity: r.Identity, Series: series, At: r.At, Value: r.Value, Source: merge.StoredSource}
}

// selections returns one for each metric in the dictionary of a part. It covers the rows in few other series.
func (p *part) selections() (all []guess.Selection) {
	const keysMax, valueBytesMax = 4, 1000 // They become a URL.
	byName := map[string]*merge.Footprint{}
	for _, series := range p.dictionary {
		name := series.Name().String()
		byName[name] = cmp.Or(byName[name], &merge.Footprint{})
		byName[name].Add(series)
	}
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		selection := guess.Selection{Metrics: []string{name}, From: p.times.First(), To: p.times.Last()}
		own := byName[name]
		keys := slices.DeleteFunc(own.Keys(), func(key string) bool {
			return own.Values(key) == nil || len(strings.Join(own.Values(key), "")) > valueBytesMax
		})
		for _, key := range keys[:min(len(keys), keysMax)] {
			for _, value := range own.Values(key) {
				selection.Tags = append(selection.Tags, metric.Tag{Key: key, Value: value})
			}
		}
		all = append(all, selection)
	}
	return all
}
