package promql

import (
	"context"
	"slices"
	"time"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/promql/parser"
	"github.com/prometheus/prometheus/storage"

	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/rangefunc"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// Pushdown evaluates the eligible parts of a statement on the nodes that have the samples: aggregations, and functions
// without one. For a range query it also computes expressions derived from their results (derived.go). It replaces
// these parts by selectors for which from, a result of Engine.Queryable, returns the results. Call it once, before the
// statement is evaluated. The engine evaluates the rest.
func Pushdown(ctx context.Context, from storage.Queryable, s *parser.EvalStmt) error {
	q, ok := from.(*queryable)
	if !ok || s.Interval != 0 && s.Interval < time.Millisecond {
		return nil
	}
	f := pushdownFinder{statement: s}
	if s.Interval == 0 {
		f.visit(&s.Expr)
	} else {
		f.visitOperand(&s.Expr)
	}
	results, err := q.pushdownAll(ctx, &f)
	if f.steps() == 1 && isTooLarge(err) {
		return nil // One step cannot be split, but the engine may need less: it streams a long series.
	}
	if err != nil {
		return err
	}
	var places []*parser.Expr
	for _, found := range f.found {
		places = append(places, found.at)
		if set := results[*found.at]; set != nil {
			if err := q.take(float64(len(set.series) * f.steps() * valueBytes)); err != nil {
				return err
			}
		}
	}
	for _, at := range f.derived {
		if err := q.derive(*at, f.steps(), results); err != nil {
			return err
		}
	}
	for _, at := range append(places, f.derived...) {
		if set := results[*at]; set != nil {
			isResult := s.Interval != 0 && *at == unwrapParentheses(s.Expr)
			if err := q.replace(at, set, f.steps(), isResult); err != nil {
				return err
			}
		}
	}
	return nil
}

// pushdownAll returns the results of the found expressions, as far as the nodes can compute them. The caller accounts
// for their memory.
func (q *queryable) pushdownAll(ctx context.Context, f *pushdownFinder) (map[parser.Expr]*seriesSet, error) {
	parts, of, err := q.partsOf(ctx, f)
	if err != nil {
		return nil, err
	}
	memory := outbound.NewMemoryScope(q.memory)
	defer memory.Release()
	step := f.statement.Interval.Milliseconds()
	builders := make([]*rangefunc.Builder, len(f.found))
	for some := range slices.Chunk(parts, rangefunc.PartsMax) {
		query, err := rangefunc.NewQuery(step, f.steps(), some...)
		if err != nil {
			return nil, nil //nolint:nilnil // the engine reports the error
		}
		result, err := q.queries.Pushdown(ctx,
			inbound.PushdownRequest{Query: query.WithMemoryBudget(memory), Requirement: q.requirement})
		if err != nil {
			return nil, err
		}
		for k, table := range result {
			i := of[k]
			q.samplesRead += table.SamplesRead
			for _, g := range table.Groups {
				if q.endsIfSeparated && slices.ContainsFunc(g.Tags, isStartTag) {
					return nil, errSeparated
				}
				g.Tags = asLabels(g.Tags)
				if f.found[i].byName {
					g.Tags = append(g.Tags, metric.Tag{Key: model.MetricNameLabel, Value: some[k].Metric.String()})
				}
			}
			if builders[i] == nil {
				builders[i] = rangefunc.NewBuilder(query.OnlyPart(k))
			}
			builders[i].Merge(rangefunc.Result{table})
		}
		of = of[len(some):]
	}
	results := map[parser.Expr]*seriesSet{}
	for i, b := range builders {
		if b == nil { // no metric matches
			continue
		}
		if set, ok := f.result(f.found[i], b.Result()[0]); ok {
			results[*f.found[i].at] = set
		}
	}
	return results, nil
}

// partsOf returns a part for each metric of each expression, and the index of the expression that each part belongs to.
func (q *queryable) partsOf(ctx context.Context, f *pushdownFinder) (parts []rangefunc.Part, of []int, err error) {
	length := int64(f.steps()-1) * f.statement.Interval.Milliseconds()
	for i, found := range f.found {
		selected := selection{metrics: []metric.Metric{found.part.Metric}}
		if found.matchers != nil {
			needed := metric.Between(
				micros(found.part.First-found.part.Range.Milliseconds(), 0),
				micros(found.part.First+length, microsPerMilli-1),
			)
			if selected, err = q.selectAll(ctx, found.matchers, needed); err != nil {
				return nil, nil, err
			}
		}
		for _, name := range selected.metrics {
			found.part.Metric = name
			parts, of = append(parts, found.part), append(of, i)
		}
	}
	return parts, of, nil
}
