package bootstrap

import (
	"errors"
	"fmt"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/promconfig"
	"github.com/raftmetrics/raftmetrics/adapters/promconfig/rulefile"
	"github.com/raftmetrics/raftmetrics/adapters/promql"
	"github.com/raftmetrics/raftmetrics/application/cluster/meta"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
)

// useRuleFiles evaluates the groups of the rule files in s from now on. Of a wrong file the groups stay that it had before; the error
// names the lines.
func (n *Node) useRuleFiles(s *promconfig.Setup) error {
	before, _ := n.ruleBook.Groups()
	defaults := rulefile.Defaults{
		Interval: time.Duration(s.Config.GlobalConfig.EvaluationInterval), QueryOffset: time.Duration(s.Config.GlobalConfig.RuleQueryOffset),
		Features: n.config.Features,
	}
	var groups []rule.Group
	var errs []error
	for _, f := range s.RuleFiles {
		found, err := rulefile.Parse(f.Name, f.Content, defaults)
		if err != nil {
			errs = append(errs, err)
			for _, g := range before {
				if g.File == f.Name {
					found = append(found, g)
				}
			}
		}
		groups = append(groups, found...)
	}
	n.ruleBook.Set("files", groups)
	return errors.Join(errs...)
}

// ruleFileParser implements rulefiles.Parser for the files that are set through the API.
type ruleFileParser struct{ features promconfig.Features }

// Parse implements rulefiles.Parser.
func (p ruleFileParser) Parse(name string, text []byte) ([]rule.Group, error) {
	return rulefile.ParseWhole(name, text, p.features)
}

// Check implements rulefiles.Parser.
func (p ruleFileParser) Check(name string, text []byte) error {
	return rulefile.Check(name, text, promql.RuleParser(p.features.Parser()))
}

// checkAtLevel is Check for a cluster at a format level, all of whose nodes must be able to load the file.
func (p ruleFileParser) checkAtLevel(level cluster.FormatLevel, name string, text []byte) error {
	if err := p.Check(name, text); err != nil {
		return err
	}
	if level.Enabled(cluster.ExperimentalRules) || !p.features.ExperimentalFunctions {
		return nil
	}
	if err := (ruleFileParser{}).Check(name, text); err != nil {
		return fmt.Errorf("%s: nodes of an earlier release cannot load rules with experimental functions; "+
			"once all nodes run this version, send POST /cluster/upgrade", name)
	}
	return nil
}

// clusterRuleParser is a ruleFileParser that checks new files against the cluster's format level.
type clusterRuleParser struct {
	ruleFileParser
	view *meta.View
}

// Check implements rulefiles.Parser.
func (p clusterRuleParser) Check(name string, text []byte) error {
	return p.checkAtLevel(p.view.State().FormatLevel(), name, text)
}
