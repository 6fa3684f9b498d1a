package samplefile_test

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"

	"github.com/raftmetrics/raftmetrics/adapters/format/samplefile"
)

// options returns options with the production decoders.
func options(tb testing.TB) samplefile.Options {
	tb.Helper()
	decoders, err := samplefile.NewDecoders("")
	if err != nil {
		tb.Fatal(err)
	}
	return samplefile.Options{Metric: "m", Zone: time.UTC, Decoders: decoders}
}

// read returns the samples of a file, one per line, or the error.
func read(content string, o samplefile.Options) (string, samplefile.Notes) {
	f, err := samplefile.Open(func() (io.ReadCloser, error) { return io.NopCloser(strings.NewReader(content)), nil }, o)
	if err != nil {
		return err.Error(), samplefile.Notes{}
	}
	if err := f.Restart(); err != nil {
		return err.Error(), samplefile.Notes{}
	}
	var b strings.Builder
	for {
		one, err := f.Next()
		if errors.Is(err, io.EOF) {
			return strings.TrimSpace(b.String()), f.Notes()
		}
		if err != nil {
			return err.Error(), f.Notes()
		}
		at := "now"
		if one.Timed() {
			at = strings.TrimSuffix(strings.TrimSuffix(one.At(0).Timestamp().String(), "Z"), ":00")
		}
		b.WriteString(at + " " + one.Series().Key() + " " + strconv.FormatFloat(one.At(0).Value(), 'g', -1, 64) + "\n")
	}
}

