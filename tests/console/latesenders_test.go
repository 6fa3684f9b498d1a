package console

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/tests/support/browser"
	"github.com/raftmetrics/raftmetrics/tests/support/senders"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
)

// What the hosts of each kind do in the incident. The last two have a single such sample, only in the metric peaky.
var roles = []string{"steady", "steady2", "high", "high2", "low", "low2", "peak", "dip"}

// lateFleet has hosts whose every quantity is three times the usual from the incident on, or a third of it, or stays.
type lateFleet struct {
	queue    senders.Queue
	incident time.Time
	counts   map[string]float64
}

// deliver writes the samples that have arrived by a time.
func (f *lateFleet) deliver(u *user, now time.Time) {
	u.t.Helper()
	var lines strings.Builder
	for _, s := range f.queue.Take(now) {
		f.write(&lines, s)
	}
	if lines.Len() > 0 {
		u.ruleRequest(http.MethodPost, "/write", lines.String())
	}
}

func (f *lateFleet) write(lines *strings.Builder, s senders.Sample) {
	interval, tags := s.Host.Kind.Interval, fmt.Sprintf(",kind=%s,host=%s", s.Host.Kind.Name, s.Host.Name)
	write := func(series string, value float64) {
		fmt.Fprintf(lines, "%s%s value=%g %d\n", series, tags, value, s.At.UnixNano())
	}
	count := func(series string, increase float64) {
		f.counts[series+tags] += increase
		write(series, f.counts[series+tags])
	}
	level, peak := 3., 0.
	if since := s.At.Sub(f.incident); since >= 0 {
		level += map[string]float64{"high": 6, "low": -2}[strings.TrimSuffix(s.Host.Name, "2")]
		// It is the last of its batch, so it stays the latest sample for as long as possible.
		if since < max(interval, s.Host.Kind.Flush) && s.Arrives.Sub(s.At)-s.Host.Kind.Latency < interval {
			peak = map[string]float64{"peak": 6, "dip": -2}[s.Host.Name]
		}
	}
	write("level", level)
	write("peaky", level+peak)
	write("swing", level*float64(s.At.UnixNano()/int64(interval)%2*2-1))
	count("work_total", level*interval.Seconds())
	for i := range int(level) {
		write(fmt.Sprint("workers,id=", i), 1)
	}
	for _, bound := range []float64{1, 2.9, 3, 8.9, 9} {
		count(fmt.Sprint("took_bucket,le=", bound), map[bool]float64{true: 1}[level <= bound])
	}
	count("took_bucket,le=+Inf", 1)
}

// quantityOf returns the chart on which a function shows the level of a host, and its usual value there.
func quantityOf(function string, kind senders.Kind) (metric string, usual float64) {
	const total = 5 * time.Minute
	switch function {
	case "sum":
		return "level", 3 * float64(total/kind.Interval)
	case "count":
		return "workers", 3 * float64(total/kind.Interval)
	case "series_count":
		return "workers", 3
	case "count_distinct":
		return "workers&of=id", 3
	case "p50", "p90", "p95", "p99": // which a single peak need not move
		return "level", 3
	case "time_avg":
		return "level&hold=5m", 3
	case "integral":
		return "level&hold=5m", 3 * total.Seconds()
	case "increase", "delta":
		return "work_total", 3 * total.Seconds()
	case "rate", "series_rate", "series_each_rate":
		return "work_total", 3
	case "series_p50", "series_p95", "series_p99":
		return "took_bucket", 3
	case "stddev":
		return "swing&window=2m", 3
	}
	return "peaky", 3
}

// lateRule is a rule of the console, with the state of its alerts.
type lateRule struct {
	rule.Rule
	form     string // its direction and timing
	interval time.Duration
	want     []string // the hosts that must fire
	alerts   rule.Alerts
	fired    []string
	delays   []time.Duration
}

// rulesOn returns the rules that the console writes for a function, with thresholds 5 % from the usual value.
func (u *user) rulesOn(function string, kind senders.Kind, interval time.Duration) (rules []*lateRule) {
	u.t.Helper()
	metric, usual := quantityOf(function, kind)
	chart := fmt.Sprintf("agg=%s&filter=kind%%3D%s&metric=%s", function, kind.Name, metric)
	if !strings.HasPrefix(function, "series_each") {
		chart += "&by=host"
	}
	u.script(fmt.Sprintf(`window.watched = null; chartrule.watchedOf(query.read(%q)).then(async (w) => {
		window.watched = { ...w, monotonic: (await analysis.analyze(w.expr)).monotonic };
	})`, chart))
	u.await("watched !== null")
	for _, side := range []struct {
		operator, lasting, once string
		factor                  float64
	}{{">", "high", "peak", 1.05}, {"<", "low", "dip", 0.95}} {
		for _, pending := range []time.Duration{0, interval} {
			expression, err := browser.Evaluate[string](u.page, fmt.Sprintf(`chartcondition.writeCondition(watched,
				{expr: watched.expr, operator: %q, threshold: %g}, {interval: %d, pendingFor: %d})`,
				side.operator, side.factor*usual, interval.Milliseconds(), pending.Milliseconds()))
			u.must(err)
			r := &lateRule{
				Rule: rule.Rule{Expression: expression, For: pending}, interval: interval,
				form: fmt.Sprintf("every %v, for %v, %s", interval, pending, side.operator),
				want: []string{side.lasting, side.lasting + "2"},
			}
			if metric == "peaky" && pending == 0 {
				r.want = append(r.want, side.once)
			}
			rules = append(rules, r)
		}
	}
	return rules
}

