package promql

import (
	"time"

	"github.com/prometheus/prometheus/promql/parser"

	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
)

// The engine reads series by series, but the archive's files are by day, so each batch reads the files of all days.
// A range query that needs several batches is therefore evaluated in slices of days, whose files stay in the cache.

// A slice also reads one range and the rest of a day before it, so it is several times as long as both.
const (
	shortestSlice  = 4 * 24 * time.Hour
	sliceRangesMin = 4
)

// tooManyDaysError ends an evaluation that is to be repeated in slices of so many steps.
type tooManyDaysError struct{ steps int64 }

func (tooManyDaysError) Error() string { return "the evaluation reads too many archived days" }

// sliceStepsMin returns the least steps of a slice of days, or 0 if slices might repeat much of the statement's work.
// Its subqueries are sliced by themselves.
func sliceStepsMin(s *parser.EvalStmt) int64 {
	longest := s.LookbackDelta
	repeats := s.Interval < time.Millisecond
	parser.Inspect(s.Expr, func(n parser.Node, _ []parser.Node) error {
		switch n := n.(type) {
		case *parser.MatrixSelector:
			longest = max(longest, n.Range)
		case *parser.VectorSelector:
			repeats = repeats || n.Timestamp != nil
		case *parser.SubqueryExpr:
			repeats = true
		}
		return nil
	})
	if repeats {
		return 0
	}
	return max(1, max(shortestSlice.Milliseconds(), sliceRangesMin*longest.Milliseconds())/s.Interval.Milliseconds())
}

// checkDays returns a tooManyDaysError if the first read of an evaluation shows that it should be sliced.
func (q *queryable) checkDays(requests []request, result rawdata.Result) error {
	var samples int64
	for k, found := range result {
		for i := range found {
			if requests[k].source.set.view == viewTotal && found[i].Series.Tags().IsDelta() {
				return nil // Each slice would need the total of all time.
			}
			if found[i].Archived {
				samples += int64(found[i].Deferred.Samples)
			}
		}
	}
	if q.sliceStepsMin == 0 || samples == 0 {
		return nil
	}
	if steps := max(q.sliceStepsMin, q.steps*int64(q.batchSamples)/samples); 2*steps <= q.steps {
		return tooManyDaysError{steps: steps}
	}
	return nil
}