// TestFiles reads a small file of each kind. The file's lines are separated by |, or by ¦ where a cell has that sign.
func TestFiles(t *testing.T) {
	declared := func(set func(*samplefile.Options)) samplefile.Options {
		o := options(t)
		set(&o)
		return o
	}
	f := func(name, content, want string, options ...samplefile.Options) {
		t.Helper()
		lines := "|"
		if strings.Contains(content, "¦") {
			lines = "¦"
		}
		o := declared(func(*samplefile.Options) {})
		if len(options) > 0 {
			o = options[0]
		}
		o.Name = name
		got, _ := read(strings.ReplaceAll(content, lines, "\n"), o)
		got = strings.ReplaceAll(got, "\n", "|")
		if got != want && !strings.HasPrefix(want, "…") || !strings.Contains(got, strings.TrimPrefix(want, "…")) {
			t.Errorf("%s: %q\n got %s\nwant %s", name, content, got, want)
		}
	}
	const one = "2025-11-27T10:30 m 75.5"

	// Times, by whole columns.
	for _, at := range []string{
		"2025-11-27 10:30:00", "2025-11-27T10:30:00Z", "2025-11-27T11:30:00+01:00", "2025-11-27 10:30",
		"2025-11-27 10:30:00 UTC", "2025-11-27 11:30:00 +0100",
		"2025-11-27T10:30:00.000000999Z", "2025/11/27 10:30", "20251127T103000", "20251127 1030", "20251127103000",
		"202511271030", "1764239400", "1764239400.0",
		"1764239400000", "1764239400000000", "1764239400000000000", "27.11.2025 10:30", "27.11.25 10:30",
		"27/11/2025 10:30", "11/27/2025 10:30 AM",
		"11/27/25 10:30:00", "27-Nov-2025 10:30", "27 Nov 2025 10:30", "Nov 27 2025 10:30 am",
		"Thu Nov 27 10:30:00 2025", "Thu Nov 27 10:30:00 UTC 2025",
		"2025-11-27T11:30:00+01:00[Europe/Rome]", "20251127_103000", "Nov 27, 2025 @ 10:30:00.000", "20251127-1030",
		"Do., 27.11.2025 10:30 Uhr", "27. November 2025 10:30", "27 janv. 2025 10:30",
		"Thursday 27 November 2025 10:30",
	} {
		want := one
		if strings.Contains(at, "janv") {
			want = "2025-01-27T10:30 m 75.5"
		}
		f("time", "timestamp;value|"+at+";75.5", want)
	}
	f("unpadded clock", "Date,Time,value|3/14/2025,16:8:36,1|3/14/2025,16:9:6,2",
		"2025-03-14T16:08:36 m 1|2025-03-14T16:09:06 m 2")
	f("mistyped clock", "Date,Time,value|2025-03-14,07:00,1|2025-03-14,17.50,2|2025-03-14,18:00,3",
		`…line 3: Date and Time: is "2025-03-14 17.50"; expected a time`)
	f("days", "date,value|2025-11-27,1|2025-11-28,2", "2025-11-27T00:00 m 1|2025-11-28T00:00 m 2")
	f("years", "year,value|2024,1|2025,2", "2024-01-01T00:00 m 1|2025-01-01T00:00 m 2",
		declared(func(o *samplefile.Options) { o.Times = []string{"year"} }))
	f("day first", "time,value|02/03/2023,1|13/03/2023,2", "2023-03-02T00:00 m 1|2023-03-13T00:00 m 2")
	f("month first", "time,value|02/03/2023,1|02/13/2023,2", "2023-02-03T00:00 m 1|2023-02-13T00:00 m 2")
	f("either first", "time,value|02/03/2023,1",
		`line 2: time: is "02/03/2023"; expected 2023-02-03 (--time-format mm/dd/yyyy) or 2023-03-02 (--time-format `+
			`dd/mm/yyyy), whichever is meant`)
	f("said first", "time,value|02/03/2023,1", "2023-03-02T00:00 m 1",
		declared(func(o *samplefile.Options) { o.TimeFormat = "%d/%m/%Y" }))
	f("both first", "time,value|13/02/2023,1|02/13/2023,2", `…line 3: time: is "02/13/2023"; expected the order`)
	f("two columns", "Datum;Uhrzeit;value|27.11.2025;10:30;75,5|28.11.2025;24:00;1", one+"|2025-11-29T00:00 m 1")
	f("start and end", "DATE,START TIME,END TIME,USAGE|11/27/2025,10:30,10:44,75.5", one)
	madrid, err := time.LoadLocation("Europe/Madrid")
	if err != nil {
		t.Fatal(err)
	}
	numbered := "CUPS;Fecha;Hora;Consumo_kWh|ES1;26/10/2025;1;0,5|ES1;26/10/2025;3;0,6|ES1;26/10/2025;4;0,7|ES1;26/10/2025;25;0,8"
	f("numbered hours", numbered,
		`2025-10-25T22:00 m{CUPS="ES1"} 0.5|2025-10-26T00:00 m{CUPS="ES1"} 0.6|2025-10-26T01:00 m{CUPS="ES1"} `+
			`0.7|2025-10-26T22:00 m{CUPS="ES1"} 0.8`,
		declared(func(o *samplefile.Options) { o.Zone = madrid }))
	f("numbered hours", numbered, `…line 5: Hora: is "25"; expected an hour of that day in UTC; --time-zone`)
	f("hours", "Date,Hour,kWh|2025-11-27,0,1.5|2025-11-27,23,2.5", "2025-11-27T00:00 m 1.5|2025-11-27T23:00 m 2.5")
	f("hours", "Date,Slot,kWh|2025-11-27,1,1.5|2025-11-27,24,2.5", "2025-11-27T00:00 m 1.5|2025-11-27T23:00 m 2.5",
		declared(func(o *samplefile.Options) { o.Times = []string{"Date", "Slot"} }))
	f("some hours", "Date,Hour,kWh|2025-11-27,8,1.5", `…line 2: Hour: is "8"; expected an hour 0 or 24`)
	f("some hours", "Date,Hour,kWh|2025-11-27,8,1.5", "2025-11-27T08:00 m 1.5",
		declared(func(o *samplefile.Options) { o.TimeFormat = "yyyy-mm-dd hh" }))
	f("some hours", "Date,Hour,kWh|2025-11-27,8,1.5", "2025-11-27T07:00 m 1.5",
		declared(func(o *samplefile.Options) { o.TimeFormat = "yyyy-mm-dd kk" }))
	f("a column for each hour", "Date,00:00,01:00,Total|2025-11-27,1.5,2.5,4|2025-11-28,3.5,,3.5",
		"2025-11-27T00:00 m 1.5|2025-11-27T01:00 m 2.5|2025-11-28T00:00 m 3.5")
	f("a column for each hour", "Date,00:00,01:00|2025-11-27,1.5,2.5",
		"--metric: is missing; expected the name of the metric, because the columns are named after times of day",
		declared(func(o *samplefile.Options) { o.Metric = "" }))
	f("spreadsheet", "time,value|45988.4375,75.5", "…--time-format excel")
	f("spreadsheet", "time,value|45988.4375,75.5", one,
		declared(func(o *samplefile.Options) { o.TimeFormat = "excel" }))
	f("hours", "MESS_DATUM;TT|2024010100;7.4|2024010123;7.5|2024010124;7",
		"2024-01-01T00:00 m 7.4|2024-01-01T23:00 m 7.5|2024-01-02T00:00 m 7")
	f("no hour", "time;value|2024010100;1|2024010101;1|2024010177;1",
		`line 4: time: is "2024010177"; expected a date and an hour as yyyymmddhh`)
	f("epochs like hours", "time;value|2024010100;1|2024013700;2|2024017300;3",
		"2034-02-20T01:01:40 m 1|2034-02-20T02:01:40 m 2|2034-02-20T03:01:40 m 3")
	f("said hours", "time;value|2024010100;1|2024013700;2", `…line 3: time: is "2024013700"`,
		declared(func(o *samplefile.Options) { o.TimeFormat = "yyyymmddhh" }))
	f("no times", "timestamp,value|5m,1|1h30,2", `…line 2: timestamp: is "5m"; expected a time`)
	f("no time", "timestamp,value|noon,1", `…line 2: timestamp: is "noon"`)
	f("a late mistake", "timestamp,value|2025-11-27,1|noon,1|2025-11-28,1", "…line 3 has no time")

	// Time zones, and the hour that occurs twice.
	rome, err := time.LoadLocation("Europe/Rome")
	if err != nil {
		t.Fatal(err)
	}
	local := declared(func(o *samplefile.Options) { o.Zone = rome })
	f("zone", "time,value|2025-11-27 11:30,75.5|2025-11-27T10:30Z,1|27.11.2025,2",
		one+"|2025-11-27T10:30 m 1|2025-11-26T23:00 m 2", local)
	f("autumn",
		"time,value|2025-10-26 01:30,1|2025-10-26 02:30,2|2025-10-26 02:30,3|2025-10-26 02:00,4|2025-10-26 "+
			"02:30,5|2025-10-26 03:00,6",
		"2025-10-25T23:30 m 1|2025-10-26T00:30 m 2|2025-10-26T00:30 m 3|2025-10-26T01:00 m 4|2025-10-26T01:30 m "+
			"5|2025-10-26T02:00 m 6", local)
	f("autumn backwards",
		"time,value|2025-10-26 04:00,1|2025-10-26 03:00,2|2025-10-26 02:00,3|2025-10-26 02:00,4|2025-10-26 01:30,5",
		"2025-10-26T03:00 m 1|2025-10-26T02:00 m 2|2025-10-26T01:00 m 3|2025-10-26T01:00 m 4|2025-10-25T23:30 m 5",
		declared(func(o *samplefile.Options) { o.Zone, o.RepeatedHour = local.Zone, "order" }))
	f("spring", "time,value|2025-03-30 02:30,1", "…expected a time that clocks in Europe/Rome have shown", local)
	f("spring without a value", "time,value|2025-03-30 01:30,1|2025-03-30 02:30,|2025-03-30 03:30,3",
		"2025-03-30T00:30 m 1|2025-03-30T01:30 m 3", local)
	f("abbreviations", "time,value|2025-07-01 02:30 CEST,1|2025-12-01 02:30 CET,1",
		"2025-07-01T00:30 m 1|2025-12-01T01:30 m 1", local)

	f("autumn by hours", "time,value|2024-10-27 01:00,1|2024-10-27 02:00,2|2024-10-27 02:00,3|2024-10-27 03:00,4",
		"2024-10-26T23:00 m 1|2024-10-27T00:00 m 2|2024-10-27T01:00 m 3|2024-10-27T02:00 m 4", local)
	for _, from := range []string{"2024-03-30T20:00:00Z", "2024-10-26T20:00:00Z"} {
		// a day with a DST transition, in both row orders
		first, err := time.Parse(time.RFC3339, from)
		if err != nil {
			t.Fatal(err)
		}
		for _, step := range []time.Duration{time.Hour, time.Hour / 4, -time.Hour, -time.Hour / 4} {
			one, late, hosts, wide, blocks, wants := "time,value", "time,value", "time,value,host", "time,x,y",
				map[string]string{}, map[string]string{}
			for i := range int(30 * time.Hour / step.Abs()) {
				at := first.Add(time.Duration(i) * step)
				if step < 0 {
					at = at.Add(30 * time.Hour)
				}
				shown, utc := at.In(rome).Format("|02.01.2006 15:04,"),
					strings.TrimSuffix(at.Format("|2006-01-02T15:04:05"), ":00")
				one += shown + "1"
				hosts += shown + "1,a" + shown + "2,b" //nolint:perfsprint // short strings
				wide += shown + "1,2"
				wants["one"] += utc + " m 1"
				some := at.Add(time.Duration(1+i*7%5) * time.Second)
				late += some.In(rome).Format("|2006-01-02 15:04:05") + ",1"
				wants["late"] += some.Format("|2006-01-02T15:04:05") + " m 1"
				wants["hosts"] += utc + ` m{host="a"} 1` + utc + ` m{host="b"} 2`
				wants["wide"] += utc + ` m{column="x"} 1` + utc + ` m{column="y"} 2`
				for _, host := range []string{"a", "b"} {
					blocks[host] += shown + "1," + host
					wants[host] += utc + ` m{host="` + host + `"} 1`
				}
			}
			f("change of clocks", one, wants["one"][1:], local)
			f("change of clocks, late rows", late, wants["late"][1:], local)
			f("change of clocks, hosts", hosts, wants["hosts"][1:], local)
			f("change of clocks, wide", wide, wants["wide"][1:], local)
			f("change of clocks, host after host", "time,value,host"+blocks["a"]+blocks["b"],
				(wants["a"] + wants["b"])[1:], local)
		}
	}

	// Numbers, by whole columns.
	for number, want := range map[string]string{
		"1,234.5": "1234.5", "1.234,5": "1234.5", "1'234.5": "1234.5", "1 234,5": "1234.5", "1\u00a0234,5": "1234.5",
		"1\u202f234,5": "1234.5", "1,234,567": "1.234567e+06",
		"12,34,567.5": "1.2345675e+06", "75,5": "75.5", "75.5 %": "75.5", "$75.50": "75.5", "-1.5e3": "-1500",
		"−3": "-3", "+.5": "0.5", "12 m3": "12",
	} {
		f("number", "time;value|2025-11-27 10:30;"+number, "2025-11-27T10:30 m "+want)
	}
	f("thousands", "time;value|2025-11-27;999|2025-11-28;1.234|2025-11-29;0,5",
		"2025-11-27T00:00 m 999|2025-11-28T00:00 m 1234|2025-11-29T00:00 m 0.5")
	f("either", "time;value|2025-11-27;999|2025-11-28;1.234",
		`…line 3: value: is "1.234"; expected 1.234 (--decimal-point) or 1234 (--decimal-comma), whichever is meant`)
	f("either in each row", "Datum;Zaehler|01.05.2024;12.000|02.05.2024;12.037",
		`line 2: Zaehler: is "12.000"; expected 12 (--decimal-point) or 12000 (--decimal-comma), whichever is meant`)
	f("decimals by commas", "time,value|2025-11-27,12.037", "2025-11-27T00:00 m 12.037")
	for other, want := range map[string]string{
		"12.5": "12.037", "0.037": "12.037", "12.0371": "12.037", "1.234.567": "12037", "12,5": "12037",
	} {
		f("settled by "+other, "time;value|2025-11-27;12.037|2025-11-28;"+other, "…2025-11-27T00:00 m "+want+"|")
	}
	f("said", "time;value|2025-11-27;1.234", "2025-11-27T00:00 m 1234",
		declared(func(o *samplefile.Options) { o.Decimal = ',' }))
	f("said otherwise", "time;value|2025-11-27;12.34",
		`…line 2: value: is "12.34"; expected a number with a decimal comma`,
		declared(func(o *samplefile.Options) { o.Decimal = ',' }))
	f("both", "time;value|2025-11-27;12.34|2025-11-28;0.5|2025-11-29;1.234,5",
		`…line 4: value: is "1.234,5"; expected the decimal mark of "12.34" on line 2`)
	f("units", "time,value|2025-11-27,900 MiB|2025-11-28,1.2 GiB",
		`…line 3: value: is "1.2 GiB"; expected the unit of "900 MiB" on line 2`)
	f("unit of zero", "time,value|2025-11-27,0 B|2025-11-28,1.2 GiB|2025-11-29,0 B",
		"2025-11-27T00:00 m 0|2025-11-28T00:00 m 1.2|2025-11-29T00:00 m 0")
	f("units of one metric", `"Time","cpu {host=""a""}","cpu {host=""b""}"|2025-11-27,1.5 GB,200 MB`,
		`line 2: "cpu {host=\"b\"}": is "200 MB"; expected the unit of "1.5 GB" in the column "cpu {host=\"a\"}", `+
			`because both are samples of one metric`)
	f("units of columns", "time,a,b|2025-11-27,900 MB,1.2 GB",
		`…line 2: b: is "1.2 GB"; expected the unit of "900 MB" in the column "a"`)
	f("a unit and none", "time,a,b|2025-11-27,900 MB,1200",
		`…line 2: b: is "1200"; expected the unit of "900 MB" in the column "a"`)
	f("units of two metrics", "time,a,b|2025-11-27,900 MB,1.2 GB", "2025-11-27T00:00 a 900|2025-11-27T00:00 b 1.2",
		declared(func(o *samplefile.Options) { o.Metric = "" }))
	f("one unit", "time,a,b|2025-11-27,9 GB,1.2 GB|2025-11-28,0,0 MB",
		`2025-11-27T00:00 m{column="a"} 9|2025-11-27T00:00 m{column="b"} 1.2|2025-11-28T00:00 m{column="a"} `+
			`0|2025-11-28T00:00 m{column="b"} 0`)
	f("factors", "time,value|2025-11-27,1.2 K", `…may be a factor or a unit`)
	f("words", "time,value|2025-11-27,1|2025-11-28,high", `…line 3: value: is "high"; expected a number`)
	gaps := ""
	for _, gap := range []string{
		"", " ", "\u00a0", "\t", ".", "...", "-", "NaN", "N/A", "null", "None", "unavailable", "#DIV/0!",
		"inf", "timeout",
	} {
		gaps += "|2025-11-27;" + gap //nolint:perfsprint // short strings
	}
	f("gaps", "time;value"+gaps+"|2025-11-27 10:30;75.5", one)

	// Table layouts.
	f("separators", "timestamp¦2025", `…line 1 is "timestamp"; expected a table`)
	f("pipes", "timestamp|value|host¦2025-11-27 10:30|75.5|a", `2025-11-27T10:30 m{host="a"} 75.5`)
	f("excel says", "\ufeffsep=;\r|time;value\r|2025-11-27 10:30;75.5\r|;;\r", one)
	f("title", "Report of November||From,2025-11-01|timestamp,value,host|,°C,|2025-11-27 10:30,75.5,a|Total,75.5,",
		`2025-11-27T10:30 m{host="a"} 75.5`)
	f("dirty", "timestamp,value,host|2025-11-27 10:30,about 75.5,a|2025-11-28,1,a", `…line 2: value: is "about 75.5"`)
	f("dirty wide", "time,temp,wind|2025-11-27 10:30,about 75.5,1|2025-11-28,1.5,2|2025-11-29,1.7,2",
		`…line 2: temp: is "about 75.5"`)
	f("units", "timestamp,value,host|,-,|2025-11-27 10:30,75.5,a", `2025-11-27T10:30 m{host="a"} 75.5`)
	f("total", "date;usage;house|27.11.2025 10:30;75,5;a|Total;75,5;", `2025-11-27T10:30 m{house="a"} 75.5`)
	f("empty", "|", "")
	f("empty.csv", "", "the file has no rows")
	f("comments", "# made by a logger|# time,value|2025-11-27 10:30,75.5", one)
	f("old Macs", "timestamp,value\r2025-11-27 10:30,75.5\r", one)
	f("quotes",
		"\"timestamp\",\"value\",\"disk\"|\"2025-11-27 10:30\",\"75.5\",\"3.5\"\" disk, "+
			"a|b\"|2025-11-27 10:30,1,3.5\" disk",
		`2025-11-27T10:30 m{disk="3.5\" disk, a|b"} 75.5|2025-11-27T10:30 m{disk="3.5\" disk"} 1`)
	f("no end", "timestamp,value,host|2025-11-27,1,\"a|2025-11-28,2,b", "line 2 has an unclosed quote")
	f("more cells", "timestamp,value|2025-11-27,1,,|2025-11-27,1,2",
		"line 3 has 3 cells; expected 2, as the columns have names on line 1")
	f("two files", "timestamp,value|2025-11-27 10:30,75.5|timestamp,value|2025-11-28,1", one+"|2025-11-28T00:00 m 1")
	for _, at := range []string{"1764239400", `"1764239400"`, `"2025-11-27 10:30"`} {
		sample := `{"metric_name":"m","value":75.5,"timestamp":` + at
		f("plain tags", sample+`,"tags":{"a":200,"b":null,"c":""}}`, `2025-11-27T10:30 m{a="200"} 75.5`)
		f("no tags", sample+`,"tags":[]}`, one)
		f("name in tags", sample+`,"tags":{"__name__":"m"}}`, one)
	}
	f("no header", "2025-11-27 10:30,75.5|2025-11-28,1", "…expected a line with the names of the columns first")
	encoded := func(name string) samplefile.Options {
		return declared(func(o *samplefile.Options) { o.Encoding = name })
	}
	const sites = "timestamp,value,site|2025-11-27 10:30,1,"
	f("Windows-1252", sites+"K\xf6ln|2025-11-27 10:30,2,K\xe4ln",
		`2025-11-27T10:30 m{site="Köln"} 1|2025-11-27T10:30 m{site="Käln"} 2`, encoded("windows-1252"))
	f("Windows-1250", sites+"\xa3\xf3d\x9f", `2025-11-27T10:30 m{site="Łódź"} 1`, encoded("windows-1250"))
	f("Shift JIS", sites+"\x8f\xbc\x93c", `2025-11-27T10:30 m{site="松田"} 1`, encoded("shift_jis"))
	f("wrong code page", sites+"\x8f\xbc\x93c", "…line 2 is not windows-1252", encoded("windows-1252"))
	f("mark before name", "\ufeff"+sites+"Köln", `2025-11-27T10:30 m{site="Köln"} 1`, encoded("windows-1252"))
	f("unknown encoding", sites+"a", "…--encoding", encoded("klingon"))
	for _, name := range []string{"", "utf-8"} {
		f("no UTF-8", sites+"Köln|2025-11-27 10:30,2,K\xf6ln", "…line 3 is not UTF-8, but line 2 is", encoded(name))
	}
	f("UTF-8 as a code page", sites+"Köln", "…the file is UTF-8, not windows-1252", encoded("windows-1252"))
	f("long UTF-8 as a code page", strings.Repeat("m{a=\"€\"} 1|", 300_000), "…the file is UTF-8, not latin1",
		encoded("latin1"))
	f("ASCII as a code page", sites+"Rome", `2025-11-27T10:30 m{site="Rome"} 1`, encoded("windows-1252"))
	f("code page that begins like UTF-8", sites+"P\xd3\xa3NOC|2025-11-27 10:30,2,\xa3\xf3d\x9f",
		`2025-11-27T10:30 m{site="PÓŁNOC"} 1|2025-11-27T10:30 m{site="Łódź"} 2`, encoded("windows-1250"))
	f("late byte", strings.Repeat("m 1|", 300_000)+"m{a=\"\xf6\"} 1", "…line 300001 is not UTF-8")
	utf16 := "\xff\xfe"
	for _, c := range "timestamp\tvalue\tcity\r\n2025-11-27 10:30\t75,5\tZürich\r\n" {
		utf16 += string([]byte{byte(c), 0}) //nolint:perfsprint // short strings
	}
	f("UTF-16", utf16, `2025-11-27T10:30 m{city="Zürich"} 75.5`)
	f("UTF-16 without a mark", utf16[2:], "…--encoding utf-16le")
	f("named UTF-16", utf16[2:], `2025-11-27T10:30 m{city="Zürich"} 75.5`, encoded("utf-16le"))
	f("spreadsheet file", "PK\x03\x04", "…save the sheet as CSV")
	f("binary", "ab\x00", "…not text")
	f("escapes", "a\x1b[31mred,b|1,2", `…"a\x1b[31mred"`)

	// Column roles.
	f("index", ",timestamp,value,host,|0,2025-11-27 10:30,75.5,a,|1,2025-11-27 10:31,1,a,",
		`2025-11-27T10:30 m{host="a"} 75.5|2025-11-27T10:31 m{host="a"} 1`)
	f("same name", "timestamp,value,host,host|2025-11-27,1,a,b", `…the columns 3 and 4 are both called "host"`)
	f("nearly the same", "timestamp,value,Value|2025-11-27,1,a", `…the columns 2 and 3 are both called "Value"`)
	sensor := "time,temp,humidity,cpu_id,host|2025-11-27 10:30,20.5,45.1,1,a|2025-11-27 10:31,20.6,45.2,2,a"
	f("numbers", sensor, `2025-11-27T10:30 m{cpu_id="1",host="a"} 20.5|2025-11-27T10:31 m{cpu_id="2",host="a"} 20.6`,
		declared(func(o *samplefile.Options) { o.Values = []string{"temp"} }))
	f("names", sensor,
		`…2025-11-27T10:30 temp{cpu_id="1",host="a"} 20.5|2025-11-27T10:30 humidity{cpu_id="1",host="a"} 45.1|`,
		declared(func(o *samplefile.Options) { o.Metric = "" }))
	f("known tags", sensor, `…m{host="a"} 20.5`, declared(func(o *samplefile.Options) {
		o.Values, o.TagsOf = []string{"temp"}, func(string) ([]string, bool) { return []string{"host"}, true }
	}))
	f("series", `Time,"cpu{host=""a""}","{__name__=""up"", job=""x""}"|1764239400000,75.5,|1764239400000,,1`,
		`2025-11-27T10:30 cpu{host="a"} 75.5|2025-11-27T10:30 up{job="x"} 1`)
	f("no metric", "timestamp,value|2025-11-27,1", "…--metric: is missing",
		declared(func(o *samplefile.Options) { o.Metric = "" }))
	f(
		"home",
		"entity_id,state,last_changed|sensor.a,75.5,2025-11-27T10:30:00.000Z|sensor.a,unavailable,2025-11-27T10:31:00.000Z",
		`2025-11-27T10:30 m{entity_id="sensor.a"} 75.5`,
	)
	annotated := "#group,false,false,true,false,false,true,true,true|#datatype,string,long,dateTime:RFC3339,dateTime:RFC3339,double,string,string,string|#default,_result,,,,,,,|" +
		",result,table,_start,_time,_value,_field,_measurement,host|,,0,2025-11-27T10:00:00Z,2025-11-27T10:30:00Z,75.5,user,cpu,a||" +
		"#datatype,string,long,dateTime:RFC3339,double,string,string|,result,table,_time,_value,_field,_measurement|,,1,2025-11-27T10:31:00Z,1,value,up"
	plain := declared(func(o *samplefile.Options) { o.Metric = "" })
	f("row numbers",
		"created_at,entry_id,field1,field2|2025-11-27 10:30:00 UTC,7,20,45|2025-11-27 10:31:00 UTC,8,21,46",
		"2025-11-27T10:30 field1 20|2025-11-27T10:30 field2 45|2025-11-27T10:31 field1 21|2025-11-27T10:31 field2 46",
		plain)
	f("row numbers", "No,time,temp|1,2025-11-27 10:30,20|2,2025-11-27 10:31,21",
		"2025-11-27T10:30 temp 20|2025-11-27T10:31 temp 21", plain)
	percent := "time,cpu,mem|2025-11-27 10:30,45,70|2025-11-27 10:31,50,70"
	f("percent", percent,
		"2025-11-27T10:30 cpu 45|2025-11-27T10:30 mem 70|2025-11-27T10:31 cpu 50|2025-11-27T10:31 mem 70", plain)
	f("percent", percent+"|2025-11-27 10:32,99.5,70",
		"…2025-11-27T10:31 mem 70|2025-11-27T10:32 cpu 99.5|2025-11-27T10:32 mem 70", plain)
	f("percent", "time,cpu|2025-11-27 10:30,45", "2025-11-27T10:30 cpu 45", plain)
	f("an hour twice",
		"time,cpu,mem|2025-10-26 01:00,45,70|2025-10-26 02:00,50,71|2025-10-26 02:00,51,71|2025-10-26 "+
			"03:00,50,70|2025-10-26 04:00,50,70",
		"…2025-10-26T02:00 cpu 50|2025-10-26T02:00 mem 71|2025-10-26T02:00 cpu 51|2025-10-26T02:00 mem 71|", plain)
	f("indexes", "time,UV Index,Air Quality Index|2025-11-27 10:30,3,40|2025-11-27 10:31,4,41",
		"…UV Index 3|2025-11-27T10:30 Air Quality Index 40|", plain)
	meters := "time,meter,value|2025-11-27 10:30,1001,5|2025-11-27 10:30,1002,6|2025-11-27 10:45,1001,7|2025-11-27 " +
		"10:45,1002,8"
	f("meters", meters,
		`2025-11-27T10:30 m{meter="1001"} 5|2025-11-27T10:30 m{meter="1002"} 6|2025-11-27T10:45 m{meter="1001"} `+
			`7|2025-11-27T10:45 m{meter="1002"} 8`)
	f("meters", strings.Replace(meters, "meter", "Gerät", 1), `…m{Gerät="1001"} 5|2025-11-27T10:30 m{Gerät="1002"} 6|`)
	f("meters", meters, "…--tag: is missing",
		declared(func(o *samplefile.Options) { o.TagsOf = func(string) ([]string, bool) { return nil, true } }))
	f("stations",
		"time,place,temp|2025-11-27 10:30,1,20|2025-11-27 10:30,2,21|2025-11-27 10:45,1,22|2025-11-27 10:45,2,23",
		`2025-11-27T10:30 temp{place="1"} 20|2025-11-27T10:30 temp{place="2"} 21|2025-11-27T10:45 temp{place="1"} `+
			`22|2025-11-27T10:45 temp{place="2"} 23`, plain)
	f("two keys",
		"time,row,place,temp|2025-11-27 10:30,1,1,20|2025-11-27 10:30,1,2,21|2025-11-27 10:30,2,1,22|2025-11-27 "+
			"10:30,2,2,20", `…temp{place="2",row="2"} 20`, plain)
	f("which column", "time,a,b|2025-11-27 10:30,1,20|2025-11-27 10:30,2,21", "…--tag: is missing", plain)
	f("stored tags", "time,place,temp|2025-11-27 10:30,1,20", `2025-11-27T10:30 temp{place="1"} 20`,
		declared(func(o *samplefile.Options) {
			o.Metric, o.TagsOf = "", func(name string) ([]string, bool) { return []string{"place"}, name == "temp" }
		}))
	late := "time;in;out" + strings.Repeat("|2025-11-27;1,5;", 10_500) + "|2025-11-28;1,5;2,5|2025-11-29;1,5;3"
	f("late values", late,
		"…|2025-11-28T00:00 in 1.5|2025-11-28T00:00 out 2.5|2025-11-29T00:00 in 1.5|2025-11-29T00:00 out 3", plain)
	f("late values", "time,in,out|2025-11-27,1.5,|2025-11-28,1.5,2.5",
		`…--value: is missing; expected one of`, declared(func(o *samplefile.Options) {
			o.TagsOf = func(string) ([]string, bool) { return nil, true }
		}))
	f("export",
		"timestamp,value, k,Value,port,value|2025-11-27T10:30:00Z,1,, lead "+
			",80,b|2025-11-27T10:31:00.5Z,2,,10:30,80,7|2025-11-27T10:31:00.5Z,2,1,2025-11-27,1.5,7",
		`2025-11-27T10:30 m{Value=" lead ",port="80",value="b"} 1|2025-11-27T10:31:00.5 `+
			`m{Value="10:30",port="80",value="7"} 2|2025-11-27T10:31:00.5 m{ `+
			`k="1",Value="2025-11-27",port="1.5",value="7"} 2`)
	f("InfluxDB 2", annotated, `2025-11-27T10:30 cpu_user{host="a"} 75.5|2025-11-27T10:31 up 1`,
		declared(func(o *samplefile.Options) { o.Metric = "" }))
	types := "#datatype,string,long,dateTime:RFC3339,%,string,string,string|#group,false,false,false,false,true,true,true|#default,_result,,,,,,|,result,table,_time,_value,_field,_measurement,host|"
	f("InfluxDB 2 with strings",
		strings.Replace(types, "%", "string", 1)+`,,0,2025-11-27T10:30:00Z,"1 day, 2:03",uptime_format,system,a||`+
			strings.Replace(types, "%", "boolean",
				1)+",,1,2025-11-27T10:30:00Z,true,up,system,a|,,1,2025-11-27T10:31:00Z,false,up,system,a||"+
			strings.Replace(types, "%", "double", 1)+",,2,2025-11-27T10:30:00Z,1e-05,load1,system,a",
		`2025-11-27T10:30 system_up{host="a"} 1|2025-11-27T10:31 system_up{host="a"} 0|2025-11-27T10:30 `+
			`system_load1{host="a"} 1e-05`, plain)
	pivoted := "#group,false,false,false,true,true,false,false,false|#datatype,string,long,dateTime:RFC3339,string,string,double,string,boolean|#default,_result,,,,,,,|" +
		",result,table,_time,_measurement,host,load1,uptime_format,up|,,0,2025-11-27T10:30:00Z,system,a,0.5,1 " +
		"day,true|,,0,2025-11-27T10:31:00Z,system,a,,1 day,"
	f("InfluxDB 2 pivoted", pivoted,
		`2025-11-27T10:30 system_load1{host="a"} 0.5|2025-11-27T10:30 system_up{host="a"} 1`, plain)
	f("InfluxDB 2 pivoted", pivoted,
		`2025-11-27T10:30 m{_field="load1",_measurement="system",host="a"} 0.5|2025-11-27T10:30 `+
			`m{_field="up",_measurement="system",host="a"} 1`)
	states := "entity_id,state,last_changed|climate.living,heat,2025-11-27T10:30:00.000Z|sensor.a,20.5,2025-11-27T10:30:00.000Z|sensor.next,2025-11-28T07:00:00+00:00,2025-11-27T10:30:00.000Z"
	f("states", states, `2025-11-27T10:30 m{entity_id="sensor.a"} 20.5`)
	f("states", states, `2025-11-27T10:30 m{entity_id="sensor.a"} 20.5`,
		declared(func(o *samplefile.Options) { o.Values = []string{"state"} }))
	f("states", states+"|sensor.a,warm,2025-11-27T10:31:00.000Z", `…line 5: state: is "warm"; expected a number`)
	if _, notes := read(strings.ReplaceAll(states, "|", "\n"), options(t)); notes.Strings.Count != 2 {
		t.Errorf("skipped %d strings, want 2", notes.Strings.Count)
	}
	f("a table before",
		"PRM;Type;Debut;Fin;Unite;Pas|123;Courbe de "+
			"charge;01/01/2024;01/02/2024;W;|Horodate;Valeur|2024-01-01T00:30:00+01:00;120|2024-01-01T01:00:00+01:00;130",
		"2023-12-31T23:30 m 120|2024-01-01T00:00 m 130")

	f("a total", "Datum;Uhrzeit;kWh|27.11.2025;10:30;75,5|27.11.2025;10:45;1|Summe;;76,5", one+"|2025-11-27T10:45 m 1")
	f("a header at the end",
		"Date,Time,\"Memory [MB]\",\"Fan "+
			"[RPM]\",|27.11.2025,10:30:00.000,1024,900,|27.11.2025,10:31:00.000,1025,901,|Date,Time,\"Memory "+
			"[MB]\",\"Fan [RPM]\",|,,\"This PC\",Board,",
		"2025-11-27T10:30 Memory [MB] 1024|2025-11-27T10:30 Fan [RPM] 900|2025-11-27T10:31 Memory [MB] "+
			"1025|2025-11-27T10:31 Fan [RPM] 901", plain)
	f("how long it took", "Activity,Date,Distance,Time|run,2025-11-27 10:30:00,75.5,00:52:11",
		`2025-11-27T10:30 m{Activity="run"} 75.5`)
	f("spans of time", "MTU (CET/CEST),Price|27.11.2025 10:30 - 27.11.2025 11:30,75.5", one)
	f("spans of time", "Date;Time;kWh|2025-11-27;10:30 - 11:30;75,5", one)
	f("spans of time", "Date;Time;kWh|2025-11-27;10:30 – 11:30;75,5|2025-11-27;11:30–12:30;1",
		one+"|2025-11-27T11:30 m 1")
	f(
		"spans of time",
		"Data;Ora;value|27/11/2025;10:30-10:45;75,5|27/11/2025;10:45-11:00;1|27/11/2025;23:45-24:00;2|28/11/2025;23:45-00:00;3",
		one+"|2025-11-27T10:45 m 1|2025-11-27T23:45 m 2|2025-11-28T23:45 m 3",
	)
	f("offsets", "Date,Time,value|27/11/2025,05:30-05:00,75.5|27/11/2025,06:30-05:00,1", one+"|2025-11-27T11:30 m 1")
	f("spans of time", "Giorno;10:30-10:45;10:45-11:00;23:45-24:00|27/11/2025;75,5;1;2",
		one+"|2025-11-27T10:45 m 1|2025-11-27T23:45 m 2")
	for _, month := range []string{"2025-11", "11/2025", "Nov 2025", "November 2025", "2025 Nov", "2025/11"} {
		f("months", "Month,Region,value|"+month+",a,75.5", `2025-11-01T00:00 m{Region="a"} 75.5`)
	}
	f("half hours", "SETTLEMENT_DATE,SETTLEMENT_PERIOD,ND|2025-11-27T00:00:00,22,75.5|2025-11-27T00:00:00,23,1",
		one+"|2025-11-27T11:00 m 1")
	f("midnights", "Date,Hour,ND|2025-11-27 00:00:00,0,1|2025-11-27 00:00:00,1,2",
		"2025-11-27T00:00 m 1|2025-11-27T01:00 m 2")
	f("midnights", "Date,Time,ND|2025-11-27 00:00:00.000,10:30,75.5", one)
	f("sunrise", "Date,Sunrise,Sleep,kg|2025-11-27,07:41,06:30,75.5|2025-11-28,07:42,07:15,1",
		"2025-11-27T00:00 m 75.5|2025-11-28T00:00 m 1")
	f("times of day in another language", "Dátum;Idő;kg|2025.11.27;10:30;75,5", one)
	f("times of day without a name for them", "Date,Slot,kg|2025-11-27,10:30,75.5|2025-11-27,10:31,1",
		one+"|2025-11-27T10:31 m 1")
	f("Go's times", "dt_iso,temp|2025-11-27 10:30:00 +0000 UTC,75.5|2025-11-27 12:30:00 +0200 CAT,75.5", one+"|"+one)
	f("half hours", "SETTLEMENT_DATE,SETTLEMENT_PERIOD,ND|27-NOV-2025,22,75.5|27-NOV-2025,48,1",
		one+"|2025-11-27T23:30 m 1")
	silent := declared(func(o *samplefile.Options) { o.Zone = nil })
	f("a zone in the header", "#,\"Date Time, GMT-05:30\",value|1,11/27/25 05:00:00 AM,75.5", one, silent)
	f("a zone in the header",
		`"(PDH-CSV 4.0) (W. Europe Standard Time)(-60)","\\PC\Memory"|"11/27/2025 11:30:00.000","75.5"`, one, silent)
	f("a zone in the header and another", "#,\"Date Time, GMT-05:30\",value|1,11/27/25 10:30:00 AM,75.5", one)
	f("rows about units",
		"TOA5,CR1000,1,2,3|TIMESTAMP,RECORD,BattV,Temp|TS,RN,Volts,Deg C|,,Min,Avg|2025-11-27 "+
			"10:30:00,7,12.5,20.5|2025-11-27 10:31:00,8,12.5,20.6",
		"2025-11-27T10:30 BattV 12.5|2025-11-27T10:30 Temp 20.5|2025-11-27T10:31 BattV 12.5|2025-11-27T10:31 Temp 20.6",
		plain)
	f("rows about units.csv",
		"Version 1||;SN: 2130012345;SN: "+
			"2130012345|;2130012345;2130012345|;Ertrag;Leistung|;Counter;Analog|dd.MM.yyyy "+
			"HH:mm:ss;kWh;kW|27.11.2025 10:30:00;12,5;0,5|27.11.2025 10:31:00;12,5;0,6",
		"2025-11-27T10:30 Ertrag 12.5|2025-11-27T10:30 Leistung 0.5|2025-11-27T10:31 Ertrag 12.5|2025-11-27T10:31 "+
			"Leistung 0.6", plain)
	f("rows about the device",
		"Index,Timestamp "+
			"(UTC),Event,Device,Glucose|1,,Name,,|2,,Device,G6,|3,2025-11-27T10:30:00,EGV,,112|4,2025-11-27T10:31:00,EGV,,115",
		`2025-11-27T10:30 Glucose{Event="EGV"} 112|2025-11-27T10:31 Glucose{Event="EGV"} 115`, plain)
	f("a short line before the first row", "made by,a logger|a,b,2025-11-27 10:30,75.5|a,b,2025-11-28,1",
		"…--time: is missing")
	f("two files of Excel", "\ufefftime;value|27.11.2025 10:30;75,5|\ufefftime;value|28.11.2025;1",
		one+"|2025-11-28T00:00 m 1")
	f("strings as formulas", `time;kWh;EAN|2025-11-27 10:30;75,5;="0541"`, `2025-11-27T10:30 m{EAN="0541"} 75.5`)
	f("line ends in an export", "timestamp,value,a|2025-11-27T10:30:00Z,75.5,\"x\r|y\"",
		"2025-11-27T10:30 m{a=\"x\r|y\"} 75.5")
	f("a metric in each row", "metric_name,timestamp,metric_value,status|reqs,1764239400,1,200|took,1764239400,2.5,200",
		"2025-11-27T10:30 reqs 1|2025-11-27T10:30 took 2.5", plain)
	f("a metric in each row", "metric_name,time,min,max|a,2025-11-27 10:30,1,2",
		`2025-11-27T10:30 a{column="min"} 1|2025-11-27T10:30 a{column="max"} 2`, plain)
	f("processors",
		"# hostname;interval;timestamp;CPU;%user|a;60;2025-11-27 10:30:00 UTC;-1;1.5|a;60;2025-11-27 10:30:00 "+
			"UTC;0;2.5|a;60;2025-11-27 10:31:00 UTC;-1;3.5|a;60;2025-11-27 10:31:00 UTC;0;4.5",
		`…%user{CPU="-1",hostname="a"} 1.5|2025-11-27T10:30 interval{CPU="0",hostname="a"} 60|2025-11-27T10:30 `+
			`%user{CPU="0",hostname="a"} 2.5|`, plain)
	f("names that end like id", "time,solar,grid,humid,hostId|2025-11-27 10:30,1,2,44,7|2025-11-27 10:31,1,3,44,7",
		`2025-11-27T10:30 solar{hostId="7"} 1|2025-11-27T10:30 grid{hostId="7"} 2|2025-11-27T10:30 humid{hostId="7"} `+
			`44|2025-11-27T10:31 solar{hostId="7"} 1|2025-11-27T10:31 grid{hostId="7"} 3|2025-11-27T10:31 `+
			`humid{hostId="7"} 44`, plain)
	f("vmstat", "time,us,sy,id|2025-11-27 10:30,1,0,99|2025-11-27 10:31,2,0,98", "…2025-11-27T10:30 id 99|", plain)
	f("measurements without names",
		"time,temp,humidity|2025-11-27 10:30,21.5,44|2025-11-27 10:30,12.5,71|2025-11-27 10:45,21.6,43|2025-11-27 "+
			"10:45,12.6,70", "…2025-11-27T10:30 humidity 44|", plain)
	f("nothing in a column", "time,wind,nuclear|2025-11-27 10:30,75.5,-",
		one, declared(func(o *samplefile.Options) { o.Values = []string{"wind"} }))
	remarked := "time,kg,Notes|2025-11-27 10:30,75.5,|2025-11-28,1,after holiday"
	f("remarks", remarked, one+"|2025-11-28T00:00 m 1")
	f("remarks that are tags already", remarked, one+`|2025-11-28T00:00 m{Notes="after holiday"} 1`,
		declared(func(o *samplefile.Options) {
			o.TagsOf = func(string) ([]string, bool) { return []string{"Notes"}, true }
		}))
	var events, deviceIDs, want strings.Builder
	for i := range 12 {
		fmt.Fprintf(&events, "|0F6X%c,2025-11-27 10:%d,%d.5", 'A'+i, 30+i, i)
		fmt.Fprintf(&deviceIDs, "|0F6X%c,2025-11-27 10:30,%d.5", 'A'+i, i)
		fmt.Fprintf(&want, "|2025-11-27T10:%d m %d.5", 30+i, i)
	}
	f("strings that number rows", "event_id,created_at,value"+events.String(), want.String()[1:])
	f("numbers of things", "Matricola;Data lettura;Lettura|00123456;27/11/2025 10:30;75,5|00123456;28/11/2025;1",
		`2025-11-27T10:30 Lettura{Matricola="00123456"} 75.5|2025-11-28T00:00 Lettura{Matricola="00123456"} 1`, plain)
	f("strings that identify things", "id,created_at,value"+deviceIDs.String(), `…2025-11-27T10:30 m{id="0F6XL"} 11.5`)
	f("InfluxDB 2 without annotations",
		",result,table,_start,_time,_value, "+
			"_field,_measurement,host|,,0,2025-11-27T10:00:00Z,2025-11-27T10:30:00Z,75.5, user,cpu,a",
		`2025-11-27T10:30 cpu_user{host="a"} 75.5`, plain)

	// A label in one table is the time in another.
	f("values like months", "Zeit;PV (W);Netz (W)|27.11.2025 10:30;2011,5;-300,5|27.11.2025 10:45;2012,5;1",
		"2025-11-27T10:30 PV (W) 2011.5|2025-11-27T10:30 Netz (W) -300.5|2025-11-27T10:45 PV (W) "+
			"2012.5|2025-11-27T10:45 Netz (W) 1", plain)
	f("values like months", "Datum;Zählerstand|27.11.2025;2011,5|28.11.2025;2012,5",
		"2025-11-27T00:00 Zählerstand 2011.5|2025-11-28T00:00 Zählerstand 2012.5", plain)
	f("values like months", "date,kWh|2025-11-27,2011.5|2025-11-28,2012.5",
		"2025-11-27T00:00 kWh 2011.5|2025-11-28T00:00 kWh 2012.5", plain)
	f("months and days", "Monat;Tag;kWh|11/2025;27.11.2025;75,5|11/2025;28.11.2025;1",
		`2025-11-27T00:00 kWh{Monat="11/2025"} 75.5|2025-11-28T00:00 kWh{Monat="11/2025"} 1`, plain)
	f("shifts", "time,shift,value|2025-11-27 10:30,06:00 - 14:00,75.5",
		`2025-11-27T10:30 m{shift="06:00 - 14:00"} 75.5`)
	f("runs", "time,run,value|2025-11-27 10:30,20251127_103000,75.5", `2025-11-27T10:30 m{run="20251127_103000"} 75.5`)
	f("a date and a time", "time,value|27.11.2025 - 10:30,75.5", one)

	// Preambles.
	f("a period before the header", "From,2025-11-01|To,2025-11-30|Date,kWh|2025-11-27,75.5|2025-11-28,1",
		"2025-11-27T00:00 kWh 75.5|2025-11-28T00:00 kWh 1", plain)
	f("a period before the header", "Von;01.11.2025|Datum;kWh|27.11.2025;75,5|28.11.2025;1",
		"2025-11-27T00:00 kWh 75.5|2025-11-28T00:00 kWh 1", plain)
	f("a date before the header", "Date,2025-12-01|Day,kWh|2025-11-27,75.5|2025-11-28,1",
		"2025-11-27T00:00 kWh 75.5|2025-11-28T00:00 kWh 1", plain)
	f("a place before the header", "From,Bern|Day,kWh|2025-11-27,75.5|2025-11-28,1",
		"2025-11-27T00:00 kWh 75.5|2025-11-28T00:00 kWh 1", plain)
	f("names without one for the times", "Station,Bern,x|,min,max|2025-11-27,75.5,80|2025-11-28,1,2",
		"2025-11-27T00:00 min 75.5|2025-11-27T00:00 max 80|2025-11-28T00:00 min 1|2025-11-28T00:00 max 2", plain)
	f("units below one name", ";Leistung|;W|2025-11-27;75,5", "2025-11-27T00:00 Leistung 75.5", plain)
	f("a row without a time", "Messzeit;Wert;Info|27.11.2025 10:30;1;|;;Netzausfall|27.11.2025 10:32;2;",
		"…line 3 has no time", plain)

	// Columns that distinguish series.
	var devices, samples strings.Builder
	for i := range 12 {
		fmt.Fprintf(&devices, "|0F6X%c,2025-11-27 10:%d,%d.5", 'A'+i, 30+i, i)
		fmt.Fprintf(&samples, "|2025-11-27T10:%d m{id=\"0F6X%c\"} %d.5", 30+i, 'A'+i, i)
	}
	f("a row for each device", "id,updated,battery"+devices.String(), samples.String()[1:])
	f("a row for each device", "device_uuid,last_seen,temp"+devices.String(),
		strings.ReplaceAll(samples.String()[1:], "id=", "device_uuid="))
	f("kinds of observations",
		"time,observation,amount|2025-11-27 10:30,rain,75.5|2025-11-27 "+
			"10:30,wind,1|2025-11-28,rain,2|2025-11-28,wind,3",
		`2025-11-27T10:30 m{observation="rain"} 75.5|2025-11-27T10:30 m{observation="wind"} 1|2025-11-28T00:00 `+
			`m{observation="rain"} 2|2025-11-28T00:00 m{observation="wind"} 3`)
	f("remarks that come back",
		"time,note,kg|2025-11-27 10:30,fasted,75.5|2025-11-28,fasted,1|2025-11-29,fed,1|2025-11-30,,1",
		`2025-11-27T10:30 m{note="fasted"} 75.5|2025-11-28T00:00 m{note="fasted"} 1|2025-11-29T00:00 m{note="fed"} `+
			`1|2025-11-30T00:00 m 1`)
	for _, level := range []string{"error", "unknown", "timeout"} {
		f("levels", "time,level,count|2025-11-27 10:30,"+level+",75.5|2025-11-28,"+level+",1",
			`2025-11-27T10:30 m{level="`+level+`"} 75.5|2025-11-28T00:00 m{level="`+level+`"} 1`)
	}
	f("status codes", "time,status,ms|2025-11-27 10:30,200,75.5|2025-11-28,error,1|2025-11-29,404,2",
		`2025-11-27T10:30 m{status="200"} 75.5|2025-11-28T00:00 m{status="error"} 1|2025-11-29T00:00 m{status="404"} 2`)
	f("times of day with a zone", "Date,Station,Time (UTC),Level|2025-11-27,Bern,10:30,75.5|2025-11-28,Bern,07:10,1",
		`2025-11-27T10:30 m{Station="Bern"} 75.5|2025-11-28T07:10 m{Station="Bern"} 1`)
	f("times of day behind the values", "Date,kWh,Seen|2025-11-27,75.5,10:30|2025-11-28,1,07:10",
		one+"|2025-11-28T07:10 m 1")
	f("names that end with id", "time,deviceid,temp|2025-11-27 10:30,7,75.5|2025-11-28,7,1",
		`2025-11-27T10:30 temp{deviceid="7"} 75.5|2025-11-28T00:00 temp{deviceid="7"} 1`, plain)
	f("measurements of meters", "Date,Gas meter,kWh|2025-11-27,10020,75.5|2025-11-28,10033,1",
		`…--tag: is missing; expected "Gas meter" if`, plain)
	f("numbers that count up", "time,place,serial|2025-11-27 10:30,a,12030|2025-11-28,a,12033|2025-11-29,a,12036",
		`2025-11-27T10:30 serial{place="a"} 12030|2025-11-28T00:00 serial{place="a"} 12033|2025-11-29T00:00 `+
			`serial{place="a"} 12036`, plain)
	f("the end before the start", "Date,End,Start,kWh|2025-11-27,10:30,09:30,75.5", one)
	f("how many customers", "date,customer_num,sales|2025-11-27,53,75.5|2025-11-28,54,1",
		"2025-11-27T00:00 customer_num 53|2025-11-27T00:00 sales 75.5|2025-11-28T00:00 customer_num "+
			"54|2025-11-28T00:00 sales 1", plain)

	// Other formats.
	f("m.lp",
		"# DDL|CREATE DATABASE x|# DML|# CONTEXT-DATABASE: x||weather,city=Bern temp=3.5,sky=\"cloudy\" "+
			"1764239400000000000", `2025-11-27T10:30 weather_temp{city="Bern"} 3.5`)
	f("m.txt", "x value=1 1764239400||# c|x value=oops 1764239400", `…line 4: value "oops": is not a number`)
	f("m.prom",
		"# HELP up Up|# TYPE up gauge|up 1|up{job=\"a}\",x=\"\"} 2 1764239400000|t{le=\"+Inf\"} 3 1764239400.000 # "+
			"{a=\"b\"} 1|t NaN 1|# EOF",
		`now up 1|2025-11-27T10:30 up{job="a}"} 2|2025-11-27T10:30 t{le="+Inf"} 3`)
	f("m.json",
		`[{"metric_name":"x","value":1,"timestamp":"2025-11-27T10:30:00.123456789Z"},¦{"metric_name":"y","value":1}]`,
		`2025-11-27T10:30:00.123456 x 1|now y 1`)
	f("m.json",
		`{"metric_name":"x","value":1,"timestamp":"2025-11-27 `+
			`10:30","tags":{"a":"b"}}|{"metric_name":"x","value":1,"timestamp":1764239400000}|{"metric_name":"x","value":1,"timestamp":"2025-11-27T11:30:00+0100"}`,
		`2025-11-27T10:30 x{a="b"} 1|2025-11-27T10:30 x 1|2025-11-27T10:30 x 1`)
	f("m.json", `{"metric_name":"x","value":1,"timestamp":"02/03/2025 10:30"}`,
		`…line 1: timestamp: is "02/03/2025 10:30"`)
	f("m.json", `{"metric_name":"x","value":"1","timestamp":"2025-11-27 10:30"}`, `…line 1: value: is a string`)
	f("m.ndjson", `{"metric_name":"x","value":1},|{"metric_name":"x","value":"a"}`, "…line 2: ")
	f(
		"m.jsonl",
		`{"metric":{"__name__":"up","job":"a"},"values":[1,null,2.5],"timestamps":[1764239400000,1764239401000,1764239460000]}`,
		`2025-11-27T10:30 up{job="a"} 1|2025-11-27T10:31 up{job="a"} 2.5`,
	)

	f(
		"m.json",
		`[{"time":"2025-11-27T10:30:00Z","room":"a","reading":{"temp":75.5,"ok":null},"list":[{"x":1}]},¦{"time":"2025-11-27T10:31:00Z","room":"a","reading":{"temp":1,"hum":40.5}}]`,
		`2025-11-27T10:30 reading.temp{room="a"} 75.5|2025-11-27T10:31 reading.temp{room="a"} 1|2025-11-27T10:31 `+
			`reading.hum{room="a"} 40.5`,
		plain,
	)
	f(
		"m.json",
		`{"time":"2025-11-27T10:30:00Z","temp":75.5}||{"time":"2025-11-28T10:30:00Z","temp":1}|{"time":"2025-11-28T10:31:00Z","temp":"high"}`,
		`line 4: temp: is "high"; expected a number with a decimal point`,
	)
	f("m.json", `{"time":"2025-11-27T10:30:00Z","temp":`+strings.Repeat("[", 1000)+"1"+strings.Repeat("]", 1000)+"}",
		"…levels of nested objects and arrays")
	series := `{"metric":{"__name__":"up","job":"a"},"values":[[1764239400,"1"],[1764239460.5,"NaN"],[1764239460.5,"0"]]}`
	f("m.json", "["+series+`,{"metric":{"__name__":"up"},"value":[1764239400,"75.5"]}]`,
		`2025-11-27T10:30 up{job="a"} 1|2025-11-27T10:31:00.5 up{job="a"} 0|2025-11-27T10:30 up 75.5`)
	f("m.json", `{"status":"success","data":{"resultType":"matrix","result":[`+series+
		`,{"metric":{"job":"b"},"values":[[1764239400,"75.5"]]}]}}`,
		`2025-11-27T10:30 up{job="a"} 1|2025-11-27T10:31:00.5 up{job="a"} 0|2025-11-27T10:30 m{job="b"} 75.5`)
	f("m.json", `{"status":"success","data":{"result":[{"value":[1764239400,"75.5"]}]}}`,
		"…--metric: is missing", plain)
	f("m.json", `{"status":"success","data":{"result":[{"value":[1764239400,"75.5"]}]}}`, one)
	f("m.json", `{"status":"error","error":"no such query"}`, "…--time: is missing")

	var packed bytes.Buffer
	for _, w := range []io.WriteCloser{gzip.NewWriter(&packed), nil} {
		if w == nil {
			z, err := zstd.NewWriter(&packed)
			if err != nil {
				t.Fatal(err)
			}
			w = z
		}
		packed.Reset()
		if _, err := io.WriteString(w, "timestamp,value\n2025-11-27 10:30,75.5\n"); err != nil {
			t.Fatal(err)
		}
		if err := w.Close(); err != nil {
			t.Fatal(err)
		}
		if got, _ := read(packed.String(), options(t)); got != one {
			t.Errorf("compressed: %s", got)
		}
	}
}

// inMemory saves a stream.
func inMemory(in io.Reader) (func() (io.ReadCloser, error), error) {
	content, err := io.ReadAll(in)
	return func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(content)), nil }, err
}

// TestStreamOfOneLine reads an array that is longer than the analyzed head.
func TestStreamOfOneLine(t *testing.T) {
	const records = 40_000
	one := `{"time":"2025-11-27T10:30:00Z","temp":21.5}`
	f, err := samplefile.Stream(strings.NewReader("["+strings.Repeat(one+",", records-1)+one+"]"), options(t), inMemory)
	if err == nil {
		err = f.Restart()
	}
	for count := 0; ; count++ {
		if err == nil {
			_, err = f.Next()
		}
		if errors.Is(err, io.EOF) && count == records {
			return
		}
		if err != nil {
			t.Fatalf("after %d samples: %v", count, err)
		}
	}
}
