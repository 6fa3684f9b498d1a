package console

import (
	"encoding/json"
	"fmt"
	"math"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/browser"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
)

// schedule describes three hosts with the constant values 10, 20 and 90, each scraped at an offset of its own. Each
// also has a counter that grows by 1 a second.
type schedule struct {
	metric   string
	interval time.Duration
	jitter   time.Duration // by which scrapes are early and late in turn, across the ends of windows
	span     string
	window   string // the automatic one of an aggregate
	rate     string // $__rate_interval
}

var schedules = []schedule{
	{"fast", 15 * time.Second, 0, "15m", "15s", "1m"},
	{"odd", 20 * time.Second, 0, "15m", "1m", "80s"},
	{"minutely", time.Minute, 0, "15m", "1m", "4m"},
	{"jittery", time.Minute, time.Second, "1h", "2m", "4m"},
	{"slow", 5 * time.Minute, 0, "1h", "5m", "20m"},
	{"hourly", time.Hour, 0, "1d", "1h", "4h"},
}

// write adds samples up to some minutes ahead, so that the hosts do not stop while the test runs.
func (s schedule) write(body *strings.Builder, now time.Time) {
	end := now.Add(3 * time.Minute)
	for host, value := range []int{90, 20, 10} {
		for i := range 100 {
			at := end.Truncate(s.interval).Add(time.Duration(host-3*i)*s.interval/3 + time.Duration(i%2*2-1)*s.jitter)
			if at.Before(end) {
				fmt.Fprintf(body, "%s,job=j,instance=h%d value=%d,total=%d %d\n",
					s.metric, host, value, at.Unix(), at.UnixNano())
			}
		}
	}
}

// drawnChart is the result of a chart with one query, whose values are those of all of its lines.
type drawnChart struct {
	Window, PromQL, Failure string
	Values                  []float64
	Warnings                []string
}

// draw runs the chart of a URL's query string, or its translation if mode is promql or sql.
func (u *user) draw(search, mode string) drawnChart {
	u.t.Helper()
	chart := u.tryDraw(search, mode)
	if chart.Failure != "" {
		u.t.Fatalf("%s %s: %s", search, mode, chart.Failure)
	}
	return chart
}

// tryDraw is draw for a chart that may fail.
func (u *user) tryDraw(search, mode string) (chart drawnChart) {
	u.t.Helper()
	_, err := browser.Evaluate[int](u.page, fmt.Sprintf(`(window.drawn = undefined, (async (search, mode) => {
		const modules = ["query", "run", "translate", "sources/promql"]
			.map((name) => import(new URL("query/" + name + ".js", document.scripts[0].src)));
		const [query, run, translate, {expand}] = await Promise.all(modules);
		let result = await run.runQueries(query.read(search));
		let [chart] = result.all;
		if (mode !== "") {
			chart = {...chart, mode, promql: translate.promqlOf(chart), sql: translate.sqlOf(chart)};
			result = await run.runQueries(chart);
			[chart] = result.all;
		}
		return {window: query.windowOf(chart), promql: expand(chart), failure: result.results[0].failure?.message,
			values: result.data.lines.flatMap(({values}) => values.filter((value) => value !== null)),
			warnings: result.results[0].warnings};
	})(%q, %q).catch((e) => ({failure: e.stack})).then((r) => { window.drawn = JSON.stringify(r); }), 0)`,
		search, mode))
	u.must(err)
	u.await("window.drawn !== undefined")
	text, err := browser.Evaluate[string](u.page, "window.drawn")
	u.must(err)
	u.must(json.Unmarshal([]byte(text), &chart))
	return chart
}

// wantFlat checks that a chart has several values, all within tolerance of want.
func (u *user) wantFlat(search, mode string, want, tolerance float64) drawnChart {
	u.t.Helper()
	chart := u.draw(search, mode)
	off := func(value float64) bool { return math.Abs(value-want) > tolerance+1e-9 }
	if len(chart.Values) < 10 || slices.ContainsFunc(chart.Values, off) {
		u.t.Errorf("%s %s has %v in windows of %s, want %v", search, mode, chart.Values, chart.Window, want)
	}
	return chart
}

