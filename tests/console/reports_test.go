package console

import (
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp/kb"
	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
)

const (
	// Berlin's October 26 has 25 hours.
	threeDays = "zone=Europe/Berlin&from=2025-10-25&to=2025-10-27&window=1d&"
	twoMonths = "zone=Europe/Berlin&from=2025-10&to=2025-11&window=1mo&"
	dayRows   = "2025-10-25T00:00:00.000+02:00,%v 2025-10-26T00:00:00.000+02:00,%v 2025-10-27T00:00:00.000+01:00,%v"

	warningsText = "document.querySelector('.warnings').innerText"
)

// reportData has orders at the edges of Berlin's days and months, a gauge that is high on October 26 only, a counter
// and deltas of 1 a second, and 35 customers.
func reportData(t *testing.T) string {
	t.Helper()
	var body strings.Builder
	for text, value := range map[string]float64{
		"2025-09-30T23:59:59+02:00": 7000, "2025-10-01T00:00:00+02:00": 1635000.25, "2025-10-25T09:00:00+02:00": 32,
		"2025-10-26T00:00:00+02:00": 1, "2025-10-26T02:30:00+01:00": 9, "2025-10-26T23:59:59.9995+01:00": 2,
		"2025-10-27T00:00:00+01:00": 16, "2025-10-27T23:59:59.9995+01:00": 4, "2025-11-01T00:00:00+01:00": 0.5,
	} {
		at, err := time.Parse(time.RFC3339, text)
		if err != nil {
			t.Fatal(err)
		}
		fmt.Fprintf(&body, "orders value=%v %d\n", value, at.UnixNano())
	}
	midnight := time.Date(2025, 10, 25, 22, 0, 0, 0, time.UTC)
	for hour := -48; hour < 72; hour++ {
		at := midnight.Add(time.Duration(hour) * time.Hour)
		heat := 20
		if hour >= 0 && hour < 25 {
			heat = 35
		}
		fmt.Fprintf(&body, "heat,room=a value=%d %d\nheat,room=b value=%[1]d %[2]d\n", heat, at.UnixNano())
		fmt.Fprintf(&body, "ticks_total value=%d %d\n", at.Unix(), at.UnixNano())
		fmt.Fprintf(&body, "calls_total,__temporality__=delta value=3600 %d\n", at.UnixNano())
	}
	for i := range 35 {
		fmt.Fprintf(&body, "usage,customer=c%02d value=%[1]d %d\n", i, midnight.UnixNano())
	}
	return body.String()
}

func TestReports(t *testing.T) {
	tier.Long(t)
	p := serve(t)
	loadLines(t, p, reportData(t))
	u := open(t, p.URL)
	u.run("all functions use calendar windows", calendarFunctions)
	u.run("the tabs give the form's values", exactTabs)
	u.run("SQL has the aggregations that PromQL lacks", aggregateTab)
	u.run("days can be saved as dates", plainDates)
	u.run("differences are explained", explainedDifferences)
	u.run("missing series are counted", missingSeries)
	u.run("SQL results are exact", exactSQL)
	u.run("values are weighted by time", func(_ *testing.T, u *user) { timeWeighted(u, p) })
	u.run("a dashboard keeps days and their zone", func(_ *testing.T, u *user) {
		u.putDashboard(p, "sales", "", savedChart{"Daily", threeDays + "metric=orders&agg=sum"},
			savedChart{"Total", twoMonths + "metric=orders&agg=sum&view=stat"},
			savedChart{"Latest", threeDays + "metric=orders&agg=series_sum"})
		u.visit("#/dashboards?name=sales&from=2025-10&to=2025-10")
		u.see("Europe/Berlin", "1,635,064.25", "this function counts each series once.")
		u.click("Edit the dashboard")
		u.see("counts each series once. To include every event, choose sum.")
		u.click("Done")
		u.click("Daily")
		u.click("Open in Explore")
		u.see("each 1d in Europe/Berlin")
	})
	u.run("a typed threshold is saved", func(_ *testing.T, u *user) {
		u.visit("#/alerts?view=rules&new=alert&expr=vector(1)+or+usage")
		u.write("[name=threshold]", "500")
		u.see("threshold 500")
		u.write("[name=name]", "Hot")
		u.click("Save")
		u.see("api/console")
		if file := u.ruleRequest(http.MethodGet, "/rules/console", ""); !strings.Contains(file, "usage) > 500\n") {
			u.t.Errorf("the file is %s, want the threshold in it", file)
		}
	})
}

