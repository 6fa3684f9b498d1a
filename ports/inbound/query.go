package inbound

import (
	"context"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/consistency"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/rangefunc"
)

// LatestRequest asks for the newest sample of a metric's selected series.
type LatestRequest struct {
	Metric      metric.Metric
	Matchers    metric.Matchers
	Requirement consistency.Requirement
}

// AggregateRequest asks for aggregations over a metric's samples.
type AggregateRequest struct {
	aggregate.Request
	Requirement consistency.Requirement
}

// SamplesRequest asks for samples as they are stored.
type SamplesRequest struct {
	Query       rawdata.Query
	Requirement consistency.Requirement
}

// PageSamplesMax bounds the samples of a page.
const PageSamplesMax = 10_000_000

// PageRequest asks for the samples of a metric from the first time in the selector's range on, as many as Limit.
type PageRequest struct {
	Selector    rawdata.Selector
	Skip        int // leave out so many samples at that time, see Page
	Limit       int // 1 to PageSamplesMax
	Requirement consistency.Requirement
}

// Page has finite samples as they are stored: all of a span of time, but at its ends.
type Page struct {
	Series []rawdata.Series // ascending by key
	// If More is set, the next page begins at the time Next and skips so many samples there.
	More bool
	Next metric.Timestamp
	Skip int
}

// PushdownRequest asks for functions of sliding ranges, aggregated over series.
type PushdownRequest struct {
	Query       rangefunc.Query
	Requirement consistency.Requirement
}

// ListRequest asks for series, metrics, tag keys or tag values.
type ListRequest struct {
	Listing     metric.Listing
	Requirement consistency.Requirement
	// Memory, unless nil, accounts for the items. See Questions.Reserve.
	Memory aggregate.MemoryBudget
}

// Listed is the answer to a ListRequest.
type Listed struct {
	Items     []string // ascending bytewise, without duplicates; series as canonical keys
	Truncated bool     // there are more items than the listing's limit
}

// Ranked returns the items of a ranking.
func (l Listed) Ranked() []metric.Ranked {
	ranked := make([]metric.Ranked, len(l.Items))
	for i, text := range l.Items {
		ranked[i] = metric.ParseRanked(text)
	}
	return ranked
}

// Queries answers clients' questions about samples, from all nodes of the cluster.
type Queries interface {
	// Latest returns the selected finite sample with the newest timestamp. If several have it, the last one in the log wins
	// within a series, and the greater series key wins across series. It returns NotFound (metric_not_found) if no
	// selected series has a sample.
	Latest(ctx context.Context, req LatestRequest) (metric.Sample, error)
	// Aggregate returns a complete answer or an error, never a part of an answer. It returns NotFound
	// (metric_not_found) if the metric has no series at all. The caller must call the answer's Release after
	// reading it.
	Aggregate(ctx context.Context, req AggregateRequest) (aggregate.Result, error)
	// Samples returns a complete answer or an error, see outbound.ShardReader. The caller must call release once it
	// does not use the answer any more.
	Samples(ctx context.Context, req SamplesRequest) (result rawdata.Result, release func(), err error)
	// SamplesPage returns a complete page or an error, as Samples does. It reads little more than what the page
	// has. Pages have every sample once if nothing is written meanwhile.
	SamplesPage(ctx context.Context, req PageRequest) (page Page, release func(), err error)
	// Pushdown returns a complete answer or an error. Tables may be refused, see package rangefunc. The query's allowance
	// accounts for the answer.
	Pushdown(ctx context.Context, req PushdownRequest) (rangefunc.Result, error)
	// ListSeries returns a complete answer or an error. A listing without items is not an error. The answer counts against
	// the memory for answers until ctx ends.
	ListSeries(ctx context.Context, req ListRequest) (Listed, error)
	// Reserve opens the memory account of a query that makes several calls, for which it waits a little. Requests that
	// have the account as their allowance take from it, and from no other. Its Take returns Unprocessable
	// (question_too_large) if the query alone would exceed the memory for queries, and Exhausted (question_memory) if
	// other queries use the rest. The caller must call release once.
	Reserve(ctx context.Context) (memory aggregate.MemoryBudget, release func(), err error)
}
