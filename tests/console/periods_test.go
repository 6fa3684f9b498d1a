package console

import (
	"fmt"
	"math/rand/v2"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/raftmetrics/raftmetrics/tests/support/browser"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
)

// A sale is stored as a sample of sold, and as a step of the counter sold_total.
type sale struct {
	shop   string
	at     time.Time
	amount int
}

var salesShops = []string{"bern", "lyon", "oslo", "rome"}

// clockChanges are days of 23 and of 25 hours.
var clockChanges = []struct{ zone, day string }{{"Europe/Berlin", "2025-03-30"}, {"America/New_York", "2025-11-02"}}

// A salesSource is a query for the amount that each shop sold in a day.
type salesSource struct {
	name, search string
	inUTC        bool // its days are those of UTC, in any zone
	running      bool // it has all sales up to the end of the day
}

func salesSources() []salesSource {
	in := func(mode, text string) string { return url.Values{"mode": {mode}, mode: {text}}.Encode() }
	return []salesSource{
		{name: "aggregate", search: "metric=sold&agg=sum&by=shop"},
		{name: "across series", search: "metric=sold_total&agg=series_sum&by=shop", running: true},
		{name: "PromQL windows", search: in("promql", "sum_over_time(sold[$__window])")},
		{name: "PromQL steps", search: in("promql", "sum_over_time(sold[1d])"), inUTC: true},
		{name: "SQL", search: in("sql",
			"SELECT $bucket AS day, shop, sum(value) FROM sold WHERE time BETWEEN $from AND $to GROUP BY ALL")},
		{name: "SQL aggregate", search: in("sql", "SELECT $bucket AS day, shop, increase FROM aggregate('sold_total', "+
			"agg := 'increase', group_by := 'shop', since := $from::TIMESTAMPTZ, until := $to::TIMESTAMPTZ, "+
			"every := $window, timezone := $window_zone)")},
	}
}

type comparison struct {
	parameter, label string
	days             int
}

var comparisons = []comparison{{}, {"1d", "a day before", 1}, {"1w", "a week before", 7}, {"4w", "4 weeks before", 28}}

// A salesChart has daily bars from the midnight first until end, which is exclusive and may cut the last day.
type salesChart struct {
	salesSource
	comparison
	first, end time.Time
	sales      []sale
}

// TestPeriodsAgree compares the bars under the pointer, the legend and the CSV file with the sales that were written.
// The clocks change in the chart's range, in the earlier one, or between them.
func TestPeriodsAgree(t *testing.T) {
	tier.Long(t)
	seed := testseed.Get(t)
	random := rand.New(rand.NewPCG(seed, 0))
	p := serve(t)
	u := open(t, p.URL)
	sales := writeSales(u, p, random)
	numbers := 0
	for _, change := range clockChanges {
		zone, err := time.LoadLocation(change.zone)
		u.must(err)
		for _, source := range salesSources() {
			days := zone
			if source.inUTC {
				days = time.UTC
			}
			day, err := time.ParseInLocation(time.DateOnly, change.day, days)
			u.must(err)
			for _, c := range comparisons {
				first := day.AddDate(0, 0, random.IntN(3)*c.days/2-random.IntN(3))
				end := first.AddDate(0, 0, 4).Add(-time.Duration(random.IntN(2)*(1+random.IntN(12))) * time.Hour)
				shown := zone
				if c.days > 0 { // the earlier range keeps the time of day, and would cut steps in UTC
					shown = days
				}
				numbers += u.checkSales(salesChart{source, c, first, end, sales}, shown)
			}
		}
	}
	t.Logf("%d numbers", numbers)
	u.run("the top series are compared with themselves", func(_ *testing.T, u *user) { comparedRanking(u, p) })
	u.run("bars at fixed steps stay within the range", func(_ *testing.T, u *user) { cutBars(u, p) })
	u.run("a comparison is chosen, saved and removed", func(_ *testing.T, u *user) { chosenComparison(u, p) })
}

// writeSales gives each shop a sale in the middle of each hour.
func writeSales(u *user, p *node.Process, random *rand.Rand) (sales []sale) {
	var lines strings.Builder
	totals := map[string]int{}
	for _, change := range clockChanges {
		day, err := time.Parse(time.DateOnly, change.day)
		u.must(err)
		for hour := -33 * 24; hour < 35*24; hour++ {
			for _, shop := range salesShops {
				s := sale{shop, day.Add(time.Duration(hour)*time.Hour + 30*time.Minute), 1 + random.IntN(99)}
				sales = append(sales, s)
				totals[shop] += s.amount
				fmt.Fprintf(
					&lines,
					"sold,shop=%s value=%d,total=%d %d\n",
					shop,
					s.amount,
					totals[shop],
					s.at.UnixNano(),
				)
			}
		}
	}
	loadLines(u.t, p, lines.String())
	return sales
}