// export returns the records of a query's CSV file, without the header.
func (u *user) export(search string) [][]string {
	u.t.Helper()
	query, err := url.ParseQuery(search)
	u.must(err)
	records, err := u.page.ExploreCSV(u.node, query)
	if err != nil || len(records) == 0 {
		u.t.Fatalf("%s has no CSV file (%v); the page shows:\n%s", search, err, u.page.Text())
	}
	return records[1:]
}

// wantCSV compares the rows of a query's CSV file, separated by spaces.
func (u *user) wantCSV(search, want string) {
	u.t.Helper()
	if got := joinRecords(u.export(search)); got != want {
		u.t.Errorf("%s has\n%s, want\n%s", search, got, want)
	}
}

func joinRecords(records [][]string) string {
	rows := make([]string, len(records))
	for i, record := range records {
		rows[i] = strings.Join(record, ",")
	}
	return strings.Join(rows, " ")
}

// switchTab opens a query language, and returns the rows of its result.
func (u *user) switchTab(language string) string {
	u.t.Helper()
	u.click(language)
	u.await(fmt.Sprintf("document.querySelector('.parts .tabs [aria-current=true]').textContent === %q", language))
	records, err := u.page.SavedCSV()
	if err != nil || len(records) < 2 {
		u.t.Fatalf("%s has no rows (%v); the page shows:\n%s", language, err, u.page.Text())
	}
	return joinRecords(records[1:])
}

func calendarFunctions(t *testing.T, u *user) {
	t.Helper()
	f := func(query string, values ...any) { u.wantCSV(threeDays+query, fmt.Sprintf(dayRows, values...)) }
	f("metric=heat&agg=avg", 20, 35, 20)
	f("metric=heat&agg=series_avg", 20, 35, 20)
	f("metric=heat&agg=series_sum", 40, 70, 40)
	f("metric=ticks_total&agg=increase", 86400, 90000, 86400)
	f("metric=ticks_total&agg=rate", 1, 1, 1)
	f("metric=calls_total&agg=increase", 86400, 90000, 86400)
	f("metric=orders&agg=sum", 32, 12, 20)
	for _, name := range aggregate.AggregationNames() {
		u.wantText(fmt.Sprintf("[...document.querySelector('[name=agg]').options].find((o) => o.text === %q).value",
			name), name)
	}
	everyAggregationIsTranslated(t, u)
	u.wantCSV(twoMonths+"metric=heat&agg=series_avg", "2025-10-01T00:00:00.000+02:00,23.125")
	u.wantCSV(twoMonths+"metric=orders&agg=sum",
		"2025-10-01T00:00:00.000+02:00,1635064.25 2025-11-01T00:00:00.000+01:00,0.5")
	u.wantCSV("zone=Europe/Berlin&from=2025-10-26T01:00&to=2025-10-26T06:30&window=6h&metric=heat&agg=count",
		"2025-10-26T00:00:00.000+02:00,12 2025-10-26T06:00:00.000+01:00,2")
	u.see("first and last window partial")

	// October 24 has no orders, and its tooltip must not show those of the next day.
	u.export("zone=Europe/Berlin&from=2025-10&to=2025-10-25&window=1d&metric=orders&agg=sum&also=metric%3Dheat")
	u.await("document.querySelector('.chart').focus() === undefined")
	u.press(kb.ArrowLeft + kb.ArrowLeft)
	u.await("document.querySelector('.tip').innerText.includes('Oct 24')")
	u.wantText("document.querySelector('.tip').innerText.includes('orders')", "false")

	u.visit("#/explore?from=2020&to=2025&window=1s&metric=heat&agg=series_sum")
	u.see("more than 11,000 windows")
}

