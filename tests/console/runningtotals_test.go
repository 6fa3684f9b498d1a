package console

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/raftmetrics/raftmetrics/tests/support/browser"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
)

// runningScript returns a chart at a pinned time, with the end of each point's window, and the values of its rule.
const runningScript = `
	const send = fetch;
	window.fetch = (...request) => (/\/health$/.test(request[0]) ? new Promise(() => {}) : send(...request));
	window.runningOf = async (search, now) => {
		Date.now = () => now;
		zone.useZone(new URLSearchParams(search).get("zone"));
		const chart = query.read(search);
		const [{ series, failure, requests }] = (await run.runQueries(chart, new AbortController().signal)).results;
		const stat = await run.runInstant({ ...chart, view: "stat" }, new AbortController().signal);
		const link = new URLSearchParams(rulelinks.chartRuleAddress(chart).split("?")[1]);
		const { expr } = await chartrule.watchedOf(query.read(link.get("chart")));
		const lines = series.map(({ labels: { shop }, points, window, earlier }) => ({
			shop, earlier: earlier?.points.at(-1)?.[1] ?? 0,
			stat: stat.rows.find(({ labels }) => labels.shop === shop)?.value ?? 0,
			points: points.map(([time, value]) => [calendar.windowAt(time, window).end, value]),
		}));
		return { expr, lines, failure: failure?.message, requests: requests.length };
	};`

type runningChart struct {
	Expr, Failure string
	Requests      int
	Lines         []struct {
		Shop          string
		Earlier, Stat int
		Points        [][2]int64
	}
}

// TestRunningTotals compares charts, stats and rules of calendar periods with the payments that were written.
func TestRunningTotals(t *testing.T) {
	random := rand.New(rand.NewPCG(testseed.Get(t), 0))
	p := serve(t)
	payments := randomPayments(random)
	var lines strings.Builder
	for _, s := range payments {
		fmt.Fprintf(&lines, "paid,shop=%s value=%d %d\n", s.shop, s.amount, s.at.UnixNano())
	}
	loadLines(t, p, lines.String())
	u := open(t, p.URL)
	u.visit("#/queries")
	for _, module := range []string{
		"base/zone", "base/calendar", "query/query", "query/run", "widgets/rulelinks", "alerts/chartrule",
	} {
		u.module(module)
	}
	u.script(runningScript)
	zones := []string{"Europe/Berlin", "America/New_York", "Asia/Kolkata", "UTC"}
	periods := []string{"1d", "1w", "1mo", "1y"}
	for i := range testseed.Cases(t, 2*len(periods)) {
		zone, err := time.LoadLocation(zones[random.IntN(len(zones))])
		u.must(err)
		now := time.Date(2025, time.October, 26+random.IntN(9), 4+random.IntN(20), random.IntN(60), 7, 0, zone)
		period := presets[4+2*(i%len(periods))]
		shown := []preset{period, presets[random.IntN(4)]}[i/len(periods)%2]
		search := fmt.Sprintf("metric=paid&agg=sum&by=shop&compare=period&period=%s&%s&zone=%s&window=%s",
			periods[i%len(periods)], shown.search, zone, []string{"auto", "1h", "1w"}[random.IntN(3)])
		u.checkRunningTotal(payments, search, period, now)
	}
}

func (u *user) checkRunningTotal(payments []sale, search string, period preset, now time.Time) {
	u.t.Helper()
	u.script(fmt.Sprintf(`window.running = undefined; runningOf(%q, %d)
		.catch((e) => ({ failure: e.stack })).then((chart) => { running = chart; });`, search, now.UnixMilli()))
	u.await("running !== undefined")
	chart, err := browser.Evaluate[runningChart](u.page, "running")
	u.must(err)
	if chart.Failure != "" || len(chart.Lines) == 0 || chart.Requests != 2 {
		u.t.Fatalf("%s: %+v, want lines from one request for each period", search, chart)
	}
	total := func(shop string, of interval) (sum int) {
		for _, s := range payments {
			if s.shop == shop && of.contains(s.at) {
				sum += s.amount
			}
		}
		return sum
	}
	current, before := period.at(now)
	wantOfRule := map[string]float64{}
	for _, line := range chart.Lines {
		for _, point := range line.Points {
			sofar, _ := period.at(time.UnixMilli(min(point[0]-1, now.UnixMilli())).In(now.Location()))
			if want := total(line.Shop, sofar); point[1] != int64(want) {
				u.t.Fatalf("%s: %s has %d at %v, want %d", search, line.Shop, point[1], sofar.end, want)
			}
		}
		want := total(line.Shop, current)
		if line.Stat != want || (want > 0 && len(line.Points) == 0) {
			u.t.Errorf("%s at %v: %+v, want points and the stat %d", search, now, line, want)
		}
		if want > 0 {
			wantOfRule[fmt.Sprint(map[string]string{"shop": line.Shop})] = float64(want)
		}
		if earlier := total(line.Shop, before); strings.Contains(search, period.search) && line.Earlier != earlier {
			u.t.Errorf("%s at %v: %s had %d before, want %d", search, now, line.Shop, line.Earlier, earlier)
		}
	}
	if diff := cmp.Diff(wantOfRule, u.valuesByLabels(chart.Expr, now), cmpopts.EquateEmpty()); diff != "" {
		u.t.Errorf("%s at %v (-want +got):\n%s", chart.Expr, now, diff)
	}
}

