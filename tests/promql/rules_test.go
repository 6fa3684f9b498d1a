package promql

import (
	"context"
	"fmt"
	"maps"
	"math"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/promql/parser"
	"github.com/prometheus/prometheus/promql/promqltest"
	"github.com/prometheus/prometheus/storage"
	"go.yaml.in/yaml/v3"

	"github.com/raftmetrics/raftmetrics/adapters/promconfig/rulefile"
	"github.com/raftmetrics/raftmetrics/adapters/promql/ruleengine"
	"github.com/raftmetrics/raftmetrics/application/rules"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/tests/support/states"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
)

// ruleTests is a file that `promtool test rules` takes.
type ruleTests struct {
	Files    []string       `yaml:"rule_files"`
	Interval model.Duration `yaml:"evaluation_interval"`
	Order    []string       `yaml:"group_eval_order"`
	Tests    []ruleTest     `yaml:"tests"`
}

type ruleTest struct {
	Name     string                            `yaml:"name"`
	Interval model.Duration                    `yaml:"interval"`
	External map[string]string                 `yaml:"external_labels"`
	URL      string                            `yaml:"external_url"`
	Start    string                            `yaml:"start_timestamp"`
	Input    []struct{ Series, Values string } `yaml:"input_series"`
	Alerts   []struct {
		At     model.Duration `yaml:"eval_time"`
		Name   string         `yaml:"alertname"`
		Wanted []struct {
			Labels      map[string]string `yaml:"exp_labels"`
			Annotations map[string]string `yaml:"exp_annotations"`
		} `yaml:"exp_alerts"`
	} `yaml:"alert_rule_test"`
	Queries []struct {
		Text   string         `yaml:"expr"`
		At     model.Duration `yaml:"eval_time"`
		Wanted []struct {
			Labels, Histogram string
			Value             float64
		} `yaml:"exp_samples"`
	} `yaml:"promql_expr_test"`
}

// keepFiring is a test in promtool's format, whose own files do not use keep_firing_for. The alert fires at 2m, its
// expression ends at 4m, and it lasts until 7m; the second one starts again meanwhile.
const keepFiring = `
rule_files: [keep.yml]
evaluation_interval: 1m
tests:
  - name: keep firing
    interval: 1m
    input_series:
      - {series: 'load{host="a"}', values: '9 9 9 9 1 1 1 1 1 1 1'}
      - {series: 'load{host="b"}', values: '9 9 9 9 1 1 9 1 1 1 1'}
    alert_rule_test:
      - {eval_time: 1m, alertname: High}
      - {eval_time: 2m, alertname: High, exp_alerts: [&a {exp_labels: {host: a}, exp_annotations: {is: "9"}}, &b {exp_labels: {host: b}, exp_annotations: {is: "9"}}]}
      - {eval_time: 6m, alertname: High, exp_alerts: [*a, *b]}
      - {eval_time: 7m, alertname: High, exp_alerts: [*b]}
      - {eval_time: 9m, alertname: High, exp_alerts: [*b]}
      - {eval_time: 10m, alertname: High}
`

const keepFiringRules = `
groups:
- name: g
  rules:
  - {alert: High, expr: load > 5, for: 2m, keep_firing_for: 3m, annotations: {is: "{{ $value }}"}}
`

