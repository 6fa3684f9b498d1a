package samplefile_test

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/raftmetrics/raftmetrics/tests/support/property"
)

// TestTimesRoundTrip writes a time column in one of many formats. It must be read back, or rejected if its days could
// be months.
func TestTimesRoundTrip(t *testing.T) {
	o := options(t)
	property.Check(t, func(r *rapid.T) {
		date := rapid.SampledFrom([]string{
			"2006-01-02", "2006/01/02", "20060102T", "02.01.2006", "2.1.2006", "02.01.06", "02/01/2006", "1/2/2006",
			"01-02-2006", "02-01-06", "2 Jan 2006", "January 2, 2006", "02-Jan-06", "Mon, 02 Jan 2006",
			"02/Jan/2006:", "[02/Jan/2006:",
		}).Draw(r, "date")
		clock := rapid.SampledFrom([]string{
			"15:04", "15:04:05", "15:04:05.000", "03:04 PM", "3:04:05 pm", "15:04:05 -0700", "15:04 Z07:00",
		}).Draw(r, "clock")
		layout, zone := date+" "+clock, time.FixedZone("", 3600*rapid.IntRange(-11, 12).Draw(r, "offset"))
		switch date {
		case "20060102T":
			layout = "20060102T150405"
		case "02/Jan/2006:":
			layout = date + clock
		case "[02/Jan/2006:":
			layout = date + clock + "]"
		}
		if !strings.Contains(layout, "07") {
			zone = time.UTC
		}
		// whether the first two numbers of all dates could be swapped, and it matters
		file, want, alike := "time;value\n", []string{}, true
		swapped := false
		for i, at := range rapid.SliceOfN(rapid.Int64Range(946684800, 2e9), 1, 9).Draw(r, "times") {
			moment := time.Unix(at, 0).In(zone)
			text := moment.Format(layout)
			file += text + ";" + strconv.Itoa(i) + "\n" //nolint:perfsprint // short strings
			read, err := time.ParseInLocation(layout, text, zone)
			if err != nil {
				r.Fatal(err)
			}
			want = append(want, strings.TrimSuffix(strings.TrimSuffix(read.UTC().Format(time.RFC3339), "Z"),
				":00")+" m "+strconv.Itoa(i))
			alike = alike && moment.Day() <= 12
			swapped = swapped || moment.Day() != int(moment.Month())
		}
		got, _ := read(file, o)
		doubt := strings.ContainsAny(date, "/-") && !strings.Contains(date, "Jan") && !strings.HasPrefix(date, "2006")
		if doubt && strings.Contains(got, "whichever is meant") &&
			(alike && swapped || strings.HasSuffix(date, "-06")) {
			return
		}
		if got != strings.Join(want, "\n") {
			r.Fatalf("%s\n%s\n got %s\nwant %s", layout, file, got, strings.Join(want, "\n"))
		}
	})
}

// TestNumbersRoundTrip writes a numeric column in the formats of many locales. It must be read back, or rejected if a
// mark could separate either decimals or thousands.
func TestNumbersRoundTrip(t *testing.T) {
	o := options(t)
	property.Check(t, func(r *rapid.T) {
		marks := rapid.SampledFrom([]string{".,", ",.", ". ", ", ", ",\u00a0", ",\u202f", ".'", "."}).Draw(r, "marks")
		digits, unit := rapid.IntRange(0, 4).Draw(r, "digits"), rapid.SampledFrom([]string{"", "%", " kWh", " °C"}).
			Draw(r, "unit")
		file, want, doubt := "time;value\n", []string{}, true
		for i, value := range rapid.SliceOfN(rapid.Float64Range(-1e7, 1e7), 1, 9).Draw(r, "values") {
			value /= []float64{1, 1e3, 1e6}[rapid.IntRange(0, 2).Draw(r, "size")]
			plain := strconv.FormatFloat(value, 'f', digits, 64)
			whole, fraction, _ := strings.Cut(plain, ".")
			for at := len(whole) - 3; at > 0 && whole[at-1] != '-'; at -= 3 {
				whole = whole[:at] + marks[1:] + whole[at:]
			}
			text := whole
			if digits > 0 {
				text += marks[:1] + fraction
			}
			// Without such a cell the whole column is ambiguous.
			doubt = doubt && strings.Count(text, ".")+strings.Count(text, ",") <= 1
			file += fmt.Sprintf("2025-11-27 10:%02d;%s%s\n", i, text, unit) //nolint:perfsprint // short strings
			exact, err := strconv.ParseFloat(plain, 64)
			if err != nil {
				r.Fatal(err)
			}
			want = append(want, fmt.Sprintf("2025-11-27T10:%02d m %s", i, strconv.FormatFloat(exact, 'g', -1, 64)))
		}
		got, _ := read(file, o)
		if doubt && strings.Contains(got, "whichever is meant") {
			return
		}
		if thousands := doubt && marks == ",." && digits == 0; got != strings.Join(want, "\n") && !thousands {
			r.Fatalf("%s\n got %s\nwant %s", file, got, strings.Join(want, "\n"))
		}
	})
}

