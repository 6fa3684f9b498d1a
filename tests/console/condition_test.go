package console

import (
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp/kb"

	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/tests/support/browser"
)

func (u *user) seeSaved(expression string) {
	u.t.Helper()
	u.await(fmt.Sprintf("document.querySelector('.threshold code')?.textContent === %q", expression))
}

func conditionOfChart(t *testing.T, u *user) {
	t.Helper()
	var lines strings.Builder
	start := time.Now().Add(-20 * time.Minute)
	for i := range 80 {
		fmt.Fprintln(&lines, "fill value=0.5", start.Add(time.Duration(i)*15*time.Second).UnixNano())
	}
	u.ruleRequest(http.MethodPost, "/write", lines.String())
	u.visit(inPromQL + "fill&unit=ratio&span=7d")
	u.click("Alert on this")
	u.see("Threshold (%)", "Needs a threshold")
	u.write("[name=name]", "Full")
	u.click("Save")
	u.see("Not saved. Enter a threshold such as 90 %.")
	u.write("[name=threshold]", "900")
	u.see("The threshold is 900 %. Check its unit.")
	u.write("[name=threshold]", "57%")
	u.see("threshold 57 %", "Would not have fired")
	u.await("document.querySelector('.verdict .alarm') === null")
	const comment = " # chart of samples, unit ratio, step 15s, hold 5m"
	u.seeSaved("max without () (max_over_time(fill[2m]) or fill) > 0.57" + comment)

	u.click("Location")
	u.write("[name=interval]", "10m")
	u.write("[name=expr]", `fill{tank=""}`)
	u.seeSaved(`max_over_time(fill{tank=""}[11m]) > 0.57` + comment)
	u.write("[name=expr]", "100 * fill") // which is no ratio
	u.click("Save")
	u.see("Not saved. Enter 0.57 if the values run to 1, or 57 if they run to 100.")
	u.write("[name=expr]", "0.1 > fill")
	u.seeSaved("0.1 > fill")

	u.module("alerts/chartrule")
	u.module("query/query")
	f := func(promql, want string) {
		t.Helper()
		chart := "mode=promql&promql=" + url.QueryEscape(promql)
		u.wantResolved(fmt.Sprintf("chartrule.watchedOf(query.read(%q)).then((w) => [w.expr, w.unit])", chart), want)
	}
	f(`deriv(fill{tank!~"[ab]"}[$__interval])`, `deriv(fill{tank!~"[ab]"}[1m]),persecond`) // four samples
	f(`max_over_time(fill[$__interval]) * deriv(fill[1h])`, `max_over_time(fill[15s]) * deriv(fill[1h]),number`)
	f(`sum_over_time(fill[$__interval]) * 8`, `sum_over_time(fill[5m]) * 8,number`) // a total
	f(`sum_over_time(fill[$__interval])/$__interval_s`, `sum_over_time(fill[15s])/15,number`)
	f(`deriv(fill)`, `deriv(fill),number`) // invalid
}

func reopenedRules(t *testing.T, u *user) {
	t.Helper()
	stored := func(parts ...string) {
		t.Helper()
		u.saveRule()
		text := u.ruleRequest(http.MethodGet, "/rules/console", "")
		for _, part := range parts {
			if !strings.Contains(text, part) {
				t.Errorf("no %q in\n%s", part, text)
			}
		}
	}
	u.writeCounter("level", time.Now(), 600, 0, 15)
	u.alertOn(chartAlert{address: inPromQL + "level/1000&unit=ratio", condition: "> 90"}, "Level")
	stored("max_over_time((level/1000)[2m:15s]) > 0.9 #", "(above 90 %)")
	u.saveUnchanged("Level", "> 90 %")
	u.click("Level")
	u.write("[name=threshold]", "80")
	u.write("[name=for]", "10m")
	stored("level/1000 > 0.8 #", "(above 80 %)")

	const typed = "max_over_time((used_bytes)[2m:15s])  >5368709120 # as > 1"
	u.click("Level")
	u.write("[name=expr]", typed)
	stored(typed)
	u.saveUnchanged("Level", "> 5 GiB")
	u.click("Level")
	u.write("[name=threshold]", "1 KiB")
	stored(strings.Replace(typed, "5368709120", "1024", 1))
	u.ruleRequest(http.MethodDelete, "/rules/console", "")
}

