package console

import (
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"net/http"
	"reflect"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/tests/support/browser"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
)

// states has the state of an alert at each evaluation at which it is active, by milliseconds since 1970.
type states map[int64]rule.State

// previewStates returns the states that the preview finds, by the label host.
func previewStates(u *user, g *rule.Group, r *rule.Rule, from, to time.Time) map[string]states {
	u.t.Helper()
	u.module("alerts/replay")
	_, err := browser.Evaluate[int](u.page, fmt.Sprintf(`(window.replayed = undefined, replay.replay(
		{ expr: %q, labels: {}, pendingFor: %d, keepFiringFor: %d },
		{ file: %q, name: %q, interval: %d, queryOffset: %d }, { from: %d, to: %d },
		).then((result) => { window.replayed = result; }), 0)`,
		r.Expression, r.For.Milliseconds(), r.KeepFiringFor.Milliseconds(),
		g.File, g.Name, g.Interval.Milliseconds(), g.QueryOffset.Milliseconds(), from.UnixMilli(), to.UnixMilli()))
	u.must(err)
	u.await("window.replayed !== undefined")
	series, err := browser.Evaluate[[]struct {
		Labels map[string]string `json:"labels"`
		Alerts []struct {
			ActiveAt int64 `json:"activeAt"`
			FiredAt  int64 `json:"firedAt"`
			EndedAt  int64 `json:"endedAt"`
		} `json:"alerts"`
	}](u.page, "replayed.series")
	u.must(err)
	all := map[string]states{}
	for _, s := range series {
		found := states{}
		for _, a := range s.Alerts {
			for at := a.ActiveAt; at < a.EndedAt && at <= to.UnixMilli(); at += g.Interval.Milliseconds() {
				found[at] = rule.Pending
				if a.FiredAt != 0 && at >= a.FiredAt {
					found[at] = rule.Firing
				}
			}
		}
		all[s.Labels["host"]] = found
	}
	return all
}

// blinkingRule has a result in the first of every two seconds.
const blinkingRule = `groups: [{name: blink, interval: 250ms,
  rules: [{alert: Blink, expr: vector(time() % 2) < 1, for: 300ms, keep_firing_for: 400ms}]}]`

