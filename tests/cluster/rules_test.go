package cluster

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
)

// ruleGroups are the groups of the test. Each counts its own evaluations, so that one too many shows as well as one
// that is missing, and has an alert that is active every other period. These overlap: at any time one of the alerts is
// active, whenever the test runs.
var ruleGroups = []string{"a", "b", "c"}

// notificationMax bounds the delay of a notification on a busy machine.
const notificationMax = 30 * time.Second

// ruled returns a fleet whose clocks the test may set, once it has evaluated each rule group.
func ruled(t *testing.T, interval, period time.Duration, am *alertmanager) *ruledFleet {
	t.Helper()
	folder := t.TempDir()
	var rules strings.Builder
	rules.WriteString("groups:\n")
	for i, g := range ruleGroups {
		ahead := float64(i) * period.Seconds() * 2 / float64(len(ruleGroups))
		fmt.Fprintf(&rules, `- name: %s
  interval: %v
  rules:
  - {record: "steps:%s", expr: "steps:%s + 1 or vector(1)"}
  - {record: "twice:%s", expr: "steps:%s * 2"}
  - {alert: Odd, expr: "floor((vector(time()) + %v) / %v) %% 2 > 0", for: %v, labels: {group: %s}}
`, g, interval, g, g, g, g, ahead, period.Seconds(), interval, g)
	}
	must(t, os.WriteFile(filepath.Join(folder, "rules.yml"), []byte(rules.String()), 0o600))
	config := filepath.Join(folder, "prometheus.yml")
	must(t,
		os.WriteFile(config, fmt.Appendf(nil,
			"rule_files: [rules.yml]\nalerting: {alertmanagers: [{static_configs: [{targets: ['%s']}]}]}\n",
			am.address), 0o600))
	f := prepare(t, 2, "PROMETHEUS_CONFIG="+config)
	w := &wrongClocks{Fleet: f, t: t, folder: t.TempDir()}
	w.set(0, f.Nodes...)
	for _, n := range f.Nodes {
		n.Environment = append(n.Environment, "CLOCK_OFFSET_FILE="+filepath.Join(w.folder, n.Name))
	}
	must(t, f.Start(t.Context()))
	awaitWhole(t, f)
	whole := time.Now()
	for _, g := range ruleGroups {
		must(t, fleet.Await(t.Context(), healMax, func(ctx context.Context) error {
			_, err := checkEvaluations(ctx, f.Nodes[0], g, interval, time.Now(), whole.Add(2*interval))
			return err
		}))
	}
	am.started = time.Now()
	return &ruledFleet{wrongClocks: w, started: am.started}
}

// ruledFleet is a cluster that evaluates rules.
type ruledFleet struct {
	*wrongClocks
	started time.Time // all groups had finished an evaluation by then
}

// points is a series as PromQL returns it.
type points struct {
	Metric map[string]string `json:"metric"`
	Values [][2]any          `json:"values"`
}

// lastHour returns the samples of the selected series in the last hour.
func lastHour(ctx context.Context, n *fleet.Node, selector string) ([]points, error) {
	var response struct {
		Data struct {
			Result []points `json:"result"`
		} `json:"data"`
	}
	err := n.Client.Get(ctx, "/api/v1/query", &response, "query", selector+"[1h]")
	return response.Data.Result, err
}

func (p points) at(i int) (at, value float64) {
	at, _ = p.Values[i][0].(float64)
	text, _ := p.Values[i][1].(string)
	value, _ = strconv.ParseFloat(text, 64)
	return at, value
}

// from returns the series from its last sample at or before a time, or all of it if there is none.
func (p points) from(since float64) points {
	for len(p.Values) > 1 {
		if next, _ := p.at(1); next > since {
			break
		}
		p.Values = p.Values[1:]
	}
	return p
}

// checkEvaluations checks that a group was evaluated whenever it was due between two times, once. It returns how often
// that was. It disregards earlier evaluations, because a new group's first one may be interrupted and not repeated.
func checkEvaluations(
	ctx context.Context, n *fleet.Node, group string, interval time.Duration, since, until time.Time,
) (int, error) {
	journals, err := lastHour(ctx, n, `__rules__{__group__="`+group+`"}`)
	if err != nil {
		return 0, err
	}
	counters, err := lastHour(ctx, n, "steps:"+group)
	if err != nil {
		return 0, err
	}
	if len(journals) != 1 || len(counters) != 1 {
		return 0, fmt.Errorf("group %s has %d journals and %d counters", group, len(journals), len(counters))
	}
	journal := journals[0].from(float64(since.Unix()))
	first, _ := journal.at(0)
	steps := counters[0].from(first)
	_, firstCount := steps.at(0)
	done := len(journal.Values)
	for i := range min(done, len(steps.Values)) {
		at, _ := journal.at(i)
		stepped, count := steps.at(i)
		wantAt, wantCount := first+float64(i)*interval.Seconds(), firstCount+float64(i)
		if at != wantAt || stepped != wantAt || count != wantCount {
			return i, fmt.Errorf("group %s: the evaluation at %.0f counts %v at %.0f, want %v at %.0f",
				group, at, count, stepped, wantCount, wantAt)
		}
	}
	if len(steps.Values) != done {
		return done, fmt.Errorf("group %s: %d evaluations in the journal, %d counted", group, done, len(steps.Values))
	}
	last, _ := journal.at(done - 1)
	if behind := float64(until.Unix()) - last; behind > interval.Seconds() {
		return done, fmt.Errorf("group %s is %v s behind", group, behind)
	}
	return done, nil
}

