package calendar_test

import (
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/tests/support/property"
)

func mustWindow(t interface{ Fatalf(string, ...any) }, text string) calendar.Window {
	w, err := calendar.ParseWindow(text)
	if err != nil {
		t.Fatalf("ParseWindow(%q): %v", text, err)
	}
	return w
}

func mustTime(t interface{ Fatalf(string, ...any) }, text string) metric.Timestamp {
	ts, err := metric.ParseTimestamp("time", text)
	if err != nil {
		t.Fatalf("ParseTimestamp(%q): %v", text, err)
	}
	return ts
}

func TestParseWindow(t *testing.T) {
	for text, want := range map[string]time.Duration{
		"1ms": time.Millisecond, "30s": 30 * time.Second, "5m": 5 * time.Minute, "1h": time.Hour,
		"1d": 24 * time.Hour, "1w": 7 * 24 * time.Hour, "90m": 90 * time.Minute, "36525d": 36525 * 24 * time.Hour,
	} {
		w, err := calendar.ParseWindow(text)
		if err != nil || w.Width() != want.Microseconds() || w.String() != text || w.IsZero() {
			t.Errorf("ParseWindow(%q)=%d µs %q, %v, want %v", text, w.Width(), w, err, want)
		}
		same, err := calendar.WindowOf(w.Width())
		if err != nil || same.Width() != w.Width() {
			t.Errorf("WindowOf(%d)=%d, %v", w.Width(), same.Width(), err)
		}
	}
	for _, text := range []string{
		"", "h", "1", "0s", "-5m", "+5m", "1.5h", "1h30m", "1y", "1 h", "1H", "36526d", "5218w", "9223372036854775807s",
		"99999999999999999999s", "ms", "1µs",
	} {
		if w, err := calendar.ParseWindow(text); fault.KindOf(err) != fault.Invalid {
			t.Errorf("ParseWindow(%q)=%v, %v, want Invalid", text, w, err)
		}
	}
	for _, width := range []int64{-1, 36525*86400*1_000_000 + 1, 1<<63 - 1} {
		if _, err := calendar.WindowOf(width); fault.KindOf(err) != fault.Invalid {
			t.Errorf("WindowOf(%d): %v, want Invalid", width, err)
		}
	}
}

func TestWindowStart(t *testing.T) {
	for _, c := range []struct{ window, at, start, end string }{
		{"1w", "2024-08-01T12:00:00Z", "2024-07-29T00:00:00Z", "2024-08-05T00:00:00Z"}, // A Thursday, its Monday.
		{"1w", "2024-07-29T00:00:00Z", "2024-07-29T00:00:00Z", "2024-08-05T00:00:00Z"},
		{"1w", "2024-07-28T23:59:59.999999Z", "2024-07-22T00:00:00Z", "2024-07-29T00:00:00Z"},
		{"1w", "1970-01-01T00:00:00Z", "1969-12-29T00:00:00Z", "1970-01-05T00:00:00Z"},
		{"1w", "1903-03-03T03:03:03Z", "1903-03-02T00:00:00Z", "1903-03-09T00:00:00Z"},
		{"1d", "1969-12-31T23:59:59.999999Z", "1969-12-31T00:00:00Z", "1970-01-01T00:00:00Z"},
		{"1h", "1969-12-31T23:00:00Z", "1969-12-31T23:00:00Z", "1970-01-01T00:00:00Z"},
		{"1h", "2024-08-01T12:59:59.999999Z", "2024-08-01T12:00:00Z", "2024-08-01T13:00:00Z"},
		{"5m", "2024-08-01T12:04:59Z", "2024-08-01T12:00:00Z", "2024-08-01T12:05:00Z"},
		{"30s", "1900-01-01T00:00:29Z", "1900-01-01T00:00:00Z", "1900-01-01T00:00:30Z"},
	} {
		w := mustWindow(t, c.window)
		start := w.Start(mustTime(t, c.at))
		if start.String() != c.start || w.End(start).String() != c.end {
			t.Errorf("%s window of %s is [%s, %s), want [%s, %s)", c.window, c.at, start, w.End(start), c.start, c.end)
		}
	}
	if start := (calendar.Window{}).Start(5); start != 0 {
		t.Errorf("start without windows is %d, want 0", start)
	}
}

func TestWindowsTileTime(t *testing.T) {
	property.Check(t, func(r *rapid.T) {
		w, err := calendar.WindowOf(rapid.Int64Range(1, 36525*86400*1_000_000).Draw(r, "width"))
		if err != nil {
			r.Fatalf("WindowOf: %v", err)
		}
		at := metric.Timestamp(rapid.Int64Range(int64(metric.TimestampMin), int64(metric.TimestampMax)).Draw(r, "at"))
		start := w.Start(at)
		if start > at || at >= w.End(start) || w.Start(start) != start || w.Start(w.End(start)) != w.End(start) {
			r.Fatalf("window of %d is [%d, %d)", at, start, w.End(start))
		}
		if off := (int64(start) - w.Origin()) % w.Width(); off != 0 {
			r.Fatalf("window starts %d off the origin's grid", off)
		}
	})
}

