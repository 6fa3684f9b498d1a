package console

import (
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp/kb"

	"github.com/raftmetrics/raftmetrics/tests/support/browser"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
)

// TestRulesWatchTheChartsNumber compares, for each function of the form, the values of a chart with those of the
// expression that Alert on this watches, at the ends of the chart's windows.
func TestRulesWatchTheChartsNumber(t *testing.T) {
	u := open(t, serve(t).URL)
	end := time.Now().Truncate(5 * time.Minute).Add(-5 * time.Minute)
	u.ruleRequest(http.MethodPost, "/write", mixedSamples(rand.New(rand.NewPCG(testseed.Get(t), 0)), time.Now()))
	u.visit("#/explore")
	for _, file := range []string{"query/query", "query/functions", "query/run", "alerts/chartrule"} {
		u.module(file)
	}
	functions, err := browser.Evaluate[[]string](u.page, "functions.functions.map(([agg]) => agg)")
	u.must(err)
	times := fmt.Sprintf("&zone=UTC&window=5m&from=%d&to=%d", end.Add(-15*time.Minute).UnixMilli(), end.UnixMilli()-1)
	compared := 0
	for _, function := range functions {
		for _, selection := range selectionsFor(function) {
			search := "agg=" + function + "&hold=2m&part=value>50&of=host&" + selection + times
			expression, count := u.compareRuleWithChart(search)
			compared += count
			isPlain := strings.HasPrefix(function, "series_") || (!strings.Contains(selection, "value") &&
				(strings.Contains(" sum count avg ", " "+function+" ") ||
					((function == "min" || function == "max") && !strings.Contains(selection, "sent"))))
			if strings.Contains(expression, "aggregate(") == isPlain {
				t.Errorf("%s has the rule %s; want plain PromQL: %v", search, expression, isPlain)
			}
		}
	}
	t.Logf("%d values of %d functions are equal", compared, len(functions))
	u.run("the fields of shares and distinct counts", newFields)
}

// mixedSamples returns an hour of a gauge, a counter, a histogram, deltas and events, of four hosts in two groups.
func mixedSamples(r *rand.Rand, now time.Time) string {
	var lines strings.Builder
	for host := range 4 {
		tags, total := fmt.Sprintf(",host=h%d,zone=z%d", host, host%2), 0
		write := func(series string, value int, at time.Time) {
			fmt.Fprintf(&lines, "%s%s value=%d %d\n", series, tags, value, at.UnixNano())
		}
		for at := now.Add(-time.Hour).Truncate(time.Minute); at.Before(now); at = at.Add(15 * time.Second) {
			total += r.IntN(100)
			write("level", r.IntN(100), at)
			write("work_total", total, at)
			write("sent,__temporality__=delta", r.IntN(100), at)
			write("took_bucket,le=1", total/2, at)
			write("took_bucket,le=2", total, at)
			write("took_bucket,le=+Inf", total, at)
		}
		for range 200 {
			write("calls", r.IntN(100), now.Add(-time.Duration(r.Int64N(int64(time.Hour)))))
		}
	}
	return lines.String()
}

func selectionsFor(function string) []string {
	switch {
	case function == "series_each":
		return []string{"metric=level&filter=host!~h[01]"}
	case function == "series_each_rate":
		return []string{"metric=work_total"}
	case function == "series_rate": // Its range follows from the sample interval, which events have only roughly.
		return []string{"metric=work_total&by=zone"}
	case strings.HasPrefix(function, "series_p"):
		return []string{"metric=took_bucket&by=zone"}
	case strings.HasPrefix(function, "series_"):
		return []string{"metric=work_total&by=zone", "metric=calls&by=zone"}
	}
	all := []string{"metric=level&by=zone", "metric=work_total&by=zone&filter=host!=h1", "metric=calls&by=zone"}
	if strings.HasPrefix(function, "share_of_") { // TestFunctionsOfEachKind has those of counters and deltas.
		all = slices.Delete(all, 1, 2)
	}
	if function != "share" {
		all = append(all, "metric=calls&by=zone&filter=value>20&filter=host!~h0")
	}
	if !slices.Contains([]string{"time_avg", "integral", "duration", "share_of_count"}, function) {
		all = append(all, "metric=sent&by=zone")
	}
	return all
}

