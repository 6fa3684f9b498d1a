package console

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/raftmetrics/raftmetrics/tests/support/browser"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
)

// An interval excludes its end.
type interval struct{ start, end time.Time }

func (i interval) contains(t time.Time) bool { return !t.Before(i.start) && t.Before(i.end) }

// A preset is a time range as the console offers it.
type preset struct {
	search              string
	length              time.Duration // of a range that ends now
	years, months, days int           // of a calendar period
	isOver              bool          // it is the last such period, and not this one
}

var presets = []preset{
	{search: "span=6h", length: 6 * time.Hour},
	{search: "span=1d", length: 24 * time.Hour},
	{search: "span=7d", length: 7 * 24 * time.Hour},
	{search: "span=30d", length: 30 * 24 * time.Hour},
	{search: "from=today", days: 1},
	{search: "from=yesterday&to=yesterday", days: 1, isOver: true},
	{search: "from=now/w", days: 7},
	{search: "from=now-1w/w&to=now-1w/w", days: 7, isOver: true},
	{search: "from=now/M", months: 1},
	{search: "from=now-1M/M&to=now-1M/M", months: 1, isOver: true},
	{search: "from=now/y", years: 1},
	{search: "from=now-1y/y&to=now-1y/y", years: 1, isOver: true},
}

func (p preset) back(t time.Time) time.Time { return t.AddDate(-p.years, -p.months, -p.days) }

// at returns the range at a time, and the period before it.
func (p preset) at(now time.Time) (current, before interval) {
	if p.length > 0 {
		start := now.Add(-p.length)
		return interval{start, now}, interval{start.Add(-p.length), start}
	}
	year, month, day := now.Date()
	switch {
	case p.years > 0:
		month, day = time.January, 1
	case p.months > 0:
		day = 1
	case p.days == 7:
		day -= (int(now.Weekday()) + 6) % 7
	}
	start := time.Date(year, month, day, 0, 0, 0, 0, now.Location())
	if p.isOver {
		return interval{p.back(start), start}, interval{p.back(p.back(start)), p.back(start)}
	}
	before = interval{p.back(start), p.back(now)}
	if before.end.After(start) { // the earlier month lacks that day
		before.end = start
	}
	return interval{start, now}, before
}

// totalsScript returns each shop's totals in a view at a pinned time, as a stat, a table or a legend has them. A file
// has the sum of its rows.
const totalsScript = `
	const send = fetch;
	window.fetch = (...request) => (/\/health$/.test(request[0]) ? new Promise(() => {}) : send(...request));
	window.totalsOf = async (search, now) => {
		Date.now = () => now;
		zone.useZone(new URLSearchParams(search).get("zone"));
		const chart = query.read(search);
		const totals = {};
		const add = (name, value) => { if (value) totals[name] = value; };
		const outcome = await (chart.view ? run.runInstant : run.runQueries)(chart, new AbortController().signal);
		for (const { failure } of outcome.results) add(failure?.message, failure && -1);
		for (const { labels, value, earlier } of chart.view ? outcome.rows : []) {
			add(labels.shop, value);
			add(labels.shop + " before", earlier?.value);
		}
		for (const line of outcome.data?.lines ?? []) {
			for (const [name, one] of [[line.labels.shop, line], [line.labels.shop + " before", line.earlier]]) {
				const total = one && figures.figuresOf(one, outcome.data.times).total;
				add(name, total);
				add(name + " differs in the file", one && one.allValues.reduce((a, b) => a + b, 0) - total);
				add(name + " has no total", !line.summable && -1);
			}
		}
		return totals;
	};`

// totalQueries are the query of a chart, and that of a stat or table.
var totalQueries = [][2]url.Values{
	{{"metric": {"paid"}, "agg": {"sum"}, "by": {"shop"}}, {"metric": {"paid"}, "agg": {"sum"}, "by": {"shop"}}},
	{promqlQuery("sum_over_time(paid[$__window])"), promqlQuery("sum_over_time(paid[$__window])")},
	{promqlQuery("sum_over_time(paid[$__interval])"), promqlQuery("sum_over_time(paid[$__range])")},
	{sqlQuery("$bucket AS start, shop"), sqlQuery("shop")},
}

func promqlQuery(text string) url.Values { return url.Values{"mode": {"promql"}, "promql": {text}} }