func (r *lateRule) evaluate(u *user, at, incident time.Time) {
	u.t.Helper()
	var response struct {
		Data struct {
			Result []struct{ Metric map[string]string }
		}
	}
	u.must(json.Unmarshal([]byte(u.queryAt(r.Expression, at)), &response))
	found := rule.Alerts{}
	for _, series := range response.Data.Result {
		found[series.Metric["host"]] = rule.Alert{}
	}
	var err error
	r.alerts, err = r.Advance(r.alerts, found, at, 0)
	u.must(err)
	for host, a := range r.alerts {
		if !a.FiredAt.Equal(at) {
			continue
		}
		if at.Before(incident) {
			host += " too early"
		}
		if slices.Contains(r.want, host) && !slices.Contains(r.fired, host) {
			r.delays = append(r.delays, at.Sub(incident))
		}
		r.fired = append(r.fired, host)
	}
}

// TestRulesTolerateLateSenders makes the rules of every function of the form for each kind of sender. It then plays
// the last minutes, in which each evaluation sees only what has arrived.
func TestRulesTolerateLateSenders(t *testing.T) {
	seed := testseed.Get(t)
	const length, shortInterval = 11 * time.Minute, 20 * time.Second
	kinds := senders.Kinds
	if !tier.IsLong() {
		kinds = []senders.Kind{senders.MinuteFlush}
	}
	start := time.Now().Truncate(time.Minute).Add(time.Duration(seed%60)*time.Second - length - time.Minute)
	hosts := senders.New(seed, start.Add(-20*time.Minute), len(roles), kinds...)
	for i, host := range hosts.Hosts {
		host.Name = roles[i%len(roles)]
	}
	f := &lateFleet{
		queue: hosts.Samples(start.Add(length)), incident: start.Add(90 * time.Second), counts: map[string]float64{},
	}
	u := open(t, serve(t).URL)
	f.deliver(u, start)
	u.visit("#/explore")
	for _, file := range []string{
		"query/query", "query/functions", "alerts/chartrule", "alerts/chartcondition",
		"promql/analysis",
	} {
		u.module(file)
	}
	functions, err := browser.Evaluate[[]string](u.page, "functions.functions.map(([agg]) => agg)")
	u.must(err)
	// The hosts have no quantity for these. They get the offset of every rule that is not monotonic.
	functions = slices.DeleteFunc(functions, func(function string) bool {
		return strings.HasPrefix(function, "share") || function == "duration"
	})
	var rules []*lateRule
	for _, function := range functions {
		for _, kind := range kinds {
			rules = append(rules, u.rulesOn(function, kind, time.Minute)...)
		}
		if tier.IsLong() {
			rules = append(rules, u.rulesOn(function, senders.MinuteFlush, shortInterval)...)
		}
	}
	for elapsed := time.Duration(0); elapsed <= length; elapsed += shortInterval {
		f.deliver(u, start.Add(elapsed))
		for _, r := range rules {
			if elapsed%r.interval == 0 {
				r.evaluate(u, start.Add(elapsed), f.incident)
			}
		}
	}
	checkLateRules(t, rules)
}

func checkLateRules(t *testing.T, rules []*lateRule) {
	t.Helper()
	wrong, delays := 0, map[string][]time.Duration{}
	for _, r := range rules {
		slices.Sort(r.fired)
		slices.Sort(r.want)
		if !slices.Equal(r.fired, r.want) {
			t.Errorf("%s (%s) fired for %q, want %q", r.Expression, r.form, r.fired, r.want)
			wrong++
		}
		delays[r.form] = append(delays[r.form], r.delays...)
	}
	t.Logf("%d of %d rules are wrong", wrong, len(rules))
	for _, form := range slices.Sorted(maps.Keys(delays)) {
		var sum time.Duration
		for _, delay := range delays[form] {
			sum += delay
		}
		pages := len(delays[form])
		t.Logf("%s: %d pages, after %.0f s on average", form, pages, sum.Seconds()/float64(pages))
	}
}