// everyAggregationIsTranslated runs each translation, which must have the values of the form.
func everyAggregationIsTranslated(t *testing.T, u *user) {
	t.Helper()
	for _, name := range aggregate.AggregationNames() {
		search := threeDays + "metric=heat&hold=1d&part=value>20&of=room&agg=" + name
		if strings.HasPrefix(name, "share_of_") {
			search += "&by=room"
		}
		form := u.draw(search, "")
		for _, mode := range []string{"promql", "sql"} {
			chart := u.draw(search, mode)
			isEqual := cmp.Equal(slices.Sorted(slices.Values(chart.Values)), slices.Sorted(slices.Values(form.Values)),
				cmpopts.EquateApprox(1e-12, 0))
			if len(chart.Values) == 0 || !isEqual || len(chart.Warnings) > len(form.Warnings) {
				t.Errorf("%s in %s has the values %v and the warnings %q, want %v",
					name, mode, chart.Values, chart.Warnings, form.Values)
			}
		}
	}
}

// timeWeighted uses the customer whose only sample is 10, at the start of October 26.
func timeWeighted(u *user, p *node.Process) {
	u.wantCSV(threeDays+"metric=heat&agg=duration&hold=2d", fmt.Sprintf(dayRows, 2*86400, 2*90000, 2*86400))
	u.wantCSV(threeDays+"metric=heat&agg=time_avg&hold=forever", fmt.Sprintf(dayRows, 20, 35, 20))
	u.wantText(warningsText, "")

	const question = "What does it mean when a series is silent?"
	const total = threeDays + "metric=usage&filter=customer%3Dc10&agg=integral&view=table"
	u.visit("#/explore?" + total)
	u.see("set Hold to forever", "Gone: set a limit", question)
	u.click("Gone: set a limit")
	u.wantText("document.activeElement.name", "hold")
	u.press(kb.Escape)
	u.click("Unchanged: hold forever")
	u.see("1,764,000")
	u.wantText(warningsText, "")
	u.await("document.querySelector('.hold-question') === null")
	u.wantText("document.body.innerText.includes('Alert on this')", "true")
	u.write("[name=hold]", "15m")
	u.press(kb.Enter)
	u.see("9,000")
	u.await("location.hash.includes('hold=15m')")
	u.choose("agg", "count")
	u.await("document.querySelector('[name=hold]') === null")
	u.wantCSV(threeDays+"metric=orders&agg=sum&hold=15m", fmt.Sprintf(dayRows, 32, 12, 20))

	u.putDashboard(p, "energy", "", savedChart{"Energy", total})
	u.visit("#/dashboards?name=energy")
	u.see("Energy", question, "set Hold to forever")
	u.click("Edit the dashboard")
	u.click("Edit the panel")
	u.see(question)
	u.write("dialog [name=hold]", "2h")
	u.press(kb.Enter)
	u.await("document.querySelector('dialog .hold-question') === null")
	u.click("Save")
	u.await("document.querySelector('dialog[open]') === null")
	u.see("72,000")
}

func plainDates(t *testing.T, u *user) {
	t.Helper()
	const want = "2025-10-01,1635064.25 2025-11-01,0.5"
	check := func(language string) {
		t.Helper()
		records, err := u.datedCSV()
		u.must(err)
		if got := joinRecords(records[1:]); got != want {
			t.Errorf("%s has %s, want %s", language, got, want)
		}
	}
	u.export(twoMonths + "metric=orders&agg=sum")
	check("the form")
	for _, language := range []string{"PromQL", "SQL"} {
		u.switchTab(language)
		check(language)
	}
	u.export("zone=Europe/Berlin&from=2025-10-25&to=2025-10-27&window=6h&metric=orders&agg=sum")
	records, err := u.datedCSV()
	u.must(err)
	if got := records[1][0]; got != "2025-10-25T06:00:00.000+02:00" {
		t.Errorf("a window of 6h begins at %s", got)
	}
}

