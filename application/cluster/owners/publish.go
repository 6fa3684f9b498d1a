package owners

import (
	"context"
	"reflect"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/ownership"
)

// publication is what a node responds to polls. The tracker's lock guards it.
type publication struct {
	reports []ownership.Relayed // the node's own comes first
	// version is ownership.Relayed.Version. It is 0 unless the tracker runs, so that no poll delays a shutdown.
	version  uint64
	outdated chan struct{} // closed when the version changes
}

// setVersion ends the polls that wait.
func (p *publication) setVersion(version uint64) {
	p.version = version
	close(p.outdated)
	p.outdated = make(chan struct{})
}

// Reports is outbound.Node.Ownership for this node.
func (t *Tracker) Reports(ctx context.Context, known []uint64, seen uint64) []ownership.Relayed {
	p := t.published()
	if seen != 0 && seen == p.version {
		select {
		case <-ctx.Done():
		case <-p.outdated:
		case <-t.c.Timer.After(pollWaitMax):
		}
		p = t.published()
	}
	reports := slices.Clone(p.reports)
	reports[0].Version = p.version
	for i := range reports {
		if inv := &reports[i].Inventory; slices.Contains(known, inv.Digest) {
			*inv = ownership.Inventory{Digest: inv.Digest}
		}
	}
	return reports
}

func (t *Tracker) published() publication {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.mu.published
}

// publish updates the response to polls. The caller holds the lock.
func (t *Tracker) publish(members []cluster.Node) {
	reports := []ownership.Relayed{{Report: t.mu.own, Current: true}}
	for _, n := range members {
		switch p := t.mu.peers[n.ID()]; {
		case p == nil: // this node
		case p.exclusive != nil:
			reports = append(reports, ownership.Relayed{Report: *p.exclusive})
		case p.report != nil:
			reports = append(reports, ownership.Relayed{Report: *p.report, Current: p.response != nil})
		}
	}
	p := &t.mu.published
	if p.version != 0 && !slices.EqualFunc(p.reports, reports, isUnchanged) {
		p.setVersion(p.version + 1)
	}
	p.reports = reports
}

// isUnchanged reports whether two reports differ at most in the latency of a fast disk.
func isUnchanged(a, b ownership.Relayed) bool {
	if a.Disk.IsFast() && b.Disk.IsFast() {
		a.Disk = b.Disk
	}
	return reflect.DeepEqual(a, b)
}
