package samplefile_test

import (
	"errors"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/format/samplefile"
	"github.com/raftmetrics/raftmetrics/domain/guess"
)

// judge describes the roles of a table whose lines are separated by |, or the first choice of its stop.
func judge(content string, o samplefile.Options) string {
	f, err := samplefile.Open(func() (io.ReadCloser, error) {
		return io.NopCloser(strings.NewReader(strings.ReplaceAll(content, "|", "\n"))), nil
	}, o)
	first := func(d *guess.DoubtError) string {
		if len(d.Choices) == 0 {
			return ": " + d.Problem.Error()
		}
		var text strings.Builder
		for _, flag := range d.Choices[0].Flags {
			text.WriteString(" --" + flag.Name + " " + strings.Join(flag.Values, ","))
		}
		return text.String()
	}
	if d, is := errors.AsType[*guess.DoubtError](err); is {
		return "stop" + first(d)
	} else if err != nil {
		return err.Error()
	}
	r := f.Roles()
	return strings.Join(r.Times, ",") + "/" + strings.Join(r.Values, ",") + "/" + strings.Join(r.Tags, ",")
}

func TestDoubts(t *testing.T) {
	f := func(o samplefile.Options, content, want string) {
		t.Helper()
		if got := judge(content, o); got != want {
			t.Errorf("%s\n got %s\nwant %s", content, got, want)
		}
	}
	plain := samplefile.Options{Name: "f.csv", Metric: "m"}
	events, valued, stored, local := plain, plain, plain, plain
	events.ID = "order"
	valued.ID, valued.Values = "order", []string{"cents"}
	stored.TagsOf = func(string) ([]string, bool) { return []string{"due"}, true }
	local.Zone, _ = time.LoadLocation("Europe/Rome")

	// Identifiers and amounts.
	const customers = "order,date,customer,cents|1,2025-11-27,04711,10|2,2025-11-28,04711,20"
	f(events, customers, "date/cents/customer")
	f(valued, customers, "stop --tag customer --value cents")
	f(plain, "date,Invoice No,cents|2025-11-27,17,10|2025-11-28,18,20", "date/cents/Invoice No")
	f(plain, "date,user,system|2025-11-27,17,10|2025-11-28,18,20", "date/user,system/")
	f(plain, "date,month,v|2025-01-27,01,10|2025-01-28,01,20", "stop --tag  --value month")
	f(plain, "date,direction|2025-11-27,045|2025-11-28,180", "date/direction/")
	f(
		events,
		"order,date,cents,items|1,2025-11-27,10,1|2,2025-11-28,20,3",
		"stop --value cents",
	)
	f(plain, "date,total,items|2025-11-27,25.00 USD,1|2025-11-28,5.00 USD,3", "stop --value total")

	// Units that are not listed.
	cells := func(a, b string) string { return "date,x,v|2025-11-27," + a + ",1.5|2025-11-28," + b + ",2.5" }
	f(plain, cells("21.7*C", "-0.5*C"), "stop --tag  --value v,x")
	f(plain, cells("12.5 ug/m3", "13 ug/m3")+"|2025-11-29,error,3", "stop --tag  --value v,x")
	f(samplefile.Options{Tags: []string{"x"}}, cells("21.7*C", "21.8*C"), "date/v/x")
	for _, tags := range [][2]string{
		{"2.5in", "2.5in"}, {"4th", "5th"}, {"1.2-beta", "1.3-beta"}, {"802.11n", "802.11ac"}, {"1.x", "2.x"},
	} {
		f(plain, cells(tags[0], tags[1]), "date/v/x")
	}

	// Roles that are decided.
	f(stored, "time,note,v|2025-11-27,a,1|2025-11-27,,2|2025-11-28,b,3", "time/v/")
	f(stored, "time,due,v|2025-11-27,2025-12-27,1|2025-11-28,2025-12-28,2", "time/v/due")
	f(stored, "time,sensor_id,v|2025-11-27,1,5.5|2025-11-27,2,6.5|2025-11-28,1,7.5|2025-11-28,2,8.5",
		"stop --tag sensor_id --value v")
	f(stored, "time,Invoice No,v|2025-11-27,17,5.5|2025-11-27,18,6.5|2025-11-28,19,7.5", "time/v/")
	untagged := plain
	untagged.Tags = []string{""}
	f(untagged, "time,host,v|2025-11-27,a,1", "time/v/")

	// Time columns.
	const period = "order,billed,used,cents|a,2025-11-01,2025-11-27,1|b,2025-11-01,2025-11-28,2"
	f(valued, period, "stop --time used")
	f(valued, strings.Replace(period, "billed", "date", 1), "stop --time date")
	f(
		plain,
		"host,scraped,booted,v|a,2025-11-01,2025-10-27,1|b,2025-11-01,2025-10-28,2",
		"stop --time scraped",
	)
	f(plain, "host,time,booted,v|a,2025-11-01,2025-10-27,1|b,2025-11-01,2025-10-28,2", "time/v/host")
	f(valued, "order,bill/InvoiceId,used,cents|a,1873450921,2025-11-27,1", "used/cents/bill/InvoiceId")
	f(plain, "date_id,v|20251127,1", "date_id/v/")

	f(plain, "Ordered,Shipped,v|2025-11-01,2025-11-03,1.5|2025-11-01,2025-11-04,2.5", "stop --time Ordered")
	f(plain, "Country,Year,v|Peru,1885,1.5|Peru,1886,2.5", "stop --time Year")
	f(plain, "Day,v|45988.5,1|45989.5,2", "stop --time Day --time-format excel")
	f(plain, "year,month,v|2025,1,5", `the date is split over several of the columns "year", "month", "v"; `+
		"expected it in one, such as 2025-11-27")

	f(plain, "# Period;v|2025-01-01/2025-02-01;1.5", `no column has times, as in "2025-01-01/2025-02-01", "1.5"; `+
		"expected one with cells such as 2025-11-27 10:30:00, or its name in --time")

	// Times of day beside bare dates.
	log := func(name string, cells ...string) string {
		rows := []string{"Date," + name + ",v"}
		for _, cell := range cells {
			rows = append(rows, "2025-11-27,"+cell+",1.5")
		}
		return strings.Join(rows, "|")
	}
	f(plain, log("Time", "16:8:36", "16:9:6", "16:10:36"), "Date,Time/v/")
	f(plain, log("Time", "07:00", "17.50", "18:00"), "Date,Time/v/")
	f(plain, log("Time", "07:00", "24:00", "18:75"), "Date,Time/v/")
	for _, cells := range [][]string{
		{"22:10", "25:30", "23:45"},
		{"21:30", "DNF", "23:10"},
		{"1:02.5", "59.8", "1:01.0"},
		{"noon", "evening"},
	} {
		f(plain, log("Time", cells...), "stop --time Date")
	}
	for _, cells := range [][]string{{"17h50", "18h00"}, {"5 pm", "6 pm"}, {"17-50-00", "18-00-00"}, {"17.50", "18.05"}} {
		f(plain, log("Time", cells...), "stop --time Date,Time --tag  --value v")
	}
	f(
		samplefile.Options{Values: []string{"v"}},
		log("Time", "17.50", "18.05"),
		"stop --time Date,Time --tag  --value v",
	)
	f(plain, log("Hour", "22", "23", "230"), "stop --time Date,Hour --tag  --value v")
	f(plain, log("RTC", "16:8:36", "16:9:6", "16:10:36"), "stop --time Date,RTC --tag  --value v")
	f(plain, log("Sampled", "07:00", "17.50", "18:00"), "stop --time Date,Sampled --tag  --value v")
	f(samplefile.Options{Times: []string{"Date"}}, log("Time", "17h50", "18h00"), "Date/v/Time")
	f(plain, log("From", "Rome", "Berlin"), "Date/v/From")
	f(plain, log("Score", "2:1", "0:3"), "Date/v/Score")
	f(plain, log("Shift", "06:00 - 14:00", "14:00 - 22:00"), "Date/v/Shift")
	f(plain, log("Duration", "22:10", "25:30", "23:45"), "Date/v/Duration")
	f(plain, log("Time", "", ""), "Date/v/")
	f(plain, "Date,Time,v|2025-11-27 10:30,17h50,1.5", "Date/v/Time")
	f(plain, log("ObsTime", "08.10", "17.50"), "stop --time Date,ObsTime --tag  --value v")
	f(plain, log("Heure locale", "08h10", "17h50"), "stop --time Date,Heure locale --tag  --value v")
	f(plain, log("Time EST", "0810", "1750"), "stop --time Date,Time EST --tag  --value v")
	f(plain, log("Response Time", "12.35", "8.71", "130.2"), "Date/Response Time,v/")
	f(plain, log("Screen Time", "95", "240", "181"), "Date/v/Screen Time")
	f(plain, log("Timezone", "a", "b"), "Date/v/Timezone")
	grown := plain
	grown.TagsOf = func(name string) ([]string, bool) { return nil, name == "m" }
	f(grown, log("Time", "07:00", "08:00"), "Date,Time/v/")
	f(grown, log("Time", "07:00", "08:00", "27:50"), "stop --time Date")
	f(grown, log("Time UTC", "07:00", "08:00", "17.50"), "stop --time Date,Time UTC --tag  --value v")
	grown.TagsOf = func(string) ([]string, bool) { return nil, true }
	f(grown, log("Time", "07:00", "08:00"), "stop --add true")
	tagged := plain
	tagged.TagsOf = func(string) ([]string, bool) { return []string{"Time"}, true }
	f(tagged, log("Time", "22:10", "23:45", "25:30"), "stop --time Date")
	f(tagged, log("Time", "16:8:36", "16:9:6"), "stop --add true")
	tagged.Times = []string{"Date", "Time"}
	f(tagged, log("Time", "1608", "1609"), "stop --add true")
	tagged.Adds, tagged.Tags = true, []string{""}
	f(tagged, log("Time", "1608", "1609"), "Date,Time/v/")

	// Headers.
	const usage = "Start Date,2025-11-01,,|From,Meter,Usage,Unit|2025-11-01 10:00,a,0.5,kWh|2025-11-01 11:00,a,1.5,kWh"
	for _, preamble := range []string{"", "Meter Number,55500123,,|", "Name,Smith,,|"} {
		f(plain, preamble+usage, "stop --time From")
	}
	f(plain, "date,close|11:30,21.75|2025-11-01,20.5|2025-11-02,20.5", "stop --time date")
	f(plain, "date,close|Total,41|2025-11-01,20.5|2025-11-02,20.5", "stop --time date")
	f(plain, "Country,Year,Value|Peru,1998,19000000|Peru,1999,20010203|Peru,2000,21999999", "stop --time Year")
	f(plain, "Date,Sales,Sales|Month,2024,2025|2025-11-01,1.5,2.5", "Month/2024,2025/")
	f(plain, "Station,Depth,Depth|Date,10,20|2025-11-01,1.5,2.5", "Date/10,20/")
	f(plain, "# a|# b|# c|# time;v|2025-11-01;1.5", "time/v/")
	f(plain, "time,s,v|2025-11-01,é\xe9,1", "stop --encoding windows-1252")

	// Further tables.
	f(plain, "# time;a;b|2025-11-01;1.5;2|# time;c|2025-11-01;3.5|2025-11-02;3.5", "stop --value a,b")
	f(plain, "# time;a;b|2025-11-01;1.5;2|# time;a;b|2025-11-02;3.5;2|# time;a|2025-11-03;1", "time/a,b/")
	f(plain, "# time;a|"+strings.Repeat("2025-11-01;1.5|", 10_000)+"# time;b|2025-11-01;2",
		"line 10002 begins a table with other columns; expected each table in a file of its own, or --value with "+
			"columns that only the first one has")

	// Zones.
	f(plain, "time,tz,v|2025-11-01 03:30,Coordinated Universal Time,1", "stop --time-zone UTC")
	f(
		plain,
		"Date,Time,TimeZone,v|2025-11-01,03:30,PDT,1|2025-11-03,03:30,PST,1",
		"stop --time-zone America/Los_Angeles",
	)
	f(plain, "time,tz,v|2025-11-01 03:30,Asia/Tokyo,1|2025-11-03 03:30,Europe/Rome,1", "stop --time-zone Asia/Tokyo")
	f(plain, "time,tz,v|2025-11-01T03:30:00Z,Asia/Tokyo,1", "time/v/tz")
	f(plain, "time,tz,v|2025-11-01 03:30,UTC,1", "time/v/tz")
	f(plain, "time,zone,v|2025-11-01 03:30,kitchen,1", "time/v/zone")
	f(plain, "time,zone,v|2025-11-01 03:30,WEST,1|2025-11-01 03:30,EAST,1", "time/v/zone")
	f(plain, "time,zone,v|2025-11-01 03:30,PDT,1", "stop --time-zone America/Los_Angeles")
	f(plain, "time,tz,v|2025-11-01 03:30,IST,1|2025-11-03 03:30,HST,1", "stop --time-zone UTC")
	f(local, "time,tz,v|2025-11-01 03:30,CET,1", "time/v/tz")

	// The hour that repeats.
	autumn := func(clocks string) string {
		return "time,v|2025-10-26 " + strings.Join(strings.Fields(clocks), ",1|2025-10-26 ") + ",1"
	}
	sorted := autumn("01:30 02:00 02:00 02:30 02:30 03:00")
	f(local, autumn("01:30 02:00 02:30 02:00 02:30 03:00"), "time/v/")
	f(local, autumn("01:00 02:00 02:00 03:00"), "time/v/")
	f(local, autumn("01:30 02:10 03:00"), "stop --repeated-hour both")
	f(local, sorted, "stop --repeated-hour both")
	local.RepeatedHour = "both"
	got, _ := read(strings.ReplaceAll(sorted, "|", "\n"), local)
	if want := "T00:00 m 1\n2025-10-26T01:00 m 1\n2025-10-26T00:30 m 1\n2025-10-26T01:30"; !strings.Contains(
		got,
		want,
	) {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestSecondHeaderIsNamed(t *testing.T) {
	got, _ := read("time,a\n2025-11-01,1\ntime,b\n2025-11-01,2\n", options(t))
	if want := "line 3 begins a table with other columns"; !strings.HasPrefix(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestSkippedPartsAreNamed(t *testing.T) {
	o := options(t)
	o.Tags = []string{"host"}
	_, notes := read("time,v,,host,site,\n2025-11-01,1,7,a,b,\n", o)
	if got, want := strings.Join(notes.Ignored, ", "), "3 (no name), site"; got != want {
		t.Errorf("skipped the columns %q, want %q", got, want)
	}
	_, notes = read(`{"time":"2025-11-01","v":1,"none":[],"in":{"points":[{"v":2}]}}`, options(t))
	if got := strings.Join(notes.Arrays, ", "); got != "in.points" {
		t.Errorf("skipped the arrays %q, want in.points", got)
	}
	if got, _ := read(`{"label":"a","points":[{"v":2}]}`, options(t)); !strings.Contains(got, `arrays "points"`) {
		t.Errorf("got %q, want an error that names the array", got)
	}
}

func TestTotalsAreNoHeader(t *testing.T) {
	f := func(content, want string) {
		t.Helper()
		if got := judge(content+"|2025-11-01,1.5,3|2025-11-02,2.5,4", samplefile.Options{}); got != want {
			t.Errorf("%s\n got %s\nwant %s", content, got, want)
		}
	}
	f("Service,EC2,S3|Service total,4,7", "stop --time Service")
	f("Service,EC2,S3|Total 2025,$90.00,$0.00", "stop --time Service")
	f("Service,EC2,S3|All days,4.00,7", "stop --time Service")
	f("Service,EC2,S3|,4,7", "stop --time Service")
	f("Service,EC2,S3|Summe,4,7|Average,2,3.5", "stop --time Service")
	f("Costs|Service,EC2,S3|Total,0,0", "stop --time Service")
	f("Service,EC2,S3|,h,h|Total,4,7", "stop --time Service")
	f("Month,2024,2025|Total,4,7", "stop --time Month")
	f(",EC2,S3|Total,4,7", "stop --value EC2,S3")
	for _, rows := range []string{"Overall,4,3.5", "All,4,3.5", ",4,3.5", "Total,4,7|Min,1,3|Max,2,4", "Sum,4,7|SD,1,2"} {
		f("Day,Clicks,CTR|"+rows, "stop --time Day")
	}
	f("Total,4,7", "line 1 has totals instead of names; expected a line with the names of the columns first")

	f("Room,Kitchen,Bath|Sensor,101,102", "Sensor/101,102/")
	f("Probe,A,B|Depth,0.5,1.5", "Depth/0.5,1.5/")
	f("Region,North,South|Total sales,2024,2025", "Total sales/2024,2025/")
	f("Sensor,4,7", "Sensor/4,7/")
	f("Room,Kitchen,Bath|All sensors,101,102", "All sensors/101,102/")
	f("Probe,Soil,Soil|,0.5,1.5", "/0.5,1.5/")

	o := options(t)
	for _, o.Times = range [][]string{{"Service"}, nil} {
		o.Values = []string{"EC2"}
		got, notes := read("Service,EC2\n2 days in all,4\n2025-11-01,1.5\n2025-11-02,2.5\n", o)
		if want := "2025-11-01T00:00 m 1.5\n2025-11-02T00:00 m 2.5"; got != want || notes.Untimed.Line != 2 {
			t.Errorf("got %q and %+v, want %q and line 2", got, notes.Untimed, want)
		}
	}
	o.Times = []string{"host"}
	if got, _ := read("time,host,EC2\n2025-11-01,a,1\n", o); got != `line 2 has no time; expected one in "host"` {
		t.Errorf("got %q, want an error for a column without times", got)
	}
}

func TestZoneInAName(t *testing.T) {
	f := func(name, cell, want string) {
		t.Helper()
		_, got, _ := strings.Cut(judge(name+";v|"+cell+";1.5", samplefile.Options{}), "stop --time-zone ")
		if got != want {
			t.Errorf("%s, %s: got %q, want %q", name, cell, got, want)
		}
	}
	const local = "2025-11-01 10:30"
	f("MTU (CET/CEST)", "15.01.2025 01:00 - 15.01.2025 02:00", "Europe/Berlin")
	f("Time (PST)", local, "America/Los_Angeles")
	f("time_pst", "202511011030", "America/Los_Angeles")
	f("Zeit (MEZ/MESZ)", local, "Europe/Berlin")
	f("Time [America/New_York]", local, "America/New_York")
	f("Time (GMT-5)", local, "-05:00")
	f("Time (UTC+1)", local, "+01:00")
	f("Time UTC+5:30", local, "+05:30")
	f("Time (+02:00)", local, "+02:00")
	f("Date;Time (UTC+01:00)", "2025-11-01;10:30", "+01:00")

	for _, name := range []string{"Time (UTC)", "Time (GMT+0)", "Time (UTC+01:00)", "Est. time", "Date et heure"} {
		f(name, local, "")
	}
	for _, name := range []string{"DATE ET HEURE", "Ankunft Ist", "IST_ZEIT"} {
		f(name, local, "")
	}
	f("Time ET", local, "America/New_York")
	f("TIME (ET)", local, "America/New_York")
	for _, cell := range []string{"2025-11-01", "2025-11-01T10:30:00-07:00", "1761993000"} {
		f("Time (PST)", cell, "")
	}
	const both = "Local time,UTC time,v|2025-11-01 10:30,2025-11-01 08:30,1"
	if got := judge(both, samplefile.Options{}); got != "stop --time UTC time" {
		t.Errorf("got %s, want the column in UTC", got)
	}
	if got := judge("Time (PST),v|"+local+",1", options(t)); got != "Time (PST)/v/" {
		t.Errorf("got %s, want no stop beside --time-zone", got)
	}
}

func TestOnlyAHeader(t *testing.T) {
	f := func(content, want string) {
		t.Helper()
		if got := judge(content, samplefile.Options{Metric: "m"}); !strings.Contains(got, want) {
			t.Errorf("%s\n got %s\nwant %s", content, got, want)
		}
	}
	f("Time,Temperature|", "the file has only a header, on line 1; expected rows below it")
	f("Report|When,Power|,kW|", "the file has only a header, on line 2; expected rows below it")
	f(`timestamp,value|"2025-11-01,1|2025-11-02,2`, "quote")
	f("timestamp,value|", "timestamp/value/")
	if _, notes := read("timestamp,value\n", options(t)); notes.OnlyHeaders.Line != 1 {
		t.Errorf("got %+v, want a note of line 1", notes.OnlyHeaders)
	}
}

func TestLinesOfText(t *testing.T) {
	f := func(line string, isText bool) {
		t.Helper()
		content := "Server,Timestamp,Ping\na,2025-11-01,20\na,2025-11-02,21.5\n" + line + "\na,2025-11-04,22.5\n"
		o := options(t)
		o.Values = []string{"Ping"}
		file, err := samplefile.Open(
			func() (io.ReadCloser, error) { return io.NopCloser(strings.NewReader(content)), nil }, o)
		if err == nil {
			err = file.Restart()
		}
		for err == nil {
			_, err = file.Next()
		}
		d, is := errors.AsType[*guess.DoubtError](err)
		if errors.Is(err, io.EOF) || (is && d.Choices[0].Sets("skip-text")) != isText {
			t.Errorf("%s: got %v, want a stop that offers to skip it: %v", line, err, isText)
		}
		o.SkipText = true
		got, notes := read(content, o)
		isSkipped := strings.Count(got, "\n") == 2 && notes.TextLines == samplefile.Skipped{Count: 1, Line: 4}
		if isSkipped != isText {
			t.Errorf("%s: got %q and %+v, want it skipped: %v", line, got, notes.TextLines, isText)
		}
	}
	f("The test server did not answer", true)
	f("ERROR: HTTP Error 403: Forbidden", true)
	f("failed, since a, b, and c did not answer", true)
	f("failed, try 2, giving up", true)
	f("a,2025-11-03,no route to host", true)

	f("a,,23", false)
	for _, price := range []string{"USD 40.00", "CHF 40", "kr 0.50"} {
		f("a,2025-11-03,"+price, false)
	}
	f("a,2025-11-03,<5", false)
	f("Server,Timestamp,Upload", false)

	for _, message := range []string{"no answer", "no answer, again"} {
		content := "Timestamp,Ping,Loss|" + message + "|2025-11-01,20,0|2025-11-02,21,0"
		if got := judge(content, options(t)); got != "stop --time Timestamp" {
			t.Errorf("%s: got %s, want the header above the message", message, got)
		}
	}
}

func TestTwoCarriageReturnsAfterAQuote(t *testing.T) {
	got, _ := read("time,v,host\r\r\n2025-11-01,1,\"a\"\r\r\n2025-11-02,2,a\r\r\n", options(t))
	if want := "2025-11-01T00:00 m{host=\"a\"} 1\n2025-11-02T00:00 m{host=\"a\"} 2"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestTablesOfInfluxDB1(t *testing.T) {
	f := func(metric, content string, want bool, tags ...string) {
		t.Helper()
		got := judge(content, samplefile.Options{Name: "f.csv", Metric: metric, Tags: tags})
		if strings.HasPrefix(got, "stop --tag name") != want || strings.HasPrefix(got, "time/used/") == want {
			t.Errorf("%s: %s; want a stop: %v", content, got, want)
		}
	}
	f("", "name,tags,time,used|mem,host=a,1764239400000000000,5", true)
	f("", "name,tags,time,used|mem,host=a,2025-11-27T10:30:00Z,5", true)
	f("", "name,time,host,used|mem,1764239400000000000,a,5", true)
	f("mem_used", "name,time,host,used|mem,1764239400000000000,a,5", true)
	f("mem_used", "name,time,host,used|mem,1764239400000000000,a,5", false, "host")
	f("", "name,time,used|Ann,2025-11-27T10:30:00Z,5", false)
}
