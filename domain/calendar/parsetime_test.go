package calendar_test

import (
	"math"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/tests/support/property"
)

var momentNow = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)

func TestParseTime(t *testing.T) {
	ends := func(text, from, to string) {
		t.Helper()
		for i, want := range []string{from, to} {
			at, err := calendar.ParseTime("from", text, momentNow, i == 1)
			if err != nil || at.String() != want {
				t.Errorf("%q: %s %v, want %s", text, at, err, want)
			}
		}
	}
	f := func(text, want string) {
		t.Helper()
		ends(text, want, want)
	}
	const at = "2025-11-27T10:30:00Z"
	for _, same := range []string{
		at, "2025-11-27T10:30Z", "2025-11-27T10:30:00", "2025-11-27 10:30:00", "2025-11-27 10:30",
		" 2025-11-27  10:30 ",
		"2025-11-27t10:30:00z", "2025-11-27 10:30:00 UTC", "2025-11-27 11:30:00 +0100", "2025-11-27 11:30:00+01",
		"2025-11-27T05:00-05:30",
		"20251127T103000Z", "20251127T1030", "2025-11-27T10:30:00.000000999Z", "2025-11-27 10:30:00,0",
		"1764239400", "1764239400.0", "1764239400000", "1764239400000000", "1764239400000000999",
	} {
		f(same, at)
	}
	f("2024-08-01T12:00:00.5+02:00", "2024-08-01T10:00:00.5Z")
	f("2024-08-01 12:00:00.123456789", "2024-08-01T12:00:00.123456Z")
	f("1764239400.25", "2025-11-27T10:30:00.25Z")
	f("1764239400250.5", "2025-11-27T10:30:00.2505Z")
	f("315532800", "1980-01-01T00:00:00Z")
	f("315532800000", "1980-01-01T00:00:00Z")
	f("0", "1970-01-01T00:00:00Z")
	f("now", "2026-03-01T12:00:00Z")
	f("-1h", "2026-03-01T11:00:00Z")
	f("now-1d", "2026-02-28T12:00:00Z")

	ends("2024-02-29", "2024-02-29T00:00:00Z", "2024-02-29T23:59:59.999999Z")
	ends("20251127", "2025-11-27T00:00:00Z", "2025-11-27T23:59:59.999999Z")
	ends("2024-02", "2024-02-01T00:00:00Z", "2024-02-29T23:59:59.999999Z")
	ends("2025", "2025-01-01T00:00:00Z", "2025-12-31T23:59:59.999999Z")
	ends("9999", "9999-01-01T00:00:00Z", "9999-12-31T23:59:59.999999Z")
}

// TestParseTimeRejectsInvalidInput checks that invalid strings are rejected with their possible interpretations.
func TestParseTimeRejectsInvalidInput(t *testing.T) {
	f := func(text, expected string) {
		t.Helper()
		at, err := calendar.ParseTime("from", text, momentNow, false)
		if err == nil || !strings.Contains(err.Error(), "from: is "+strconv.Quote(text)+"; expected "+expected) {
			t.Errorf("%q: %s %v, want that %s was expected", text, at, err, expected)
		}
	}
	for _, text := range []string{
		"", "-", "now-", "nowish", "1h", "--1h", "-1y", "-1h30m", "2024-02-30", "2024-8", "1e9", "-5", "1.2.3", "NaN",
		"yesterday", ".5", "+1",
		"2025-1127T10:30", "2025-11-27T24:00Z", "2025-11-27T10", "2025-11-27 10:30 PM", "2025-11-27 10:30 CET",
		"99999999999999999999",
	} {
		f(text, "a time such as 2025-11-27T10:30:00Z")
	}
	f("202511", "2025-11 or 1970-01-03T08:15:11Z, whichever is meant")
	f("45988.4375", "1970-01-01T12:46:28.4375Z, if that is meant")
	f("100000000", "1973-03-03T09:46:40Z, if that is meant")
	f("280000000000", "1978-11-15T17:46:40Z, if that is meant")
	f("202511271030", "2025-11-27T10:30:00Z or 8387-04-30T10:50:30Z, whichever is meant")
	f("20251127103000", "2025-11-27T10:30:00Z or 2611-09-26T01:05:03Z, whichever is meant")
	f("01/02/2025", "2025-02-01 or 2025-01-02, whichever is meant")
	f("27.11.2025 10:30", "2025-11-27 10:30, if that is meant")
	f("2025/11/27", "2025-11-27, if that is meant")
	f("2024-8-1", "2024-08-01, if that is meant")
}

