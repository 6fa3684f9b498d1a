package calendar_test

import (
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/calendar"
)

func TestPeriods(t *testing.T) {
	const day = 24 * time.Hour
	f := func(text, zone string, offset, longest time.Duration, name string) {
		t.Helper()
		p, err := calendar.ParsePeriod(text, zoneOf(t, zone), calendar.WindowOffset{Micros: offset.Microseconds()})
		if err != nil {
			t.Fatal(err)
		}
		at, _ := calendar.ParseZonedTime("2025-10-31T23:30:00Z")
		if got := p.Name(p.Start(at)); got != name || p.Longest() != longest {
			t.Errorf("%s in %s: %s of up to %v, want %s of up to %v", text, zone, got, p.Longest(), name, longest)
		}
	}
	f("1d", "UTC", 0, day, "2025-10-31")
	f("1d", "Europe/Rome", 0, day+time.Hour, "2025-11-01")
	f("1d", "Europe/Rome", 6*time.Hour, day+time.Hour, "2025-10-31 06:00:00")
	f("1w", "UTC", 0, 7*day, "2025-10-27")
	f("1mo", "America/New_York", 14*day, 31*day+time.Hour, "2025-10-15")
	f("1y", "UTC", 0, 366*day, "2025-01-01")
	for _, text := range []string{"", "1h", "30d", "month"} {
		if _, err := calendar.ParsePeriod(text, calendar.Zone{}, calendar.WindowOffset{}); err == nil {
			t.Errorf("%q is accepted", text)
		}
	}
}
