package httpapi

import (
	"context"
	"strconv"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/httpapi/params"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/response"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/query/statement"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// headerNext has the cursor of the next page, if there is one. It is sent in this spelling. A page is in memory before its
// first byte is sent, so a header works for every format.
const headerNext = "X-RaftMetrics-Next"

// pageRequest returns the request for a page, or nil if none is asked for. of is the request for all samples.
func pageRequest(p params.Params, of inbound.SamplesRequest) (*inbound.PageRequest, error) {
	limit, err := p.Whole("limit", inbound.PageSamplesMax)
	if err != nil {
		return nil, err
	}
	cursor, given := p.Get("cursor")
	switch {
	case limit == 0 && given:
		return nil, fault.Field("cursor", "is given without limit", "also limit=, the samples of a page")
	case limit == 0:
		return nil, nil //nolint:nilnil // most requests ask for everything
	}
	req := &inbound.PageRequest{Selector: of.Query.Selectors()[0], Limit: limit, Requirement: of.Requirement}
	if cursor == "" { // so that a script can send what it has, also for the first page
		return req, nil
	}
	// The cursor replaces from, which may be relative to now.
	from, to := metric.Timestamp(0), req.Selector.Range.To()
	if from, req.Skip, err = parseCursor(cursor); err != nil || from > to {
		return nil, fault.Field("cursor", "does not belong to this question", "what "+headerNext+" said in the answer with the page before")
	}
	req.Selector.Range, err = aggregate.NewTimeRange(&from, &to)
	return req, err
}

// cursorOf returns the text for where the next page begins: a time in microseconds, and how many samples at that time earlier
// pages have.
func cursorOf(page *inbound.Page) string {
	return strconv.FormatInt(int64(page.Next), 10) + "_" + strconv.Itoa(page.Skip)
}

func parseCursor(text string) (from metric.Timestamp, skip int, err error) {
	at, count, _ := strings.Cut(text, "_")
	micros, err := strconv.ParseInt(at, 10, 64)
	if err == nil {
		skip, err = strconv.Atoi(count)
	}
	if err == nil && (skip < 0 || micros < int64(metric.TimestampMin)) {
		err = strconv.ErrRange
	}
	return metric.Timestamp(micros), skip, err
}

// errManySamples is rawdata.ErrTooMany where there are pages.
var errManySamples = fault.Newf(fault.Unprocessable, rawdata.ErrTooMany.Code(),
	"there are more than %d samples; ask for them by page, with limit=1000000", rawdata.SamplesMax).WithDetail("limit", rawdata.SamplesMax)

// readSamples returns the samples of a page, or all if page is nil, and sets headerNext. The caller must call release.
func (s *Server) readSamples(ctx context.Context, x *response.Exchange, all inbound.SamplesRequest, page *inbound.PageRequest) (found []rawdata.Series, release func(), err error) {
	if page == nil {
		response, release, err := s.ports.Queries.Samples(ctx, all)
		switch {
		case err == nil:
			return response[0], release, nil
		case fault.From(err).Code() == rawdata.ErrTooMany.Code():
			return nil, nil, errManySamples.WithCause(err)
		}
		return nil, nil, err
	}
	got, release, err := s.ports.Queries.SamplesPage(ctx, *page)
	if err != nil {
		return nil, nil, err
	}
	if got.More {
		x.Header()[headerNext] = []string{cursorOf(&got)}
	}
	return got.Series, release, nil
}

// columnsOf returns series without samples that have all tags of the selected series. With them, the tables of all pages
// have the same columns.
func (s *Server) columnsOf(ctx context.Context, page *inbound.PageRequest) ([]rawdata.Series, error) {
	of := page.Selector
	listing, err := metric.NewListing(metric.ListingSpec{Kind: metric.ListTagKeys, Metric: of.Metric, Matchers: of.Matchers, Limit: statement.TagsMax})
	if err != nil {
		return nil, err
	}
	listed, err := s.ports.Queries.ListSeries(ctx, inbound.ListRequest{Listing: listing, Requirement: page.Requirement})
	if err != nil {
		return nil, err
	}
	if listed.Truncated {
		return nil, statement.ErrTooWide
	}
	empty := make([]rawdata.Series, len(listed.Items))
	for i, key := range listed.Items {
		tags, err := metric.NewTags([]metric.Tag{{Key: key, Value: "-"}})
		if err == nil {
			empty[i].Series, err = metric.NewSeries(of.Metric, tags)
		}
		if err != nil {
			return nil, err
		}
	}
	return empty, nil
}
