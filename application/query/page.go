package query

import (
	"cmp"
	"context"

	"github.com/raftmetrics/raftmetrics/application/query/cursor"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

const (
	// pageBytesMax ends a page whatever the memory for queries, before it has rawdata.SamplesMax.
	pageBytesMax = 256 << 20
	// readSamplesMin is the size below which a read does not get cheaper.
	readSamplesMin = 256
)

// SamplesPage implements inbound.Queries, with the same errors as Aggregate. It reads by time until it has more than
// the page takes, and cuts the page out of that.
func (s *Service) SamplesPage(
	ctx context.Context, req inbound.PageRequest,
) (page inbound.Page, release func(), err error) {
	s = s.forRequest(req.AllowPartial)
	defer func() { page.OmittedDays = s.omissions.Cause() }()
	if len(req.Suspects) > 0 {
		if err := s.run(ctx, func(ctx context.Context) error {
			return s.rejectWildcardsIn(ctx, req.Selector, req.Suspects, req.Requirement)
		}); err != nil {
			return page, nil, err
		}
	}
	order := rawdata.ByMicrosecond
	from, to := req.Selector.Range.From(), req.Selector.Range.To()
	if req.AsStored {
		order, req.Skip = rawdata.ByMillisecond, 0
		from, to = from.MillisecondStart(), to.MillisecondEnd()
		req.Selector.Range, _ = calendar.NewTimeRange(&from, &to) // wider than a valid one
	}
	memory, release, err := s.Reserve(ctx)
	if err != nil {
		return page, nil, err
	}
	c := s.newCursor(req.Selector, req.Requirement, order)
	c.Resume(from, req.After)
	found, count, err := s.gather(ctx, c, req, outbound.NewMemoryScope(memory))
	if err != nil {
		release()
		return page, nil, err
	}
	page.Series = found
	if !req.AsStored {
		page = cutPage(found, from, req.Skip, req.Limit)
	}
	switch {
	case page.More && page.Next == from:
		page.After = req.After
	case !page.More && c.More():
		page.More = true
		page.Next, page.After = c.Position()
		if page.Next == from {
			page.Skip = max(0, req.Skip-count)
		}
	}
	return page, release, nil
}

// gather reads until it has enough for a page, or the memory of one. It also returns how many of the values count.
func (s *Service) gather(
	ctx context.Context, c *cursor.Cursor, req inbound.PageRequest, memory *outbound.MemoryScope,
) (_ []rawdata.Series, count int, _ error) {
	q, err := rawdata.NewQuery(req.Selector)
	if err != nil {
		return nil, 0, err
	}
	joiner := rawdata.NewJoiner(q)
	for read := 0; err == nil && c.More() && memory.Taken() < min(s.pool.limit/2, pageBytesMax); {
		missing := req.Skip + req.Limit - count
		at, after := c.Position()
		if (req.AsStored && missing <= count && after == "") || (!req.AsStored && missing < 0) {
			break
		}
		if !req.AsStored { // Values that do not count must not make a small page take many reads.
			missing = max(2*missing, read-count, readSamplesMin)
		}
		size := cursor.Size{
			Samples: min(max(missing, 1), cursor.Full.Samples),
			Series:  min(max(missing, readSamplesMin), cursor.Full.Series),
		}
		var found []rawdata.Series
		found, err = c.Next(ctx, size, memory)
		exceeds := req.AsStored && after == "" && rawdata.Result{found}.Len() > missing
		if read > 0 && (exceeds || cursor.IsTooLarge(err)) {
			c.Resume(at, after)
			return joiner.Result()[0], count, nil
		}
		for _, series := range found {
			read += series.Len()
			if !req.AsStored {
				series.Columns = finite(series.Columns)
			}
			count += series.Len()
		}
		err = cmp.Or(err, joiner.Add(rawdata.Result{found}, []int{0}))
	}
	return joiner.Result()[0], count, err
}
