package rulefile_test

import (
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/promconfig"
	"github.com/raftmetrics/raftmetrics/adapters/promconfig/rulefile"
)

func TestExperimentalRulesNeedTheirFeature(t *testing.T) {
	for _, enabled := range []bool{false, true} {
		p := rulefile.Parser{Enabled: promconfig.Features{ExperimentalFunctions: enabled}}
		err := p.Check("a", []byte(`groups: [{name: g, rules: [{alert: A, expr: 'sort_by_label(up, "job")'}]}]`))
		if (err == nil) != enabled {
			t.Errorf("enabled=%v: %v", enabled, err)
		}
	}
}