// TestParseTimeRoundTrip formats a time in many ways and parses it back.
func TestParseTimeRoundTrip(t *testing.T) {
	property.Check(t, func(r *rapid.T) {
		const most = 253402300799_999999
		at := metric.Timestamp(rapid.Int64Range(315532800_000000, most).Draw(r, "at"))
		next := metric.Timestamp(rapid.Int64Range(int64(at), most).Draw(r, "next"))
		forms := map[string]struct {
			write func(metric.Timestamp) string
			unit  metric.Timestamp
		}{
			"ISO 8601": {metric.Timestamp.String, 1},
			"space":    {func(t metric.Timestamp) string { return t.Time().Format("2006-01-02 15:04:05.999999") }, 1},
			"offset": {func(t metric.Timestamp) string {
				return t.Time().Format("20060102T150405.999999999 -0700")
			}, 1},
			"minutes": {func(t metric.Timestamp) string { return t.Time().Format("2006-01-02T15:04") }, 60_000_000},
			"day":     {func(t metric.Timestamp) string { return t.Time().Format("20060102") }, 86400_000000},
			"s":       {func(t metric.Timestamp) string { return strconv.FormatInt(int64(t)/1e6, 10) }, 1e6},
			"s.fraction": {func(t metric.Timestamp) string {
				return strconv.FormatInt(int64(t)/1e6, 10) + t.Time().Format(".000000")
			}, 1},
			"ms": {func(t metric.Timestamp) string { return strconv.FormatInt(int64(t)/1e3, 10) }, 1e3},
			"µs": {func(t metric.Timestamp) string { return strconv.FormatInt(int64(t), 10) }, 1},
		}
		if at < math.MaxInt64/1000 && next < math.MaxInt64/1000 {
			forms["ns"] = struct {
				write func(metric.Timestamp) string
				unit  metric.Timestamp
			}{func(t metric.Timestamp) string { return strconv.FormatInt(int64(t)*1000+999, 10) }, 1}
		}
		for name, form := range forms {
			got, err := calendar.ParseTime("from", form.write(at), momentNow, false)
			if couldBeDate(form.write(at)) {
				if err == nil {
					r.Fatalf("%s %s is %s, want it rejected", name, form.write(at), got)
				}
				continue
			}
			if want := at - at%form.unit; err != nil || got != want {
				r.Fatalf("%s %s is %s %v, want %s", name, form.write(at), got, err, want)
			}
			if later, err := calendar.ParseTime("to", form.write(next), momentNow, true); err == nil && later < got {
				r.Fatalf("%s %s is %s, before %s, which is %s", name, form.write(next), later, form.write(at), got)
			}
		}
	})
}

// couldBeDate reports whether an epoch of the far future looks like a date and a time without separators.
func couldBeDate(text string) bool {
	return regexp.MustCompile(`^(19|20|21)\d\d(0[1-9]|1[0-2])([0-2]\d|3[01])([01]\d|2[0-3])[0-5]\d([0-5]\d)?$`).
		MatchString(text)
}

// TestEpochSecondsCompatibility checks that Unix seconds parse as they did before other units were accepted.
func TestEpochSecondsCompatibility(t *testing.T) {
	property.Check(t, func(r *rapid.T) {
		text := strconv.FormatFloat(rapid.Float64Range(315532800, 4e9).Draw(r, "seconds"), 'f',
			rapid.IntRange(0, 6).Draw(r, "digits"), 64)
		seconds, err := strconv.ParseFloat(text, 64)
		if err != nil {
			r.Fatal(err)
		}
		got, err := calendar.ParseTime("from", text, momentNow, false)
		if want := metric.Timestamp(math.Round(seconds * 1e6)); err != nil || got != want {
			r.Fatalf("%s is %s %v, want %s", text, got, err, want)
		}
	})
}

// FuzzParseTime checks that any string yields a time or an error whose suggestions parse, and that its last instant is
// not before its first.
func FuzzParseTime(f *testing.F) {
	for _, seed := range []string{
		"2025-11-27T10:30:00Z", "2025-11-27 10:30 +01", "2025", "20251127", "202511", "1764239400.5", "now-1h",
		"1/2/2025 10:30", "20251127103000", "000001", "\xff",
	} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		from, err := calendar.ParseTime("from", text, momentNow, false)
		to, errTo := calendar.ParseTime("from", text, momentNow, true)
		if (err == nil) != (errTo == nil) || from > to {
			t.Fatalf("%q is from %s %v to %s %v", text, from, err, to, errTo)
		}
		if err == nil {
			return
		}
		_, expected, _ := strings.Cut(err.Error(), "; expected ")
		candidates, several := strings.CutSuffix(expected, ", whichever is meant")
		candidates, one := strings.CutSuffix(candidates, ", if that is meant")
		if !several && !one {
			return
		}
		for one := range strings.SplitSeq(candidates, " or ") {
			if _, err := calendar.ParseTime("from", one, momentNow, false); err != nil {
				t.Fatalf("%q could be %q, which is rejected: %v", text, one, err)
			}
		}
	})
}

func BenchmarkParseTime(b *testing.B) {
	for _, text := range []string{"2025-11-27T10:30:00Z", "2025-11-27 10:30:00", "1764239400", "2025-11-27"} {
		b.Run(text, func(b *testing.B) {
			for b.Loop() {
				if _, err := calendar.ParseTime("from", text, momentNow, false); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
