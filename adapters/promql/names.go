package promql

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/storage"
	"github.com/prometheus/prometheus/util/annotations"

	"github.com/raftmetrics/raftmetrics/adapters/format/payload"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/consistency"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// Names is a request for label names, label values or series. Each selector is a result of Selector; with none, all
// series are selected. Series in which queries at or after Start would find nothing are omitted, as are series that
// began after End; the zero time means no bound. At most Limit items are returned, or as many as fit in memory.
type Names struct {
	Selectors   [][]*labels.Matcher
	Start, End  time.Time
	Limit       int
	Requirement consistency.Requirement
}

// listingDivisor: a listing is truncated at 1/listingDivisor of the query memory. Collecting it takes more.
const listingDivisor = 4

// LabelNames returns the sorted label names of the selected series.
func (e *Engine) LabelNames(ctx context.Context, n Names) (inbound.Listed, error) {
	return e.union(n, func(q *querier, matchers []*labels.Matcher) (inbound.Listed, error) {
		listed, err := q.listEach(ctx, matchers, metric.ListingSpec{Kind: metric.ListTagKeys, Limit: n.Limit})
		listed.Items = slices.DeleteFunc(listed.Items, func(key string) bool {
			return key == payload.MetricTag || key == metric.TemporalityTag
		})
		if err == nil && slices.Contains(listed.Items, model.MetricNameLabel) {
			listed.Items, err = q.withLabelOfNameTag(ctx, matchers, listed.Items)
		}
		selected := listed
		if err == nil && len(listed.Items) == 0 { // The selected series may have no tags.
			selected, err = q.metricNames(ctx, matchers)
		}
		if len(selected.Items) > 0 {
			listed.Items = append(listed.Items, model.MetricNameLabel)
		}
		return listed, err
	})
}

// withLabelOfNameTag adds to the keys of the selected series the label of the tag __name__, if it is none of them.
func (q *querier) withLabelOfNameTag(ctx context.Context, matchers []*labels.Matcher, keys []string) ([]string, error) {
	label := freeLabel(func(label string) bool { return slices.Contains(keys, label) })
	values, err := q.listEach(ctx, matchers, metric.ListingSpec{Kind: metric.ListTagValues, Key: label, Limit: 1})
	if len(values.Items) > 0 {
		keys = append(keys, label)
	}
	return keys, err
}

// LabelValues returns the sorted values of a label of the selected series.
func (e *Engine) LabelValues(ctx context.Context, name string, n Names) (inbound.Listed, error) {
	return e.union(n, func(q *querier, matchers []*labels.Matcher) (inbound.Listed, error) {
		if name == model.MetricNameLabel {
			return q.metricNames(ctx, matchers)
		}
		spec := metric.ListingSpec{Kind: metric.ListTagValues, Key: name, Limit: n.Limit}
		return q.listEach(ctx, matchers, spec)
	})
}

// Series returns the sorted canonical keys of the selected series.
func (e *Engine) Series(ctx context.Context, n Names) (inbound.Listed, error) {
	return e.union(n, func(q *querier, matchers []*labels.Matcher) (inbound.Listed, error) {
		listed, err := q.listEach(ctx, matchers, metric.ListingSpec{Kind: metric.ListSeries, Limit: n.Limit})
		listed.Items = slices.DeleteFunc(listed.Items, isAnnotation)
		for i := 0; i < len(listed.Items) && err == nil; i++ {
			listed.Items[i], err = shownKey(listed.Items[i])
		}
		return listed, err
	})
}

// union returns the union of what list returns for each selector.
func (e *Engine) union(
	n Names, list func(*querier, []*labels.Matcher) (inbound.Listed, error),
) (all inbound.Listed, err error) {
	q := &querier{queryable: &queryable{queries: e.queries, requirement: n.Requirement}}
	q.listBytesMax = e.options.MemoryBytesMax / listingDivisor
	if !n.Start.IsZero() {
		q.since = micros(n.Start.Add(-e.options.Lookback).UnixMilli(), 0)
	}
	if !n.End.IsZero() {
		q.before = cmp.Or(micros(n.End.UnixMilli()+1, 0), 1) // Zero would be no bound.
	}
	if len(n.Selectors) == 0 {
		n.Selectors = [][]*labels.Matcher{nil}
	}
	for _, matchers := range n.Selectors {
		listed, err := list(q, matchers)
		if err != nil {
			return all, err
		}
		add(&all, listed)
	}
	distinct(&all)
	if n.Limit > 0 && len(all.Items) > n.Limit {
		all.Items, all.Truncated = all.Items[:n.Limit], true
	}
	return all, nil
}

