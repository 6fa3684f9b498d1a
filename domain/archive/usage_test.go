package archive_test

import (
	"testing"

	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/bytesize"
)

func TestUsageCovering(t *testing.T) {
	usage := archive.Usage{{First: 10, End: 14, Bytes: 400}, {First: 20, End: 21, Bytes: 50}}
	f := func(size bytesize.Size, first, end, want archive.Day, wantReached bool) {
		t.Helper()
		if got, reached := usage.Covering(size, first, end); got != want || reached != wantReached {
			t.Errorf("Covering(%d, %d, %d)=%d, %v, want %d, %v", size, first, end, got, reached, want, wantReached)
		}
	}
	f(1, archive.DayMin, 30, 11, true)
	f(101, 0, 30, 12, true)
	f(usage.Total(), 0, 21, 21, true)
	f(1, 14, 20, 20, false)
	f(1, 12, 11, 11, false)
}
