package catalog

import (
	"context"

	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// List is the immutable list of a shard's series as of one moment. It can be read while the catalogue grows. The zero
// List is empty.
//
// At allocates a new metric.Series. To visit very many series use MetricOf, Name, Tags, AppendKey and CompareKeys,
// which do not allocate.
type List struct{ content *content }

// Parts is scratch memory for the tags of one series. The zero value is ready to use, by one goroutine.
type Parts struct{ tags []metric.CheckedTag }

// Len returns the number of the next new series: all ids are below it.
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
func (l List) At(id SeriesID) (metric.Series, MetricID) {
	e := l.content.series.At(uint32(id))
	tags := make([]metric.CheckedTag, 0, len(l.content.set(e.set)))
	return metric.UncheckedSeries(l.Name(e.metric), metric.UncheckedTags(l.content.appendTags(tags, e.set))), e.metric
}

// MetricOf returns the number of a series' metric.
func (l List) MetricOf(id SeriesID) MetricID { return l.content.series.At(uint32(id)).metric }

// Name returns the name of a metric that has a series in the list.
func (l List) Name(id MetricID) metric.Metric { return l.content.name(id) }

// Tags returns a series' tags. They are valid until the next use of parts; their texts stay valid.
func (l List) Tags(id SeriesID, parts *Parts) metric.Tags {
	parts.tags = l.content.appendTags(parts.tags[:0], l.content.series.At(uint32(id)).set)
	return metric.UncheckedTags(parts.tags)
}

// AppendMatching appends those of ids that matchers select to matched. It returns the cause of ctx when that ends.
func (l List) AppendMatching(ctx context.Context, matched, ids []SeriesID, matchers metric.Matchers) ([]SeriesID, error) {
	var set uint32
	valueOf := func(key string) (string, bool) { return l.content.value(set, key) }
	for _, id := range ids {
		if ctx.Err() != nil { // a pattern may take a millisecond
			return nil, context.Cause(ctx)
		}
		if set = l.content.series.At(uint32(id)).set; matchers.MatchFunc(valueOf) {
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

// VisitedTags remembers which combinations of tags were visited. Many series share one: what is listed of their tags
// needs a visit of one of them. The zero value remembers none; it is for the lists of one catalogue and one goroutine.
type VisitedTags struct{ sets set }

// Visit remembers the tags of a series.
func (v *VisitedTags) Visit(list List, id SeriesID) {
	at := list.content.series.At(uint32(id)).set
	if missing := int(at/64) + 1 - len(v.sets); missing > 0 {
		v.sets = append(v.sets, newSet(max(missing, len(v.sets))*64, false)...)
	}
	v.sets.addOne(at)
}

// Others returns those of ids whose tags were not visited, in memory of its own.
func (v *VisitedTags) Others(list List, ids []SeriesID) []SeriesID {
	others := make([]SeriesID, 0, len(ids))
	for _, id := range ids {
		if at := list.content.series.At(uint32(id)).set; int(at/64) >= len(v.sets) || !v.sets.has(at) {
			others = append(others, id)
		}
	}
	return others
}

// MatchingTags remembers which combinations of tags match, since many series share one. It is for the lists of one catalogue
// and one goroutine.
type MatchingTags struct {
	matchers      metric.Matchers
	known, passed set
}

// NewMatchingTags returns what knows nothing yet about the tags that matchers select.
func NewMatchingTags(matchers metric.Matchers) *MatchingTags {
	return &MatchingTags{matchers: matchers}
}

// Append appends those of ids that match. It returns the cause of ctx when that ends.
func (m *MatchingTags) Append(ctx context.Context, matched []SeriesID, list List, ids []SeriesID) ([]SeriesID, error) {
	if m.matchers.IsZero() {
		return append(matched, ids...), nil
	}
	for _, id := range ids {
		at := list.content.series.At(uint32(id)).set
		if int(at/64) >= len(m.known) {
			size := max(list.content.sets.Len(), int(at)+1)
			m.known, m.passed = append(m.known, newSet(size, false)[len(m.known):]...), append(m.passed, newSet(size, false)[len(m.passed):]...)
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
