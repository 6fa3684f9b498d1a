package multiraft

import (
	"context"
	"fmt"
	"sync/atomic"

	"go.etcd.io/raft/v3/raftpb"
)

// snapshotWork limits a group to making, renewing and fetching one snapshot at a time.
type snapshotWork struct {
	making   atomic.Bool
	renewing atomic.Pointer[Snapshot]
	fetching atomic.Pointer[FetchSnapshot] // the newest offer: a group may wait long for its turn
}

// dispatchSnapshots passes a step's requests to the snapshot workers. It drops a request while the same work is
// running, because raft repeats it for as long as it needs a snapshot.
func (g *group) dispatchSnapshots(out *Effects) {
	n := g.node
	if n.cfg.Snapshots == nil {
		return
	}
	if out.WantSnapshot && g.snapshots.making.CompareAndSwap(false, true) {
		n.makes <- g
	}
	if out.Offered != nil && g.snapshots.renewing.Swap(out.Offered) == nil {
		n.renewals <- g
	}
	if out.Fetch != nil && g.snapshots.fetching.Swap(out.Fetch) == nil {
		n.fetches <- g
	}
}

// makeSnapshots is the worker that makes snapshots for followers, one at a time.
func (n *Node) makeSnapshots(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case g := <-n.makes:
			s, err := n.cfg.Snapshots.Make(ctx, g.id)
			g.snapshots.making.Store(false)
			if err != nil {
				n.cfg.Logger.Warn().Err(err).Stringer("raft_group", g.id).
					Msg("cannot make a snapshot for a follower; it will be retried when needed")
				continue
			}
			g.post(SnapshotMade{Snapshot: s})
		}
	}
}

// renewSnapshots is the worker that keeps offered snapshots from expiring while their followers fetch others.
func (n *Node) renewSnapshots(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case g := <-n.renewals:
			s := g.snapshots.renewing.Swap(nil)
			if !n.cfg.Snapshots.Renew(ctx, g.id, *s) {
				g.post(SnapshotGone{Index: s.Index})
			}
		}
	}
}

// fetchSnapshots is the worker that fetches the snapshots that leaders offer, one at a time.
func (n *Node) fetchSnapshots(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case g := <-n.fetches:
			m := g.snapshots.fetching.Load().Message
			if err := g.fetch(ctx, m); err != nil {
				n.cfg.Logger.Warn().Err(err).Stringer("raft_group", g.id).Uint64("from", m.GetFrom()).
					Msg("cannot fetch a snapshot; the leader offers it again")
			}
			g.snapshots.fetching.Store(nil)
		}
	}
}

// fetch copies the snapshot that m offers, unless the replica no longer needs it.
func (g *group) fetch(ctx context.Context, m *raftpb.Message) error {
	s, err := snapshotOf(m.GetSnapshot())
	if err != nil || g.closed.Load() || g.status().Commit >= s.Index {
		return err
	}
	if err := g.node.cfg.Snapshots.Fetch(ctx, g.id, m.GetFrom(), s); err != nil {
		return err
	}
	g.post(SnapshotFetched{Message: m})
	return nil
}

// install replaces the state with a fetched snapshot.
func (g *group) install(ctx context.Context, i *InstallSnapshot) error {
	g.incarnation.Store(g.node.incarnations.Add(1))
	state, err := g.node.cfg.Snapshots.Install(ctx, g.id, i.Snapshot)
	if err != nil {
		return fmt.Errorf("install snapshot at %d: %w", i.Snapshot.Index, err)
	}
	g.post(SnapshotInstalled{Install: i, LogTime: state.LogTime})
	return nil
}
