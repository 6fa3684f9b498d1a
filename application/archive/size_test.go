package archive

import (
	"errors"
	"testing"

	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

func TestSizeLimitDropsOnlyArchivedDays(t *testing.T) {
	w := archived(t)
	before := w.state()
	if err := errors.Join(
		w.cluster.SetRetention(metric.RetentionPolicy{Size: 1 << 30}),
		w.cluster.Trim(cluster.Trim{
			Epoch: w.cluster.Retention().Epoch, To: metric.Trimmed{Before: today.Start(), Archived: true},
		}),
	); err != nil {
		t.Fatal(err)
	}
	w.settle()
	if got := w.state().Dropped; got != before.Written || got == before.Dropped {
		t.Errorf("Dropped=%v after %v, want %v", got, before.Dropped, before.Written)
	}
	wantCode(t, errOf(w.admin.Detach(t.Context(), inbound.ArchiveCommand{})), "archive_size_limited")
	wantCode(t, errOf(w.admin.Set(t.Context(), inbound.ArchiveRequest{Off: true})), "archive_size_limited")
	w.checkVisible()
}
