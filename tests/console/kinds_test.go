package console

import (
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/browser"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
	"github.com/raftmetrics/raftmetrics/tests/support/webshop"
)

// TestFunctionsOfEachKind reports the same requests as each kind of metric, and compares each function of the form with
// those requests. With -v it lists what the number of each pair means. CASES=6 saves an alert for each kind.
func TestFunctionsOfEachKind(t *testing.T) {
	service := webshop.New(rand.New(rand.NewPCG(testseed.Get(t), 0)), time.Now(), 20*time.Minute)
	p := serve(t, service.Expose(t))
	client := p.NewClient(1)
	defer client.Close()
	service.Send(t, client)
	u := open(t, p.URL)
	u.expected = []string{"status of 400", "status of 422"}
	u.visit("#/explore")
	u.module("query/functions")
	functions, err := browser.Evaluate[[]string](u.page, "functions.functions.map(([agg]) => agg)")
	u.must(err)
	until := time.Now().Add(-time.Minute).Truncate(5 * time.Minute)
	w := trafficWindow{Service: service, from: until.Add(-5 * time.Minute), until: until}
	for _, kind := range webshop.Kinds {
		byMeaning := map[string][]string{}
		for _, function := range functions {
			meaning := u.checkFunction(w, kind, function)
			byMeaning[meaning] = append(byMeaning[meaning], function)
		}
		t.Logf("%s: %q", kind, byMeaning)
	}
	for _, kind := range webshop.Kinds[:min(testseed.Cases(t, 1), len(webshop.Kinds))] {
		u.alertOnErrorRate(w, kind)
	}
	u.visit("#/explore?agg=share_of_sum&by=status&filter=endpoint=cart&view=stat&metric=scraped_total" + w.times())
	u.click(quotientLink)
	u.await(w.showsErrorRate())
}

const quotientLink = "Show the share of the increase"

// trafficWindow is the one window of a chart.
type trafficWindow struct {
	*webshop.Service
	from, until time.Time
}

func (w trafficWindow) times() string {
	return fmt.Sprintf("&zone=UTC&from=%d&to=%d", w.from.UnixMilli(), w.until.UnixMilli()-1)
}

func (w trafficWindow) errorRate() float64 {
	return w.Count(w.from, w.until, webshop.CartFailed) / w.Count(w.from, w.until, webshop.CartFailed, webshop.CartOK)
}

// showsErrorRate returns the condition that a stat has the error rate of the cart, in per cent.
func (w trafficWindow) showsErrorRate() string {
	return fmt.Sprintf("[...document.querySelectorAll('.stat-tiles dd')].some(({ innerText }) => "+
		"innerText.endsWith('%%') && Math.abs(parseFloat(innerText) - %v) < 0.06)", 100*w.errorRate())
}

// The meanings of a chart.
const (
	ofRequests = "the requests"
	ofSamples  = "the samples"
	rejected   = "rejected"
	warned     = "a warning"
	noValue    = "no value"
)

// expectation is the last value of a chart, if its meaning has one.
type expectation struct {
	meaning          string
	value, tolerance float64 // relative
}

// checkFunction charts the failed requests to the cart, and returns the meaning of the result.
func (u *user) checkFunction(w trafficWindow, kind webshop.Kind, function string) string {
	u.t.Helper()
	selection := "&filter=status=500"
	if function == "share" {
		selection = ""
	} else if strings.HasPrefix(function, "share_of_") {
		selection = "&by=status"
	}
	chart := u.tryDraw(
		fmt.Sprintf("metric=%s&agg=%s&hold=1h&part=status=500&of=endpoint&filter=endpoint=cart&window=5m",
			kind, function)+selection+w.times(),
		"",
	)
	want := w.expect(kind, function)
	var isRight bool
	switch want.meaning {
	case rejected:
		isRight = strings.Contains(chart.Failure, "divide its increases") || strings.Contains(chart.Failure, "use sum")
	case warned:
		isRight = chart.Failure == "" && len(chart.Warnings) > 0
	case noValue:
		isRight = len(chart.Values) == 0
	default:
		isRight = slices.ContainsFunc(chart.Values, func(got float64) bool {
			return math.Abs(got-want.value) <= max(want.tolerance, 1e-9)*math.Abs(want.value)
		})
	}
	if !isRight {
		u.t.Errorf("%s of %s is %+v, want %+v", function, kind, chart, want)
	}
	return want.meaning
}

