package deletion

import (
	"context"

	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/optional"
)

// alignToRecords returns a part that does not cut through a payload, such as a native histogram, and whether its range
// still selects anything. A payload belongs to the millisecond in which it is stored, but its values are samples in the
// following microseconds.
//
// With cluster.WholeRecords the shards see to that. Otherwise both ends of the range move past the values that follow
// them. That ignores p.Others, so the range of a part with several metrics should be whole milliseconds.
func (s *Service) alignToRecords(ctx context.Context, p part) (_ part, selectsRecords bool, _ error) {
	p.WholeRecords = s.config.Features.Enabled(cluster.WholeRecords)
	if p.WholeRecords {
		return p, true, nil
	}
	lastKept, err := s.endOfPayload(ctx, p, p.Range.From()-1)
	if err != nil {
		return p, false, err
	}
	var archived optional.Archive // Without the store the range ends as given.
	to, err := s.endOfPayload(archived.Allow(ctx), p, p.Range.To())
	if err != nil || lastKept >= to { // The latter has only values of earlier payloads.
		return p, false, err
	}
	p.Range, err = calendar.NewTimeRange(new(lastKept+1), &to)
	return p, true, err
}

// endOfPayload returns the time of the last value of a payload that follows at in the same millisecond, or at if there
// is none. It stops before any other sample of the selected series, which must stay on its side of the deletion.
func (s *Service) endOfPayload(ctx context.Context, p part, at metric.Timestamp) (metric.Timestamp, error) {
	limit := at.MillisecondEnd()
	if at == limit {
		return at, nil
	}
	rest, err := calendar.NewTimeRange(new(at+1), &limit)
	if err != nil {
		return at, err
	}
	query, err := rawdata.NewQuery(rawdata.Selector{Metric: p.Metric, Matchers: p.Matchers, Range: rest})
	if err != nil {
		return at, err
	}
	found, release, err := s.config.Queries.Samples(ctx, inbound.SamplesRequest{Query: query})
	if err != nil {
		if kind := fault.KindOf(err); kind == fault.NotFound || kind == fault.Unprocessable {
			return at, nil // A deletion must also work where there are too many samples to read.
		}
		return at, err
	}
	defer release()
	end := at
	for _, series := range found[0] {
		for _, c := range series.Columns {
			for i, value := range c.Values() {
				if rawdata.RecordTime(c.At(i), value) < c.At(i) {
					end = max(end, metric.Timestamp(c.At(i)))
				} else {
					limit = min(limit, metric.Timestamp(c.At(i))-1)
				}
			}
		}
	}
	return min(end, limit), nil
}