// TestGrowingTables reads part of a table, and then all of it with the tags that the part has stored. Either the part's
// samples are unchanged, or the table is rejected.
func TestGrowingTables(t *testing.T) {
	plain := options(t)
	property.Check(t, func(r *rapid.T) {
		o := plain
		o.Metric = rapid.SampledFrom([]string{"", "m"}).Draw(r, "metric")
		names := rapid.SliceOfNDistinct(rapid.SampledFrom([]string{
			"cpu", "mem", "place", "meter", "cpu_id", "entry_id", "No", "Index", "host", "value", "UV Index",
		}), 1, 5, rapid.ID).Draw(r, "names")
		if rapid.Bool().Draw(r, "said") {
			o.Values = names[len(names)-1:]
		}
		keys, most := rapid.IntRange(1, 3).Draw(r, "keys"), rapid.IntRange(1, 50).Draw(r, "most")
		empty, fractions := rapid.IntRange(0, 20).Draw(r, "empty"), rapid.IntRange(0, 20).Draw(r, "fractions")
		lines := []string{"time," + strings.Join(names, ",")}
		for i := range rapid.IntRange(2, 40).Draw(r, "rows") {
			line := time.Date(2025, 11, 27, 10, i/keys, 0, 0, time.UTC).Format(time.DateTime)
			for j, name := range names {
				cell := strconv.Itoa(rapid.IntRange(0, most).Draw(r, "cell"))
				switch {
				case name == "place" || name == "meter":
					cell = strconv.Itoa(1 + i%keys)
				case name == "entry_id" || name == "No":
					cell = strconv.Itoa(i)
				case name == "host":
					cell = "h" + cell
				case j == 0 && i < empty:
					cell = ""
				case i > fractions:
					cell += ".5"
				}
				line += "," + cell //nolint:perfsprint // short strings
			}
			lines = append(lines, line)
		}
		part, _ := read(strings.Join(lines[:rapid.IntRange(2, len(lines)).Draw(r, "part")], "\n"), o)
		if !strings.HasPrefix(part, "2025") {
			return // rejected, or without samples
		}
		tags := map[string][]string{}
		for line := range strings.Lines(part) {
			series := line[strings.IndexByte(line, ' ')+1 : strings.LastIndexByte(line, ' ')]
			name, labels, _ := strings.Cut(strings.TrimSuffix(series, "}"), "{")
			tags[name] = append(tags[name], "")
			for label := range strings.SplitSeq(labels, ",") {
				key, _, _ := strings.Cut(label, "=")
				tags[name] = append(tags[name], key)
			}
		}
		o.TagsOf = func(name string) ([]string, bool) { return tags[name], tags[name] != nil }
		whole, _ := read(strings.Join(lines, "\n"), o)
		if !strings.HasPrefix(whole, "2025") {
			return
		}
		have := map[string]int{}
		for line := range strings.SplitSeq(whole, "\n") {
			have[line]++
		}
		for line := range strings.SplitSeq(part, "\n") {
			have[line]--
			if have[line] < 0 {
				r.Fatalf("%s\nstored %s\nbut all has\n%s", strings.Join(lines, "\n"), line, whole)
			}
		}
	})
}

// TestDamagedFilesAreRead removes and duplicates parts of files. Every result must be read or rejected.
func TestDamagedFilesAreRead(t *testing.T) {
	o := options(t)
	files := []string{
		"TOA5,CR1000,1\nTIMESTAMP,RECORD,BattV,Temp\nTS,RN,Volts,Deg C\n,,Min,Avg\n2025-11-27 10:30:00,7,12.5,20.5\n" +
			"2025-11-27 10:31:00,8,12.5,20.6\n",
		"Datum;Uhrzeit;kWh;EAN\r\n27.11.2025;10:30-10:45;1.075,5;=\"0541\"\r\n27.11.2025;10:45-11:00;-;\"a\n" +
			"\"\"b\"\r\nSumme;;76,5;\r\n",
		"#group,false,false,true\n#datatype,string,long,dateTime:RFC3339,double,string\n" +
			",result,table,_time,_value,_field\n,,0,2025-11-27T10:30:00Z,75.5,a\n\n",
		`[{"time":"2025-11-27T10:30:00Z","a":{"b":[1,{}],"c":1.5}},` + "\n" +
			`{"metric":{"__name__":"up"},"values":[[1764239400,"1"]],"timestamps":[1764239400000]}]`,
		"up{a=\"b\"} 1 1764239400000 # {x=\"y\"} 1\nweather,city=Bern temp=3.5,sky=\"cloudy\" 1764239400000000000\n",
	}
	property.Check(t, func(r *rapid.T) {
		file := rapid.SampledFrom(files).Draw(r, "file") + rapid.SampledFrom(files).Draw(r, "another")
		for range rapid.IntRange(1, 8).Draw(r, "damages") {
			from := rapid.IntRange(0, len(file)).Draw(r, "from")
			to := rapid.IntRange(from, min(len(file), from+30)).Draw(r, "to")
			file = file[:from] + rapid.SampledFrom([]string{
				"", "", "\n", ",", ";", "\"", "1", file[from:to] + file[from:to],
			}).Draw(r, "instead") + file[to:]
		}
		read(file, o)
	})
}