// previewAgreesWithEvaluator compares with the samples of ALERTS that the node has written.
func previewAgreesWithEvaluator(t *testing.T, u *user) {
	t.Helper()
	const alerts = `ALERTS{alertname="Blink"}[1h]`
	u.awaitResponse("/api/v1/query?query=sum(count_over_time("+alerts+"))>18", `"value"`)
	u.ruleRequest(http.MethodDelete, "/rules/blink", "")
	var response struct {
		Data struct {
			Result []struct {
				Metric map[string]string
				Values [][2]json.Number
			}
		}
	}
	u.must(json.Unmarshal([]byte(u.ruleRequest(http.MethodGet, "/api/v1/query?query="+alerts, "")), &response))
	want := states{}
	var first, last int64 = math.MaxInt64, 0
	for _, series := range response.Data.Result {
		for _, sample := range series.Values {
			seconds, err := sample[0].Float64()
			u.must(err)
			at := int64(math.Round(seconds * 1000))
			want[at], first, last = rule.State(series.Metric["alertstate"]), min(first, at), max(last, at)
		}
	}
	from := (first/2000 + 1) * 2000 // the rule may have begun in the middle of a period
	for at := first; at < from; at++ {
		delete(want, at)
	}
	g := &rule.Group{File: "api/blink", Name: "blink", Interval: 250 * time.Millisecond}
	r := &rule.Rule{
		Expression: "vector(time() % 2) < 1", For: 300 * time.Millisecond, KeepFiringFor: 400 * time.Millisecond,
	}
	if got := previewStates(u, g, r, time.UnixMilli(from), time.UnixMilli(last))[""]; !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

// previewAgreesWithAdvance compares random series, over more evaluations than one query of the preview has, with the
// evaluator's schedule and state machine.
func previewAgreesWithAdvance(t *testing.T, u *user) {
	t.Helper()
	seed := testseed.Get(t)
	random := rand.New(rand.NewPCG(seed, 0))
	g := &rule.Group{File: "api/é", Name: strconv.Itoa(random.Int()), Interval: 7 * time.Second, QueryOffset: 3e9}
	from := g.Slot(time.Now().Add(-12 * time.Hour))
	slot := func(i int) time.Time { return from.Add(time.Duration(i) * g.Interval) }
	results := make([]rule.Alerts, 3000)
	high := map[string]bool{"a": false, "b": false}
	var lines strings.Builder
	for i := range results {
		results[i] = rule.Alerts{}
		for _, host := range []string{"a", "b"} {
			high[host] = high[host] != (random.IntN(4) == 0)
			value := 0
			if high[host] {
				value, results[i][host] = 1, rule.Alert{}
			}
			fmt.Fprintf(&lines, "flap,host=%s value=%d %d\n", host, value, slot(i).Add(-g.QueryOffset).UnixNano())
		}
	}
	u.ruleRequest(http.MethodPost, "/write", lines.String())
	for _, seconds := range [][2]int{{0, 0}, {14, 14}, {random.IntN(40), 0}, {random.IntN(40), random.IntN(40)}} {
		r := &rule.Rule{
			Expression: "flap > 0", For: time.Duration(seconds[0]) * time.Second,
			KeepFiringFor: time.Duration(seconds[1]) * time.Second,
		}
		want := map[string]states{"a": {}, "b": {}}
		var alerts rule.Alerts
		for i, found := range results {
			alerts, _ = r.Advance(alerts, found, slot(i), 0)
			for host, a := range alerts {
				if a.State != rule.Inactive {
					want[host][slot(i).UnixMilli()] = a.State
				}
			}
		}
		if got := previewStates(u, g, r, from, slot(len(results)-1)); !reflect.DeepEqual(got, want) {
			t.Errorf("for %v, keep_firing_for %v: the preview differs from the evaluator", r.For, r.KeepFiringFor)
		}
	}
}

// previewOfTooMuch has a mock node respond with more series and points than a preview reads.
func previewOfTooMuch(t *testing.T, u *user) {
	t.Helper()
	u.module("alerts/replay")
	u.module("alerts/verdict")
	_, err := browser.Evaluate[int](u.page, `{
		const rule = { expr: "up", labels: {}, pendingFor: 0, keepFiringFor: 0 };
		const group = { file: "f", name: "g", interval: 60e3, queryOffset: 0 };
		const range = { from: Date.now() - 30 * 86400e3, to: Date.now() };
		const { fetch } = window;
		window.fetch = async (address, options) => {
			if (!address.includes("query_range")) return fetch(address, options);
			const [start, end] = ["start", "end"].map((name) => Number(new URL(address).searchParams.get(name)));
			const length = (end - start) / 60 + 1;
			const values = JSON.stringify(Array.from({ length }, (_, i) => [start + 60 * i, "1"]));
			const result = Array.from({ length: 501 }, (_, i) => '{"metric":{"i":"' + i + '"},"values":' + values + "}");
			return { ok: true, status: 200, text: async () => '{"data":{"result":[' + result + "]}}" };
		};
		replay.replay(rule, group, range).then((past) => {
			window.notes = verdict.caveats(rule, {}, group, past, range).join(" ");
			window.days = Math.round((past.to - past.from) / 86400e3);
		});
		0 }`)
	u.must(err)
	u.await(`window.days === 4 && notes.includes("begins only at") && notes.includes("More than 500 series")`)
}

func ruleExpressions(t *testing.T, u *user) {
	t.Helper()
	u.module("promql/ruleexpr")
	u.module("base/quantity")
	f := func(call, want string) {
		t.Helper()
		got, err := browser.Evaluate[string](u.page, "String({ ...ruleexpr, ...quantity }."+call+")")
		if err != nil || got != want {
			t.Errorf("%s = %q, %v; want %q", call, got, err, want)
		}
	}
	f(`operandOf('a / b', { operator: '/' })`, "a / b")
	f(`operandOf('a or b # why', { operator: 'or' })`, "(a or b # why\n)")
	f(`parseQuantity('90 %', 'percent')`, "90")
	f(`parseQuantity('1.5GiB', 'bytes')`, "1610612736")
	f(`parseQuantity('2 MB/s', 'bytespersecond')`, "2000000")
	f(`parseQuantity('1.1 s', 'milliseconds')`, "1100")
	f(`parseQuantity('5m', 'seconds')`, "300")
	f(`parseQuantity('-1e3k', 'own')`, "-1000000")
	for _, text := range []string{"", "90%", "1,5", "5/s", "1e999", "1 constructor"} {
		f(`parseQuantity('`+text+`', 'number')`, "NaN")
	}
	f(`parseDuration('1h30m5ms')`, "5400005")
	f(`parseDuration('5')`, "NaN")
}
