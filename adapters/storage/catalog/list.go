package catalog

import (
	"context"

	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/workload"
)

// List is the immutable list of a shard's series as of one moment. It can be read while the catalog grows. The zero
// List is empty.
//
// At allocates a new metric.Series. To visit very many series use MetricOf, Name, Tags, AppendKey and CompareKeys,
// which do not allocate.
type List struct {
	content  *content
	selected *Selected // see With
}

// Parts is scratch memory for the tags of one series. The zero value is ready to use, by one goroutine.
type Parts struct {
	tags     []metric.CheckedTag
	position int // of the last series that was found in a Selected
}

// Len returns the ID that the next new series will get. All IDs in the list are lower.
func (l List) Len() int {
	if l.content == nil {
		return 0
	}
	return l.content.series.Len()
}

// Stored returns the number of series.
func (l List) Stored() int {
	if l.content == nil {
		return 0
	}
	return l.content.stored
}

// Has reports whether the list has a series.
func (l List) Has(id SeriesID) bool { return l.content != nil && l.content.series.Has(uint32(id)) }

// Each calls use for every series, ascending.
func (l List) Each(use func(id SeriesID)) {
	if l.content != nil {
		l.content.series.Each(func(id uint32, _ *entry) { use(SeriesID(id)) })
	}
}

// EachMetric calls use for every metric that has a series, ascending.
func (l List) EachMetric(use func(id MetricID, name metric.Metric)) {
	if l.content != nil {
		l.content.names.Each(func(id uint32, name *metric.Metric) { use(MetricID(id), *name) })
	}
}

// HasMetric reports whether a metric has a series in the list.
func (l List) HasMetric(id MetricID) bool {
	return l.content != nil && l.content.names.Has(uint32(id))
}

// Next returns the numbers of the next new series and metric.
func (l List) Next() (SeriesID, MetricID) {
	if l.content == nil {
		return 0, 0
	}
	return SeriesID(l.content.series.Len()), MetricID(l.content.names.Len())
}

// At returns a series of the list, and the number of its metric.
func (l List) At(id SeriesID) (metric.Series, MetricID) { return l.Series(id), l.MetricOf(id) }

// Series returns a series of the list.
func (l List) Series(id SeriesID) metric.Series {
	if l.isSelected(id) {
		return l.selected.Series(id)
	}
	c, e := l.content, l.content.series.At(uint32(id))
	tags := make([]metric.CheckedTag, 0, len(c.set(e.set)))
	return metric.UncheckedSeries(c.name(e.metric), metric.UncheckedTags(c.appendTags(tags, e.set)))
}

// MetricOf returns the number of a series' metric.
func (l List) MetricOf(id SeriesID) MetricID { return l.content.series.At(uint32(id)).metric }

// Name returns the name of a metric that has a series in the list.
func (l List) Name(id MetricID) metric.Metric { return l.content.name(id) }

// Tags returns a series' tags. They are valid until the next use of parts; their strings stay valid.
func (l List) Tags(id SeriesID, parts *Parts) metric.Tags {
	if l.isSelected(id) {
		return l.selected.Tags(id, parts)
	}
	parts.tags = l.content.appendTags(parts.tags[:0], l.content.series.At(uint32(id)).set)
	return metric.UncheckedTags(parts.tags)
}

// AppendMatching appends the ids that match to matched. If ctx is canceled, it returns the cause.
func (l List) AppendMatching(
	ctx context.Context, matched, ids []SeriesID, matchers metric.Matchers,
) ([]SeriesID, error) {
	var set uint32
	valueOf := func(key string) (string, bool) { return l.content.value(set, key) }
	for _, id := range ids {
		if ctx.Err() != nil { // a pattern may take a millisecond
			return nil, context.Cause(ctx)
		}
		workload.Yield(workload.PerMatch)
		set = l.content.series.At(uint32(id)).set
		if matchers.MatchFunc(valueOf) {
			matched = append(matched, id)
		}
	}
	return matched, nil
}

// AppendKey appends a series' key to b.
func (l List) AppendKey(b []byte, id SeriesID) []byte {
	return l.content.appendKey(b, id)
}

// CompareKeys compares the keys of two series.
func (l List) CompareKeys(a, b SeriesID) int { return l.content.compareKeys(a, b) }

// VisitedTags records which tag sets have been visited. Many series share a tag set, so a listing of tags needs to
// visit only one of them. The zero value is empty. A VisitedTags must be used with one catalog and by one goroutine.
type VisitedTags struct{ sets bitset }

// Visit remembers the tags of a series.
func (v *VisitedTags) Visit(list List, id SeriesID) {
	at := list.content.series.At(uint32(id)).set
	if missing := int(at/64) + 1 - len(v.sets); missing > 0 {
		v.sets = append(v.sets, newSet(max(missing, len(v.sets))*64, false)...)
	}
	v.sets.addOne(at)
}

// Others returns, in a new slice, the ids whose tag sets have not been visited.
func (v *VisitedTags) Others(list List, ids []SeriesID) []SeriesID {
	others := make([]SeriesID, 0, len(ids))
	for _, id := range ids {
		if at := list.content.series.At(uint32(id)).set; int(at/64) >= len(v.sets) || !v.sets.has(at) {
			others = append(others, id)
		}
	}
	return others
}

// MatchingTags caches the match result per tag set, since many series share one. It must be used with one catalog and
// by one goroutine.
type MatchingTags struct {
	matchers      metric.Matchers
	known, passed bitset
}

// NewMatchingTags returns an empty cache for matchers.
func NewMatchingTags(matchers metric.Matchers) *MatchingTags {
	return &MatchingTags{matchers: matchers}
}

// Append appends the ids that match. If ctx is canceled, it returns the cause.
func (m *MatchingTags) Append(ctx context.Context, matched []SeriesID, list List, ids []SeriesID) ([]SeriesID, error) {
	if m.matchers.IsZero() {
		return append(matched, ids...), nil
	}
	for _, id := range ids {
		at := list.content.series.At(uint32(id)).set
		if int(at/64) >= len(m.known) {
			size := max(list.content.sets.Len(), int(at)+1)
			m.known, m.passed = append(m.known, newSet(size, false)[len(m.known):]...), append(m.passed,
				newSet(size, false)[len(m.passed):]...)
		}
		if !m.known.has(at) {
			if ctx.Err() != nil { // a pattern may take a millisecond
				return nil, context.Cause(ctx)
			}
			m.known.addOne(at)
			if m.matchers.MatchFunc(func(key string) (string, bool) { return list.content.value(at, key) }) {
				m.passed.addOne(at)
			}
		}
		if m.passed.has(at) {
			matched = append(matched, id)
		}
	}
	return matched, nil
}