func stoppedEvents(t *testing.T, u *user) {
	t.Helper()
	now := time.Now().Truncate(time.Second)
	u.writeCounter("bought,host=busy", now, 1200, 0, 10)
	u.writeCounter("bought,host=stopped", now, 1200, 600, 10)
	u.writeCounter("bought,host=closed", now, 90_600, 90_000, 10)
	got := u.queryAt(u.expressionOfAlert("metric=bought&agg=count", "< 5"), now)
	if want := fmt.Sprintf(
		`[{"metric":{"host":"stopped"},"value":[%d,"0"]}]`,
		now.Unix(),
	); !strings.Contains(
		got,
		want,
	) {
		t.Errorf("too few events: %s, want %s", got, want)
	}
	if got := u.queryAt(u.expressionOfAlert("metric=bought&agg=min", "< 5"), now); strings.Contains(got, "host") {
		t.Errorf("a value that has ended: %s, want no alert", got)
	}

	u.alertOn(chartAlert{address: inPromQL + "sum(count_over_time(bought[5m]))", condition: "< 5"}, "Few")
	u.write("[name=expr]", "sum by (host) (count_over_time(bought[5m]))")
	u.await("document.querySelector('.threshold code').textContent.includes('or 0 * sum by (host)')")
}

// busyEvents has one high event, which the next one replaces within a second.
func busyEvents(t *testing.T, u *user) {
	t.Helper()
	now := time.Now().Truncate(time.Second)
	var lines strings.Builder
	for i := range 300 {
		at := now.Add(time.Duration(i/5-60)*time.Second + time.Duration(10<<(i%5))*time.Millisecond)
		fmt.Fprintf(&lines, "took,host=a value=%d %d\n", 50+map[int]int{151: 60_000}[i], at.UnixNano())
	}
	u.ruleRequest(http.MethodPost, "/write", lines.String())
	expression := u.expressionOfAlert("metric=took&agg=series_each&by=", "> 500")
	if got := u.queryAt(expression, now); !strings.Contains(got, "host") {
		t.Errorf("%s gives %s, want the peak", expression, got)
	}
}

// failingAnalysis stands for an older node behind the same load balancer.
func failingAnalysis(t *testing.T, u *user) {
	t.Helper()
	u.visit(inPromQL + "vector(1)&span=1h")
	u.see("a value each")
	u.module("query/run")
	u.module("query/query")
	u.script(`window.realFetch = fetch; window.fetch = async (address, options) =>
		(String(address).includes("analyze_query") ? new Response("", {status: 404}) : realFetch(address, options))`)
	f := func(promql, want string) {
		t.Helper()
		u.wantResolved(fmt.Sprintf(`run.runQueries(query.read(%q)).then(({results: [{series, warnings}]}) =>
			[series.length, warnings.join().includes("the analysis failed")])`, "mode=promql&promql="+promql), want)
	}
	f("vector(1)", "1,false") // already analyzed
	f("vector(2)", "1,true")
	u.script("window.fetch = realFetch")
	f("vector(2)", "1,false")
}

// writeCounter writes a series that rises by 1 a second, from one age in seconds to another.
func (u *user) writeCounter(series string, now time.Time, oldest, newest, interval int) {
	u.t.Helper()
	var lines strings.Builder
	for age := oldest; age >= newest; age -= interval {
		fmt.Fprintf(&lines, "%s value=%d %d\n", series, oldest-age, now.Add(-time.Duration(age)*time.Second).UnixNano())
	}
	u.ruleRequest(http.MethodPost, "/write", lines.String())
}

