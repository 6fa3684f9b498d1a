package multiraft

import (
	"fmt"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"
)

// repeatedProbeBytesMax bounds the entries of a probe that was sent before.
const repeatedProbeBytesMax = 4 << 10

// catchUp is the state of sending old entries to followers, and of receiving them.
type catchUp struct {
	// probed has, for each follower that is being probed, the index after which it was sent entries.
	probed  map[uint64]uint64
	loading bool // a LoadEntries has no result yet
	// missedUpTo is the leader's commit index when this replica began to follow it.
	missedUpTo uint64
}

// trimProbe reports whether an append is to be sent. Raft repeats a probe after each heartbeat until it has the
// response, so a repetition loses its entries: they are most likely still under way.
func (r *Replica) trimProbe(m *raftpb.Message) bool {
	to := m.GetTo()
	if !r.isProbing(to) {
		delete(r.catchUp.probed, to)
		return true
	}
	if index, found := r.catchUp.probed[to]; found && index == m.GetIndex() {
		if dataBytes(m.GetEntries()) > repeatedProbeBytesMax {
			m.Entries = nil
		}
		return true
	}
	if len(m.GetEntries()) == 0 && r.view.needsLoading(m.GetIndex()+1) {
		return false // The first probe waits for its entries, by which a follower detects a divergence.
	}
	r.catchUp.probed[to] = m.GetIndex()
	return true
}

func (r *Replica) isProbing(follower uint64) (probing bool) {
	r.node.WithProgress(func(id uint64, _ raft.ProgressType, p tracker.Progress) {
		probing = probing || (id == follower && p.State == tracker.StateProbe)
	})
	return probing
}

// requestEntries asks for the next entries of a follower that raft could not send, since they are only on disk.
func (r *Replica) requestEntries(out *Effects) {
	if !r.view.withheld || r.catchUp.loading || r.role != raft.StateLeader {
		return
	}
	r.node.WithProgress(func(id uint64, _ raft.ProgressType, p tracker.Progress) {
		if id != r.id && !p.IsPaused() && r.view.needsLoading(p.Next) {
			r.catchUp.loading = true
			out.Load = &LoadEntries{
				group: r.group, follower: id, from: p.Next, until: r.view.applied + 1,
				bytesMax: uint64(r.limits.MessageBytesMax),
			}
		}
	})
	r.view.withheld = r.catchUp.loading // Another follower may be waiting too.
}

// entriesLoaded has raft send the entries, if their follower still needs them.
func (r *Replica) entriesLoaded(e EntriesLoaded) error {
	r.catchUp.loading = false
	switch {
	case e.load.from <= r.view.truncated.Index: // The read may have failed for that reason.
		return nil
	case e.err != nil:
		return fmt.Errorf("read entries [%d,%d) of %s: %w", e.load.from, e.load.until, r.group, e.err)
	}
	// Raft has no call to resume sending, but does so on this message. Without a context it confirms no read.
	r.view.loaded = e.entries
	r.step(&raftpb.Message{Type: raftpb.MsgHeartbeatResp.Enum(), From: new(e.load.follower), To: new(r.id)})
	r.view.loaded = nil
	return nil
}

// dataBytes returns the size of the entries' data.
func dataBytes(entries []*raftpb.Entry) (bytes int) {
	for _, e := range entries {
		bytes += len(e.GetData())
	}
	return bytes
}
