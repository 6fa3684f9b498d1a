package archive

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// startingNode learns the cluster time at a given time.
type startingNode struct {
	*world
	knownAt time.Time
}

func (n startingNode) Times() outbound.Times {
	if time.Now().Before(n.knownAt) {
		return outbound.Times{}
	}
	return n.world.Times()
}

func TestSetWaitsForTheClusterTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, "first")
		w.admin.Replies = startingNode{w, time.Now().Add(timeWaitMax + time.Second)}
		wantCode(t, errOf(w.admin.Set(t.Context(), inbound.ArchiveRequest{URL: url})), "time_unknown")
		w.set(inbound.ArchiveRequest{URL: url})
		if got := w.state().HeldSince; got != w.now {
			t.Errorf("held since %v, want %v", got, w.now)
		}
	})
}
