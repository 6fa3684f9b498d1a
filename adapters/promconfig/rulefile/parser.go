package rulefile

import (
	"fmt"

	"github.com/raftmetrics/raftmetrics/adapters/promconfig"
	"github.com/raftmetrics/raftmetrics/adapters/promql"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

var _ outbound.RuleParser = Parser{}

// Parser parses the rule files that are set through the API.
type Parser struct {
	// Enabled are the PromQL features that rules may use.
	Enabled promconfig.Features
	// Cluster reports whether all nodes can load rules with experimental functions.
	Cluster outbound.Features
}

// Parse implements outbound.RuleParser.
func (p Parser) Parse(name string, content []byte) ([]rule.Group, error) {
	return ParseWhole(name, content, p.Enabled)
}

// Check implements outbound.RuleParser.
func (p Parser) Check(name string, content []byte) error {
	if err := Check(name, content, promql.RuleParser(p.Enabled.Parser())); err != nil {
		return err
	}
	if !p.Enabled.ExperimentalFunctions || p.Cluster.Enabled(cluster.ExperimentalRules) {
		return nil
	}
	if err := (Parser{}).Check(name, content); err != nil {
		return fmt.Errorf("%s: nodes of an earlier release cannot load rules with experimental functions; "+
			"once all nodes run this version, send POST /cluster/upgrade", name)
	}
	return nil
}
