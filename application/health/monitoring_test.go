package health

import (
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/target"
)

// TestProblemsOfMonitoring has what is well, and then what is not: each text names the first of it.
func TestProblemsOfMonitoring(t *testing.T) {
	f := func(got string, want ...string) {
		t.Helper()
		if len(want) == 0 && got != "" {
			t.Errorf("all is well, but: %s", got)
		}
		for _, part := range want {
			if !strings.Contains(got, part) {
				t.Errorf("no %q in %q", part, got)
			}
		}
	}
	group := func(node string, missing, skipped int, errs ...string) rule.GroupStatus {
		g := rule.GroupStatus{
			Group: rule.Group{File: "f.yml", Name: "g"}, Node: node, Missing: missing, Skipped: skipped,
		}
		for _, text := range errs {
			g.Rules = append(g.Rules, rule.Status{Rule: rule.Rule{Alert: "High"}, Error: text})
		}
		return g
	}
	f(RulesBehind([]rule.GroupStatus{group("a", 1, 0), group("", 9, 9)}))
	f(RulesBehind([]rule.GroupStatus{group("a", 3, 0), group("a", 2, 7)}), "5 evaluations are due",
		"g in f.yml, and 1 other;")
	f(RulesBehind([]rule.GroupStatus{group("a", 0, 7)}), "7 evaluations of rules were skipped")
	recording := func(file string, hour int) rule.GroupStatus {
		return rule.GroupStatus{
			Group: rule.Group{File: file, QueryOffset: time.Hour}, Rules: []rule.Status{{Rule: rule.Rule{Record: "r"}}},
			Node: "a", Skipped: 1, FirstSkipped: time.Date(2027, 1, 1, hour, 0, 0, 0, time.UTC),
		}
	}
	f(RulesBehind([]rule.GroupStatus{recording("api/web", 5), recording("api/web", 3), recording("rules/a.yml", 9)}),
		"backfill their results with POST /rules/web/evaluate?from=2027-01-01T02:00:00Z and "+
			"POST /rules/rules%2Fa.yml/evaluate?from=2027-01-01T08:00:00Z")
	f(RulesFailing([]rule.GroupStatus{group("a", 0, 0, "")}))
	f(RulesFailing([]rule.GroupStatus{group("a", 0, 0, "", "many-to-many", "x", "y")}),
		"High (g in f.yml): many-to-many, and 2 others")
	f(TargetsDown([]target.Status{{Health: target.Up}, {Health: target.Unknown}}))
	f(TargetsDown([]target.Status{{Health: target.Down, URL: "http://db", Job: "j", Error: "refused"}}),
		"http://db (j): refused")
}