// compareRuleWithChart returns the expression that a rule on a chart watches, and how many values it has compared.
func (u *user) compareRuleWithChart(search string) (expression string, count int) {
	u.t.Helper()
	u.script(fmt.Sprintf(`window.both = null; (async (chart) => {
		const [{ results: [{ series, failure }] }, { expr }] =
			await Promise.all([run.runQueries(chart), chartrule.watchedOf(chart)]);
		return { expr, failure: failure?.message, series: series.map(({ labels, points }) => ({ labels, points })) };
	})(query.read(%q)).catch((e) => ({ failure: e.stack })).then((r) => { window.both = JSON.stringify(r); })`, search))
	u.await("both !== null")
	text, err := browser.Evaluate[string](u.page, "both")
	u.must(err)
	var chart struct {
		Expr, Failure string
		Series        []struct {
			Labels map[string]string
			Points [][]float64
		}
	}
	u.must(json.Unmarshal([]byte(text), &chart))
	if chart.Failure != "" || len(chart.Series) == 0 {
		u.t.Fatalf("%s has no series: %s", search, chart.Failure)
	}
	for _, series := range chart.Series {
		for _, point := range series.Points {
			at := time.UnixMilli(int64(point[0])).Add(5*time.Minute - time.Millisecond)
			values := u.valuesByLabels(chart.Expr, at)
			got, has := values[fmt.Sprint(series.Labels)]
			if !has || len(values) != len(chart.Series) || math.Abs(got-point[1]) > 1e-12*math.Abs(point[1]) {
				u.t.Errorf(
					"%s has %v for %v at %v, and %s has %v",
					search,
					point[1],
					series.Labels,
					at,
					chart.Expr,
					values,
				)
			}
			count++
		}
	}
	return chart.Expr, count
}

func (u *user) valuesByLabels(expression string, at time.Time) map[string]float64 {
	u.t.Helper()
	var response struct {
		Data struct {
			Result []struct {
				Metric map[string]string
				Value  [2]json.Number
			}
		}
	}
	path := "/api/v1/query?" + url.Values{"query": {expression}, "time": {at.Format(time.RFC3339Nano)}}.Encode()
	u.must(json.Unmarshal([]byte(u.ruleRequest(http.MethodGet, path, "")), &response))
	values := map[string]float64{}
	for _, series := range response.Data.Result {
		delete(series.Metric, "__name__")
		values[fmt.Sprint(series.Metric)], _ = strconv.ParseFloat(string(series.Value[1]), 64)
	}
	return values
}

func newFields(_ *testing.T, u *user) {
	const value = "document.querySelector('.stat-tiles dd')?.innerText"
	reject := func(field, text, advice string) {
		u.write("[name="+field+"]", text)
		u.press(kb.Enter)
		u.await(fmt.Sprintf("document.querySelector('[name=%s]').validationMessage.includes(%q)", field, advice))
	}
	u.visit("#/explore?metric=calls&agg=count_distinct&view=stat&span=6h")
	u.see("Set Of to the tag")
	u.write("[name=of]", "host")
	u.press(kb.Enter)
	u.await(value + " === '4'")
	u.choose("agg", "share")
	u.see("Set Part to a condition")
	reject("part", "status>=500", "status=~5..")
	u.write("[name=part]", "host=~h[0]")
	u.press(kb.Enter)
	u.await(value + " === '25 %'")
	reject("filter", "value>5", "can only be the Part")
	u.write("[name=filter]", "zone!=z1")
	u.press(kb.Enter)
	u.await(value + " === '50 %'")
	u.see("Alert on this")

	u.visit("#/explore?metric=calls&agg=count&filter=hsot!=h1")
	u.see("no series of calls has the tag hsot; the nearest is host")
	u.visit("#/explore?metric=level&agg=series_sum&filter=hsot!=h1")
	u.see("No series of level has the tag hsot. The nearest is host.")

	u.visit("#/explore?metric=calls&agg=count&by=host&view=stat&span=6h&bar=ranking&shares=1&top=1")
	u.await("document.querySelector('.share')?.innerText === '25.0 %'")
	u.visit("#/explore?metric=calls&agg=p95&by=host&view=stat&span=6h&bar=ranking&shares=1")
	u.await("document.querySelectorAll('.stat-list meter').length === 4 && !document.querySelector('.share')")
}
