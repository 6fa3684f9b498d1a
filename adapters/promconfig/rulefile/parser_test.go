package rulefile_test

import (
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/promconfig"
	"github.com/raftmetrics/raftmetrics/adapters/promconfig/rulefile"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
)

func TestExperimentalRulesNeedTheUpgrade(t *testing.T) {
	check := func(level cluster.FormatLevel, expression string) error {
		p := rulefile.Parser{Enabled: promconfig.Features{ExperimentalFunctions: true}, Cluster: level}
		return p.Check("a", []byte("groups: [{name: g, rules: [{alert: A, expr: '"+expression+"'}]}]"))
	}
	const experimental = `sort_by_label(up, "job")`
	if err := check(3, experimental); err == nil || !strings.Contains(err.Error(), "/cluster/upgrade") {
		t.Errorf("at level 3: %v, want an error that names the upgrade", err)
	}
	if err := check(4, experimental); err != nil {
		t.Errorf("at level 4: %v", err)
	}
	if err := check(3, "up"); err != nil {
		t.Errorf("without experimental functions: %v", err)
	}
}
