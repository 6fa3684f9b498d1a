package promql

import (
	"cmp"
	"context"
	"errors"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/promql/parser"
	"github.com/prometheus/prometheus/storage"

	"github.com/raftmetrics/raftmetrics/adapters/format/dialect"
	"github.com/raftmetrics/raftmetrics/adapters/format/params"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// aggregate(selector[range], …) at the time t is the window of GET /aggregate that has the milliseconds (t - range, t],
// like any range of PromQL. The engine never runs it: each call is computed first, and replaced by its result.

var aggregateParams = append([]string{"agg", "group_by", "where" + params.Repeatable, "of", "hold"},
	periodParams...)

func errAggregate(problem string) error {
	return fault.New(fault.Invalid, "invalid_query", dialect.Aggregate+"(): "+problem)
}

// checkAggregateCalls rejects the calls that could never be evaluated, so that rule files are rejected too.
func checkAggregateCalls(expression parser.Expr) (err error) {
	parser.Inspect(expression, func(n parser.Node, path []parser.Node) error {
		if call, ok := n.(*parser.Call); ok && call.Func.Name == dialect.Aggregate && err == nil {
			if _, err = parseAggregateCall(call); err == nil && slices.ContainsFunc(path, hasOwnSteps) {
				err = errAggregate("it cannot be used in info(), or in a subquery with @")
			}
		}
		return nil
	})
	return err
}

func hasOwnSteps(n parser.Node) bool {
	sub, ok := n.(*parser.SubqueryExpr)
	return operationOf(n) == "info" || ok && (sub.Timestamp != nil || sub.StartOrEnd != 0)
}

// aggregateArguments are the arguments of a call.
type aggregateArguments struct {
	request inbound.AggregateRequest // without range and window
	of      *parser.MatrixSelector
	period  callPeriod
}

func parseAggregateCall(call *parser.Call) (a aggregateArguments, err error) {
	of, ok := unwrap(call.Args[0]).(*parser.MatrixSelector)
	if !ok {
		return a, errAggregate("it reads stored samples, not a subquery")
	}
	selector, _ := of.VectorSelector.(*parser.VectorSelector)
	if selector.Timestamp != nil || selector.StartOrEnd != 0 || selector.Anchored || selector.Smoothed {
		return a, errAggregate("its selector can have an offset, but no other modifier")
	}
	var names []string
	var tags []metric.Matcher
	for _, m := range selector.LabelMatchers {
		switch {
		case m.Name == model.MetricNameLabel && m.Type == labels.MatchEqual:
			names = append(names, m.Value)
		case m.Name == model.MetricNameLabel, mayBeNameTag(m.Name):
			return a, errAggregate("it cannot select by " + m.String())
		default:
			tags = append(tags, tagMatcher(m))
		}
	}
	if len(names) != 1 {
		return a, errAggregate("its selector must name one metric")
	}
	query := url.Values{}
	for i, arg := range call.Args[1:] {
		text, ok := unwrap(arg).(*parser.StringLiteral)
		if !ok {
			return a, errAggregate("its aggregation and parameters must be strings")
		}
		name, value, _ := strings.Cut(text.Val, "=")
		if i == 0 {
			name, value = "agg", text.Val
		}
		query.Add(name, value)
	}
	a.of = of
	if a.period, err = cutPeriod(query); err == nil {
		a.request, err = params.AggregateOf(names[0], tags, query.Encode(), aggregateParams...)
	}
	switch {
	case err != nil:
		return a, errAggregate(fault.From(err).WithFieldNames(params.FieldNames).Message())
	case len(a.request.Aggregations) > 1:
		return a, errAggregate("it computes one aggregation")
	case a.request.IsTimeWeighted() && a.request.HoldLimit == 0:
		return a, errAggregate(`say how long a value holds, as in "hold=15m" or "hold=forever"`)
	}
	return a, a.period.check(of.Range, a.request.Query.GroupBy())
}

// replaceAggregateCalls computes the calls of a statement at the steps at which the engine will ask for them. It
// returns their series.
func (x *execution) replaceAggregateCalls(
	ctx context.Context, t target, from *queryable, s *parser.EvalStmt,
) (all promql.Matrix, err error) {
	parser.Inspect(s.Expr, func(n parser.Node, path []parser.Node) error {
		call, ok := n.(*parser.Call)
		if !ok || call.Func.Name != dialect.Aggregate {
			return nil
		}
		steps := t
		for _, outer := range path {
			if sub, ok := outer.(*parser.SubqueryExpr); ok && (sub.Step == 0 || sub.Step >= time.Millisecond) {
				steps = steps.inner(0, sub)
			}
		}
		var matrix promql.Matrix
		if matrix, err = x.computeAggregate(ctx, steps, from, call); err != nil {
			return err // which ends the inspection
		}
		result := &parser.VectorSelector{Series: make([]storage.Series, len(matrix))}
		for i, series := range matrix {
			result.Series[i] = promql.NewStorageSeries(series)
		}
		call.Func = parser.Functions["last_over_time"] // of the one millisecond of each step
		call.Args = parser.Expressions{&parser.MatrixSelector{Range: time.Millisecond, VectorSelector: result}}
		all = append(all, matrix...)
		return nil
	})
	return all, err
}

func (x *execution) computeAggregate(
	ctx context.Context, t target, from *queryable, call *parser.Call,
) (promql.Matrix, error) {
	arguments, err := parseAggregateCall(call)
	if err != nil {
		return nil, err
	}
	req, of := arguments.request, arguments.of
	req.PromQLArguments = arguments.period.arguments
	req.Requirement = from.requirement
	req.Purpose = x.engine.options.Purpose
	req.Now = metric.Timestamp(x.engine.options.Now().UnixMicro())
	req.UnknownTags = aggregate.WarnOfUnknownTags // A rule must not fail until its first error has been recorded.
	selector, _ := of.VectorSelector.(*parser.VectorSelector)
	req.PromQLRange = "[" + model.Duration(of.Range).String() + "]"
	if selector.OriginalOffset != 0 {
		req.PromQLRange += " offset " + model.Duration(selector.OriginalOffset).String()
	}
	n := aggregateCall{
		from: from, request: req, width: of.Range.Milliseconds(), offset: selector.OriginalOffset.Milliseconds(),
		index: map[string]int{},
	}
	if n.width <= 0 {
		return nil, errAggregate("its range must be at least 1ms")
	}
	if len(req.Suspects) > 0 && req.Purpose == aggregate.ForClient && t.steps() > 1 { // A request may cover one step.
		first, last := t.start.Add(-selector.OriginalOffset-of.Range), t.end.Add(-selector.OriginalOffset)
		if err := rejectWildcards(ctx, from.queries, &req, first, last); err != nil {
			return nil, err
		}
		n.request.Suspects = nil
	}
	if arguments.period.IsZero() {
		err = n.compute(ctx, t)
	} else {
		err = n.computePeriods(ctx, t, arguments.period)
	}
	if err != nil {
		return nil, err
	}
	matrix := slices.DeleteFunc(n.matrix, func(s promql.Series) bool { return len(s.Floats) == 0 })
	for _, series := range matrix {
		slices.SortFunc(series.Floats, func(a, b promql.FPoint) int { return cmp.Compare(a.T, b.T) })
	}
	return matrix, nil
}

// aggregateCall computes one call.
type aggregateCall struct {
	from          *queryable
	request       inbound.AggregateRequest
	width, offset millis
	matrix        promql.Matrix
	index         map[string]int // by labels
	cost          int64          // of the windows so far, in the unit of requestCost
}

const (
	// strideMax bounds the step, in ranges, up to which one request also reads the windows between the steps.
	strideMax = 6
	// requestCost is the cost of the cheapest request, and cellCost that of a group's window, in samples read.
	requestCost, cellCost = 2000, 20
)

// compute reads the windows of all steps. If the step divides the range, every few steps have adjacent windows, which
// one request returns. Otherwise each step needs its own, unless the step is a small multiple of the range.
func (n *aggregateCall) compute(ctx context.Context, t target) error {
	first, steps, step := t.start.UnixMilli(), t.steps(), t.step.Milliseconds()
	requests := steps
	switch {
	case steps == 1:
	case n.width%step == 0:
		requests = min(steps, n.width/step)
	case step%n.width == 0 && step/n.width <= strideMax:
		return n.computeSpaced(ctx, first, steps, step/n.width)
	}
	for i := range requests {
		if err := n.read(ctx, first+i*step, (steps-i+requests-1)/requests, 1); err != nil {
			return err
		}
	}
	return nil
}

// computeSpaced reads the steps that have every stride-th window. One request for all of them also computes the windows
// in between, which pays only if those cost less than a request for each step. The last step shows what a window costs.
func (n *aggregateCall) computeSpaced(ctx context.Context, first millis, steps, stride int64) error {
	step, earlier := stride*n.width, steps-1
	if err := n.read(ctx, first+earlier*step, 1, 1); err != nil {
		return err
	}
	if (stride-1)*n.cost <= requestCost {
		return n.read(ctx, first, earlier, stride)
	}
	for i := range earlier {
		if err := n.read(ctx, first+i*step, 1, 1); err != nil {
			return err
		}
	}
	return nil
}

// read adds the values of count windows, which are every stride-th from that of the step at first.
func (n *aggregateCall) read(ctx context.Context, first millis, count, stride int64) error {
	step := stride * n.width
	begin := first - n.offset - n.width + 1
	isRead := false
	err := n.readWindows(ctx, begin, begin+(count-1)*step+n.width-1, n.width, func(result *aggregate.Result) error {
		isRead = true
		points := min(int64(result.CellCount), int64(result.GroupCount)*count)
		if err := n.from.take(float64(points) * pointBytes); err != nil {
			return err
		}
		for r := result.Read(); r.NextGroup(); {
			index := n.indexOf(r.Tags)
			series := &n.matrix[index]
			for r.NextWindow() {
				at := r.End.UnixMilli() - 1 + n.offset
				if v := r.Values[0]; !v.Null && (stride == 1 || (at-first)%step == 0) {
					series.Floats = append(series.Floats, promql.FPoint{T: at, F: v.Number})
				}
			}
		}
		return nil
	})
	if isRead || count <= 1 || !mayNeedFewerWindows(err, stride) {
		return err
	}
	if err := n.read(ctx, first, count/2, stride); err != nil {
		return err
	}
	return n.read(ctx, first+count/2*step, count-count/2, stride)
}

// readWindows passes the milliseconds from first to last to use, in windows of a width, unless the metric is unknown.
// Even one window is read as a window, since a rate without windows is another number.
func (n *aggregateCall) readWindows(
	ctx context.Context, first, last, width millis, use func(*aggregate.Result) error,
) error {
	span := calendar.Between(micros(first, 0), micros(last+1, 0)-1)
	window, err := calendar.WindowOf(width * microsPerMilli)
	if err == nil {
		window, err = window.WithOffset(calendar.WindowOffset{Micros: int64(span.From() - window.Start(span.From()))})
	}
	if err == nil {
		err = aggregate.CheckWindows(window, span.From(), span.To())
	}
	if err != nil {
		return err
	}
	req := n.request
	req.Query = req.Query.Within(span).InWindows(window)
	result, err := n.from.queries.Aggregate(ctx, req)
	if codeOf(err) == "metric_not_found" {
		return nil
	}
	if err != nil {
		return err
	}
	defer result.Release()
	n.request.UnknownTags = aggregate.IgnoreUnknownTags // once is enough
	if !result.IsEmpty {                                // or else it was not checked
		n.request.RejectsCounters = false
	}
	n.from.samplesRead += result.SamplesRead
	n.cost += result.SamplesRead + cellCost*int64(result.CellCount)
	for _, warning := range result.Warnings {
		n.from.warnings.Add(errors.New(warning))
	}
	return use(&result)
}

// mayNeedFewerWindows reports whether a request that has failed with err, which may be nil, should be divided. The
// windows between the steps must not fail a query, whether by their memory or by their values.
func mayNeedFewerWindows(err error, stride int64) bool {
	if kind := fault.KindOf(err); stride > 1 && (kind == fault.Unprocessable || kind == fault.Exhausted) {
		return true
	}
	return errors.Is(err, aggregate.ErrTooManyWindows) || errors.Is(err, aggregate.ErrTooManyCells)
}

// indexOf returns the place of a group's series in the matrix, to which it adds a new one.
func (n *aggregateCall) indexOf(tags []metric.Tag) int {
	b := labels.NewBuilder(labels.EmptyLabels())
	for _, t := range asLabels(tags) {
		b.Set(t.Key, t.Value) // An empty value sets nothing.
	}
	set := b.Labels()
	key := string(set.Bytes(nil))
	i, known := n.index[key]
	if !known {
		i, n.index[key] = len(n.matrix), len(n.matrix)
		n.matrix = append(n.matrix, promql.Series{Metric: set})
	}
	return i
}

// aggregateOperations has the names by which the analyses of an expression know aggregations: those of the functions of
// PromQL that they are like, or their own.
var aggregateOperations = map[string]string{
	"count": "count_over_time", "sum": "sum_over_time", "min": "min_over_time", "max": "max_over_time",
	"increase": "increase", "rate": "rate", "delta": "delta",
	"share": "share", "share_of_count": "share", "share_of_sum": "share",
	"count_distinct": "count_distinct", "integral": "integral", "duration": "integral",
}

// functionOf returns the name of a call's function, as the analyses know it.
func functionOf(call *parser.Call) string {
	if call.Func.Name == dialect.Aggregate {
		if text, ok := unwrap(call.Args[1]).(*parser.StringLiteral); ok && aggregateOperations[text.Val] != "" {
			return aggregateOperations[text.Val]
		}
	}
	return call.Func.Name
}
