package deletion

import (
	"context"
	"time"

	"github.com/raftmetrics/raftmetrics/application/query/tally"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// countMax bounds how long a preview counts. It then reports what it has counted so far.
const countMax = 15 * time.Second

// Preview implements inbound.Deletions.
func (s *Service) Preview(ctx context.Context, d inbound.SeriesDeletion) ([]inbound.DeletionPreview, error) {
	if !d.Event.IsZero() {
		return s.previewEvents(ctx, d)
	}
	if err := s.check(d); err != nil {
		return nil, err
	}
	counting, cancel := context.WithTimeout(ctx, countMax)
	defer cancel()
	previews := make([]inbound.DeletionPreview, len(d.Selectors))
	for i, selector := range d.Selectors {
		err := s.preview(counting, selector, d.Range, &previews[i])
		if err != nil && (counting.Err() == nil || ctx.Err() != nil) {
			return nil, err
		}
		previews[i].Exact = previews[i].Exact && err == nil
	}
	s.addMarked(ctx, d, previews)
	return previews, nil
}

// addMarked completes previews, which count finite samples, with the others.
func (s *Service) addMarked(ctx context.Context, d inbound.SeriesDeletion, previews []inbound.DeletionPreview) {
	var counts []*tally.Count
	for i, p := range previews {
		for _, m := range p.Metrics {
			selector := rawdata.Selector{Metric: m.Name, Matchers: d.Selectors[i].Matchers, Range: d.Range}
			counts = append(counts, &tally.Count{Selector: selector, Samples: m.Samples})
		}
	}
	tally.AddMarked(ctx, s.config.Queries, counts)
	for i := range previews {
		p := &previews[i]
		for k := range p.Metrics {
			p.Metrics[k].Samples = counts[k].Samples
			p.Exact = p.Exact && counts[k].Exact
		}
		counts = counts[len(p.Metrics):]
	}
}

// preview fills p for one selector. After an error p has the metrics that were counted before.
func (s *Service) preview(
	ctx context.Context, selector metric.Selector, span calendar.TimeRange, p *inbound.DeletionPreview,
) error {
	names, err := s.resolve(ctx, selector, span)
	if err != nil {
		return err
	}
	p.Exact = true
	for _, name := range names {
		one := metric.Selector{Metric: name, Matchers: selector.Matchers}
		series, err := s.list(ctx, metric.ListSeries, one, span)
		if err != nil {
			return err
		}
		count, err := s.countSamples(ctx, one, span)
		isDamaged := fault.KindOf(err) == fault.Corrupt   // Deleting those days is the remedy.
		if err != nil && !isDamaged && !isNotFound(err) { // The metric may have been deleted meanwhile.
			return err
		}
		p.Metrics = append(p.Metrics,
			inbound.MetricPreview{Name: name, Series: len(series.Items), Samples: count.samples})
		p.Exact = p.Exact && !isDamaged && !series.Truncated && series.OmittedDays == nil && count.omittedDays == nil
	}
	return nil
}

// sampleCount is the number of samples in the days that could be read.
type sampleCount struct {
	samples     uint64
	omittedDays error // also set beside an error
}

// countSamples counts the finite samples in span of a selector with a metric, if need be without the archive.
func (s *Service) countSamples(ctx context.Context, of metric.Selector, span calendar.TimeRange) (sampleCount, error) {
	q, err := aggregate.NewQuery(aggregate.QuerySpec{Metric: of.Metric, Matchers: of.Matchers, Range: span})
	if err != nil {
		return sampleCount{}, err
	}
	result, err := s.config.Queries.Aggregate(ctx, inbound.AggregateRequest{
		Request:      aggregate.Request{Query: q, Aggregations: []aggregate.Aggregation{aggregate.Count}},
		AllowPartial: true,
	})
	count := sampleCount{omittedDays: result.OmittedDays}
	if err != nil {
		return count, err
	}
	defer result.Release()
	if r := result.Read(); r.NextGroup() && r.NextWindow() {
		count.samples = uint64(r.Values[0].Number)
	}
	return count, nil
}
