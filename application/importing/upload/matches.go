package upload

import (
	"cmp"
	"context"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/merge"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// note counts a match.
func note(m *inbound.Matches, r, other row) {
	if m.Count == 0 || cmp.Or(cmp.Compare(r.Source, m.Row.Source), cmp.Compare(r.Line, m.Row.Line)) < 0 {
		m.Row, m.Other = r, other
	}
	m.Count++
	for _, key := range changedTags(r, other) {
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

// span is the range of times of some rows, both ends included.
type span struct{ from, to metric.Timestamp }

// extend adds a time to the span with this key.
func extend[K comparable](spans map[K]span, key K, at metric.Timestamp) {
	s, known := spans[key]
	if !known {
		s = span{at, at}
	}
	spans[key] = s.with(at)
}

// noSpan has no time.
var noSpan = span{metric.TimestampMax, metric.TimestampMin}

func (s span) with(at metric.Timestamp) span { return span{min(s.from, at), max(s.to, at)} }

func (s span) has(at metric.Timestamp) bool { return s.from <= at && at <= s.to }

// eachStored visits the stored samples of a metric as rows.
func eachStored(ctx context.Context, t outbound.ImportTarget, name metric.Metric, s span, visit func(row)) error {
	var rows []merge.Row
	return t.Scan(ctx, name, s.from, s.to, func(run rawdata.Run) {
		rows = merge.AppendRows(rows[:0], 0, rawdata.ColumnOf(run.Times, run.Values))
		for _, r := range rows {
			visit(row{Identity: r.Identity, Series: run.Series, At: r.At, Value: r.Value, Source: inbound.StoredSource})
		}
	})
}
