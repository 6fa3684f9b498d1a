package samplefile_test

import (
	"fmt"
	"io"
	"strconv"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/raftmetrics/raftmetrics/adapters/format/samplefile"
	"github.com/raftmetrics/raftmetrics/tests/support/property"
)

// TestDurationsRoundTrip writes durations in mixed spellings, which must be read back as seconds.
func TestDurationsRoundTrip(t *testing.T) {
	o := options(t)
	o.Durations = []string{"Time"}
	property.Check(t, func(r *rapid.T) {
		rows, want := []string{"Date;Time;host"}, []string{}
		for range rapid.IntRange(1, 9).Draw(r, "rows") {
			hours, minutes := rapid.IntRange(0, 999).Draw(r, "hours"), rapid.IntRange(0, 59).Draw(r, "minutes")
			seconds, millis := rapid.IntRange(0, 59).Draw(r, "seconds"), rapid.IntRange(0, 999).Draw(r, "millis")
			whole := 3600*hours + 60*minutes + seconds
			exact := fmt.Sprintf("%d.%03d", whole, millis)
			spelling := rapid.SampledFrom([][2]string{
				{fmt.Sprintf("%02d:%02d:%02d", hours, minutes, seconds), strconv.Itoa(whole)},
				{fmt.Sprintf("%d:%02d:%02d,%03d", hours, minutes, seconds, millis), exact},
				{fmt.Sprintf("%d:%02d.%03d", whole/60, seconds, millis), exact},
				{fmt.Sprintf("%dh %d min %dsec", hours, minutes, seconds), strconv.Itoa(whole)},
				{(time.Duration(1000*whole+millis) * time.Millisecond).String(), exact},
				{time.Duration(1000*whole + millis).String(), exact + "e-6"},
			}).Draw(r, "spelling")
			value, err := strconv.ParseFloat(spelling[1], 64)
			if err != nil {
				r.Fatal(err)
			}
			if value > 0 && rapid.Bool().Draw(r, "negative") {
				spelling[0] = "-" + spelling[0]
				value = -value
			}
			rows = append(rows, "2025-03-01;"+spelling[0]+";a")
			want = append(want, `2025-03-01T00:00 m{host="a"} `+strconv.FormatFloat(value, 'g', -1, 64))
		}
		if got, _ := read(strings.Join(rows, "\n"), o); got != strings.Join(want, "\n") {
			r.Fatalf("%q\n got %s\nwant %s", rows, got, strings.Join(want, "\n"))
		}
	})
}

func TestDurationsAsValues(t *testing.T) {
	var o samplefile.Options
	f := func(content string, want ...string) {
		t.Helper()
		expectReadings(t, content, o, want...)
	}
	const tracked = "Project,Start date,Start time,End time,Duration|a,2025-03-01,09:00:00,10:15:00,01:15:00|" +
		"a,2025-03-02,09:00:00,10:00:00,25:00:00"
	const seconds = `01T09:00 Duration{Project="a"} 4500|02T09:00 Duration{Project="a"} 90000`
	f(tracked, seconds)
	f("date,took|2025-03-01,9.6ms|2025-03-02,789µs", "01T00:00 took 0.0096|02T00:00 took 0.000789")
	f("date,took,n|2025-03-01,9.6ms,1.5|2025-03-02,2s,2.5",
		"01T00:00 n 1.5|01T00:00 took 0.0096|02T00:00 n 2.5|02T00:00 took 2", "01T00:00 n 1.5|02T00:00 n 2.5")

	// Numbers with one unit keep it, and a series of text may look like durations.
	f("date,took|2025-03-01,9.6ms|2025-03-02,timeout|2025-03-03,12ms", "at once: 01T00:00 took 9.6|03T00:00 took 12")
	f("entity_id,state,last_changed|timer,0:05:00,2025-03-01 10:00|power,7,2025-03-01 10:00",
		`at once: 01T10:00 state{entity_id="power"} 7`)

	o.Values = []string{"Duration"}
	f(tracked, seconds)
	f("date,host,Duration|2025-03-01,a,5s|2025-03-02,b,1m30s",
		`01T00:00 Duration{host="a"} 5|02T00:00 Duration{host="b"} 90`)

	o.Durations = []string{"duration"}
	f(tracked, "at once: "+seconds)
	f("date,Duration|2025-03-01,0|2025-03-02,N/A|Total,1:00:00", "at once: 01T00:00 Duration 0")
	for _, cell := range []string{"1:30", "90", "1 5s", "1,234 ms", "1:75:00", "9999999h"} {
		f(
			"date;Duration|2025-03-01;1s|2025-03-02;"+cell,
			"at once: line 3: Duration: is \""+cell+"\"; expected a duration",
		)
	}
	o.SkipText = true
	f(tracked+"|no answer", "at once: "+seconds)
}

func TestSkippedDurationsAreOffered(t *testing.T) {
	f := func(name, cell, want string) {
		t.Helper()
		content := "time," + name + ",v\n2025-03-01 10:00," + cell + ",1.5\n"
		file, err := samplefile.Open(func() (io.ReadCloser, error) {
			return io.NopCloser(strings.NewReader(content)), nil
		}, samplefile.Options{})
		if err != nil {
			t.Fatal(err)
		}
		got := ""
		for _, c := range file.Extensions().Metrics {
			o, err := samplefile.Options{}.Apply(c, time.LoadLocation)
			if err != nil {
				t.Fatal(err)
			}
			got, _ = read(content, o)
		}
		if _, got, _ = strings.Cut(got, "v 1.5\n2025-03-01T10:00 "); got != want {
			t.Errorf("%s, %s: got %q, want %q", name, cell, got, want)
		}
	}
	f("Duration", "01:15:00", "Duration 4500")
	f("Moving", "00:45:00", "Moving 2700")
	f("Sunrise", "06:15:00", "")
	f("Pace", "5:30", "")
}
