package query

import (
	"context"
	"errors"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// storedPage is SamplesPage with AsStored. Aggregations do not count payloads, so it narrows the range until a read
// fits. Skip carries the width to try first, in milliseconds, so that a page does not look at all later ones.
func (s *Service) storedPage(ctx context.Context, req inbound.PageRequest) (inbound.Page, func(), error) {
	first, final := req.Selector.Range.From().UnixMilli(), req.Selector.Range.To().UnixMilli()
	last := final
	if req.Skip > 0 {
		last = first + min(int64(req.Skip)-1, final-first)
	}
	for inline := req.Limit; ; {
		found, release, err := s.readMilliseconds(ctx, req, first, last, inline)
		if errors.Is(err, ErrTableTooLarge) && first < last {
			last = first + (last-first)/2
			continue
		}
		if err != nil {
			return inbound.Page{}, nil, err
		}
		total, deferred := summarize(found)
		if !deferred {
			page := inbound.Page{Series: found, More: last < final, Next: metric.Timestamp(last+1) * metric.Millisecond}
			if total.Samples > 0 {
				page.Skip = int(last-first+1) * min(2, max(1, req.Limit/total.Samples))
			}
			return page, release, nil
		}
		release()
		first = max(first, metric.Timestamp(total.First).UnixMilli())
		if end := min(last, metric.Timestamp(total.Last).UnixMilli()); total.Samples > req.Limit && first < end {
			last = first + (end-first)/int64(total.Samples/req.Limit+1)
		} else {
			inline = 0
		}
	}
}

func (s *Service) readMilliseconds(
	ctx context.Context, req inbound.PageRequest, first, last int64, inline int,
) (_ []rawdata.Series, release func(), err error) {
	from, to := metric.Timestamp(first)*metric.Millisecond, metric.Timestamp(last+1)*metric.Millisecond-1
	if req.Selector.Range, err = aggregate.NewTimeRange(&from, &to); err != nil {
		return nil, nil, err
	}
	q, err := rawdata.NewQuery(req.Selector)
	if err != nil {
		return nil, nil, err
	}
	result, release, err := s.Samples(ctx,
		inbound.SamplesRequest{Query: q.Deferring(inline), Requirement: req.Requirement})
	if err != nil {
		return nil, nil, err
	}
	return result[0], release, nil
}

func summarize(found []rawdata.Series) (total rawdata.Summary, deferred bool) {
	for i := range found {
		if one := found[i].Summary(); one.Samples > 0 {
			total.Add(one)
		}
		deferred = deferred || found[i].IsDeferred()
	}
	return total, deferred
}