func TestChartsDoNotMislead(t *testing.T) {
	tier.Long(t)
	p := serve(t)
	now := time.Now()
	var body strings.Builder
	for _, s := range schedules {
		s.write(&body, now)
	}
	for i := range 250 {
		for n := range 3 {
			fmt.Fprintf(&body, "fleet,job=a,instance=h%d value=%d %d\n", i, i,
				now.Add(-time.Duration(n)*15*time.Second).UnixNano())
		}
	}
	for n := range 3 {
		fmt.Fprintln(&body, "fleet,job=b,instance=z value=1", now.Add(-time.Duration(n)*time.Minute).UnixNano())
	}
	for n := range 10 {
		fmt.Fprintf(&body, "orders value=%d %d\n", 1<<n, now.Add(-time.Duration(n*n)*30*time.Second).UnixNano())
	}
	writeOddSeries(&body, now)
	loadLines(t, p, body.String())
	u := open(t, p.URL)
	u.run("constants are flat", constantsAreFlat)
	u.run("the tabs agree", tabsAgree)
	u.run("old links keep their figures", oldLinksKeepFigures)
	u.run("spacing is measured once, for every job", spacingIsShared)
	u.run("long legends scroll", longLegends)
	u.run("odd series", oddSeries)
	u.run("events have gaps", eventsHaveGaps)
}

// writeOddSeries adds hosts whose scrape interval fell from 1m to 15s, hosts that ended yesterday, events that are 0
// and 100 in turn, and a high series behind many equal ones.
func writeOddSeries(body *strings.Builder, now time.Time) {
	for host, value := range []int{90, 20, 10} {
		scrape := func(metric string, start time.Time, count int, interval time.Duration) {
			for i := range count {
				at := start.Add(time.Duration(3*i+host) * interval / 3)
				fmt.Fprintf(body, "%s,instance=h%d value=%d,total=%d %d\n",
					metric, host, value, at.Unix(), at.UnixNano())
			}
		}
		change := now.Truncate(time.Minute).Add(-25 * time.Minute)
		scrape("changed", change.Add(-25*time.Minute), 25, time.Minute)
		scrape("changed", change, 120, 15*time.Second)
		scrape("ended", now.Truncate(time.Hour).Add(10*time.Minute-30*time.Hour), 120, 5*time.Minute)
	}
	for i := range 600 {
		at := now.Truncate(time.Second).Add(-time.Duration(500+i/2*3000+i%2*100) * time.Millisecond)
		fmt.Fprintf(body, "latency value=%d %d\n", i%2*100, at.UnixNano())
	}
	for _, second := range []int64{0, 30, 60, 330} {
		for i, milli := range []int64{1000, 1100, 4000, 4100, 9000, 9100} {
			at := time.UnixMilli((burstsBegin+second)*1000 + milli).UnixNano()
			fmt.Fprintf(body, "bursts value=%d %d\ntraced,request=%[2]d value=%[1]d %[2]d\n", i%2*100, at)
		}
	}
	for i := range 30 {
		fmt.Fprintf(body, "failures,instance=h%02d value=%d %d\n", i, i/29, now.Add(-time.Minute).UnixNano())
	}
}

const burstsBegin = 1_700_000_040

// eventsHaveGaps draws events in 4 of 20 windows: those of one series, and those with a series each.
func eventsHaveGaps(t *testing.T, u *user) {
	t.Helper()
	for _, name := range []string{"bursts", "traced"} {
		search := fmt.Sprintf("metric=%s&agg=series_avg&window=30s&from=%d&to=%d", name, burstsBegin, burstsBegin+600)
		for _, mode := range []string{"", "promql", "sql"} {
			got := u.draw(search, mode).Values
			if len(got) != 4 || slices.ContainsFunc(got, func(v float64) bool { return math.Abs(v-50) > 1e-9 }) {
				t.Errorf("%s %s has %v, want 50 in four windows", name, mode, got)
			}
		}
	}
}