// truth returns a shop's amount on each day of the chart, or on those that are some days earlier.
func (c salesChart) truth(shop string, daysBefore int) (amounts []int) {
	end := c.end.AddDate(0, 0, -daysBefore)
	for day := c.first.AddDate(0, 0, -daysBefore); day.Before(end); day = day.AddDate(0, 0, 1) {
		amount := 0
		next := day.AddDate(0, 0, 1)
		for _, s := range c.sales {
			if s.shop == shop && s.at.Before(end) && s.at.Before(next) && (c.running || s.at.After(day)) {
				amount += s.amount
			}
		}
		amounts = append(amounts, amount)
	}
	return amounts
}

// want returns the numbers of the chart, by the names that shownNumbers and fileNumbers give them.
func (c salesChart) want(zone *time.Location) map[string]int {
	want := map[string]int{}
	isCut := c.end.Hour() != 0
	for label, daysBefore := range map[string]int{"": 0, c.label: c.days} {
		for _, shop := range salesShops {
			amounts := c.truth(shop, daysBefore)
			for i, amount := range amounts {
				day := c.first.AddDate(0, 0, i).In(zone)
				title := day.Format("Jan 2, 2006")
				if c.inUTC && zone != time.UTC {
					title += day.Format(", 15:04:05 – ") + day.Add(24*time.Hour).Format("Jan 2, 15:04")
				}
				if isCut && i == len(amounts)-1 {
					title += " (partial)"
				}
				want[title+"|"+shop+"|"+label] = amount
				want[title+"|Total|"+label] += amount
				want[day.Format("2006-01-02T15:04")+"|"+shop+"|"+label] = amount
				want["last|"+shop+"|"+label] = amount
				if !c.running {
					want["total|"+shop+"|"+label] += amount
				}
			}
			want["max|"+shop+"|"+label] = slices.Max(amounts)
			if isCut {
				amounts = amounts[:len(amounts)-1]
			}
			want["min|"+shop+"|"+label] = slices.Min(amounts)
		}
	}
	return want
}

// checkSales returns how many numbers it has compared.
func (u *user) checkSales(c salesChart, zone *time.Location) int {
	u.t.Helper()
	query, err := url.ParseQuery(fmt.Sprintf("%s&style=bars&stack=1&window=1d&zone=%s&compare=%s&from=%d&to=%d",
		c.search, zone, c.parameter, c.first.UnixMilli(), c.end.UnixMilli()-1))
	u.must(err)
	records, err := u.page.ExploreCSV(u.node, query)
	u.must(err)
	got := u.shownNumbers()
	u.fileNumbers(records, got)
	if diff := cmp.Diff(got, c.want(zone)); diff != "" {
		u.t.Errorf("%s, %s (-got +want):\n%s", c.name, query.Encode(), diff)
	}
	u.wantText(warningsText, "")
	return len(got)
}

// shownNumbers moves the pointer across the chart, and reads the legend. A number's name has the tooltip's title or the
// legend's figure, the series, and the earlier period if it is of that.
func (u *user) shownNumbers() map[string]int {
	u.t.Helper()
	numbers, err := browser.Evaluate[map[string]int](u.page, `(() => {
		const numbers = {};
		const add = (cell, ...name) => {
			if (cell.textContent !== '–') numbers[name.join('|')] = Number(cell.textContent.replaceAll(',', ''));
		};
		const chart = document.querySelector('.chart');
		const { left, right, top } = chart.getBoundingClientRect();
		for (let x = left; x < right; x += 40) {
			chart.dispatchEvent(new PointerEvent('pointermove', { clientX: x, clientY: top }));
			for (const cell of chart.querySelectorAll('.tip:not([hidden]) b')) {
				add(cell, chart.querySelector('strong').textContent, cell.parentNode.querySelector('span').textContent,
					cell.matches('.earlier') ? chart.querySelector('p').textContent : '');
			}
		}
		for (const cell of document.querySelectorAll('.legend td:not([data-label=mean])')) {
			const row = cell.parentNode;
			const rows = row.matches('.earlier') ? [row.previousSibling, row] : [row, null];
			add(cell, cell.dataset.label, ...rows.map((one) => one?.cells[0].textContent));
		}
		return numbers;
	})()`)
	u.must(err)
	return numbers
}

