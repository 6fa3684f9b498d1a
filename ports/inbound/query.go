package inbound

import (
	"context"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/consistency"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/query/wildcard"
	"github.com/raftmetrics/raftmetrics/domain/rangefunc"
)

// LatestRequest selects the newest sample of a metric's matching series.
type LatestRequest struct {
	Metric      metric.Metric
	Matchers    metric.Matchers
	Suspects    []wildcard.Suspect // see Queries
	Requirement consistency.Requirement
}

// AggregateRequest is a query for aggregations over a metric's samples.
type AggregateRequest struct {
	aggregate.Request
	Requirement  consistency.Requirement
	AllowPartial bool // see Queries
}

// SamplesRequest is a query for raw samples.
type SamplesRequest struct {
	Query       rawdata.Query
	Suspects    []wildcard.Suspect // of the first selector, see Queries
	Requirement consistency.Requirement
}

// PageSamplesMax bounds the samples of a page.
const PageSamplesMax = 10_000_000

// PageRequest selects up to Limit samples of a metric, from the start of the selector's range.
type PageRequest struct {
	Selector    rawdata.Selector
	After       string // the key up to which series are skipped at that time, see Page
	Skip        int    // number of further samples to skip there
	Limit       int    // 1 to PageSamplesMax
	Requirement consistency.Requirement
	// AsStored asks for all stored values instead, of whole milliseconds, to which the range is widened. Limit is then
	// approximate, and Skip is ignored. The Page has its series in any order.
	AsStored     bool
	Suspects     []wildcard.Suspect // see Queries
	AllowPartial bool               // see Queries
}

// Page holds the finite raw samples of a time span, with their event IDs. It is complete except at the span's first and
// last timestamps.
type Page struct {
	Series []rawdata.Series // ascending by key
	// Omitted is what the span has besides finite samples. It may include some of the next page.
	Omitted     rawdata.Marked
	OmittedDays error // see Queries
	// If More is set, the next page begins at the time Next. There it skips the series up to the key After, which is
	// set only where one time exceeds the memory of a page, and then Skip samples.
	More  bool
	Next  metric.Timestamp
	After string
	Skip  int
}

// ScanRequest selects any number of stored values.
type ScanRequest struct {
	Selector    rawdata.Selector // with a Range
	Requirement consistency.Requirement
	// Memory, unless nil, accounts for the pages, which then stay charged. See Queries.Reserve.
	Memory       aggregate.MemoryBudget
	PageSamples  int  // unless 0, about the size of all pages
	AllowPartial bool // see Queries
}

// Cursor reads stored values in pages that are bounded in series and in bytes, of which the first is small. It need not
// be read to its end.
type Cursor interface {
	// Next passes the series of the next page to use, and reports whether more pages may follow. Together the pages
	// have each value once that was acknowledged before the first call: those of a series in the order of time, and
	// divided only between milliseconds. It returns the first error of use, and those of Queries.Samples.
	Next(ctx context.Context, use func(*rawdata.Series) error) (more bool, err error)
	// OmittedDays is that of the pages so far, see Queries.
	OmittedDays() error
}

// Drain passes all pages of a cursor to use.
func Drain(ctx context.Context, c Cursor, use func(*rawdata.Series)) (err error) {
	for more := true; more && err == nil; {
		more, err = c.Next(ctx, func(s *rawdata.Series) error {
			use(s)
			return nil
		})
	}
	return err
}

// PushdownRequest is a query for functions of sliding ranges, aggregated over series.
type PushdownRequest struct {
	Query       rangefunc.Query
	Requirement consistency.Requirement
}

// ListRequest is a query for series, metrics, tag keys or tag values.
type ListRequest struct {
	Listing     metric.Listing
	Suspects    []wildcard.Suspect // see Queries
	Requirement consistency.Requirement
	// Memory, unless nil, accounts for the items. See Queries.Reserve.
	Memory       aggregate.MemoryBudget
	AllowPartial bool // see Queries
}

// Listed is the result of a ListRequest.
type Listed struct {
	Items       []string // ascending bytewise, without duplicates; series as canonical keys
	Truncated   bool     // there are more items than the listing's limit
	OmittedDays error    // see Queries
}

// Ranked returns the items of a ranking.
func (l Listed) Ranked() []metric.Ranked {
	ranked := make([]metric.Ranked, len(l.Items))
	for i, text := range l.Items {
		ranked[i] = metric.ParseRanked(text)
	}
	return ranked
}

// Queries serves clients' queries from all nodes of the cluster.
//
// A result is complete, unless its request has AllowPartial, which is for work on local days that must go on without
// the archive's store. Such a read omits the archived days that it cannot read, and does not wait for a store that
// stalls. OmittedDays in its result then says why. It is also set beside an error, which the omission may have caused.
//
// A request fails with Invalid (unknown_tag_value) if one of its Suspects is meant as a pattern, unless it evaluates a
// stored rule.
type Queries interface {
	// Latest returns the selected finite sample with the newest timestamp. If several have it, the last one in the log
	// wins within a series, and the greater series key wins across series. It returns NotFound (metric_not_found) if no
	// selected series has a sample.
	Latest(ctx context.Context, req LatestRequest) (metric.Sample, error)
	// Aggregate returns a complete result or an error. It returns NotFound (metric_not_found) if the metric has no
	// series at all. The caller must call the result's Release after reading it.
	Aggregate(ctx context.Context, req AggregateRequest) (aggregate.Result, error)
	// Samples returns a complete result or an error, see outbound.ShardReader. The caller must call release once it is
	// done with the result.
	Samples(ctx context.Context, req SamplesRequest) (result rawdata.Result, release func(), err error)
	// Scan returns a cursor, which has read nothing yet.
	Scan(req ScanRequest) Cursor
	// SamplesPage returns a page or an error, as Samples does. The page has fewer samples than its limit if they would
	// take half of the memory for queries. Pages have every sample once if nothing is written meanwhile.
	SamplesPage(ctx context.Context, req PageRequest) (page Page, release func(), err error)
	// Pushdown returns a complete result or an error. Tables may be rejected, see package rangefunc. The result counts
	// against the query's memory budget.
	Pushdown(ctx context.Context, req PushdownRequest) (rangefunc.Result, error)
	// ListSeries returns a complete result or an error. A listing without items is not an error. The result counts
	// against the memory for results until ctx ends.
	ListSeries(ctx context.Context, req ListRequest) (Listed, error)
	// Reserve opens the memory budget of a query that makes several calls, and may wait briefly for it. Requests that
	// carry this budget take memory from no other. Its Take returns Unprocessable (question_too_large) if the query
	// alone would exceed the memory for queries, and Exhausted (question_memory) if other queries use the rest. The
	// caller must call release once.
	Reserve(ctx context.Context) (memory aggregate.MemoryBudget, release func(), err error)
}
