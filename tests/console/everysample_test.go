package console

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
)

const (
	watchedMinutes  = 7
	usualValue      = 500
	thresholdOffset = 100 // from usualValue
)

// sender is a way in which the samples of a metric come about.
type sender struct {
	metric   string
	interval time.Duration
	isRandom bool          // the gaps have interval only as their mean
	ties     int           // further samples at each timestamp
	batch    time.Duration // between its deliveries, or 0 if it sends each sample at once
	sign     int           // 1 if the rule is "above", and -1 if it is "below"
}

type sentSample struct {
	at, arrives time.Time
	value       int
	crosses     bool
}

type sentSeries struct {
	sender
	id      string
	samples []sentSample
}

func randomSenders(r *rand.Rand) []sender {
	between := func(least, most time.Duration) time.Duration {
		return (least + time.Duration(r.Int64N(int64(most-least)))).Truncate(time.Millisecond)
	}
	senders := []sender{
		{metric: "fast_gauge", interval: between(200*time.Millisecond, time.Second)},
		{metric: "gauge", interval: between(time.Second, 3*time.Minute)},
		{metric: "slow_gauge", interval: between(4*time.Minute, 3*time.Hour), batch: time.Minute},
		{metric: "busy_events", interval: between(200*time.Millisecond, 2*time.Second), isRandom: true},
		{metric: "rare_events", interval: between(20*time.Second, 10*time.Minute), isRandom: true},
		{metric: "tied_events", interval: between(time.Second, 30*time.Second), ties: 2 + r.IntN(4)},
		{metric: "batches", interval: between(time.Second/2, 5*time.Second), isRandom: true, batch: time.Minute},
	}
	for i, place := range r.Perm(len(senders)) {
		senders[i].sign = 1 - 2*(place%2)
	}
	return senders
}

// series returns samples around start. A "quiet" series comes up to the threshold, a "stuck" one is always beyond it,
// and any other crosses it with one sample after start.
func (s sender) series(r *rand.Rand, id string, start time.Time) sentSeries {
	gap := func() time.Duration {
		if s.isRandom {
			return time.Microsecond + time.Duration(r.ExpFloat64()*float64(s.interval))
		}
		return s.interval
	}
	peak := start.Add(time.Minute + time.Duration(r.Int64N(int64(3*time.Minute))))
	oldest, newest := start.Add(-max(2*time.Minute, 20*s.interval)), start.Add(watchedMinutes*time.Minute)
	var times []time.Time
	for at := peak; at.After(oldest); at = at.Add(-gap()) {
		times = append(times, at)
	}
	slices.Reverse(times)
	for at := peak.Add(gap()); at.Before(newest); at = at.Add(gap()) {
		times = append(times, at)
	}
	series := sentSeries{sender: s, id: id}
	phase, crossing := time.Duration(r.Int64N(int64(time.Minute))), r.IntN(s.ties+1)
	for _, at := range times {
		for tie := range s.ties + 1 {
			crosses := id == "stuck" || (id != "quiet" && at.Equal(peak) && tie == crossing)
			offset := r.IntN(thresholdOffset + 1)
			if crosses {
				offset = thresholdOffset + 1
			}
			arrives := at.Add(phase).Truncate(s.batch).Add(s.batch - phase)
			series.samples = append(series.samples, sentSample{at, arrives, usualValue + s.sign*offset, crosses})
		}
	}
	return series
}

// expectation says what the evaluation at a time must find. For a short while after a peak, either is right.
func (s sentSeries) expectation(at time.Time) (mustFire, mayFire bool) {
	var last sentSample
	for _, sample := range s.samples {
		if sample.arrives.After(at) {
			break
		}
		last = sample
		mustFire = mustFire || (sample.crosses && at.Sub(sample.arrives) < time.Minute)
		mayFire = mayFire || (sample.crosses && at.Sub(sample.at) < 3*time.Minute)
	}
	return mustFire || (last.crosses && !s.isRandom), mayFire || last.crosses
}

