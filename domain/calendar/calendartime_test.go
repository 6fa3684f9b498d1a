package calendar_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/tests/support/property"
)

func locationNamed(t *testing.T, name string) *time.Location {
	t.Helper()
	location, err := time.LoadLocation(name)
	if err != nil {
		t.Fatal(err)
	}
	return location
}

func TestCalendarTimes(t *testing.T) {
	var now time.Time
	var location *time.Location
	at := func(zone, text string) {
		t.Helper()
		var err error
		location = locationNamed(t, zone)
		if now, err = time.Parse(time.RFC3339, text); err != nil {
			t.Fatal(err)
		}
	}
	ends := func(text, from, to string) {
		t.Helper()
		for i, want := range []string{from, to} {
			got, err := calendar.ParseTimeIn("from", text, now, i == 1, calendar.NewZone(location))
			if shown := got.Time().In(location).Format(time.RFC3339Nano); err != nil || shown != want {
				t.Errorf("%q at %s is %s %v, want %s", text, now, shown, err, want)
			}
		}
		if !calendar.IsRelativeTime(text) {
			t.Errorf("%q is not relative", text)
		}
		if got, err := calendar.ParseTime("time", text, now, false); err == nil && text != "now-1d" {
			t.Errorf("%q is %s in a file, want it rejected", text, got)
		}
	}
	instant := func(text, want string) {
		t.Helper()
		ends(text, want, want)
	}

	at("UTC", "2024-03-31T10:20:30Z") // a Sunday
	ends(" today ", "2024-03-31T00:00:00Z", "2024-03-31T23:59:59.999999Z")
	ends("yesterday", "2024-03-30T00:00:00Z", "2024-03-30T23:59:59.999999Z")
	ends("now/m", "2024-03-31T10:20:00Z", "2024-03-31T10:20:59.999999Z")
	ends("now/w", "2024-03-25T00:00:00Z", "2024-03-31T23:59:59.999999Z")
	ends("now-1M/M", "2024-02-01T00:00:00Z", "2024-02-29T23:59:59.999999Z")
	ends("-0mo/mo", "2024-03-01T00:00:00Z", "2024-03-31T23:59:59.999999Z")
	ends("now-1Q/Q", "2023-10-01T00:00:00Z", "2023-12-31T23:59:59.999999Z")
	ends("now-1y/y", "2023-01-01T00:00:00Z", "2023-12-31T23:59:59.999999Z")
	ends("now-11h/d", "2024-03-30T00:00:00Z", "2024-03-30T23:59:59.999999Z")
	instant("-1mo", "2024-02-29T10:20:30Z")
	instant("now-13M", "2023-02-28T10:20:30Z")
	instant("-100y", "1924-03-31T10:20:30Z")

	at("Europe/Rome", "2024-04-01T00:30:00+02:00") // after a day of 23 hours
	ends("yesterday", "2024-03-31T00:00:00+01:00", "2024-03-31T23:59:59.999999+02:00")
	ends("now/M", "2024-04-01T00:00:00+02:00", "2024-04-30T23:59:59.999999+02:00")
	instant("now-1d", "2024-03-30T23:30:00+01:00")
	instant("-1mo", "2024-03-01T00:30:00+01:00")

	at("Europe/Rome", "2024-10-27T02:30:00+01:00") // for the second time
	ends("now/h", "2024-10-27T02:00:00+01:00", "2024-10-27T02:59:59.999999+01:00")
	ends("now-1h/h", "2024-10-27T02:00:00+02:00", "2024-10-27T02:59:59.999999+02:00")

	at("America/Havana", "2024-03-10T12:00:00-04:00") // a day without midnight
	ends("today", "2024-03-10T01:00:00-04:00", "2024-03-10T23:59:59.999999-04:00")

	at("Asia/Kolkata", "2024-03-10T12:10:00+05:30")
	ends("now/h", "2024-03-10T12:00:00+05:30", "2024-03-10T12:59:59.999999+05:30")
}

func TestInvalidCalendarTimes(t *testing.T) {
	for _, text := range []string{
		"tomorrow", "today/d", "now/", "/d", "now/2d", "now/ms", "now/fy", "now/d/d", "now/d-1h", "now+1d/d", "-d/d",
		"1mo", "-0h", "-101y", "-1201mo", "-999999999w/d", "-99999999999999999999mo",
	} {
		at, err := calendar.ParseTimeIn("to", text, momentNow, true, calendar.Zone{})
		if err == nil || !strings.Contains(err.Error(), "today, yesterday, -1mo or now-1M/M") {
			t.Errorf("%q is %s %v, want an error with the forms", text, at, err)
		}
	}
}

// TestRoundingsAreWholePeriods reads the clocks at both ends of a period, and next to them.
func TestRoundingsAreWholePeriods(t *testing.T) {
	days := func(at time.Time) int {
		return int(time.Date(at.Year(), at.Month(), at.Day(), 0, 0, 0, 0, time.UTC).Unix() / 86400)
	}
	numbers := map[string]func(time.Time) int{ // count the periods
		"d": days,
		"w": func(at time.Time) int { return (days(at) - (int(at.Weekday())+6)%7) / 7 },
		"M": func(at time.Time) int { return at.Year()*12 + int(at.Month()) },
		"Q": func(at time.Time) int { return at.Year()*4 + int(at.Month()-1)/3 },
		"y": time.Time.Year,
	}
	for _, name := range []string{
		"UTC", "Europe/Rome", "America/Havana", "America/Santiago", "America/Nuuk", "Australia/Lord_Howe",
		"Asia/Kathmandu",
	} {
		location := locationNamed(t, name)
		zone := calendar.NewZone(location)
		property.Check(t, func(r *rapid.T) {
			now := time.Unix(rapid.Int64Range(1.6e9, 2e9).Draw(r, "now"), 0).In(location)
			if change, _ := now.ZoneBounds(); change.Year() > 2000 && rapid.Bool().Draw(r, "near a change") {
				now = change.Add(time.Duration(rapid.IntRange(-50, 100).Draw(r, "half hours")) * 30 * time.Minute)
			}
			unit := rapid.SampledFrom([]string{"d", "w", "M", "Q", "y"}).Draw(r, "unit")
			back := rapid.IntRange(0, 13).Draw(r, "back")
			text := fmt.Sprintf("now-%d%s/%s", back, unit, unit)
			from, errFrom := calendar.ParseTimeIn("from", text, now, false, zone)
			to, errTo := calendar.ParseTimeIn("to", text, now, true, zone)
			var got [4]int
			for i, at := range []time.Time{(from - 1).Time(), from.Time(), to.Time(), (to + 1).Time()} {
				got[i] = numbers[unit](at.In(location)) - numbers[unit](now) + back
			}
			if errFrom != nil || errTo != nil || got != [4]int{-1, 0, 0, 1} {
				r.Fatalf("%s at %s is from %s %v to %s %v", text, now, from, errFrom, to, errTo)
			}
		})
	}
}
