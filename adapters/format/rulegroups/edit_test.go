package rulegroups_test

import (
	"errors"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/format/rulegroups"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
)

const commented = `# Owned by the web team.
groups:
  - name: web
    interval: 90s # as often as the scrapes
    query_offset: 1m
    limit: 7
    labels: {team: web}
    rules:
      # Pages at night.
      - alert: Down
        expr: up == 0 # any job
        for: 300s
        labels: &page
          severity: 'critical' # agreed with support
      # For the dashboard.
      - record: load:max
        expr: |
          max(load)
  - name: db
    rules:
      - {alert: Full, expr: disk > 0.9, labels: *page}
# The end.
`

func TestApply(t *testing.T) {
	critical := map[string]string{"severity": "critical"}
	down := &rule.Rule{Alert: "Down", Expression: "up == 0", For: 5 * time.Minute, Labels: critical}
	load := &rule.Rule{Record: "load:max", Expression: "max(load)\n"}
	full := &rule.Rule{Alert: "Full", Expression: "disk > 0.9", Labels: critical}
	with := func(r *rule.Rule, change func(*rule.Rule)) *rule.Rule {
		changed := *r
		change(&changed)
		return &changed
	}
	// f expects the file with each old string replaced by the new one after it, and otherwise unchanged.
	f := func(e rule.Edit, replacements ...string) {
		t.Helper()
		got, err := rulegroups.Apply([]byte(commented), e)
		if want := strings.NewReplacer(replacements...).Replace(commented); err != nil || string(got) != want {
			t.Errorf("got %v\n%s\nwant\n%s", err, got, want)
		}
	}
	f(rule.Edit{Group: "web", Old: down, New: with(down, func(r *rule.Rule) { r.Expression = "up < 1" })},
		"up == 0", "up < 1")
	f(rule.Edit{Group: "web", Old: down, New: with(down, func(r *rule.Rule) { r.For = 0 })}, "        for: 300s\n", "")
	warning := func(r *rule.Rule) { r.Labels = map[string]string{"severity": "warning"} }
	f(rule.Edit{Group: "web", Old: down, New: with(down, warning)},
		" &page", "", "'critical'", "'warning'", "*page", "{severity: 'critical'}")
	f(rule.Edit{Group: "db", Old: full, New: with(full, warning)}, "*page", "{severity: 'warning'}")
	f(rule.Edit{Group: "web", Old: load},
		"      # For the dashboard.\n      - record: load:max\n        expr: |\n          max(load)\n", "")
	f(rule.Edit{Group: "db", Old: full},
		"  - name: db\n    rules:\n      - {alert: Full, expr: disk > 0.9, labels: *page}\n", "")
	f(rule.Edit{Group: "7", Interval: time.Hour, New: &rule.Rule{Record: "one", Expression: "1"}}, "# The end.",
		"  - name: \"7\"\n    interval: 1h\n    rules:\n      - record: one\n        expr: \"1\"\n# The end.")
	// Repeated requests.
	f(rule.Edit{Group: "web", New: down})
	f(rule.Edit{Group: "web", Old: with(down, warning), New: down})

	for _, e := range []rule.Edit{{Group: "web", Old: with(down, warning), New: full}, {Group: "none", Old: down}} {
		if _, err := rulegroups.Apply([]byte(commented), e); !errors.Is(err, rule.ErrChanged) {
			t.Errorf("%+v: got %v, want %v", e, err, rule.ErrChanged)
		}
	}
	first, err := rulegroups.Apply(nil, rule.Edit{Group: "a", New: load})
	if err != nil {
		t.Fatal(err)
	}
	if rest, err := rulegroups.Apply(first, rule.Edit{Group: "a", Old: load}); rest != nil || err != nil {
		t.Errorf("without its only rule, the file is %q, %v", rest, err)
	}
}

const aliased = `groups:
- &group
  name: a
  interval: 5s
  labels:
  rules: &rules
  - &base
    alert: A
    expr: &e up == 0
    labels: &labels {severity: page, "1": ""}
    annotations:
      summary: >
        folded
          and indented

        text
      description: |2
         begins with a space
        and goes on
  # - alert: Disabled

  - <<: *base
    alert: B
    labels: {<<: [*labels, {x: y}], severity: none}
  - *base # twice
- {name: b, labels: , rules: *rules}
- <<: *group
  name: c
- name: d
  rules: [{record: r, expr: *e, labels: *labels}]
`