func (w trafficWindow) expect(kind webshop.Kind, function string) expectation {
	isEvents, isDeltas := kind == webshop.Events, kind == webshop.OTLPDeltas
	count, seconds := w.Count(w.from, w.until, webshop.CartFailed), w.until.Sub(w.from).Seconds()
	is := func(names ...string) bool { return slices.Contains(names, function) }
	switch {
	case is("count_distinct"):
		return expectation{meaning: ofRequests, value: 1}
	case is("series_p50", "series_p95", "series_p99"):
		return expectation{meaning: noValue}
	case isEvents && is("share", "share_of_count"), isDeltas && is("share_of_sum"):
		return expectation{meaning: ofRequests, value: w.errorRate()}
	case isEvents && is("share_of_sum"):
		failed := sumOf(webshop.Between(w.Requests, w.from, w.until, webshop.CartFailed))
		others := sumOf(webshop.Between(w.Requests, w.from, w.until, webshop.CartOK))
		return expectation{meaning: ofRequests, value: failed / (failed + others)}
	case is("share", "share_of_count", "share_of_sum"), isDeltas && is("time_avg", "integral", "duration"):
		return expectation{meaning: rejected}
	case isEvents && (is("increase", "rate") || strings.HasPrefix(function, "series_")):
		return expectation{meaning: warned}
	case isDeltas && is("series_each", "series_avg", "series_sum"):
		return expectation{meaning: warned}
	case !isEvents && is("increase", "delta"), isDeltas && is("sum"):
		return expectation{meaning: ofRequests, value: count}
	case is("rate"): // The reports are a millisecond before the ends of the window.
		return expectation{meaning: ofRequests, value: count / seconds, tolerance: 1e-4}
	case is("series_rate", "series_each_rate"): // Its range is longer than the window.
		return expectation{meaning: ofRequests, value: count / seconds, tolerance: 0.1}
	case isEvents && !is("delta", "time_avg", "integral", "duration"):
		return expectation{meaning: ofRequests, value: w.statistic(kind, function)}
	}
	return expectation{meaning: ofSamples, value: w.statistic(kind, function)}
}

func sumOf(samples []webshop.Sample) (sum float64) {
	for _, s := range samples {
		sum += s.Value
	}
	return sum
}

// statistic computes a function of the samples that a kind has of the failed requests. It is NaN for an unknown one.
func (w trafficWindow) statistic(kind webshop.Kind, function string) float64 {
	all := w.Samples(kind)
	earlier := webshop.Between(all, time.Time{}, w.from, webshop.CartFailed)
	samples, lead := webshop.Between(all, w.from, w.until, webshop.CartFailed), earlier[len(earlier)-1].Value
	count, last, seconds := float64(len(samples)), samples[len(samples)-1].Value, w.until.Sub(w.from).Seconds()
	mean := sumOf(samples) / count
	var values []float64
	squares, integral, before := 0.0, lead*seconds, lead
	for _, s := range samples {
		values = append(values, s.Value)
		squares += (s.Value - mean) * (s.Value - mean)
		integral += (s.Value - before) * w.until.Sub(s.At).Seconds()
		before = s.Value
	}
	slices.Sort(values)
	if percent, err := strconv.Atoi(strings.TrimPrefix(function, "p")); err == nil {
		return values[(percent*len(values)+99)/100-1]
	}
	value, isKnown := map[string]float64{
		"count": count, "sum": sumOf(samples), "avg": mean, "min": values[0], "max": values[len(values)-1],
		"first": samples[0].Value, "last": last, "stddev": math.Sqrt(squares / count), "delta": last - lead,
		"integral": integral, "time_avg": integral / seconds, "duration": seconds,
		"series_each": last, "series_avg": last, "series_sum": last, "series_count": 1,
	}[function]
	if !isKnown {
		return math.NaN()
	}
	return value
}

// alertOnErrorRate chooses share, follows the link of its error if there is one, and saves an alert from there.
func (u *user) alertOnErrorRate(w trafficWindow, kind webshop.Kind) {
	u.t.Helper()
	chart := "#/explore?agg=share&part=status=~5..&by=endpoint&filter=endpoint!=admin&metric=" + string(kind)
	show := func(address string) {
		u.visit(address)
		if kind != webshop.Events {
			u.see(string(kind) + " ")
			u.click(quotientLink)
			u.await("location.hash.includes('mode=promql')")
		}
	}
	show(chart + "&view=stat" + w.times())
	u.await(w.showsErrorRate())
	u.await("[...document.querySelectorAll('.stat-tiles dd')].some(({ innerText }) => innerText === '0 %')")

	show(chart)
	u.await("document.querySelector('.result:not(.loading) .result-head') !== null")
	u.click("Alert on this")
	u.write(".rule-form [name=name]", string(kind))
	u.write("[name=threshold]", "60")
	u.see("threshold 60 %")
	u.saveRule()
	var saved struct {
		Data struct {
			Groups []struct{ Rules []struct{ Query string } }
		}
	}
	u.must(json.Unmarshal([]byte(u.awaitResponse("/api/v1/rules?rule_name[]="+string(kind), "aggregate(")), &saved))
	expression := saved.Data.Groups[0].Rules[0].Query
	got := u.valuesByLabels(expression, w.until.Add(time.Minute-time.Millisecond)) // It waits for late samples.
	if len(got) != 1 || math.Abs(got["map[endpoint:cart]"]-w.errorRate()) > 1e-9 {
		u.t.Errorf("%s gives %v, want %v for the cart", expression, got, w.errorRate())
	}
}