// fileNumbers adds the cells of a CSV file, which has a column for each series or the rows of a statement.
func (u *user) fileNumbers(records [][]string, numbers map[string]int) {
	u.t.Helper()
	add := func(at, heading, cell string) {
		amount, err := strconv.Atoi(cell)
		u.must(err)
		shop, label, _ := strings.Cut(strings.TrimSuffix(heading, ")"), " (")
		numbers[at[:len("2006-01-02T15:04")]+"|"+shop+"|"+label] += amount
	}
	for _, row := range records[1:] {
		if records[0][1] == "shop" {
			add(row[0], row[1], row[2])
			continue
		}
		for i := 1; i < len(row); i++ {
			add(row[0], records[0][i], row[i])
		}
	}
}

// comparedRanking has a best seller that was the worst a week before, and a product that was sold only then.
func comparedRanking(u *user, p *node.Process) {
	noon := time.Date(2025, 9, 8, 12, 0, 0, 0, time.UTC)
	loadAt(u.t, p, noon, "units,of=a value=90", "units,of=b value=5", "units,of=c value=2")
	loadAt(u.t, p, noon.AddDate(0, 0, -7),
		"units,of=a value=1", "units,of=b value=20", "units,of=c value=30", "units,of=d value=40")
	const day = "2025-09-08T00:00:00.000Z,"
	for _, query := range []string{
		"metric=units&agg=sum&by=of", "mode=promql&promql=sort_desc(sum_over_time(units[$__window]))",
		"mode=sql&sql=SELECT+$bucket,units.of,sum(value)+FROM+units+WHERE+time+BETWEEN+$from+AND+$to" +
			"+GROUP+BY+ALL+ORDER+BY+ALL",
	} {
		search := "zone=UTC&from=2025-09-08&to=2025-09-08&window=1d&compare=1w&" + query
		u.wantCSV(search, day+"90,1,5,20,2,30,,40")
		u.wantCSV(search+"&top=1", day+"90,1")
		u.wantCSV(search+"&top=1&stack=1", day+"90,1,7,90")
		u.wantCSV(search+"&view=stat", "a,90,1 b,5,20 c,2,30 d,,40")
		u.see("−75 % from 20 a week before")
	}
}

// cutBars has a sale in the middle of each hour. The days of its steps begin at 2:00 in Berlin.
func cutBars(u *user, p *node.Process) {
	for hour := range 6 * 24 {
		loadAt(u.t, p, time.Date(2025, 9, 6, hour, 30, 0, 0, time.UTC), "hourly value=1")
	}
	for times, want := range map[string]string{
		"from=2025-09-08&to=2025-09-10":             "2 24 24 22",
		"from=2025-09-08&to=2025-09-08":             "2 22",
		"from=2025-09-08T10:30&to=2025-09-08T13:00": "3",
		"from=2025-09-08&to=2025-09-08&compare=1d":  "2,2 22,22",
	} {
		query, err := url.ParseQuery("mode=promql&promql=sum(sum_over_time(hourly[1d]))&style=bars&window=1d" +
			"&zone=Europe/Berlin&" + times)
		u.must(err)
		records, err := u.page.ExploreCSV(u.node, query)
		u.must(err)
		var bars []string
		for _, row := range records[1:] {
			bars = append(bars, strings.Join(row[1:], ","))
		}
		if got := strings.Join(bars, " "); got != want {
			u.t.Errorf("%s: bars %s, want %s", times, got, want)
		}
	}
}

func chosenComparison(u *user, p *node.Process) {
	loadAt(u.t, p, time.Now().Add(-time.Minute), "visits value=30")
	loadAt(u.t, p, time.Now().Add(-time.Minute-24*time.Hour), "visits value=20")
	u.export("zone=UTC&span=1h&metric=visits&agg=sum&view=stat")
	u.choose("compare", "1d")
	u.see("+50 % from 20 a day before")
	u.saveChart("site", "Visits")
	u.visit("#/dashboards?name=site")
	u.click("Edit the dashboard")
	u.see("+50 % from 20 a day before")
	for _, step := range []struct{ compare, want string }{{"1w", "30 no value a week before"}, {"", "30"}} {
		u.click("Edit the panel")
		u.choose("compare", step.compare)
		u.click("Save")
		u.await("document.querySelector('dialog[open]') === null")
		u.awaitPanels("[...document.querySelectorAll('.panel dd')].map((e) => e.textContent).join(' ')", step.want)
	}
}
