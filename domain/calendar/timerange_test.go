package calendar_test

import (
	"testing"

	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

func TestRange(t *testing.T) {
	r := calendar.Between(-5, 5)
	for at, want := range map[metric.Timestamp]bool{-6: false, -5: true, 0: true, 5: true, 6: false} {
		if got := r.Contains(at); got != want {
			t.Errorf("Contains(%d)=%v, want %v", at, got, want)
		}
	}
	at := metric.Timestamp(7)
	if r, err := calendar.NewTimeRange(&at, nil); err != nil || r.From() != 7 || r.To() != metric.TimestampMax {
		t.Errorf("range from 7 is %v, %v", r, err)
	}
	if r, err := calendar.NewTimeRange(nil, &at); err != nil || r.From() != metric.TimestampMin || r.To() != 7 {
		t.Errorf("range to 7 is %v, %v", r, err)
	}
	before := at - 1
	if _, err := calendar.NewTimeRange(&at, &before); fault.KindOf(err) != fault.Invalid {
		t.Errorf("a range that ends before it starts: %v, want Invalid", err)
	}
}
