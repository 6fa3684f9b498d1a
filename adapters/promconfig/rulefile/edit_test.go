package rulefile_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/promconfig/rulefile"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
)

// outline returns the groups of a file with their query offsets and first expressions, or the error.
func outline(content []byte, err error) string {
	if err != nil {
		return err.Error()
	}
	groups, err := rulefile.Parser{}.Parse("f", content)
	if err != nil {
		return err.Error()
	}
	var parts []string
	for _, g := range groups {
		parts = append(parts, fmt.Sprintf("%s %v %s", g.Name, g.QueryOffset, g.Rules[0].Expression))
	}
	return strings.Join(parts, ", ")
}

func TestUnwrap(t *testing.T) {
	f := func(text, want string) {
		t.Helper()
		if got := outline(rulefile.Parser{}.Unwrap("f", []byte(text))); !strings.Contains(got, want) {
			t.Errorf("%s\ngot %q, want %q", text, got, want)
		}
	}
	object := func(group string) string {
		return "{apiVersion: monitoring.coreos.com/v1, kind: PrometheusRule, metadata: {name: a, labels: {b: c}}, " +
			"spec: {groups: [{name: " + group + ", rules: [{alert: A, expr: 1}]}]}}\n"
	}
	f(object("a, partial_response_strategy: warn"), "a 0s 1")
	f("---\n# only a comment\n---\n"+object("a")+"---\n"+object("b")+"---\n", "a 0s 1, b 0s 1")
	f("kind: List\nitems:\n- "+object("a")+"- "+object("b"), "a 0s 1, b 0s 1")
	f("namespace: n\ngroups: [{name: a, evaluation_delay: 1m, source_tenants: [], rules: [{alert: A, expr: up}]}]",
		"a 1m0s up")
	f(object("a")+"---\n"+object("a"), `f: groupname: "a" is repeated`)
	f(object("a")+"---\nkind: Service\n", `the kind "Service"`)
	f(object("a")+"---\nspec: {groups: [{name: b}]}\n", "has no kind")
	f("kind: PrometheusRule\ngroups: [{name: b}]\n", "groups in spec")
	f("\n"+object("a, intervall: 1m"), "line 2: field intervall not found")
	f(object("a, source_tenants: [b]"), "source_tenants is not supported")
	f("groups: [{name: a, align_evaluation_time_on_interval: false, rules: [{alert: A, expr: up}]}]", "a 0s up")
	f(object("a, evaluation_delay: 1m, query_offset: 2m"), "differs from query_offset")
	f("namespace: n\ngroups: [{name: a, rules: [{alert: A, expr: up +}]}]",
		`f: group "a", rule 1, "A": could not parse`)

	const plain = "# kept\ngroups: []\n"
	if got, err := (rulefile.Parser{}).Unwrap("f", []byte(plain)); err != nil || string(got) != plain {
		t.Errorf("a plain file became %q, %v", got, err)
	}
}

func TestEditGroups(t *testing.T) {
	var p rulefile.Parser
	// Group b has an alias into group a, and a name that only earlier releases accepted.
	file := []byte("groups:\n- {name: a, rules: [{alert: A, expr: &e up}]}\n" +
		"- {name: \"b\\0\", rules: [{alert: B, expr: *e}]}\n")
	f := func(content []byte, group, want string) {
		t.Helper()
		edited, _, err := p.WithGroup("f", content, []byte(group))
		if got := outline(edited, err); !strings.Contains(got, want) {
			t.Errorf("%s\ngot %q, want %q", group, got, want)
		}
	}
	f(nil, "{name: a, rules: [{record: r, expr: down, for: 0s}]}", "a 0s down")
	f(file, "{name: a, rules: [{record: r, expr: down}]}", "a 0s down, b\x00 0s up")
	f(file, `{"name": "c", "rules": [{"record": "r", "expr": "1"}]}`, "a 0s up, b\x00 0s up, c 0s 1")
	f(file, "", "expected one rule group")
	f(file, "name: a\n---\nname: b", "expected one rule group")
	f(file, "name: a\nrules:\n\t- record: r", "tab")
	f(file, "groups: []", "line 1: field groups not found")
	f(file, "rules: []", "f: Groupname must not be empty")
	f(file, "{name: a, rules: [{record: r}]}", "field 'expr' must be set")

	if got := outline(p.WithoutGroup(file, "a")); got != "b\x00 0s up" {
		t.Errorf("without a: %q", got)
	}
	if rest, err := p.WithoutGroup([]byte("groups: [{name: a}]"), "a"); rest != nil || err != nil {
		t.Errorf("without the last group: %q, %v", rest, err)
	}
	if _, err := p.WithoutGroup(nil, "a"); !errors.Is(err, rule.ErrNoGroup) {
		t.Errorf("without a file: %v", err)
	}
}

func TestEditChecksOnlyTheNewRule(t *testing.T) {
	file := []byte("groups: [{name: a, rules: [{record: old, expr: 'up[5m]'}]}]") // only earlier releases accepted it
	f := func(r rule.Rule, want string) {
		t.Helper()
		got := outline(rulefile.Parser{}.WithEdit("f", file, rule.Edit{Group: "a", New: &r}))
		if !strings.HasPrefix(got, want) {
			t.Errorf("%+v: got %q, want %q", r, got, want)
		}
	}
	f(rule.Rule{Alert: "A", Expression: "up"}, "a 0s up[5m]")
	f(rule.Rule{Alert: "A", Expression: "up +"}, "could not parse expression: 1:5")
	f(rule.Rule{Record: "r", Expression: "up", For: 1e9}, "invalid field 'for' in recording rule")
	f(rule.Rule{Alert: "A", Expression: "up", Annotations: map[string]string{"summary": "{{"}}, `annotation "summary"`)
}

func TestAlignedGroupsRecordAtTheClocksTimes(t *testing.T) {
	f := func(options, want string, delayMin time.Duration) {
		t.Helper()
		at, _ := time.Parse(time.RFC3339, "2026-03-04T"+want+"Z")
		for _, file := range []string{"api/a", "api/b", "api/é"} {
			group := "{name: g, align_evaluation_time_on_interval: true, " + options + "rules: [{record: a, expr: b}]}"
			whole, _ := rulefile.Parser{}.Unwrap(file, []byte("groups: ["+group+"]"))
			edited, _, _ := rulefile.Parser{}.WithGroup(file, nil, []byte(group))
			for _, stored := range [][]byte{whole, edited} {
				groups, err := rulefile.Parse(file, stored, rulefile.Defaults{}) // Prometheus' own parser
				if err != nil || len(groups) != 1 {
					t.Fatalf("%s is stored as %q: %v", group, stored, err)
				}
				g := groups[0]
				due := at.Add(g.QueryOffset)
				if !g.Slot(due).Equal(due) || g.QueryOffset < delayMin || g.QueryOffset >= delayMin+g.Interval {
					t.Errorf("%s in %s has the offset %v, want a timely result at %s", group, file, g.QueryOffset, want)
				}
			}
		}
	}
	f("", "10:07:00", 0)
	f("interval: 1h, query_offset: 1h1ms, ", "10:59:59.999", time.Hour+time.Millisecond)
	f("interval: 1d, evaluation_delay: 5m, ", "23:55:00", 5*time.Minute)
	f("interval: 1500ms, ", "00:00:01.5", 0)
}
