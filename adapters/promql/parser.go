package promql

import (
	"errors"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql/parser"

	"github.com/raftmetrics/raftmetrics/domain/fault"
)

const (
	// OperatorsMax bounds the operators, functions, brackets and parentheses of a query. The parser's time grows with the
	// square of their number, and it does not look at deadlines.
	OperatorsMax = 1000
	// prettyMax bounds them in a query that is formatted over several lines, which takes time by their third power.
	prettyMax = 100
)

// ErrTooManyOperators is the error of a query beyond OperatorsMax.
var ErrTooManyOperators = fault.Newf(fault.Invalid, "query_too_complex",
	"the query has more than %d operators, functions, brackets and parentheses; split it", OperatorsMax).WithDetail("limit", OperatorsMax)

// boundedParser refuses queries that would take it long.
type boundedParser struct{ parser.Parser }

// ParseExpr implements parser.Parser.
func (p boundedParser) ParseExpr(text string) (parser.Expr, error) {
	if countOperators(text) > OperatorsMax {
		return nil, ErrTooManyOperators
	}
	if _, err := patternStates(text); err != nil {
		return nil, err
	}
	return p.Parser.ParseExpr(text) //nolint:wrapcheck // a decorator
}

// invalidQuery returns the error of a query that the parser refused.
func invalidQuery(err error) error {
	if known, ok := errors.AsType[*fault.Error](err); ok {
		return known
	}
	return fault.Wrap(err, fault.Invalid, "invalid_query", "invalid parameter \"query\": "+err.Error())
}

// countOperators returns how many parts of a query contain or connect others. What is between braces does not count.
func countOperators(text string) (count int) {
	lexer := parser.Lex(text)
	inBraces := false
	for item := (parser.Item{}); ; {
		lexer.NextItem(&item)
		switch {
		case item.Typ == parser.EOF, item.Typ == parser.ERROR:
			return count
		case item.Typ == parser.LEFT_BRACE, item.Typ == parser.RIGHT_BRACE:
			inBraces = item.Typ == parser.LEFT_BRACE
		case inBraces:
		case item.Typ.IsOperator(), item.Typ == parser.LEFT_PAREN, item.Typ == parser.LEFT_BRACKET:
			count++
		}
	}
}

// selectorsOf returns the matchers of each selector in a query.
func (e *Engine) selectorsOf(text string) ([][]*labels.Matcher, error) {
	expression, err := e.parser.ParseExpr(text)
	if err != nil {
		return nil, invalidQuery(err)
	}
	return parser.ExtractSelectors(expression), nil
}