// expressionOfAlert fills in an alert on a chart of Explore, and returns the expression that it would save.
func (u *user) expressionOfAlert(chart, condition string) string {
	u.t.Helper()
	u.alertOn(chartAlert{address: "#/explore?" + chart + "&by=host", condition: condition}, "High")
	const saved = "document.querySelector('.threshold code').textContent"
	u.await(fmt.Sprintf("%s.includes(%q)", saved, condition+" #"))
	expression, err := browser.Evaluate[string](u.page, saved)
	u.must(err)
	return expression
}

func (u *user) queryAt(expression string, at time.Time) string {
	u.t.Helper()
	path := fmt.Sprintf("/api/v1/query?time=%d&query=%s", at.Unix(), url.QueryEscape(expression))
	return u.ruleRequest(http.MethodGet, path, "")
}

func lateSample(t *testing.T, u *user) {
	t.Helper()
	now := time.Now().Truncate(time.Second)
	u.writeCounter("wait,host=old", now, 300, 0, 5)
	expression := u.expressionOfAlert("metric=wait&agg=max", "> 500")
	// It arrives 55 seconds late, just after the previous evaluation.
	sampled := now.Add(-114 * time.Second)
	u.ruleRequest(http.MethodPost, "/write", fmt.Sprint("wait,host=new value=999 ", sampled.UnixNano()))
	if got := u.queryAt(expression, now); !strings.Contains(got, `"new"`) || strings.Contains(got, `"old"`) {
		t.Errorf("%s gives %s, want only the new host", expression, got)
	}
}

// endedAndSlowSeries makes a rule from samples that come every 5 seconds. No series has a stale marker.
func endedAndSlowSeries(t *testing.T, u *user) {
	t.Helper()
	now := time.Now().Truncate(time.Second)
	u.writeCounter("sent_total,host=a,pod=old", now, 600, 180, 5)
	u.writeCounter("sent_total,host=a,pod=brief", now, 175, 150, 5)
	u.writeCounter("sent_total,host=a,pod=new", now, 145, 0, 5)
	expression := u.expressionOfAlert("metric=sent_total&agg=series_rate", "> 0.5")
	if got := u.queryAt(expression, now); !strings.Contains(got, `,"1"]`) {
		t.Errorf("%s gives %s, want the rate of the new pod alone", expression, got)
	}

	u.writeCounter("sent_total,host=a,pod=slow", now, 600, 0, 60)
	u.click("Save")
	u.awaitResponse("/metrics", "raftmetrics_rules_short_ranges 1")
	u.awaitResponse("/health", "ranges_too_short")
	u.visit("#/alerts")
	u.see(`the rule High (default in api/console) misses 1 series, such as {host="a", pod="slow"}`,
		"sent_total[20s]; lengthen that range to 4m")
	u.ruleRequest(http.MethodDelete, "/rules/console", "")
	u.awaitResponse("/metrics", "raftmetrics_rules_short_ranges 0")
}

// previewDrawsEvaluations has an event that only the group's times see, and one that they miss.
func previewDrawsEvaluations(t *testing.T, u *user) {
	t.Helper()
	g := &rule.Group{File: "api/console", Name: "default", Interval: time.Minute}
	slot := g.Slot(time.Now().Add(-30 * time.Minute))
	u.ruleRequest(http.MethodPost, "/write", fmt.Sprintf("blip value=1 %d\nblip value=99 %d",
		slot.UnixNano(), slot.Truncate(time.Minute).UnixNano()))
	u.visit("#/alerts?view=rules&new=alert&expr=sum_over_time(blip[1s])")
	u.write("[name=threshold]", "50")
	u.see("Would not have fired", "A range of 1 s is shorter than the 1 min")
	u.write("[name=expr]", "sum_over_time(blip[1m])")
	u.press(kb.Enter)
	u.see("Would have fired 1 alert", "A range of 1 min is too short for samples that arrive up to a minute late")
	u.write("[name=expr]", "sum_over_time(blip[1m] offset 1m)")
	u.press(kb.Enter)
	u.see("Would have fired 1 alert")
	u.await("document.querySelector('.verdict .alarm') === null")
}
