package outbound

import (
	"context"
	"io"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/consistency"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/query/statement"
)

// StatementEngine runs statements in SQL over tables that are made of samples.
type StatementEngine interface {
	// RunStatement writes the result of s to `to`. It reads the tables that s names from source, one call at a time.
	// Its errors are those of inbound.Statements, and those of source.
	RunStatement(ctx context.Context, s statement.Statement, source TableSource, to io.Writer) error
}

// TableSource has the tables of one statement. Its methods, and those of its scans, are called one at a time.
type TableSource interface {
	// Warn tells the client why the result may not be what the statement means. It is called before the first write of
	// the result, and is the only method that may overlap with the others.
	Warn(warnings []string)
	// Metrics returns the names of all metrics, ascending.
	Metrics(ctx context.Context) ([]string, error)
	// TagKeys returns the keys of the tags that the metric's series have, ascending, and whether the metric exists.
	TagKeys(ctx context.Context, name metric.Metric) (keys []string, exists bool, err error)
	// HasTagValue reports whether a series of the metric has one of these values of a tag.
	HasTagValue(ctx context.Context, name metric.Metric, key string, values []string) (bool, error)
	// Count returns the number of selected samples with a finite value.
	Count(ctx context.Context, selector rawdata.Selector) (int64, error)
	// Newest finds the newest finite samples of each group. Its errors are those of Aggregate, and
	// statement.ErrTooLarge if there are too many series to search.
	Newest(ctx context.Context, req NewestRequest) (NewestSamples, error)
	// Scan returns a scan of the selected samples. It reads nothing yet, and need not be read to its end.
	Scan(selector rawdata.Selector) SampleScan
	// Aggregate has the nodes aggregate samples, as inbound.Queries does, with the same errors. The caller must release
	// the result.
	Aggregate(ctx context.Context, query aggregate.Request) (aggregate.Result, error)
	// PromQL passes each series of a query's result to use, as PromQLEvaluator does.
	PromQL(ctx context.Context, query statement.PromQL, use ResultFunc) (warnings []string, err error)
}

// NewestRequest selects the newest samples of each group of a query without windows.
type NewestRequest struct {
	aggregate.QuerySpec
	Samples int              // of each group, or all if it has fewer
	Now     metric.Timestamp // where to look first. A wrong time only makes the periods longer
}

// NewestSamples is the result of a NewestRequest.
type NewestSamples struct {
	// Periods have the samples. Each is its first and last microsecond. They are in any order, and may overlap.
	Periods [][2]int64
	// Filled are the groups that have as many samples as requested. The periods may lack their older ones.
	Filled []FilledGroup
}

// FilledGroup is a group that had at least the requested samples from a time on, all of which are in the periods.
type FilledGroup struct {
	Values []string // of the query's GroupBy; "" for a missing tag
	Since  int64
}

// SampleScan reads any number of samples in pages of bounded size.
type SampleScan interface {
	// Next passes the series of the next page to use, and reports whether more pages follow. A page may be empty, and
	// may have values that are not finite. Together the pages have each sample once that was acknowledged before the
	// first call, those of a series in the order of time. It returns the first error of use.
	Next(ctx context.Context, use func(*rawdata.Series) error) (more bool, err error)
}

// ResultFunc receives one series of a PromQL result: its labels, with __name__ if it has one, and at least one point.
// Both are valid until it returns.
type ResultFunc func(labels []metric.Tag, points rawdata.Column) error

// PromQLEvaluator evaluates the PromQL queries in statements.
type PromQLEvaluator interface {
	// Evaluate passes each series of the result to use, without its native histograms, and returns the first error of
	// use. A scalar is a series without labels. It reads only what the permission in ctx allows.
	Evaluate(
		ctx context.Context, query statement.PromQL, need consistency.Requirement, use ResultFunc,
	) (samplesRead int64, warnings []string, err error)
}
