package rules_test

import (
	"maps"
	"slices"
	"testing"

	"github.com/raftmetrics/raftmetrics/application/rules"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
)

func TestOutputMetrics(t *testing.T) {
	r := rules.NewRegistry()
	r.Set("files", []rule.Group{groupOf(rule.Rule{Record: "a"}, rule.Rule{Alert: "B"})})
	got, want := slices.Sorted(maps.Keys(r.OutputMetrics())), []string{"ALERTS", "ALERTS_FOR_STATE", "a"}
	if !slices.Equal(got, want) {
		t.Errorf("OutputMetrics = %q, want %q", got, want)
	}
}
