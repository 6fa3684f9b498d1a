package ruleengine

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/promql/parser"

	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

var _ outbound.BackfillEngine = (*Engine)(nil)

// lookbackDefault is the default of Config.Lookback, as in the PromQL engine.
const lookbackDefault = 5 * time.Minute

// errAnchored rejects expressions whose results depend on the start or end of the range.
var errAnchored = fault.New(fault.Unprocessable, "rule_anchored",
	"its expression has the modifier @, so it cannot be backfilled")

// Lookback implements outbound.BackfillEngine.
func (e *Engine) Lookback(r *rule.Rule) (time.Duration, error) {
	expression, err := e.parser.ParseExpr(r.Expression)
	if err != nil {
		return 0, fault.Wrap(err, fault.Unprocessable, "rule_expression", err.Error())
	}
	anchored, selects := false, false
	parser.Inspect(expression, func(n parser.Node, _ []parser.Node) error {
		switch n := n.(type) {
		case *parser.VectorSelector:
			selects = true
			anchored = anchored || n.Timestamp != nil || n.StartOrEnd != 0
		case *parser.SubqueryExpr:
			anchored = anchored || n.Timestamp != nil || n.StartOrEnd != 0
		}
		return nil
	})
	if anchored {
		return 0, errAnchored
	}
	if !selects {
		return 0, nil
	}
	const at = 1 << 50 // milliseconds
	when := time.UnixMilli(at)
	earliest, _ := promql.FindMinMaxTime(&parser.EvalStmt{
		Expr: expression, Start: when, End: when, LookbackDelta: cmp.Or(e.config.Lookback, lookbackDefault),
	})
	return max(0, time.Duration(at-earliest)*time.Millisecond), nil
}

// RecordRange implements outbound.BackfillEngine.
func (e *Engine) RecordRange(
	ctx context.Context, g *rule.Group, r *rule.Rule, from, to time.Time, use func(rule.SeriesResult) error,
) error {
	name, err := r.RecordedMetric()
	if err != nil {
		return err
	}
	return e.config.Querier.Matrix(ctx, r.Expression, from.Add(-g.QueryOffset), to.Add(-g.QueryOffset), g.Interval,
		func(found promql.Matrix) error {
			same := map[string][]int{} // indexes of input series, by the output series they map to
			outputs := make([]metric.Series, len(found))
			for i, f := range found {
				series, err := seriesOf(name, f.Metric, r)
				if err != nil {
					return err
				}
				outputs[i] = series
				same[series.Key()] = append(same[series.Key()], i)
			}
			for i, series := range outputs {
				sources := same[series.Key()]
				if sources[0] != i {
					continue
				}
				c := rule.SeriesResult{Series: series}
				for _, source := range sources {
					if c.Points, err = e.appendPoints(c.Points, &found[source]); err != nil {
						return err
					}
				}
				slices.SortFunc(c.Points, func(a, b rule.Point) int { return int(a.At - b.At) })
				for k := 1; k < len(c.Points); k++ {
					if c.Points[k].At == c.Points[k-1].At {
						return errDuplicateLabels
					}
				}
				if err := use(c); err != nil {
					return err
				}
			}
			return nil
		})
}

// seriesOf returns the series that a rule records for a result with the given labels.
func seriesOf(name metric.Metric, from labels.Labels, r *rule.Rule) (metric.Series, error) {
	b := labels.NewBuilder(from)
	b.Del(model.MetricNameLabel)
	for key, value := range r.Labels {
		b.Set(key, value)
	}
	var tags []metric.Tag
	b.Range(func(l labels.Label) { tags = append(tags, metric.Tag{Key: l.Name, Value: l.Value}) })
	set, err := metric.NewTags(tags)
	if err != nil {
		return metric.Series{}, err
	}
	return metric.NewSeries(name, set)
}

func (e *Engine) appendPoints(points []rule.Point, s *promql.Series) ([]rule.Point, error) {
	points = slices.Grow(points, len(s.Floats)+len(s.Histograms))
	for _, f := range s.Floats {
		points = append(points, rule.Point{At: metric.Timestamp(f.T * 1000), Value: metric.Canonical(f.F)})
	}
	for _, h := range s.Histograms {
		values, err := encodeHistogram(h.H)
		if err != nil {
			return nil, err
		}
		points = append(points, rule.Point{At: metric.Timestamp(h.T * 1000), Value: values[0], More: values[1:]})
	}
	return points, nil
}
