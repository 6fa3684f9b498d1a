package calendar_test

import (
	"testing"

	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

func shifted(w calendar.Window, offset string) (calendar.Window, error) {
	o, err := calendar.ParseWindowOffset(offset)
	if err != nil {
		return w, err
	}
	return w.WithOffset(o)
}

func TestShiftedWindows(t *testing.T) {
	// f takes the starts of consecutive windows.
	f := func(zone, window, offset string, starts ...string) {
		t.Helper()
		w, err := calendar.ParseWindowIn(window, zoneOf(t, zone))
		if err == nil {
			w, err = shifted(w, offset)
		}
		if err != nil {
			t.Fatal(err)
		}
		for i := range len(starts) - 1 {
			start, _ := calendar.ParseZonedTime(starts[i])
			end, _ := calendar.ParseZonedTime(starts[i+1])
			if w.Start(start) != start || w.Start(end-1) != start || w.End(start) != end {
				t.Errorf("%s + %s in %s: [%s, %s), want [%s, %s)", window, offset, zone, w.Start(end-1), w.End(start),
					start, end)
			}
		}
	}
	const rome = "Europe/Rome"
	f("UTC", "1d", "0", "2025-01-01T00:00Z", "2025-01-02T00:00Z")
	f("UTC", "8h", "22h30m", "1969-12-31T22:30Z", "1970-01-01T06:30Z")
	f("UTC", "1w", "-1d", "2025-11-23T00:00Z", "2025-11-30T00:00Z")
	f("UTC", "1s", "250ms", "2025-11-23T00:00:00.25Z", "2025-11-23T00:00:01.25Z")
	f("Asia/Kolkata", "1h", "30m", "2025-11-23T00:00+05:30", "2025-11-23T01:00+05:30")

	// Clocks skip 02:00 to 03:00 on March 30, and repeat that hour on October 26.
	f(rome, "1d", "6h", "2025-03-29T06:00+01", "2025-03-30T06:00+02", "2025-03-31T06:00+02")
	f(rome, "8h", "-2h", "2025-10-25T22:00+02", "2025-10-26T06:00+01", "2025-10-26T14:00+01")
	f(rome, "1d", "2h30m", "2025-03-29T02:30+01", "2025-03-30T03:00+02", "2025-03-31T02:30+02")
	f(rome, "1d", "2h30m", "2025-10-25T02:30+02", "2025-10-26T02:30+02", "2025-10-27T02:30+01")

	f(rome, "1mo", "14d", "2025-02-15T00:00+01", "2025-03-15T00:00+01", "2025-04-15T00:00+02")
	f("UTC", "1mo", "29d", "2025-01-30T00:00Z", "2025-02-28T00:00Z", "2025-03-30T00:00Z")
	f("UTC", "1mo", "30d6h", "2024-01-31T06:00Z", "2024-02-29T06:00Z", "2024-03-31T06:00Z", "2024-04-30T06:00Z")
	f("UTC", "1mo", "-2h", "2024-12-31T22:00Z", "2025-01-31T22:00Z", "2025-02-28T22:00Z")
	f("UTC", "1mo", "-30d", "2025-01-02T00:00Z", "2025-01-30T00:00Z", "2025-03-02T00:00Z")
	f("UTC", "3mo", "-2mo", "2024-11-01T00:00Z", "2025-02-01T00:00Z")
	f("UTC", "1y", "3mo5d", "2023-04-06T00:00Z", "2024-04-06T00:00Z", "2025-04-06T00:00Z")
}

func TestInvalidOffsets(t *testing.T) {
	for window, offsets := range map[string][]string{
		"":    {"6h", "0"},
		"1d":  {"", "-", "6", "1.5h", "06:00", "6h1d", "1d-6h", "1mo", "36526d", "99999999999999999999w"},
		"1mo": {"31d", "-31d", "30d24h", "1201mo", "-99999999999999999999mo"},
	} {
		w, _ := calendar.ParseWindowIn(window, calendar.Zone{})
		for _, offset := range offsets {
			if _, err := shifted(w, offset); fault.KindOf(err) != fault.Invalid {
				t.Errorf("%q + %q: %v, want Invalid", window, offset, err)
			}
		}
	}
}
