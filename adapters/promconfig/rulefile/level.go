package rulefile

import (
	"github.com/raftmetrics/raftmetrics/adapters/promql"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// Cluster is the cluster that stores rule files.
type Cluster interface {
	FormatLevel() cluster.FormatLevel
}

var errPeriodBelowLevel = fault.Newf(fault.Conflict, "upgrade_needed",
	"a stored rule with a period needs format level %d, since the last release would skip its whole file; "+
		"run raftmetrics upgrade once all nodes have this version", cluster.PeriodsLevel)

// checkLevel returns an error if the cluster cannot store a valid file yet.
func (p Parser) checkLevel(name string, content []byte) error {
	if p.Cluster == nil || p.Cluster.FormatLevel() >= cluster.PeriodsLevel {
		return nil
	}
	expressions := p.Enabled.Parser()
	groups, err := parse(name, content, Defaults{}, expressions)
	for _, g := range groups {
		for _, r := range g.Rules {
			if expression, err := expressions.ParseExpr(r.Expression); err == nil && promql.HasPeriod(expression) {
				return errPeriodBelowLevel
			}
		}
	}
	return err
}
