package promql

import (
	"slices"
	"sync"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/promql/parser"

	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/rangefunc"
)

// result returns the series of a table, with stale markers in their gaps. It returns false if the engine must compute
// them.
func (f *pushdownFinder) result(of pushdownExpr, table rangefunc.Table) (set *seriesSet, ok bool) {
	if table.Rejected {
		return nil, false
	}
	set = &seriesSet{fetched: true, next: -1}
	b := labels.NewScratchBuilder(8)
	first, step := f.statement.Start.UnixMilli()*microsPerMilli, f.statement.Interval.Milliseconds()*microsPerMilli
	for _, g := range table.Groups {
		values, ok := g.Values(of.part.Aggregation)
		if !ok || of.unaggregated && slices.Max(g.Counts) > 1 { // the engine rejects duplicate series
			return nil, false
		}
		b.Reset()
		if of.unaggregated && of.part.Function.KeepsName() {
			b.Add(model.MetricNameLabel, of.part.Metric.String())
		}
		for _, t := range g.Tags {
			b.Add(t.Key, t.Value)
		}
		b.Sort()
		column := rawdata.NewRegularColumn(first+int64(g.First)*step, step, values)
		set.series = append(set.series, &series{
			labels: b.Labels(), columns: []rawdata.Column{column}, firstStep: g.First,
		})
	}
	if of.warn != nil && len(set.series) > 0 {
		set.warnings = *of.warn
	}
	return set, true
}

// valueBytes is the memory of a step in a result.
const valueBytes = 8

// replace replaces an expression by a selector for which Select returns set. isResult means that the expression is the
// root of a range query.
func (q *queryable) replace(at *parser.Expr, set *seriesSet, steps int, isResult bool) error {
	bytes := 0.0
	for _, s := range set.series {
		if r := s.row(); r.next() < steps { // The engine would look back to the last value.
			*s = *s.with(s.labels, row{r.first, append(r.values, metric.StaleMarker)})
		}
		if isResult {
			bytes += float64(s.columns[0].Len()) * pointBytes
		} else {
			bytes += q.cost.ofSeries(s.labels, int64(steps), s.columns)
		}
	}
	if err := q.take(bytes); err != nil {
		return err
	}
	marker := labels.MustNewMatcher(labels.MatchEqual, model.MetricNameLabel, "")
	if q.pushed == nil {
		q.pushed = map[*labels.Matcher]*seriesSet{}
	}
	q.pushed[marker] = set
	*at = &parser.VectorSelector{LabelMatchers: []*labels.Matcher{marker}, PosRange: (*at).PositionRange()}
	return nil
}

// computed returns the result of a range query if Pushdown has replaced all of it, so that the engine has nothing to
// evaluate.
func (q *queryable) computed(query promql.Query) (*promql.Result, bool) {
	s, ok := query.Statement().(*parser.EvalStmt)
	if !ok || s.Interval == 0 {
		return nil, false
	}
	selector, ok := unwrapParentheses(s.Expr).(*parser.VectorSelector)
	if !ok || len(selector.LabelMatchers) != 1 || q.pushed[selector.LabelMatchers[0]] == nil {
		return nil, false
	}
	set := q.pushed[selector.LabelMatchers[0]]
	matrix := make(promql.Matrix, 0, len(set.series))
	free := q.points(set)
	for _, one := range set.series {
		column := &one.columns[0]
		points := free[:0:column.Len()]
		free = free[column.Len():]
		for i, v := range column.Values() {
			if !metric.IsStale(v) {
				points = append(points, promql.FPoint{T: metric.Timestamp(column.At(i)).UnixMilli(), F: v})
			}
		}
		if len(points) > 0 {
			matrix = append(matrix, promql.Series{Metric: one.labels, Floats: points})
		}
	}
	slices.SortFunc(matrix, func(a, b promql.Series) int { return labels.Compare(a.Metric, b.Metric) })
	return &promql.Result{Value: matrix, Warnings: set.warnings}, true
}

// pointsKeptMax bounds the point buffers that are pooled.
const pointsKeptMax = 1 << 16

var pointBuffers = sync.Pool{New: func() any { return new([]promql.FPoint) }}

// points returns a buffer with a point for each value of each series of a result. It is valid until the query ends.
func (q *queryable) points(set *seriesSet) []promql.FPoint {
	count := 0
	for _, s := range set.series {
		count += s.columns[0].Len()
	}
	if count > pointsKeptMax {
		return make([]promql.FPoint, count)
	}
	buffer, _ := pointBuffers.Get().(*[]promql.FPoint)
	*buffer = slices.Grow((*buffer)[:0], count)[:count]
	q.closers = append(q.closers, func() { pointBuffers.Put(buffer) })
	return *buffer
}