// add adds listed to all. It removes duplicates before it allocates more memory.
func add(all *inbound.Listed, listed inbound.Listed) {
	if len(all.Items)+len(listed.Items) > cap(all.Items) {
		distinct(all)
		all.Items = slices.Grow(all.Items, len(all.Items)+len(listed.Items))
	}
	all.Items = append(all.Items, listed.Items...)
	all.Truncated = all.Truncated || listed.Truncated
}

// itemBytes returns the memory that items take.
func itemBytes(items []string) (bytes int64) {
	const headerBytes = 16
	for _, item := range items {
		bytes += int64(len(item)) + headerBytes
	}
	return bytes
}

// distinct sorts the items and removes duplicates.
func distinct(all *inbound.Listed) {
	slices.Sort(all.Items)
	all.Items = slices.Compact(all.Items)
}

// metricNames returns the names of the metrics that matchers select.
func (q *querier) metricNames(ctx context.Context, matchers []*labels.Matcher) (all inbound.Listed, err error) {
	for _, b := range branchesOf(matchers) {
		listed, err := q.metricsOfBranch(ctx, b.matchers)
		if err != nil {
			return all, err
		}
		add(&all, listed)
	}
	return all, nil
}

func (q *querier) metricsOfBranch(ctx context.Context, matchers []*labels.Matcher) (inbound.Listed, error) {
	s, err := q.selectSeries(ctx, matchers)
	if err == nil && len(s.metrics) == 1 { // A matcher may have named it, which does not mean that it has series.
		return q.list(ctx, metric.ListingSpec{Kind: metric.ListMetrics, Metric: s.metrics[0], Matchers: s.tags})
	}
	listed := inbound.Listed{Items: make([]string, len(s.metrics)), Truncated: s.truncated}
	for i, name := range s.metrics {
		listed.Items[i] = name.String()
	}
	return listed, err
}

// listEach lists items of the series that matchers select. The key of spec is a label.
func (q *querier) listEach(
	ctx context.Context, matchers []*labels.Matcher, spec metric.ListingSpec,
) (all inbound.Listed, err error) {
	for _, b := range branchesOf(matchers, spec.Key) {
		ofTags := spec
		if spec.Key != "" && spec.Key == b.nameLabel {
			ofTags.Key = model.MetricNameLabel
		}
		listed, err := q.listBranch(ctx, b.matchers, ofTags)
		if err != nil {
			return all, err
		}
		add(&all, listed)
	}
	return all, nil
}

// listBranch is listEach for one branch. If matchers do not restrict the metric name, a single listing suffices.
func (q *querier) listBranch(
	ctx context.Context, matchers []*labels.Matcher, spec metric.ListingSpec,
) (all inbound.Listed, err error) {
	ofMetric := func(m *labels.Matcher) bool { return m.Name == model.MetricNameLabel }
	if !slices.ContainsFunc(matchers, ofMetric) {
		var tags []metric.Matcher
		for _, m := range matchers {
			tags = append(tags, tagMatcher(m))
		}
		if spec.Matchers, err = metric.NewSelection(tags); err != nil {
			return all, err
		}
		return q.list(ctx, spec)
	}
	s, err := q.selectSeries(ctx, matchers)
	if err != nil {
		return all, err
	}
	all.Truncated = s.truncated
	bytes := int64(0)
	for _, spec.Metric = range s.metrics {
		if spec.Kind == metric.ListSeries && bytes > q.listBytesMax && len(all.Items) > metric.ListingMax {
			all.Truncated = true
			break
		}
		spec.Matchers = s.tags
		listed, err := q.list(ctx, spec)
		if err != nil {
			return all, err
		}
		bytes += itemBytes(listed.Items)
		add(&all, listed)
	}
	return all, nil
}

// LabelNames implements storage.LabelQuerier. The engine does not call it.
func (q *querier) LabelNames(
	ctx context.Context, _ *storage.LabelHints, matchers ...*labels.Matcher,
) ([]string, annotations.Annotations, error) {
	listed, err := q.listEach(ctx, matchers, metric.ListingSpec{Kind: metric.ListTagKeys})
	return listed.Items, nil, err
}

// LabelValues implements storage.LabelQuerier. The engine does not call it.
func (q *querier) LabelValues(
	ctx context.Context, name string, _ *storage.LabelHints, matchers ...*labels.Matcher,
) ([]string, annotations.Annotations, error) {
	listed, err := q.listEach(ctx, matchers, metric.ListingSpec{Kind: metric.ListTagValues, Key: name})
	return listed.Items, nil, err
}