func TestAlertsOnCalendarPeriods(t *testing.T) {
	p := serve(t)
	var lines strings.Builder
	for i := range 20 {
		at := time.Now().Add(-time.Duration(i*i) * time.Second)
		fmt.Fprintf(&lines, "calls,host=a value=%d %d\n", 50+i%3, at.UnixNano())
	}
	loadLines(t, p, lines.String())
	u := open(t, p.URL)
	u.writeDated("dated", func(int) []int { return []int{100, 200} })
	u.writeDated("invoices", func(age int) []int {
		if age%20 != 1 {
			return nil
		}
		return []int{100}
	})
	f := func(chart, condition, want string) {
		t.Helper()
		if got := u.expressionOfAlert(chart+"&zone=Europe/Rome", condition); !strings.HasPrefix(got, want) {
			t.Errorf("%s %s has the rule\n%s, want\n%s", chart, condition, got, want)
		}
	}
	const month = `aggregate(calls[32d], "sum", "group_by=host", "period=1mo", "timezone=Europe/Rome", ` +
		`"grace=3m") > 5000`
	const sum = "metric=calls&agg=sum&"
	f(sum+"window=1mo&span=30d", "> 5000", month)
	f(sum+"view=stat&from=now/M", "> 5000", month)
	f("mode=promql&view=stat&from=now/M&promql=sum by (host) (sum_over_time(calls[$__range]))", "> 5000", month)
	f(sum+"view=stat&from=now/M", "< 5000", "(sum by (host) (sum_over_time(calls[30d])) or 0 *")
	u.see("the last 30 days")
	f(sum+"window=1h&from=today", "> 5000", "max_over_time((sum by (host) (sum_over_time(calls[1h])))")
	f("metric=calls&agg=share&part=value<52&view=stat&from=now/w", "< 0", `aggregate(calls[8d], "share", `)
	u.choose("over", "sliding")
	u.await(`document.querySelector('.threshold code').textContent.startsWith('aggregate(calls[7d], "share"')`)
	f("metric=calls&agg=p95&window=1d", "> 5000", `aggregate(calls[1d], "p95", "group_by=host") >`)
	f("metric=dated&agg=count&window=1d&span=30d", "> 5",
		`aggregate(dated[2d], "count", "group_by=host", "period=1d", "timezone=Europe/Rome", "grace=3602m")`)
	f("metric=invoices&agg=sum&window=1mo&span=30d", "> 5",
		`aggregate(invoices[32d], "sum", "group_by=host", "period=1mo", "timezone=Europe/Rome", "grace=3602m")`)
	ofLatest := u.expressionOfAlert("metric=calls&agg=last&view=stat&from=now/M", "< 5")
	if strings.Contains(ofLatest, "period") {
		t.Errorf("the latest value has the rule %s, which pages again in each month", ofLatest)
	}

	f(sum+"window=1mo&span=30d", "> 5000", month)
	const cycle = `aggregate(calls[32d], "sum", "group_by=host", "period=1mo", "timezone=Europe/Rome", ` +
		`"window_offset=14d"`
	u.write("[name=expr]", cycle+")")
	u.await(fmt.Sprintf("document.querySelector('.threshold code').textContent.startsWith(%q)",
		cycle+`, "grace=3m") > 5000`))

	u.visit("#/explore?metric=calls&agg=sum&by=host&style=bars&zone=Europe/Rome")
	u.await("document.querySelector('select[name=total]') !== null")
	u.choose("total", "1mo")
	u.await("location.hash.includes('from=now') && !location.hash.includes('bars')")
	f(sum+"period=1mo", "> 5000", month)
	u.see("Would not have fired")
	u.saveRule()
	u.saveUnchanged("High", "> 5000")
	u.click("High")
	u.await("document.querySelector('select[name=over]')?.value === 'period'")
	u.choose("operator", "<")
	u.await(`document.querySelector('.threshold code').textContent.startsWith('(aggregate(calls[30d], "sum"')`)
	u.choose("operator", ">")
	u.await(fmt.Sprintf("document.querySelector('.threshold code').textContent.startsWith(%q)", month))
	u.click("Cancel")

	file := u.ruleRequest(http.MethodGet, "/rules/console", "")
	hourly := strings.Replace(file, "name: default", "name: default\n    interval: 1h", 1)
	u.ruleRequest(http.MethodPut, "/rules/console", hourly)
	u.visit("#/alerts?view=rules")
	u.updateRule("High", "grace=62m")
}