// TestRulesSeeEverySample opens each metric and saves its rule with every default. It then plays the last minutes: it
// delivers the samples that arrive in each, and lets the rule engine evaluate the saved rules at its end.
func TestRulesSeeEverySample(t *testing.T) {
	seed := testseed.Get(t)
	r := rand.New(rand.NewPCG(seed, 0))
	u := open(t, serve(t).URL)
	start := time.Now().Add(-watchedMinutes * time.Minute).Truncate(time.Second)
	senders := randomSenders(r)
	var all []sentSeries
	for _, s := range senders {
		for _, id := range []string{"quiet", "stuck", "peak1", "peak2", "peak3"} {
			all = append(all, s.series(r, id, start))
		}
	}
	u.deliver(all, time.Time{}, start)
	for _, s := range senders {
		condition := fmt.Sprint(map[int]string{1: "> ", -1: "< "}[s.sign], usualValue+s.sign*thresholdOffset)
		u.alertOn(chartAlert{address: "#/metrics?find=" + s.metric, condition: condition}, s.metric)
		u.saveRule()
	}
	var saved struct {
		Groups []struct{ Rules json.RawMessage }
	}
	u.must(json.Unmarshal([]byte(u.ruleRequest(http.MethodGet, "/rules/console/groups", "")), &saved))
	for minute := range watchedMinutes {
		at := start.Add(time.Duration(minute+1) * time.Minute)
		u.deliver(all, at.Add(-time.Minute), at)
		firing := u.firingAt(saved.Groups[0].Rules, at)
		for _, s := range all {
			mustFire, mayFire := s.expectation(at)
			if fires := firing[s.metric+" "+s.id]; (mustFire && !fires) || (fires && !mayFire) {
				t.Errorf("minute %d: %s of %s, every %v: fires=%v", minute+1, s.id, s.metric, s.interval, fires)
			}
		}
	}
	if t.Failed() {
		t.Log(u.ruleRequest(http.MethodGet, "/rules/console", ""))
	}
}

// deliver writes the samples that arrive after one time and up to another.
func (u *user) deliver(all []sentSeries, after, until time.Time) {
	u.t.Helper()
	for _, s := range all {
		var rows []string
		for _, sample := range s.samples {
			if sample.arrives.After(after) && !sample.arrives.After(until) {
				rows = append(rows, fmt.Sprintf(`{"metric_name":%q,"tags":{"id":%q},"value":%d,"timestamp":%q}`,
					s.metric, s.id, sample.value, sample.at.Truncate(time.Microsecond).Format(time.RFC3339Nano)))
			}
		}
		if len(rows) > 0 {
			u.ruleRequest(http.MethodPost, "/metrics", "["+strings.Join(rows, ",")+"]")
		}
	}
}

// firingAt returns the name and id of each alert that rules have at a past time. They run in a new group that has just
// been due, with the query_offset that leads to that time.
func (u *user) firingAt(rules json.RawMessage, at time.Time) map[string]bool {
	u.t.Helper()
	file := fmt.Sprint("at", at.Unix())
	due := time.Now().Truncate(time.Second)
	group := &rule.Group{File: "api/" + file, Name: "g", Interval: time.Minute}
	for i := 0; !group.Slot(due).Equal(due); i++ {
		group.Name = fmt.Sprint("g", i)
	}
	u.ruleRequest(http.MethodPut, "/rules/"+file, fmt.Sprintf(
		`{"groups": [{"name": %q, "query_offset": "%.0fs", "rules": %s}]}`, group.Name, due.Sub(at).Seconds(), rules))
	var response struct {
		Data struct {
			Groups []struct {
				Rules []struct{ Alerts []notified }
			}
		}
	}
	body := u.awaitResponse("/api/v1/rules?file[]="+group.File, `"health":"ok"`)
	u.must(json.Unmarshal([]byte(body), &response))
	u.ruleRequest(http.MethodDelete, "/rules/"+file, "")
	firing := map[string]bool{}
	for _, evaluated := range response.Data.Groups[0].Rules {
		for _, alert := range evaluated.Alerts {
			firing[alert.Labels["alertname"]+" "+alert.Labels["id"]] = true
		}
	}
	return firing
}

