package promql

import (
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/promql/parser"
	"github.com/prometheus/prometheus/util/annotations"

	"github.com/raftmetrics/raftmetrics/ports/workload"
)

// The engine checks its context between the series of a range function, but not between the steps of one series. With
// long, overlapping windows these can take hours, so the functions check it themselves.

// interruptPointsMin is the size of a window from which the check costs little compared with the function.
const interruptPointsMin = 256

// callContexts has the context of each running call of a range function. The engine passes nothing to a function that
// identifies the query but its arguments, so the key is the address of the first one.
var callContexts sync.Map

func init() {
	for name, f := range parser.Functions {
		if isRangeFunction(f) {
			promql.FunctionCalls[name] = interruptible(promql.FunctionCalls[name])
		}
		if call := promql.FunctionCalls[name]; call != nil { // The engine evaluates some functions itself.
			promql.FunctionCalls[name] = yielding(call)
		}
	}
}

// yielding returns a function that accounts for its input at each step. Iterators and functions are the only places
// in the engine's loops at which it calls this package.
func yielding(call promql.FunctionCall) promql.FunctionCall {
	return func(
		vectors []promql.Vector, in promql.Matrix, args parser.Expressions, enh *promql.EvalNodeHelper,
	) (promql.Vector, annotations.Annotations) {
		work := 0
		for i := range in {
			work += len(in[i].Floats) + len(in[i].Histograms)
		}
		for _, v := range vectors {
			work += len(v) * workload.PerMatch
		}
		workload.Yield(work)
		return call(vectors, in, args, enh)
	}
}

func isRangeFunction(f *parser.Function) bool {
	return slices.Contains(f.ArgTypes, parser.ValueTypeMatrix)
}

func interruptible(call promql.FunctionCall) promql.FunctionCall {
	return func(
		scalars []promql.Vector, in promql.Matrix, args parser.Expressions, enh *promql.EvalNodeHelper,
	) (promql.Vector, annotations.Annotations) {
		if len(in) > 0 && len(in[0].Floats)+len(in[0].Histograms) >= interruptPointsMin {
			value, _ := callContexts.Load(&args[0])
			if ctx, ok := value.(context.Context); ok && ctx.Err() != nil {
				panic(interruption(ctx)) // The engine recovers it as the error of the query.
			}
		}
		return call(scalars, in, args, enh)
	}
}

// interruption returns the engine's error for a context that has ended.
func interruption(ctx context.Context) error {
	const during = "expression evaluation"
	if errors.Is(ctx.Err(), context.DeadlineExceeded) {
		return promql.ErrQueryTimeout(during)
	}
	return promql.ErrQueryCanceled(during)
}

// execInterruptibly executes a query, whose expression is e, so that it ends with ctx even within one series.
func execInterruptibly(ctx context.Context, query promql.Query, e parser.Expr) *promql.Result {
	var keys []*parser.Expr
	defer func() {
		for _, key := range keys {
			callContexts.Delete(key)
		}
	}()
	parser.Inspect(e, func(n parser.Node, _ []parser.Node) error {
		if call, ok := n.(*parser.Call); ok && isRangeFunction(call.Func) {
			keys = append(keys, &call.Args[0])
			callContexts.Store(&call.Args[0], ctx)
		}
		return nil
	})
	return query.Exec(ctx)
}
