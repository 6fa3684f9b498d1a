package rulefile

import (
	"errors"
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/promconfig"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
)

// ParseSetup returns the groups of all rule files of a setup. An invalid file keeps the groups that it has in previous,
// and the error names its lines.
func ParseSetup(s *promconfig.Setup, enabled promconfig.Features, previous []rule.Group) ([]rule.Group, error) {
	global := &s.Config.GlobalConfig
	defaults := Defaults{
		Interval: time.Duration(global.EvaluationInterval), QueryOffset: time.Duration(global.RuleQueryOffset),
		Features: enabled,
	}
	var groups []rule.Group
	var errs []error
	for _, f := range s.RuleFiles {
		parsed, err := Parse(f.Name, f.Content, defaults)
		if err != nil {
			errs = append(errs, err)
			parsed = slices.DeleteFunc(slices.Clone(previous), func(g rule.Group) bool { return g.File != f.Name })
		}
		groups = append(groups, parsed...)
	}
	return groups, errors.Join(errs...)
}
