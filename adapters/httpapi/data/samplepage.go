package data

import (
	"context"
	"encoding/base64"
	"errors"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/raftmetrics/raftmetrics/adapters/format/params"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/response"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/query/statement"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// headerNext holds the cursor of the next page, if any. It is sent with this capitalization. A page is in memory before
// its first byte is sent, so a header works for every format.
const headerNext = "X-RaftMetrics-Next"

// pageRequest returns the request for one page, or nil if the client did not request pagination. all is the request for
// all samples.
func pageRequest(p params.Params, all inbound.SamplesRequest, asStored bool) (*inbound.PageRequest, error) {
	limit, err := p.PositiveInt("limit", inbound.PageSamplesMax)
	if err != nil {
		return nil, err
	}
	cursor, given := p.Get("cursor")
	switch {
	case limit == 0 && given:
		return nil, fault.Field("cursor", "is given without limit", "also limit=, the samples of a page")
	case limit == 0 && asStored:
		return nil, fault.Field("limit", "is missing with the native format", "a page size, such as 1000000")
	case limit == 0:
		return nil, nil //nolint:nilnil // most requests are not paginated
	}
	req := &inbound.PageRequest{
		Selector: all.Query.Selectors()[0], Limit: limit, Requirement: all.Requirement, AsStored: asStored,
	}
	if cursor == "" { // scripts may send an empty cursor for the first page
		req.Suspects = all.Suspects
		return req, nil
	}
	// The cursor replaces from, which may be relative to now.
	from, to := metric.Timestamp(0), req.Selector.Range.To()
	if from, err = parseCursor(cursor, req); err != nil || from > to {
		return nil, fault.Field("cursor", "does not belong to this query",
			"the value of "+headerNext+" from the previous page")
	}
	req.Selector.Range, err = calendar.NewTimeRange(&from, &to)
	return req, err
}

// formatCursor encodes the start of the next page: a timestamp in microseconds, and the number of samples at that
// timestamp that earlier pages returned. If a series key follows, the samples are counted after that series.
func formatCursor(page *inbound.Page) string {
	text := strconv.FormatInt(int64(page.Next), 10) + "_" + strconv.Itoa(page.Skip)
	if page.After != "" {
		text += "_" + base64.RawURLEncoding.EncodeToString([]byte(page.After))
	}
	return text
}

// parseCursor returns the time of a cursor, and sets the rest of it in req.
func parseCursor(text string, req *inbound.PageRequest) (metric.Timestamp, error) {
	at, rest, _ := strings.Cut(text, "_")
	count, encoded, _ := strings.Cut(rest, "_")
	micros, errTime := strconv.ParseInt(at, 10, 64)
	skip, errSkip := strconv.ParseUint(count, 10, 60) // Sums of it must not overflow.
	key, errKey := base64.RawURLEncoding.DecodeString(encoded)
	if !utf8.Valid(key) {
		errKey = strconv.ErrSyntax
	}
	req.Skip, req.After = int(skip), string(key)
	from, err := metric.NewTimestamp(micros)
	return from, errors.Join(errTime, errSkip, errKey, err)
}

// errManySamples is rawdata.ErrTooMany with a hint to paginate.
var errManySamples = fault.Newf(fault.Unprocessable, rawdata.ErrTooMany.Code(),
	"there are more than %d samples; paginate with limit=1000000", rawdata.SamplesMax).
	WithDetail("limit", rawdata.SamplesMax)

// readSamples returns the samples of a page, or all if page is nil, and sets headerNext. The caller must call release.
func (a *API) readSamples(
	ctx context.Context, x *response.Exchange, all inbound.SamplesRequest, page *inbound.PageRequest,
) (found []rawdata.Series, release func(), err error) {
	if page == nil {
		result, release, err := a.ports.Queries.Samples(ctx, all)
		switch {
		case err == nil:
			reportOmitted(x, rawdata.CountMarked(result[0]))
			return result[0], release, nil
		case fault.From(err).Code() == rawdata.ErrTooMany.Code():
			return nil, nil, errManySamples.WithCause(err)
		}
		return nil, nil, err
	}
	got, release, err := a.ports.Queries.SamplesPage(ctx, *page)
	if err != nil {
		return nil, nil, err
	}
	reportOmitted(x, got.Omitted)
	if got.More {
		x.Header()[headerNext] = []string{formatCursor(&got)}
	}
	return got.Series, release, nil
}

// columnsOf returns empty series that together have all tag keys of the selected series. Adding them to a page gives
// the tables of all pages the same columns.
func (a *API) columnsOf(ctx context.Context, page *inbound.PageRequest) ([]rawdata.Series, error) {
	of := page.Selector
	listing, err := metric.NewListing(metric.ListingSpec{
		Kind: metric.ListTagKeys, Metric: of.Metric, Matchers: of.Matchers, Limit: statement.TagsMax,
	})
	if err != nil {
		return nil, err
	}
	req := inbound.ListRequest{Listing: listing, Requirement: page.Requirement, AllowPartial: true}
	listed, err := a.ports.Queries.ListSeries(ctx, req)
	if listed.OmittedDays != nil { // Tags that only other days have would be empty columns.
		req.AllowPartial = false
		req.Listing = listing.Needing(of.Range.From(), of.Range.To())
		listed, err = a.ports.Queries.ListSeries(ctx, req)
	}
	if err != nil {
		return nil, err
	}
	if listed.Truncated {
		return nil, statement.TooWide(of.Metric)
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