func sqlQuery(groups string) url.Values {
	return url.Values{
		"mode": {
			"sql",
		},
		"sql": {"SELECT " + groups + ", sum(value) FROM paid WHERE time BETWEEN $from AND $to GROUP BY ALL"},
	}
}

// TestTotalsAgree compares the totals of every view and language with the payments that were written. It is spring or
// autumn of 2025, within days of a change of the clocks.
func TestTotalsAgree(t *testing.T) {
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
	for _, module := range []string{"base/zone", "query/query", "query/run", "chart/figures"} {
		u.module(module)
	}
	u.script(totalsScript)
	changes := [][2]string{
		{"Europe/Berlin", "2025-03-30"},
		{"Europe/Berlin", "2025-10-26"},
		{"America/New_York", "2025-03-09"},
		{"America/New_York", "2025-11-02"},
		{"Asia/Kolkata", "2025-03-30"},
		{"UTC", "2025-10-31"},
	}
	for i := range testseed.Cases(t, 2*len(presets)) {
		change := changes[random.IntN(len(changes))]
		zone, err := time.LoadLocation(change[0])
		u.must(err)
		day, err := time.Parse(time.DateOnly, change[1])
		u.must(err)
		later := []int{0, 1, 1, 2, 7, 8}[random.IntN(6)]
		now := time.Date(2025, day.Month(), day.Day()+later, 4+random.IntN(20), random.IntN(60), 7, 123e6, zone)
		u.checkTotals(payments, presets[i%len(presets)], now, random)
	}
}

// randomPayments are on full hours, where windows begin. They are rare far from the clock changes. A shop has closed
// in each season, and its successor opened.
func randomPayments(random *rand.Rand) (all []sale) {
	for at := time.Date(2023, 1, 1, 0, 0, 0, 0, time.UTC); at.Year() < 2026; at = at.Add(time.Hour) {
		day := at.YearDay()
		isDense := at.Year() == 2025 && ((day > 55 && day < 100) || (day > 285 && day < 316))
		if !isDense && (at.Hour() != 0 || at.Day()%15 != 1) {
			continue
		}
		seasonal := "lyon"
		if day > 88 && day < 299 {
			seasonal = "oslo"
		}
		all = append(all, sale{"bern", at, 1 + random.IntN(99)}, sale{seasonal, at, 1 + random.IntN(99)})
	}
	return all
}

func (u *user) checkTotals(payments []sale, p preset, now time.Time, random *rand.Rand) {
	u.t.Helper()
	current, before := p.at(now)
	windows := []string{"auto", "1d", "1w", "1mo"}
	if p.years == 0 {
		windows = append(windows, "1h", "6h")
	}
	window, compare := windows[random.IntN(len(windows))], "period"
	if p.years == 0 && window != "1mo" && random.IntN(3) == 0 {
		compare = "1w"
		before = interval{current.start.AddDate(0, 0, -7), current.end.AddDate(0, 0, -7)}
		if p.length > 0 {
			before.start = before.end.Add(-p.length)
		}
	}
	want := map[string]map[string]int{} // by the parameters of a chart
	for _, view := range []string{"", "stat", "table"} {
		totals := map[string]int{}
		for _, s := range payments {
			if current.contains(s.at) {
				totals[s.shop] += s.amount
			}
			if before.contains(s.at) && view != "table" {
				totals[s.shop+" before"] += s.amount
			}
		}
		for _, queries := range totalQueries {
			want[fmt.Sprintf("%s&%s&view=%s&style=bars&window=%s&compare=%s&zone=%s",
				queries[min(len(view), 1)].Encode(), p.search, view, window, compare, now.Location())] = totals
		}
	}
	searches, err := json.Marshal(slices.Sorted(maps.Keys(want)))
	u.must(err)
	u.script(fmt.Sprintf(`window.totals = undefined;
		Promise.all(%s.map(async (search) => [search, await totalsOf(search, %d)]))
			.then((all) => { totals = Object.fromEntries(all); });`, searches, now.UnixMilli()))
	u.await("totals !== undefined")
	got, err := browser.Evaluate[map[string]map[string]int](u.page, "totals")
	u.must(err)
	for search, totals := range want {
		if diff := cmp.Diff(got[search], totals); diff != "" {
			u.t.Errorf("%s at %s (-got +want):\n%s", search, now, diff)
		}
	}
}
