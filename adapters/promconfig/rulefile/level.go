package rulefile

import (
	"github.com/prometheus/prometheus/promql/parser"

	"github.com/raftmetrics/raftmetrics/adapters/format/dialect"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// ClusterView is the part of outbound.ClusterView that a Parser needs.
type ClusterView interface {
	State() *cluster.State
}

var errAggregateLevel = fault.New(fault.Conflict, "upgrade_needed",
	"a stored rule with aggregate() needs format level 8, since the last release would skip its whole file; "+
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
		return errAggregateLevel
	}
	return nil
}

// portableParser rejects calls of aggregate().
type portableParser struct{ parser.Parser }

// ParseExpr implements parser.Parser.
func (p portableParser) ParseExpr(text string) (parser.Expr, error) {
	expression, err := p.Parser.ParseExpr(text)
	if err != nil {
		return nil, err //nolint:wrapcheck // a decorator
	}
	parser.Inspect(expression, func(n parser.Node, _ []parser.Node) error {
		if call, ok := n.(*parser.Call); ok && call.Func.Name == dialect.Aggregate {
			err = errAggregateLevel
		}
		return err
	})
	return expression, err
}