// datedCSV returns the file of Explore with days as dates.
func (u *user) datedCSV() ([][]string, error) {
	u.t.Helper()
	u.choose("days", "dates")
	defer u.choose("days", "timestamps")
	return u.page.SavedCSV()
}

func exactTabs(t *testing.T, u *user) {
	t.Helper()
	wallClock := strings.NewReplacer(".000+02:00", "", ".000+01:00", "", ".000000", "")
	for _, search := range []string{
		threeDays + "metric=orders&agg=avg",
		threeDays + "metric=calls_total&agg=avg",
		threeDays + "metric=heat&agg=count&filter=room%3Da&filter=room%3Db",
		twoMonths + "metric=orders&agg=sum",
		twoMonths + "metric=orders&agg=sum&view=table",
		"zone=Europe/Berlin&from=2025-10-25T09:30&to=2025-10-27T05:00&window=1w&metric=orders&agg=max",
	} {
		want := wallClock.Replace(joinRecords(u.export(search)))
		for _, language := range []string{"PromQL", "SQL"} {
			if got := wallClock.Replace(u.switchTab(language)); got != want {
				t.Errorf("%s in %s has\n%s, want\n%s", search, language, got, want)
			}
			u.wantText(warningsText, "")
		}
	}
}

func aggregateTab(t *testing.T, u *user) {
	t.Helper()
	plain := strings.NewReplacer(".000+02:00", "", ".000+01:00", "", ".000000", "", ",false", "")
	for _, search := range []string{
		threeDays + "metric=ticks_total&agg=increase",
		threeDays + "metric=ticks_total&agg=rate",
		threeDays + "metric=heat&agg=duration&hold=2h&filter=room%3Da&filter=room%3Db&filter=room!%3Dit's",
		threeDays + "metric=usage&agg=integral&hold=forever&filter=customer%3D~c1.",
		threeDays + "metric=heat&agg=time_avg&hold=2h&by=room&view=table",
		twoMonths + "metric=ticks_total&agg=delta",
		"zone=Europe/Berlin&from=2025-10-25T09:30&to=2025-10-27T05:00&window=1w&metric=ticks_total&agg=increase",
		"zone=Europe/Berlin&from=2025-10-26&to=2025-10-26&window=6h&metric=ticks_total&agg=increase",
	} {
		want := plain.Replace(joinRecords(u.export(search)))
		if got := plain.Replace(u.switchTab("SQL")); got != want {
			t.Errorf("%s in SQL has\n%s, want\n%s", search, got, want)
		}
		u.wantText(warningsText, "")
	}
}

func explainedDifferences(t *testing.T, u *user) {
	t.Helper()
	f := func(query, language, warning string) {
		u.export(threeDays + query)
		if language != "" {
			u.switchTab(language)
		}
		u.await(fmt.Sprintf("%s.includes(%q)", warningsText, warning))
	}
	f("metric=orders&agg=series_sum&view=table", "", "To include every event, choose sum.")
	f("metric=orders&agg=increase", "", "does not grow like a counter")
	f("metric=calls_total&agg=series_sum", "", "is stored as deltas")
	f("metric=heat&agg=series_avg", "SQL", "dated by the end of fixed steps")
	f("mode=sql&sql=SELECT+time_bucket($window,time),sum(value)+FROM+orders+GROUP+BY+1", "", "has windows in UTC")
	f("mode=promql&promql=avg_over_time(heat[$__interval])", "", "covers the 1d before its time")
	f("mode=promql&view=table&promql=quantile_over_time(2,heat[1d])", "", "should be between 0 and 1")
	f("mode=sql&sql=SELECT+room+FROM+promql('quantile_over_time(2,heat[1d])',$to)", "", "should be between 0 and 1")
}

