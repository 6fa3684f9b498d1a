package rulefile_test

import (
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/promconfig"
	"github.com/raftmetrics/raftmetrics/adapters/promconfig/rulefile"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
)

func TestParse(t *testing.T) {
	const text = `
groups:
- name: web
  interval: 30s
  limit: 5
  query_offset: 10s
  labels: {team: a, level: low}
  rules:
  - {record: load:max, expr: max(load)}
  - {alert: High, expr: load > 5, for: 1m, keep_firing_for: 2m, labels: {level: high}, annotations: {summary: "{{ $value }}"}}
- name: db
`
	groups, err := rulefile.Parse("rules/a.yml", []byte(text), rulefile.Defaults{QueryOffset: time.Second})
	want := []rule.Group{
		{
			File: "rules/a.yml", Name: "web", Interval: 30 * time.Second, QueryOffset: 10 * time.Second, Limit: 5,
			Rules: []rule.Rule{
				{Record: "load:max", Expression: "max(load)", Labels: map[string]string{"team": "a", "level": "low"}},
				{
					Alert: "High", Expression: "load > 5", For: time.Minute, KeepFiringFor: 2 * time.Minute,
					Labels:      map[string]string{"team": "a", "level": "high"},
					Annotations: map[string]string{"summary": "{{ $value }}"},
				},
			},
		},
		{File: "rules/a.yml", Name: "db", Interval: time.Minute, QueryOffset: time.Second},
	}
	if err != nil || !reflect.DeepEqual(groups, want) {
		t.Errorf("got %+v %v\nwant %+v", groups, err, want)
	}
}

func TestErrorsNameTheLine(t *testing.T) {
	f := func(rules, want string) {
		t.Helper()
		_, err := rulefile.Parse("a.yml", []byte("groups:\n- name: web\n  rules:\n  - "+rules), rulefile.Defaults{})
		if err == nil || !strings.HasPrefix(err.Error(), "a.yml: ") || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", rules, err, want)
		} else if strings.Count(err.Error(), want) != 1 {
			t.Errorf("%s: said twice: %v", rules, err)
		}
	}
	f("record: x\n    exp: 1", "line 5: field exp not found")
	f("record: x\n    expr: sum(", "5:11")
	f("alert: x\n    expr: up\n    for: soon", `duration string: "soon"`)
	f("alert: x\n    expr: up\n    annotations: {summary: \"{{ nothing }}\"}", "nothing")
	f("record: x", "'expr' must be set")
}

func TestSecondDocumentIsRejected(t *testing.T) {
	const one = "groups:\n- name: a\n"
	for text, want := range map[string]string{
		"": "", one: "", "---\n" + one + "---\n": "", one + "---\n# nothing\n": "",
		one + "---\n" + one: "a.yml: line 4: only the rules before ---",
	} {
		if _, err := rulefile.ParseWhole("a.yml", []byte(text), promconfig.Features{}); (err == nil) != (want == "") ||
			err != nil && !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%q: %v, want %q", text, err, want)
		}
	}
}

func TestExperimentalFunctions(t *testing.T) {
	text := []byte("groups: [{name: web, rules: [{record: some, expr: 'limitk(1, up)'}]}]")
	_, err := rulefile.ParseWhole("a.yml", text, promconfig.Features{})
	if err == nil || !strings.Contains(err.Error(), "ENABLE_FEATURE=promql-experimental-functions") {
		t.Errorf("without the feature: %v, want an error that names the option", err)
	}
	if _, err := rulefile.ParseWhole("a.yml", text, promconfig.Features{ExperimentalFunctions: true}); err != nil {
		t.Errorf("with the feature: %v", err)
	}
}

func TestOnlyNewFilesHaveATemplateLimit(t *testing.T) {
	template := strings.Repeat("{{1}}", rule.TemplateActionsMax+1)
	text := []byte("groups: [{name: g, rules: [{alert: A, expr: up, annotations: {a: '" + template + "'}}]}]")
	if _, err := rulefile.ParseWhole("a.yml", text, promconfig.Features{}); err != nil {
		t.Errorf("a stored file does not load: %v", err)
	}
	if err := rulefile.Check("a.yml", text, promconfig.Features{}.Parser()); err == nil {
		t.Error("a new file is accepted")
	}
}

func TestGroupNames(t *testing.T) {
	for name, want := range map[string]bool{
		`a\tb`: true, `a\r\nb`: true, strings.Repeat("a", 300): true, `a\eb`: false, strings.Repeat("a", 1<<17): false,
	} {
		err := rulefile.Check("a.yml", []byte(`groups: [{name: "`+name+`"}]`), promconfig.Features{}.Parser())
		if (err == nil) != want {
			t.Errorf("%.20s: %v, want accepted=%v", name, err, want)
		}
	}
}

func TestInvisibleCausesAreNamed(t *testing.T) {
	for text, want := range map[string]string{
		"groups:\n\t- name: a\n":           "line 2 is indented with a tab",
		"groups:\n\u00a0\u00a0- name: a\n": "line 2 has a no-break space",
	} {
		_, err := rulefile.Parse("a.yml", []byte(text), rulefile.Defaults{})
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", text, err, want)
		}
	}
}
