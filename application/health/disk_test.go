package health_test

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/application/health"
	"github.com/raftmetrics/raftmetrics/tests/mocks/outboundmock"
	"github.com/raftmetrics/raftmetrics/tests/support/states"
)

func TestAwaitSpace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctrl := gomock.NewController(t)
		gauge, observer := outboundmock.NewMockDiskGauge(ctrl), outboundmock.NewMockObserver(ctrl)
		reporter := health.New(health.Node{ID: "a"}, states.Clock{})
		const reason = "waits for space on the disk of DATA_DIR: 127MiB are free, 128MiB are needed; free some space" +
			`, or follow "Full disk" in the manual to refill this node from the others`
		gauge.EXPECT().FreeBytes().Return(health.OpenFreeBytesMin-1, nil).Times(90)
		gauge.EXPECT().FreeBytes().DoAndReturn(func() (int64, error) {
			if got := reporter.Health(t.Context()).Message; !strings.HasSuffix(got, reason) {
				t.Errorf("while it waits, the health is %q", got)
			}
			return health.OpenFreeBytesMin, nil
		})
		observer.EXPECT().DiskSpaceWaiting(reason).Times(2) // at once, and after a minute
		disk := &health.Disk{Gauge: gauge, Clock: states.Clock{}}
		if err := disk.AwaitSpace(t.Context(), states.Clock{}, reporter, observer); err != nil {
			t.Fatal(err)
		}
		if got := reporter.Health(t.Context()).Message; strings.Contains(got, "waits") {
			t.Errorf("afterwards the health is %q", got)
		}
	})
}

// TestFailureOnAFullDisk: a node that failed on a full disk restarts, where it waits for space. Any other failure ends
// it.
func TestFailureOnAFullDisk(t *testing.T) {
	d, failure := outboundmock.NewMockDiskGauge(gomock.NewController(t)), errors.New("the log failed")
	watched := &health.Disk{Gauge: d}
	for free, want := range map[int64]bool{0: true, health.OpenFreeBytesMin - 1: true, health.OpenFreeBytesMin: false} {
		d.EXPECT().FreeBytes().Return(free, nil).Times(2)
		if err := watched.Explain(failure); errors.Is(err, health.ErrNoSpace) != want || !errors.Is(err, failure) {
			t.Errorf("with %d bytes free: %v, want health.ErrNoSpace: %v", free, err, want)
		}
		if err := watched.Explain(nil); err != nil {
			t.Errorf("an orderly stop with %d bytes free: %v", free, err)
		}
	}
}

func TestDiskIsShortBeforeItIsFull(t *testing.T) {
	gauge := outboundmock.NewMockDiskGauge(gomock.NewController(t))
	disk := &health.Disk{Gauge: gauge, ReservedBytes: 100}
	checks := (&health.Inspector{Disk: disk}).Checks()
	check := checks[slices.IndexFunc(checks, func(c health.Check) bool { return c.Code == "disk_full" })]
	for free, want := range map[int64][2]bool{200: {false, false}, 199: {true, false}, 99: {true, true}} {
		gauge.EXPECT().FreeBytes().Return(free, nil)
		check.Find()
		if got := [2]bool{disk.IsShort(), disk.IsFull()}; got != want {
			t.Errorf("with %d bytes free: short and full are %v, want %v", free, got, want)
		}
	}
}
