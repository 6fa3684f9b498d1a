package archive

import (
	"context"
	"testing"
	"testing/synctest"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// deleter deletes the metric a.
type deleter struct {
	inbound.Deletions
	w *world
}

func (d deleter) Delete(_ context.Context, req inbound.SeriesDeletion) (inbound.DeleteReply, error) {
	//nolint:contextcheck // it has the test's
	return d.w.remove("a", archive.DayOf(req.Range.From()), archive.DayOf(req.Range.To())+1)
}

func TestDeletionWaitsForTheIndex(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := archived(t)
		f := func(when string, d archive.Day, want bool) {
			t.Helper()
			from, to := d.Start(), (d+1).Start()-1
			reply := must(Deletions{deleter{w: w}, w.admin}.Delete(t.Context(),
				inbound.SeriesDeletion{Range: must(aggregate.NewTimeRange(&from, &to))}))
			if reply.ArchivePending != want {
				t.Errorf("%s: ArchivePending=%v, want %v", when, reply.ArchivePending, want)
			}
		}
		w.on("list done", "", w.settle)
		f("the archiver publishes", today-10, false)
		f("the archiver is busy", today-9, true)
		w.fail("list")
		f("the store is down", today-8, true)
		f("the day is not archived", today-1, false)
		w = w.restored("second")
		f("the cluster only reads", today-7, true)
	})
}
