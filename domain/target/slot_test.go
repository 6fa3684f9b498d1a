package target_test

import (
	"testing"

	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/target"
)

func TestSlotsAreInOrder(t *testing.T) {
	for s, want := range map[target.Slot]bool{
		{From: 1, At: 1, Until: 2}: true, {}: false, {From: 2, At: 1, Until: 3}: false,
		{From: 1, At: 2, Until: 2}:                false,
		{From: metric.TimestampMin - 1, Until: 2}: false, {Until: metric.TimestampMax + 1}: false,
	} {
		if s.IsValid() != want {
			t.Errorf("IsValid of %+v is not %v", s, want)
		}
	}
}
