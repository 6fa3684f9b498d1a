package calendar_test

import (
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// TestZonesFollowTheirRules includes years for which time zone databases have a rule instead of transitions: from 2038
// in some, and from 1997 in the embedded one.
func TestZonesFollowTheirRules(t *testing.T) {
	for _, name := range []string{"Europe/Berlin", "America/New_York", "Australia/Lord_Howe", "Asia/Kolkata", "UTC"} {
		location, err := time.LoadLocation(name)
		if err != nil {
			t.Fatal(err)
		}
		zone := calendar.NewZone(location)
		for at := time.Date(1970, 1, 1, 0, 0, 0, 0, location); at.Year() < 2200; at = at.AddDate(0, 0, 11) {
			got := zone.Time(metric.Timestamp(at.UnixMicro())).Format(time.RFC3339)
			if want := at.Format(time.RFC3339); got != want {
				t.Fatalf("%s: %s, want %s", name, got, want)
			}
		}
	}
}
