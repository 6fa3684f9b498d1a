package promql

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/common/model"

	"github.com/raftmetrics/raftmetrics/adapters/format/payload"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/consistency"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// isAnnotation reports whether a metric, or a series given by its key, stores exemplars or metadata.
func isAnnotation(key string) bool {
	name, _, _ := strings.Cut(key, "{")
	return name == payload.ExemplarsMetric || name == payload.MetadataMetric
}

// Annotations holds the requested exemplars or metadata. The caller must call Close.
type Annotations struct {
	Series  []rawdata.Series // sorted by key
	release func()
}

// Close releases the memory for other queries.
func (a *Annotations) Close() {
	if a.release != nil {
		a.release()
	}
}

// annotations reads the selected series.
func (e *Engine) annotations(
	ctx context.Context, requirement consistency.Requirement, selectors []rawdata.Selector,
) (*Annotations, error) {
	query, err := rawdata.NewQuery(selectors...)
	if err != nil {
		return nil, err
	}
	result, release, err := e.queries.Samples(ctx, inbound.SamplesRequest{Query: query, Requirement: requirement})
	if err != nil {
		return nil, err
	}
	a := &Annotations{Series: slices.Concat(result...), release: release}
	slices.SortFunc(a.Series, func(a, b rawdata.Series) int { return strings.Compare(a.Series.Key(), b.Series.Key()) })
	a.Series = slices.CompactFunc(a.Series, func(a, b rawdata.Series) bool { return a.Series.Key() == b.Series.Key() })
	return a, nil
}

// Exemplars returns the exemplars of the series that a query selects, with times between from and to.
func (e *Engine) Exemplars(
	ctx context.Context, text string, from, to time.Time, requirement consistency.Requirement,
) (*Annotations, error) {
	selected, err := e.selectorsOf(text)
	if err != nil || len(selected) == 0 {
		return &Annotations{}, err
	}
	name, err := metric.New(payload.ExemplarsMetric)
	if err != nil {
		return nil, err
	}
	first, last := micros(from.UnixMilli(), 0), micros(to.UnixMilli(), microsPerMilli-1)
	span, err := calendar.NewTimeRange(&first, &last)
	if err != nil {
		return nil, err
	}
	selectors := make([]rawdata.Selector, len(selected))
	for i, matchers := range selected {
		var tags []metric.Matcher
		for _, m := range matchers {
			tag := tagMatcher(m)
			if m.Name == model.MetricNameLabel {
				tag.Key = payload.MetricTag
			}
			tags = append(tags, tag)
		}
		selectors[i] = rawdata.Selector{Metric: name, Range: span}
		if selectors[i].Matchers, err = metric.NewSelection(tags); err != nil {
			return nil, err
		}
	}
	return e.annotations(ctx, requirement, selectors)
}

// Metadata returns the metadata that clients sent in the day before now, for one metric or, if name is empty, for all.
func (e *Engine) Metadata(
	ctx context.Context, name string, now time.Time, requirement consistency.Requirement,
) (*Annotations, error) {
	of, err := metric.New(payload.MetadataMetric)
	if err != nil {
		return nil, err
	}
	first := micros(now.Add(-metric.MetadataAgeMax).UnixMilli(), 0)
	selector := rawdata.Selector{Metric: of}
	if selector.Range, err = calendar.NewTimeRange(&first, nil); err != nil {
		return nil, err
	}
	if name != "" {
		if selector.Matchers, err = metric.NewMatchers(
			[]metric.Tag{{Key: payload.MetricTag, Value: name}},
		); err != nil {
			return nil, err
		}
	}
	return e.annotations(ctx, requirement, []rawdata.Selector{selector})
}
