package query

import (
	"context"
	"errors"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// pageWindows are the windows in which samples are counted to find the end of a page. The search begins with narrow
// ones within a short range, and goes on to wider ones, which rollups serve. So a page costs little more than its own
// samples, however many follow it.
var pageWindows = []struct {
	text  string
	reach metric.Timestamp // 0: only for a closer look into a wider window
}{
	{"1s", 0},
	{"1m", hour},
	{"1h", 2 * day},
	{"1d", 60 * day},
	{"1w", 1000 * day},
	{"1w", metric.TimestampMax - metric.TimestampMin},
}

const (
	hour = 3600 * 1_000_000
	day  = 24 * hour
	// pageExcess: the window in which a page ends may have as many samples as the page, divided by this. Otherwise
	// narrower windows are counted.
	pageExcess = 4
)

// SamplesPage implements inbound.Queries, with the same errors as Aggregate. It counts samples by window until it knows
// where the page ends, and then reads what is before.
func (s *Service) SamplesPage(
	ctx context.Context, req inbound.PageRequest,
) (page inbound.Page, release func(), err error) {
	if req.AsStored {
		return s.storedPage(ctx, req)
	}
	all := req.Selector.Range
	end, err := s.endOfPage(ctx, req)
	if err != nil {
		return page, nil, err
	}
	from := all.From()
	if req.Selector.Range, err = aggregate.NewTimeRange(&from, &end); err != nil {
		return page, nil, err
	}
	q, err := rawdata.NewQuery(req.Selector)
	if err != nil {
		return page, nil, err
	}
	result, release, err := s.Samples(ctx, inbound.SamplesRequest{Query: q, Requirement: req.Requirement})
	if err != nil {
		return page, nil, err
	}
	page = cutPage(result[0], from, req.Skip, req.Limit)
	if !page.More && end < all.To() {
		page.More, page.Next = true, end+1
	}
	return page, release, nil
}

// endOfPage returns a time up to which there are more samples than the page takes, or the end of the range.
func (s *Service) endOfPage(ctx context.Context, req inbound.PageRequest) (end metric.Timestamp, err error) {
	from, to := req.Selector.Range.From(), req.Selector.Range.To()
	f := pageFinder{service: s, ctx: ctx, req: req}
	for level, w := range pageWindows {
		if w.reach == 0 {
			continue
		}
		until := to
		if to-from > w.reach {
			until = from + w.reach
		}
		var found bool
		if end, found, err = f.find(level, from, until, req.Skip+req.Limit); err != nil || found || until == to {
			break
		}
	}
	return end, err
}

// pageFinder looks for the end of a page.
type pageFinder struct {
	service *Service
	ctx     context.Context //nolint:containedctx // of one call of SamplesPage
	req     inbound.PageRequest
}

// find returns the end of a window up to which there are more than want samples from the time from on. If there are not
// so many until the time until, it returns that.
func (f *pageFinder) find(
	level int, from, until metric.Timestamp, want int,
) (end metric.Timestamp, found bool, err error) {
	counts, err := f.count(level, from, until)
	if err != nil {
		return 0, false, err
	}
	for _, c := range counts {
		switch {
		case c.samples <= want:
			want -= c.samples
			continue
		case level == 0, c.samples <= f.req.Limit/pageExcess:
			return min(c.end-1, until), true, nil
		}
		return f.find(level-1, max(c.start, from), min(c.end-1, until), want)
	}
	return until, false, nil
}

// windowCount is the number of samples in a window, [start, end).
type windowCount struct {
	start, end metric.Timestamp
	samples    int
}

// count returns the windows with samples, ascending.
func (f *pageFinder) count(level int, from, until metric.Timestamp) (counts []windowCount, err error) {
	spec := aggregate.QuerySpec{Metric: f.req.Selector.Metric, Matchers: f.req.Selector.Matchers}
	if spec.Window, err = aggregate.ParseWindow(pageWindows[level].text); err != nil {
		return nil, err
	}
	if spec.Range, err = aggregate.NewTimeRange(&from, &until); err != nil {
		return nil, err
	}
	query := aggregate.Request{Aggregations: []aggregate.Aggregation{aggregate.Count}}
	if query.Query, err = aggregate.NewQuery(spec); err != nil {
		return nil, err
	}
	result, err := f.service.Aggregate(f.ctx, inbound.AggregateRequest{Request: query, Requirement: f.req.Requirement})
	var known *fault.Error
	if errors.As(err, &known) && known.Kind() == fault.NotFound {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	defer result.Release()
	for r := result.Read(); r.NextGroup(); {
		for r.NextWindow() {
			counts = append(counts, windowCount{start: r.Start, end: r.End, samples: int(r.Values[0].Number)})
		}
	}
	return counts, nil
}
