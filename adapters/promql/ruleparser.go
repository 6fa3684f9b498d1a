package promql

import (
	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/promql/parser"

	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// RuleParser returns a parser that also rejects the expressions which Engine.Vector could never evaluate.
func RuleParser(p parser.Parser) parser.Parser { return ruleParser{boundedParser{p}} }

type ruleParser struct{ parser.Parser }

// ParseExpr implements parser.Parser.
func (p ruleParser) ParseExpr(text string) (parser.Expr, error) {
	expression, err := p.Parser.ParseExpr(text)
	if err != nil {
		return nil, err
	}
	if kind := expression.Type(); kind != parser.ValueTypeVector && kind != parser.ValueTypeScalar {
		return nil, errNoVector
	}
	for _, selector := range parser.ExtractSelectors(expression) {
		var tags []metric.Matcher
		for _, m := range selector {
			if m.Name != model.MetricNameLabel {
				tags = append(tags, tagMatcher(m))
			}
		}
		if _, err := metric.NewSelection(tags); err != nil {
			return nil, err
		}
	}
	_, err = costOf(&parser.EvalStmt{Expr: expression})
	return expression, err
}