func oddSeries(t *testing.T, u *user) {
	t.Helper()
	u.wantFlat("metric=changed", "", 40, 0)
	if got := u.draw("metric=changed_total&agg=series_rate", "").PromQL; !strings.Contains(got, "[4m]") {
		t.Errorf("the rate is %s, want a range of four of the earlier intervals", got)
	}
	u.wantFlat("span=7d&metric=ended&agg=series_sum", "", 120, 0)
	u.wantFlat("from=-29h&to=-21h&metric=ended_total&agg=series_rate", "", 3, 0.01)
	to := time.Now().Add(-5 * time.Minute).Unix() // A whole second splits no pair of events.
	u.wantFlat(fmt.Sprintf("from=%d&window=30s&metric=latency&agg=series_avg&to=%d", to-9*60, to), "", 50, 0)
	if values := u.draw("metric=failures&agg=series_sum&by=instance", "").Values; !slices.Contains(values, 1) {
		t.Error("the top 20 lack the only series above 0")
	}
	past := u.draw("mode=promql&promql=time()&from=1700000000&to=1700003630&window=1m", "").Values
	if want := []float64{1700003580, 1700003630}; len(past) < 2 || !slices.Equal(past[len(past)-2:], want) {
		t.Errorf("a past range is evaluated at %v, want %v at its end", past, want)
	}
}

func constantsAreFlat(t *testing.T, u *user) {
	t.Helper()
	for _, s := range schedules {
		of := "span=" + s.span + "&metric=" + s.metric
		u.wantFlat(of+"&agg=series_sum", "", 120, 0)
		u.wantFlat(of+"&agg=series_avg", "", 40, 0)
		u.wantFlat(of+"&agg=max", "", 90, 0)
		tolerance := 0.0
		if s.jitter > 0 {
			tolerance = 17 // the mean of samples counts a host once more or less
		}
		if got := u.wantFlat(of, "", 40, tolerance).Window; got != s.window {
			t.Errorf("%s has windows of %s, want %s", of, got, s.window)
		}
		got := u.wantFlat(of+"_total&agg=series_rate", "", 3, 0.01).PromQL
		if want := "sum(rate(" + s.metric + "_total[" + s.rate + "]))"; got != want {
			t.Errorf("the rate is %s, want %s", got, want)
		}
	}
	for _, window := range []string{"auto", "10s"} {
		chart := u.wantFlat("span=15m&metric=minutely_total&agg=rate&window="+window, "", 3, 0)
		if len(chart.Warnings) > 0 {
			t.Errorf("the rate in windows of %s has the warnings %q", window, chart.Warnings)
		}
	}
	// The last window has a sample of one host only.
	u.wantFlat(fmt.Sprintf("span=15m&metric=minutely&to=%d", time.Now().Truncate(time.Minute).Unix()-55), "", 40, 0)
	// In the last window, one host has two samples and the others have one.
	u.wantFlat(fmt.Sprintf("span=15m&metric=odd&to=%d", time.Now().Truncate(time.Minute).Unix()-37), "", 40, 0)
	// The last step must not lie in the future, where only some of the series are within the lookback.
	for _, of := range []string{"metric=slow&agg=series_count", "mode=promql&promql=count(minutely)"} {
		if values := u.draw("span=1d&"+of, "").Values; len(values) < 10 || values[len(values)-1] != 3 {
			t.Errorf("%s has %v, want 3 at the end", of, values)
		}
	}
	// A total that is divided by its window keeps the whole window in the last step.
	perSecond := url.QueryEscape("sum(count_over_time(odd[$__interval])) / 60")
	u.wantFlat("span=15m&window=1m&mode=promql&promql="+perSecond, "", 0.15, 0)
	warnings := u.draw("metric=minutely&window=10s", "").Warnings
	if len(warnings) != 1 || !strings.HasPrefix(warnings[0], "The samples are 1 min apart") {
		t.Errorf("windows of 10s have the warnings %q", warnings)
	}
	promql := url.QueryEscape("vector($__range_s + ${__interval_ms}) + 0 * sum(rate(slow_total[$__rate_interval]))")
	got := u.wantFlat("span=1h&window=1m&mode=promql&promql="+promql, "", 63600, 0).PromQL
	if want := "vector(3600 + 60000) + 0 * sum(rate(slow_total[20m]))"; got != want {
		t.Errorf("the variables give %s, want %s", got, want)
	}
}