// writeDated writes rows with plain dates for the 60 days before today, which it returns. Yesterday has the age 1.
func (u *user) writeDated(metric string, valuesAt func(age int) []int) time.Time {
	u.t.Helper()
	today := time.Now().UTC().Truncate(24 * time.Hour)
	rows := sentSeries{sender: sender{metric: metric}, id: "a"}
	for age := 60; age > 0; age-- {
		for _, value := range valuesAt(age) {
			rows.samples = append(rows.samples, sentSample{at: today.AddDate(0, 0, -age), arrives: today, value: value})
		}
	}
	u.deliver([]sentSeries{rows}, time.Time{}, today)
	return today
}

// wantFiring checks whether the expression of a rule has a result at a time.
func (u *user) wantFiring(expression string, at time.Time, want bool) {
	u.t.Helper()
	if got := u.queryAt(expression, at); strings.Contains(got, `"value"`) != want {
		u.t.Errorf("at %v, %s gives %s, want firing=%v", at, expression, got, want)
	}
}

// datedOrders has rows with plain dates, which arrive at any time of the next day.
func datedOrders(t *testing.T, u *user) {
	t.Helper()
	const chart = "agg=series_each&events=avg&span=30d&by=&metric="
	today := u.writeDated("dated_sales", func(age int) []int { return []int{100, 100 + map[int]int{1: 900}[age], 100} })
	for _, window := range []string{"auto", "1d"} {
		expression := u.expressionOfAlert(chart+"dated_sales&window="+window, "> 500")
		u.wantFiring(expression, today.Add(-25*time.Hour), false)
		u.wantFiring(expression, today.Add(23*time.Hour), true)
	}
	u.see("The last sample counts for 3 d", "averages of")

	today = u.writeDated("dated_stock", func(int) []int { return []int{900} })
	expression := u.expressionOfAlert(chart+"dated_stock", "> 500")
	u.wantFiring(expression, today.Add(47*time.Hour), true) // today's row may still come
	u.wantFiring(expression, today.Add(49*time.Hour), false)
}

// slowGauges has a sensor that reports every two hours beside faster ones, and a nightly job that has just recovered.
func slowGauges(t *testing.T, u *user) {
	t.Helper()
	now := time.Now().Truncate(time.Second)
	var lines strings.Builder
	for i := range 30 {
		fmt.Fprintln(&lines, "room_heat,room=a value=20", now.Add(-time.Duration(i)*15*time.Second).UnixNano())
		fmt.Fprintln(&lines, "room_heat,room=b value=20", now.Add(-time.Duration(i)*15*time.Second).UnixNano())
		fmt.Fprintln(&lines, "room_heat,room=c value=50", now.Add(-time.Duration(i)*2*time.Hour).UnixNano())
		night := now.Add(-time.Duration(i) * (24*time.Hour + time.Second))
		fmt.Fprintf(&lines, "nightly_errors value=%d %d\n", i, night.UnixNano())
	}
	u.ruleRequest(http.MethodPost, "/write", lines.String())
	expression := u.expressionOfAlert("agg=series_each&by=&metric=room_heat", "> 40")
	u.wantFiring(expression, now.Add(-time.Minute), true)
	u.wantFiring(expression, now.Add(4*time.Hour), false)
	expression = u.expressionOfAlert("agg=series_each&by=&span=30d&metric=nightly_errors", "> 0")
	u.wantFiring(expression, now.Add(-time.Minute), true)
	u.wantFiring(expression, now, false)
}
