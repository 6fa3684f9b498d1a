package archive

import (
	"testing"
	"testing/synctest"

	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

func TestDeletionWaitsForTheIndex(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := archived(t)
		deleting := outbound.Deletion{Metric: must(metric.New("a"))}
		f := func(when string, d archive.Day, want bool) {
			t.Helper()
			from, to := d.Start(), (d+1).Start()-1
			deleting.Range = must(calendar.NewTimeRange(&from, &to))
			reply := must(w.removeAwaiting(w.admin, deleting))
			if reply.ArchivePending != want {
				t.Errorf("%s: ArchivePending=%v, want %v", when, reply.ArchivePending, want)
			}
		}
		w.on("list done", "", func() {
			w.want = without(w.want, hiddenBy(deleting))
			w.settle()
		})
		f("the archiver publishes", today-10, false)
		f("the archiver is busy", today-9, true)
		w.fail("list")
		f("the store is down", today-8, true)
		f("the day is not archived", today-1, false)
		w = w.restored("second")
		f("the cluster only reads", today-7, true)
	})
}