func tabsAgree(t *testing.T, u *user) {
	t.Helper()
	// SQL reads the exact range, so its first and last windows are partial in any other.
	from := time.Now().Add(-17 * time.Minute).Truncate(time.Minute)
	wholeMinutes := fmt.Sprintf("from=%d&to=%d", from.Unix(), from.Add(15*time.Minute-time.Second).Unix())
	u.wantFlat("span=15m&metric=minutely_total&agg=increase", "promql", 180, 2)
	u.wantFlat(wholeMinutes+"&metric=minutely_total&agg=increase", "sql", 180, 0)
	for _, mode := range []string{"promql", "sql"} {
		u.wantFlat("span=1d&metric=hourly&agg=series_sum", mode, 120, 0)
		u.wantFlat("span=15m&metric=minutely_total&agg=series_rate&by=instance", mode, 1, 0.01)
		u.wantFlat(wholeMinutes+"&metric=minutely&filter=instance!%3Dh2&agg=max&by=job", mode, 90, 0)
	}
	u.visit("#/explore?metric=minutely&agg=series_sum&span=15m")
	u.see("current total across series of minutely", "120")
	u.await("[...document.querySelectorAll('pre')].at(-1).textContent.includes('step=60')")
	command, err := browser.Evaluate[string](u.page, "[...document.querySelectorAll('pre')].at(-1).textContent")
	u.must(err)
	if response := shell(t, command); !strings.Contains(response, `"120"`) {
		t.Errorf("%s returns %.300s", command, response)
	}
}

func oldLinksKeepFigures(t *testing.T, u *user) {
	t.Helper()
	chart := u.draw("metric=orders&agg=sum", "")
	want := []float64{512, 256, 128, 64, 32, 16, 8, 4, 2, 1}
	if chart.Window != "10s" || !slices.Equal(chart.Values, want) {
		t.Errorf("events have %v in windows of %s, want %v in 10s", chart.Values, chart.Window, want)
	}
	if values := u.draw("metric=minutely&agg=sum&window=5m", "").Values; values[1] != 5*120 {
		t.Errorf("the sum over 5m is %v, want 600", values)
	}
	if window := u.draw("mode=promql&promql=hourly", "").Window; window != "10s" {
		t.Errorf("PromQL without variables has steps of %s, want 10s", window)
	}
	u.visit("#/explore?metric=orders&agg=sum")
	u.see("sum of orders")
}

func spacingIsShared(t *testing.T, u *user) {
	t.Helper()
	const listings = "performance.getEntriesByType('resource').filter(({name}) => name.includes('%5B%5D=fleet')).length"
	u.wantText("performance.clearResourceTimings()", "undefined")
	for _, agg := range []string{"avg", "max", "series_sum"} {
		if window := u.draw("metric=fleet&agg="+agg, "").Window; window != "1m" {
			t.Errorf("%s has windows of %s, want the 1m of the job behind the first listing", agg, window)
		}
	}
	u.wantText(listings, "2")
}

func longLegends(t *testing.T, u *user) {
	t.Helper()
	u.visit("#/explore?mode=promql&top=all&promql=" + url.QueryEscape(`fleet{job="a"}`))
	u.see("All series: job=a", "h249")
	u.click("Show 50 more")
	u.wantText("document.querySelectorAll('.legend tbody tr').length", "250")
	u.wantText("document.querySelector('.legend-rows').offsetHeight < 300", "true")
	u.visit("#/explore?mode=promql&promql=fast&legend=" + url.QueryEscape("<i>{{instance}}"))
	u.see("<i>h0", "<i>h2")
}