// zoneOf returns the zone of a name.
func zoneOf(t interface{ Fatalf(string, ...any) }, name string) calendar.Zone {
	location, err := time.LoadLocation(name)
	if err != nil {
		t.Fatalf("LoadLocation: %v", err)
	}
	return calendar.NewZone(location)
}

func TestCalendarWindows(t *testing.T) {
	for _, c := range []struct{ zone, window, at, start, end string }{
		{"Europe/Rome", "1d", "2025-10-26T12:00:00Z", "2025-10-25T22:00:00Z", "2025-10-26T23:00:00Z"}, // 25 hours
		{"Europe/Rome", "1d", "2025-03-30T21:59:59Z", "2025-03-29T23:00:00Z", "2025-03-30T22:00:00Z"}, // 23 hours
		{"Europe/Rome", "1w", "2025-10-26T22:30:00Z", "2025-10-19T22:00:00Z", "2025-10-26T23:00:00Z"}, // from Monday
		{"Europe/Rome", "1mo", "2025-10-31T23:00:00Z", "2025-10-31T23:00:00Z", "2025-11-30T23:00:00Z"},
		{"Europe/Rome", "3mo", "2025-06-01T00:00:00Z", "2025-03-31T22:00:00Z", "2025-06-30T22:00:00Z"},
		{"Europe/Rome", "1y", "2025-12-31T23:00:00Z", "2025-12-31T23:00:00Z", "2026-12-31T23:00:00Z"},
		{"Europe/Rome", "6h", "2025-10-26T00:30:00Z", "2025-10-25T22:00:00Z", "2025-10-26T05:00:00Z"},
		{"Europe/Rome", "1h", "2025-10-26T01:30:00Z", "2025-10-26T01:00:00Z", "2025-10-26T02:00:00Z"},
		{"UTC", "1mo", "2024-02-29T23:59:59Z", "2024-02-01T00:00:00Z", "2024-03-01T00:00:00Z"},
		{"UTC", "1y", "1969-12-31T23:59:59Z", "1969-01-01T00:00:00Z", "1970-01-01T00:00:00Z"},
		{"Africa/Cairo", "1d", "2024-04-26T12:00:00Z", "2024-04-25T22:00:00Z", "2024-04-26T21:00:00Z"}, // no midnight
		// two midnights
		{"America/Havana", "1d", "2024-11-03T04:30:00Z", "2024-11-03T04:00:00Z", "2024-11-04T05:00:00Z"},
		// a day was skipped
		{"Pacific/Apia", "1d", "2011-12-30T10:00:00Z", "2011-12-30T10:00:00Z", "2011-12-31T10:00:00Z"},
		{"Asia/Kolkata", "1d", "2024-08-01T12:00:00Z", "2024-07-31T18:30:00Z", "2024-08-01T18:30:00Z"},
	} {
		w, err := calendar.ParseWindowIn(c.window, zoneOf(t, c.zone))
		if err != nil {
			t.Fatal(err)
		}
		start := w.Start(mustTime(t, c.at))
		if start.String() != c.start || w.End(start).String() != c.end {
			t.Errorf("%s window of %s in %s is [%s, %s), want [%s, %s)", c.window, c.at, c.zone, start, w.End(start),
				c.start, c.end)
		}
	}
	for _, text := range []string{"0mo", "1201mo", "101y", "1month", "-1y", "y", "1x"} {
		if w, err := calendar.ParseWindowIn(text, calendar.Zone{}); fault.KindOf(err) != fault.Invalid {
			t.Errorf("ParseWindowIn(%q)=%v, %v, want Invalid", text, w, err)
		}
	}
}

// TestCalendarWindowsTileTime draws instants, most of them near clock changes.
func TestCalendarWindowsTileTime(t *testing.T) {
	var zones []calendar.Zone
	for _, name := range []string{
		"Europe/Rome", "America/Havana", "Africa/Cairo", "Pacific/Apia", "Australia/Lord_Howe", "Africa/Casablanca",
		"America/Scoresbysund",
	} {
		zones = append(zones, zoneOf(t, name))
	}
	property.Check(t, func(r *rapid.T) {
		zone := rapid.SampledFrom(zones).Draw(r, "zone")
		w, err := calendar.ParseWindowIn(rapid.SampledFrom([]string{"2h", "6h", "1d", "3d", "1w", "1mo", "5mo", "1y"}).
			Draw(r, "window"), zone)
		if err != nil {
			r.Fatalf("ParseWindowIn: %v", err)
		}
		w, err = w.WithOffset(calendar.WindowOffset{Micros: rapid.Int64Range(-2975, 2975).Draw(r, "offset") * 900e6})
		if err != nil {
			r.Fatalf("WithOffset: %v", err)
		}
		_, _, shifts, _ := w.Calendar()
		at := metric.Timestamp(rapid.SampledFrom(shifts).Draw(r, "shift").At +
			rapid.Int64Range(-2*86400, 2*86400).Draw(r, "off")*1_000_000)
		start := w.Start(at)
		end := w.End(start)
		if start > at || at >= end || w.Start(start) != start || w.Start(end) != end || w.Start(end-1) != start {
			r.Fatalf("the window of %s is [%s, %s)", at, start, end)
		}
	})
}
