package scrape

import (
	"fmt"
	"testing"
	"time"
)

// TestSlotsDependOnTheTargetOnly checks that nodes with different clocks compute the same slots for many targets, and
// that the slots are evenly spread.
func TestSlotsDependOnTheTargetOnly(t *testing.T) {
	t.Parallel()
	const targets, interval = 1000, 5 * time.Second
	now := time.Date(2026, 12, 24, 12, 0, 0, 123456789, time.UTC)
	tenths := map[int64]int{}
	for i := range targets {
		hash := hashOf("job", fmt.Sprintf("{instance=\"%d\"}", i), "http://127.0.0.1:1/metrics")
		slot := slotAt(hash, interval, now)
		if slot.After(now) || now.Sub(slot) >= interval || slot.Nanosecond()%int(time.Millisecond) != 0 {
			t.Fatalf("target %d is due at %v, now it is %v", i, slot, now)
		}
		if later := slotAt(hash, interval, slot.Add(interval-1)); !later.Equal(slot) {
			t.Errorf("the same slot is %v and %v", slot, later)
		}
		if next := slotAt(hash, interval, slot.Add(interval)); !next.Equal(slot.Add(interval)) {
			t.Errorf("after %v comes %v", slot, next)
		}
		tenths[slot.UnixMilli()%interval.Milliseconds()*10/interval.Milliseconds()]++
	}
	for tenth := range int64(10) {
		if tenths[tenth] < targets/20 || tenths[tenth] > targets/5 {
			t.Errorf("of %d targets, %d are due in tenth %d of the interval", targets, tenths[tenth], tenth)
		}
	}
}
