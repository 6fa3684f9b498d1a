package intake

import (
	"context"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/optional"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// WholePayloads is a recorder whose deletions do not cut through a payload, such as a native histogram. A payload
// belongs to the millisecond in which it is stored, but its parts are samples in the following microseconds.
type WholePayloads struct {
	inbound.Recorder
	Queries  inbound.Queries
	Features outbound.Features
}

// Delete implements inbound.Recorder. Without cluster.WholeRecords it first moves both ends of the range past the parts
// that follow them. That ignores req.Others, so the range of a request with several metrics should be whole
// milliseconds.
func (w WholePayloads) Delete(ctx context.Context, req inbound.DeleteRequest) (inbound.DeleteReply, error) {
	req.WholeRecords = w.Features.Enabled(cluster.WholeRecords)
	if req.WholeRecords || req.Range == (aggregate.TimeRange{}) || req.Metric.IsZero() {
		return w.Recorder.Delete(ctx, req)
	}
	lastKept, err := w.endOfParts(ctx, req, req.Range.From()-1)
	if err != nil {
		return inbound.DeleteReply{}, err
	}
	var archived optional.Archive // Without the store the range ends as given.
	to, err := w.endOfParts(archived.Allow(ctx), req, req.Range.To())
	if err != nil {
		return inbound.DeleteReply{}, err
	}
	if lastKept >= to { // The range has only parts of earlier payloads.
		return inbound.DeleteReply{Counted: true}, nil
	}
	req.Range, err = aggregate.NewTimeRange(new(lastKept+1), &to)
	if err != nil {
		return inbound.DeleteReply{}, err
	}
	return w.Recorder.Delete(ctx, req)
}

// endOfParts returns the time of the last part of a payload that follows at in the same millisecond, or at if there is
// none. It stops before any other sample of the selected series, which must stay on its side of the deletion.
func (w WholePayloads) endOfParts(
	ctx context.Context, req inbound.DeleteRequest, at metric.Timestamp,
) (metric.Timestamp, error) {
	limit := at.MillisecondEnd()
	if at == limit {
		return at, nil
	}
	rest, err := aggregate.NewTimeRange(new(at+1), &limit)
	if err != nil {
		return at, err
	}
	query, err := rawdata.NewQuery(rawdata.Selector{Metric: req.Metric, Matchers: req.Matchers, Range: rest})
	if err != nil {
		return at, err
	}
	found, release, err := w.Queries.Samples(ctx, inbound.SamplesRequest{Query: query})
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