func missingSeries(t *testing.T, u *user) {
	t.Helper()
	const usage = threeDays + "metric=usage&by=customer&"
	if rows := u.export(usage + "agg=sum&view=table"); len(rows) != 35 {
		t.Errorf("the table has %d rows, want 35", len(rows))
	}
	u.export(usage + "agg=sum&top=35")
	u.wantText(warningsText, "")
	for _, query := range []string{"agg=sum", "agg=series_avg"} {
		u.export(usage + query)
		u.see("15 of 35 series are missing")
	}
	u.export(usage + "agg=sum&view=table&top=5")
	u.see("Top 5 of 35")
	u.wantText(warningsText, "An alert on this covers all series.")
}

func exactSQL(t *testing.T, u *user) {
	t.Helper()
	sql := func(text string) string { return twoMonths + "mode=sql&sql=" + url.QueryEscape(text) }
	u.wantCSV(sql("SELECT sum(value) FROM orders WHERE time BETWEEN $from AND $to"), "1635064.75")
	u.wantCSV(sql("SELECT 758850.64 AS a, -9007199254740993 AS b")+"&view=table", "758850.64,-9007199254740993")
	u.see("758,850.64", "-9007199254740993")
	for _, others := range []string{"", "&also=mode%3Dsql%26sql%3DFROM+orders"} {
		if rows := u.export(sql("SELECT time, value FROM orders") + "&view=table" + others); len(rows) != 9 {
			t.Errorf("the table has %d rows, want 9", len(rows))
		}
	}
	u.export(sql("SELECT time, value FROM orders") + "&view=stat")
	u.see("omits 8 values")
	u.export(sql("SELECT time, value FROM usage"))
	u.see("omits 34 values")

	u.export("zone=America/New_York&" + sql("SELECT local_time(min(time), 'Europe/Berlin') AS day, 1 AS n FROM usage"))
	u.await("document.querySelector('.chart').focus() === undefined")
	u.press(kb.ArrowLeft)
	u.await("document.querySelector('.tip').innerText.includes('Oct 26, 2025, 00:00:00')")
}

// windowBounds compares the console's windows with those of /aggregate around changes of the clocks.
func windowBounds(t *testing.T, u *user) {
	t.Helper()
	u.module("base/calendar")
	u.module("base/zone")
	for _, name := range []string{"UTC", "Europe/Berlin", "America/Havana", "Australia/Lord_Howe", "Asia/Kolkata"} {
		location, err := time.LoadLocation(name)
		u.must(err)
		zone := calendar.NewZone(location)
		summer := time.Date(2024, 7, 1, 0, 0, 0, 0, location)
		before, after := summer.ZoneBounds()
		if after.IsZero() {
			before = summer
			after = summer.AddDate(0, 6, 0)
		}
		for _, text := range []string{"1h", "2h", "6h", "1d", "3d", "1w", "1mo", "1y"} {
			window, err := calendar.ParseWindowIn(text, zone)
			u.must(err)
			var times, want []string
			for _, change := range []time.Time{before, after} {
				for i := -8; i <= 8; i++ {
					at := change.Add(time.Duration(i) * 20 * time.Minute)
					start := window.Start(metric.Timestamp(at.UnixMicro()))
					times = append(times, strconv.FormatInt(at.UnixMilli(), 10))
					want = append(want, fmt.Sprintf("%d,%d", start/1000, window.End(start)/1000))
				}
			}
			u.wantText(fmt.Sprintf("zone.useZone(%q) && [%s].map((ms) => Object.values(calendar.windowAt(ms, %q)))",
				name, strings.Join(times, ","), text), strings.Join(want, ","))
		}
	}
}

func tableNumbers(t *testing.T, u *user) {
	t.Helper()
	u.module("base/unit")
	for value, want := range map[string]string{
		"1635840.55": "1,635,840.55", "-123456789012.34": "-123,456,789,012.34", "1000.1 + 0.2": "1,000.3",
		"12345.6789": "12,345.6789", "1e6 / 3": "333,333.33", "10 / 3": "3.33333", "null": "–", "8.4e18": "8.4e18",
	} {
		u.wantText("unit.inTable("+value+", 'number', 6)", want)
	}
}
