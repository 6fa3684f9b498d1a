package multiraft

import (
	"context"
	"fmt"
	"sync/atomic"
)

// snapshotWork limits a group to making one snapshot and fetching one at a time.
type snapshotWork struct{ making, fetching atomic.Bool }

type fetchJob struct {
	group *group
	fetch *FetchSnapshot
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
	if out.Fetch != nil && g.snapshots.fetching.CompareAndSwap(false, true) {
		n.fetches <- fetchJob{group: g, fetch: out.Fetch}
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
				n.cfg.Logger.Warn().Err(err).Stringer("raft_group", g.id).Msg("cannot make a snapshot for a follower; it will be retried when needed")
				continue
			}
			g.post(SnapshotMade{Snapshot: s})
		}
	}
}

// fetchSnapshots is the worker that fetches the snapshots that leaders offer, one at a time.
func (n *Node) fetchSnapshots(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case job := <-n.fetches:
			g, m := job.group, job.fetch.Message
			s, err := snapshotOf(m.GetSnapshot())
			if err == nil {
				err = n.cfg.Snapshots.Fetch(ctx, g.id, m.GetFrom(), s)
			}
			g.snapshots.fetching.Store(false)
			if err != nil {
				n.cfg.Logger.Warn().Err(err).Stringer("raft_group", g.id).Uint64("from", m.GetFrom()).Msg("cannot fetch a snapshot; the leader offers it again")
				continue
			}
			g.post(SnapshotFetched{Message: m})
		}
	}
}

// install replaces the state with a fetched snapshot.
func (g *group) install(ctx context.Context, i *InstallSnapshot) error {
	state, err := g.node.cfg.Snapshots.Install(ctx, g.id, i.Snapshot)
	if err != nil {
		return fmt.Errorf("install snapshot at %d: %w", i.Snapshot.Index, err)
	}
	g.post(SnapshotInstalled{Install: i, LogTime: state.LogTime})
	return nil
}
