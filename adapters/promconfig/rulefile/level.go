package rulefile

import (
	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/promql/parser"

	"github.com/raftmetrics/raftmetrics/adapters/format/dialect"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// ClusterView is the part of outbound.ClusterView that a Parser needs.
type ClusterView interface {
	State() *cluster.State
}

var errLevel = fault.New(fault.Conflict, "upgrade_needed",
	"a stored rule with aggregate(), a bitwise operator, or an unquoted name with dots or non-ASCII letters needs "+
		"format level 8, since the last release would skip its whole file; "+
		"once all nodes run this version, run `raftmetrics upgrade`")

// checkLevel returns an error if the cluster cannot store a valid file yet.
func (p Parser) checkLevel(name string, content []byte) error {
	if p.View == nil {
		return nil
	}
	if state := p.View.State(); state != nil && state.FormatLevel() >= cluster.Level8 {
		return nil
	}
	if Check(name, content, portableParser{p.Enabled.Parser()}) != nil {
		return errLevel
	}
	return nil
}

// portableParser rejects the expressions that the last release cannot parse.
type portableParser struct{ parser.Parser }

// ParseExpr implements parser.Parser.
func (p portableParser) ParseExpr(text string) (parser.Expr, error) {
	expression, err := p.Parser.ParseExpr(text)
	if err != nil {
		return nil, err //nolint:wrapcheck // a decorator
	}
	if hasUnquotedUTF8Name(text) {
		return nil, errLevel
	}
	parser.Inspect(expression, func(n parser.Node, _ []parser.Node) error {
		if !isPortable(n) {
			err = errLevel
		}
		return err
	})
	return expression, err
}

func isPortable(node parser.Node) bool {
	switch n := node.(type) {
	case *parser.Call:
		return n.Func.Name != dialect.Aggregate
	case *parser.BinaryExpr:
		return n.Op != parser.BITAND && n.Op != parser.BITOR && n.Op != parser.BITXOR
	default:
		return true
	}
}

// hasUnquotedUTF8Name reads the tokens of an expression, because its tree does not say which names were quoted.
func hasUnquotedUTF8Name(text string) bool {
	lexer := parser.Lex(text)
	var item parser.Item
	for item.Typ != parser.EOF && item.Typ != parser.ERROR {
		lexer.NextItem(&item)
		isName := item.Typ == parser.IDENTIFIER || item.Typ == parser.METRIC_IDENTIFIER
		if isName && !model.LegacyValidation.IsValidMetricName(item.Val) {
			return true
		}
	}
	return false
}