// TestRandomEdits edits files that use much of YAML, with strings that need care, and compares with a plain list.
func TestRandomEdits(t *testing.T) {
	seed := testseed.Get(t)
	random := rand.New(rand.NewPCG(seed, 0))
	pieces := []string{
		"a", "1", "true", "null", " ", "\n", "\t", "\r", "#", ": ", "- ", "<<", "'", `"`, "{{ $value }}", "*e", "é",
		"\u2028", "\x00", "severity", "---",
	}
	text := func() string {
		var s strings.Builder
		for range 1 + random.IntN(3) {
			s.WriteString(pieces[random.IntN(len(pieces))])
		}
		return s.String()
	}
	for range 100 {
		file := []byte([]string{aliased, commented}[random.IntN(2)])
		for range 4 { // fewer than would empty a file
			want, _ := rulegroups.Decode(file)
			g := random.IntN(len(want))
			i := random.IntN(len(want[g].Rules))
			old := definition(want[g].Rules[i])
			i = slices.IndexFunc(want[g].Rules, func(r rulegroups.Rule) bool { return definition(r).Equal(old) })
			changed := *old
			changed.Expression += text()
			*[]*map[string]string{&changed.Labels, &changed.Annotations}[random.IntN(2)] = map[string]string{
				"k" + text(): text(), "severity": text(),
			}
			e := rule.Edit{Group: want[g].Name, Old: old, New: &changed}
			switch kind := random.IntN(3); {
			case kind == 0:
				e.Old, want[g].Rules = nil, append(want[g].Rules, rulegroups.RuleOf(e.New))
			case kind == 1 && len(want[g].Rules) > 1:
				e.New, want[g].Rules = nil, slices.Delete(want[g].Rules, i, i+1)
			case kind == 1 && len(want) > 1:
				e.New, want = nil, slices.Delete(want, g, g+1)
			default:
				want[g].Rules[i] = rulegroups.RuleOf(e.New)
			}
			edited, err := rulegroups.Apply(file, e)
			got, _ := rulegroups.Decode(edited)
			gotText, _ := rulegroups.Encode(got)
			wantText, _ := rulegroups.Encode(want)
			if err != nil || string(gotText) != string(wantText) {
				t.Fatalf("%s\nin %s, %#v to %#v: got %v\n%s", file, e.Group, e.Old, e.New, err, edited)
			}
			file = edited
		}
	}
}

func TestRemovingARuleKeepsCommentsAboutOthers(t *testing.T) {
	const file = `groups:
- name: a
  rules:
  # Section: disks.

  # About A.
  - record: A
    expr: a
  # - record: Disabled

  - record: B
    expr: b
  # - record: Last
`
	for _, name := range []string{"A", "B"} {
		old := &rule.Rule{Record: name, Expression: strings.ToLower(name)}
		got, err := rulegroups.Apply([]byte(file), rule.Edit{Group: "a", Old: old})
		for comment, want := range map[string]bool{"Section": true, "Disabled": true, "Last": true, "About": name == "B"} {
			if err != nil || strings.Contains(string(got), comment) != want {
				t.Errorf("without %s, want %q kept=%v: got %v\n%s", name, comment, want, err, got)
			}
		}
	}
}

func TestApplyToUnusualFiles(t *testing.T) {
	a, b := &rule.Rule{Record: "a", Expression: "x"}, &rule.Rule{Record: "b", Expression: "x > 1"}
	// f expects want in the file or the error. White space is compared as one space.
	f := func(file string, from, to *rule.Rule, want string) {
		t.Helper()
		got, err := rulegroups.Apply([]byte(file), rule.Edit{Group: "g", Old: from, New: to})
		if err != nil {
			got = []byte(err.Error())
		}
		if !strings.Contains(strings.Join(strings.Fields(string(got)), " "), want) {
			t.Errorf("%s\ngot %s\nwant %s", file, got, want)
		}
	}
	const head, ruleA = "groups:\n- name: g\n  rules:\n", "  - {record: a, expr: x}\n"
	f(`{"groups":[{"name":"g","limit":7,"labels":null,"rules":[{"record":"a","expr":"x"}]}]}`, nil, b,
		`{ "groups": [ { "name": "g", "limit": 7, "labels": null, "rules": [ { "record": "a", "expr": "x" }, `+
			`{ "record": "b", "expr": "x > 1" } ] } ] }`)
	labels := map[string]string{
		"a": "yes", "b": "1e3", "c": "0755", "d": "1:30", "e": "~", "f": "2026-01-01", "on": "x",
	}
	f(head+ruleA, a, &rule.Rule{Record: "a", Expression: "x", Labels: labels},
		`{a: "yes", b: "1e3", c: "0755", d: "1:30", e: "~", f: "2026-01-01", "on": x}`)
	f(head+"  - {record: a, expr: x, labels: {mode: 0755, big: 1e3, page: yes}}\n", nil, b,
		"labels: {mode: 0755, big: 1e3, page: yes}")
	f(head+ruleA+"  - record: c\n    expr: |+\n      x\n\n# The end.\n", a, nil, `expr: "x\n\n" # The end.`)
	f("---\n"+head+ruleA+"---\n", a, b, "record: b")
	f(head+ruleA+"---\n---\n"+head+ruleA, a, nil, "several YAML documents")
	f(head+"  -\n"+ruleA+"  - {record: c, expr: x}\n", a, nil, "replace the whole file")
	f(head+ruleA+"  - {record: b, expr: x > 1}\n", a, b, "identical rule")
	f("---\n"+head+ruleA, a, a, "--- groups:") // not even reformatted
}

func definition(r rulegroups.Rule) *rule.Rule {
	return &rule.Rule{
		Record: r.Record, Alert: r.Alert, Expression: r.Expr, Labels: r.Labels, Annotations: r.Annotations,
		For: time.Duration(r.For), KeepFiringFor: time.Duration(r.KeepFiringFor),
	}
}