// TestRulesOfPromtool evaluates the rules that promtool is tested with, over this system's storage. After each
// evaluation another node takes the group over, which must change nothing.
func TestRulesOfPromtool(t *testing.T) {
	t.Parallel()
	out, err := exec.CommandContext(t.Context(), "go", "list", "-m", "-f", "{{.Dir}}",
		"github.com/prometheus/prometheus").Output()
	if err != nil {
		t.Fatal(err)
	}
	folder := filepath.Join(strings.TrimSpace(string(out)), "cmd", "promtool", "testdata")
	own := t.TempDir()
	for name, text := range map[string]string{"keep.yml": keepFiringRules, "keep-test.yml": keepFiring} {
		if err := os.WriteFile(filepath.Join(own, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	files := []string{filepath.Join(own, "keep-test.yml")}
	for _, name := range []string{
		"unittest.yml", "at-modifier-test.yml", "negative-offset-test.yml", "no-test-group-interval.yml",
		"start-time-test.yml", "rules_run_no_fuzzy.yml",
	} {
		files = append(files, filepath.Join(folder, name))
	}
	if tier.IsLong() {
		files = append(files, filepath.Join(folder, "long-period.yml"))
	}
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		var all ruleTests
		if err := yaml.Unmarshal(text, &all); err != nil {
			t.Fatal(err)
		}
		for i, f := range all.Files {
			all.Files[i] = filepath.Join(filepath.Dir(file), f)
		}
		if all.Interval == 0 {
			all.Interval = model.Duration(time.Minute)
		}
		for i, one := range all.Tests {
			for _, takeovers := range []bool{false, true} {
				t.Run(fmt.Sprintf("%s/%d %s/takeovers=%v", filepath.Base(file), i, one.Name, takeovers),
					func(t *testing.T) {
						t.Parallel()
						one.run(t, all, takeovers)
					})
			}
		}
	}
}

// recorder stores the output of rules.
type recorder struct {
	inbound.Recorder
	to *store
}

// Record implements inbound.Recorder.
func (r recorder) Record(ctx context.Context, req inbound.RecordRequest) (inbound.RecordReply, error) {
	a := &appender{store: r.to, batches: map[shard.ID]*batch{}}
	for _, o := range req.Observations {
		s := o.At(0)
		a.batch(o.Series()).add(o.Series(), int64(s.Timestamp()), []float64{s.Value()})
	}
	return inbound.RecordReply{}, a.commit(ctx)
}

func (rt ruleTest) begin(t *testing.T) time.Time {
	t.Helper()
	if rt.Start == "" {
		return time.Unix(0, 0).UTC()
	}
	if seconds, err := strconv.ParseFloat(rt.Start, 64); err == nil {
		return time.UnixMilli(int64(seconds * 1000)).UTC()
	}
	start, err := time.Parse(time.RFC3339, rt.Start)
	if err != nil {
		t.Fatal(err)
	}
	return start
}

func (rt ruleTest) groups(t *testing.T, all ruleTests) (groups []rule.Group) {
	t.Helper()
	interval := rt.Interval
	if interval == 0 {
		interval = all.Interval
	}
	for _, file := range all.Files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		of, err := rulefile.Parse(filepath.Base(file), text, rulefile.Defaults{Interval: time.Duration(interval)})
		if err != nil {
			t.Fatal(err)
		}
		groups = append(groups, of...)
	}
	slices.SortStableFunc(groups, func(a, b rule.Group) int {
		return slices.Index(all.Order, a.Name) - slices.Index(all.Order, b.Name)
	})
	return groups
}

// run runs a test. With takeovers another node goes on after each evaluation.
func (rt ruleTest) run(t *testing.T, all ruleTests, takeovers bool) {
	t.Helper()
	ctx := t.Context()
	s := openStore(t)
	s.calm = true
	defer func() { _ = s.Close() }()
	prometheus := promqltest.NewTestEngine(t, false, 0, promqltest.DefaultMaxSamplesPerQuery)
	start := rt.begin(t)
	p := parser.NewParser(parser.Options{})
	rt.load(t, s, p, start, all.Interval)
	external, err := url.Parse(rt.URL)
	if err != nil {
		t.Fatal(err)
	}
	query := vectors(prometheus, s)
	evaluator := rules.New(rules.Config{
		Registry: rules.NewRegistry(),
		Engine: ruleengine.New(ruleengine.Config{
			Querier: ruleEnv{query: query}, ExternalURL: external, Labels: ruleEnv{labels: rt.External},
		}),
		Recorder: recorder{to: s}, Queries: s, Clock: states.Clock{}, Ownership: states.SoleOwner{},
	})
	groups := rt.groups(t, all)
	after, shown := make([]*rules.State, len(groups)), make([][]rule.Status, len(groups))
	last := time.Duration(0)
	for _, a := range rt.Alerts {
		last = max(last, time.Duration(a.At))
	}
	for _, q := range rt.Queries {
		last = max(last, time.Duration(q.At))
	}
	step := time.Duration(all.Interval)
	for at := time.Duration(0); at <= last; at += step {
		for i, g := range groups {
			if after[i], shown[i], err = evaluator.Evaluate(ctx, g, after[i], start.Add(at)); err != nil {
				t.Fatal(err)
			}
			if !takeovers {
				continue
			}
			if after[i], err = evaluator.Resume(ctx, g, start.Add(at)); err != nil {
				t.Fatal(err)
			}
		}
		rt.checkAlerts(t, shown, at, step)
	}
	rt.checkQueries(t, query, p, start)
}

// vectors returns what evaluates expressions with Prometheus' engine as its tests have it.
func vectors(engine *promql.Engine, s *store) func(context.Context, string, time.Time) (promql.Vector, error) {
	return func(ctx context.Context, text string, at time.Time) (promql.Vector, error) {
		q, err := engine.NewInstantQuery(ctx, s, nil, text, at)
		if err != nil {
			return nil, err
		}
		result := q.Exec(ctx)
		if scalar, ok := result.Value.(promql.Scalar); ok && result.Err == nil {
			return promql.Vector{{T: scalar.T, F: scalar.V, Metric: labels.EmptyLabels()}}, nil
		}
		return result.Vector()
	}
}

func (rt ruleTest) load(t *testing.T, s *store, p parser.Parser, start time.Time, interval model.Duration) {
	t.Helper()
	if rt.Interval != 0 {
		interval = rt.Interval
	}
	app := s.AppenderV2(t.Context())
	for _, in := range rt.Input {
		ls, values, err := p.ParseSeriesDesc(in.Series + " " + in.Values)
		if err != nil {
			t.Fatal(err)
		}
		for i, v := range values {
			if v.Omitted {
				continue
			}
			at := start.Add(time.Duration(i) * time.Duration(interval)).UnixMilli()
			if _, err := app.Append(0, ls, 0, at, v.Value, nil, v.Histogram, storage.AppendV2Options{}); err != nil {
				t.Fatal(err)
			}
		}
	}
	if err := app.Commit(); err != nil {
		t.Fatal(err)
	}
}

func (rt ruleTest) checkAlerts(t *testing.T, shown [][]rule.Status, at, step time.Duration) {
	t.Helper()
	for _, want := range rt.Alerts {
		if when := time.Duration(want.At); when < at || when >= at+step {
			continue
		}
		var got, wanted []string
		for _, r := range slices.Concat(shown...) {
			for _, a := range r.Alerts {
				if r.Alert == want.Name && a.State == rule.Firing {
					got = append(got, labels.FromMap(a.Labels).String()+labels.FromMap(a.Annotations).String())
				}
			}
		}
		for _, w := range want.Wanted {
			ls := map[string]string{labels.AlertName: want.Name}
			maps.Copy(ls, w.Labels)
			wanted = append(wanted, labels.FromMap(ls).String()+labels.FromMap(w.Annotations).String())
		}
		slices.Sort(got)
		slices.Sort(wanted)
		if !slices.Equal(got, wanted) {
			t.Errorf("%s at %v:\n%s\nwant\n%s", want.Name, time.Duration(want.At), strings.Join(got, "\n"),
				strings.Join(wanted, "\n"))
		}
	}
}

func (rt ruleTest) checkQueries(
	t *testing.T, query func(context.Context, string, time.Time) (promql.Vector, error), p parser.Parser,
	start time.Time,
) {
	t.Helper()
	for _, q := range rt.Queries {
		found, err := query(t.Context(), q.Text, start.Add(time.Duration(q.At)))
		if err != nil {
			t.Errorf("%s: %v", q.Text, err)
			continue
		}
		have := map[string]promql.Sample{}
		for _, f := range found {
			have[f.Metric.String()] = f
		}
		for _, w := range q.Wanted {
			ls := labels.EmptyLabels()
			if w.Labels != "" {
				if ls, err = p.ParseMetric(w.Labels); err != nil {
					t.Fatal(err)
				}
			}
			got, ok := have[ls.String()]
			same := math.Abs(got.F-w.Value) <= 1e-9*math.Abs(w.Value) || math.IsNaN(got.F) && math.IsNaN(w.Value)
			if w.Histogram != "" {
				_, values, err := p.ParseSeriesDesc("h " + w.Histogram)
				same = err == nil && got.H != nil && got.H.Equals(values[0].Histogram)
			}
			if !ok || !same {
				t.Errorf("%s at %v: %s is %v %v (%v), want %v%s", q.Text, time.Duration(q.At), ls, got.F, got.H, ok,
					w.Value, w.Histogram)
			}
		}
		if len(found) != len(q.Wanted) {
			t.Errorf("%s at %v: %v, want %d series", q.Text, time.Duration(q.At), found, len(q.Wanted))
		}
	}
}

// ruleEnv gives rules the instant queries of Prometheus' engine, and external labels.
type ruleEnv struct {
	ruleengine.Querier
	query  func(context.Context, string, time.Time) (promql.Vector, error)
	labels map[string]string
}

func (e ruleEnv) Vector(ctx context.Context, expression string, at time.Time) (promql.Vector, error) {
	return e.query(ctx, expression, at)
}

func (e ruleEnv) ExternalLabels() map[string]string { return e.labels }