// TestRulesSurviveFailover injects all faults while the nodes evaluate rules. No evaluation is missed or repeated. An
// Alertmanager is notified once when each alert fires and resolves. The alerts outlast a failover, because one that
// resolves during it is never sent.
func TestRulesSurviveFailover(t *testing.T) {
	t.Parallel()
	interval, period, rounds, rest := time.Second, 20*time.Second, 3, time.Second
	if tier.IsLong() {
		interval, period, rounds, rest = 5*time.Second, time.Minute, 30, 5*time.Second
	}
	am := newAlertmanager(t)
	w := ruled(t, interval, period, am)
	seed := testseed.Get(t)
	random := rand.New(rand.NewPCG(seed, 0))
	breaks := []func(*testing.T, *fleet.Fleet, *fleet.Node){freezeProcess, isolate, cutOff, mute}
	for i := range rounds {
		n := w.Nodes[i%3]
		n.Kill()
		wait(t, rest)
		must(t, n.Restart(t.Context()))
		offset := time.Duration(random.Int64N(int64(4*day))) - 2*day
		w.set(offset, w.Nodes[(i+1)%3])
		wait(t, rest)
		breaks[i%len(breaks)](t, w.Fleet, w.Nodes[random.IntN(3)])
		w.set(0, w.Nodes[(i+1)%3])
		t.Logf("round %d: %s was killed, the clock of %s %v off, and a node %s",
			i+1, n.Name, w.Nodes[(i+1)%3].Name, offset.Round(time.Second),
			[]string{"hung", "was isolated", "was cut off", "was unheard"}[i%len(breaks)])
	}
	w.check(interval, am)
}

// TestRulesAfterAnOutage takes the quorum down for a while. The remaining node sends nothing, and the rules catch up
// afterwards.
func TestRulesAfterAnOutage(t *testing.T) {
	t.Parallel()
	interval, outage := time.Second, 15*time.Second
	if tier.IsLong() {
		interval, outage = 5*time.Second, 10*time.Minute
	}
	am := newAlertmanager(t)
	w := ruled(t, interval, 3*outage, am) // alerts last over the outage, or begin or end in it
	wait(t, 5*interval)
	for _, g := range ruleGroups {
		must(t, fleet.Await(t.Context(), healMax, func(ctx context.Context) error {
			_, err := checkEvaluations(ctx, w.Nodes[0], g, interval, w.started, time.Now())
			return err
		}))
	}
	am.outage = time.Now().Add(-5 * interval) // an alert that fired just before may not have been sent yet
	for _, n := range w.Nodes[1:] {
		n.Kill()
	}
	awaitNoShardServes(t, w.Nodes[0]) // Until then, it may still send what it had evaluated.
	before := am.requests.Load()
	wait(t, outage)
	if sent := am.requests.Load() - before; sent > 0 {
		t.Errorf("the node that was left sent %d requests", sent)
	}
	if paged := am.paged.Load(); paged != (outage > time.Minute) {
		t.Errorf("the page of last resort was sent: %v, after an outage of %v", paged, outage)
	}
	for _, n := range w.Nodes[1:] {
		must(t, n.Restart(t.Context()))
	}
	w.check(interval, am)
}

// check checks what was evaluated and what the Alertmanager got.
func (w *ruledFleet) check(interval time.Duration, am *alertmanager) {
	w.t.Helper()
	now, fired := time.Now(), 0
	for _, g := range ruleGroups {
		done := 0
		err := fleet.Await(w.t.Context(), healMax, func(ctx context.Context) (err error) {
			done, err = checkEvaluations(ctx, w.Nodes[0], g, interval, w.started, now)
			return err
		})
		if err != nil {
			w.t.Error(err)
			continue
		}
		w.t.Logf("group %s: %d evaluations were due and done, none of them twice", g, done)
		alerts, summary := 0, ""
		err = fleet.Await(w.t.Context(), notificationMax, func(ctx context.Context) error {
			// an alert is stored before people are notified
			shown, err := lastHour(ctx, w.Nodes[0], `ALERTS{alertstate="firing",group="`+g+`"}`)
			if err != nil {
				return err
			}
			alerts, summary, err = am.check(g, shown, interval)
			return err
		})
		if err != nil {
			w.t.Errorf("group %s: %v", g, err)
		}
		w.t.Logf("group %s: %s", g, summary)
		fired += alerts
	}
	if fired == 0 {
		w.t.Error("no alert has fired")
	}
}
