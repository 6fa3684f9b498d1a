package multiraft

import (
	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"
)

// snapshotRetryTicks is how often a leader repeats the offer of a snapshot to a follower that still needs it.
const snapshotRetryTicks = 50

// inactiveAfter is how long a follower may be unreachable before the log drops entries that it still needs. (Raft's own
// record of active followers is reset at every quorum check.)
const inactiveAfter = 2 * electionTicks * TickInterval

// snapshots is the state of a replica's snapshots.
type snapshots struct {
	made       Snapshot         // the newest to offer; Index 0: none
	wanted     bool             // raft requested one since the last Step
	age        int              // ticks since the last offers were repeated
	installing *InstallSnapshot // from the reset of the log until the state is replaced
}

// offerSnapshot returns the snapshot that raft sends to a follower which needs entries that the log has dropped.
func (r *Replica) offerSnapshot() (*raftpb.Snapshot, error) {
	made := &r.snapshots.made
	// A snapshot from before the newest membership may not include the follower, which would then reject it.
	if made.Index == 0 || made.Index < max(r.view.truncated.Index, r.confIndex) {
		r.snapshots.wanted = true
		return nil, raft.ErrSnapshotTemporarilyUnavailable
	}
	confState, err := unmarshalConfState(made.Membership)
	if err != nil {
		panic(logFailure{err})
	}
	return &raftpb.Snapshot{
		Data:     made.Manifest,
		Metadata: &raftpb.SnapshotMetadata{ConfState: confState, Index: new(made.Index), Term: new(made.Term)},
	}, nil
}

func (r *Replica) snapshotMade(s Snapshot) {
	if s.Index > r.snapshots.made.Index {
		r.snapshots.made = s
	}
}

// receiveSnapshot requests the data first. Raft drops its log as soon as it gets the message, so the message waits
// until the data is complete.
func (r *Replica) receiveSnapshot(m *raftpb.Message, out *Effects) {
	meta := m.GetSnapshot().GetMetadata()
	if r.snapshots.installing != nil {
		return
	}
	if m.GetTerm() < r.term || meta.GetIndex() <= r.commit {
		r.step(m) // raft responds that the replica is ahead of it
		return
	}
	out.Fetch = &FetchSnapshot{Message: m}
}

// resetToSnapshot turns a into the write that resets the log to a snapshot.
func (r *Replica) resetToSnapshot(s *raftpb.Snapshot, a *Append) {
	meta := s.GetMetadata()
	at := LogPoint{Index: meta.GetIndex(), Term: meta.GetTerm()}
	a.Write.Reset = &at
	r.view.reset(at)
	snapshot, err := snapshotOf(s)
	if err != nil {
		panic(logFailure{err})
	}
	a.install = &InstallSnapshot{Snapshot: snapshot}
	r.snapshots.installing = a.install
	r.confState, r.confIndex = meta.GetConfState(), at.Index
}

// snapshotOf returns the snapshot that a message describes.
func snapshotOf(s *raftpb.Snapshot) (Snapshot, error) {
	meta := s.GetMetadata()
	membership, err := marshalConfState(meta.GetConfState())
	if err != nil {
		return Snapshot{}, err
	}
	return Snapshot{Index: meta.GetIndex(), Term: meta.GetTerm(), Membership: membership, Manifest: s.GetData()}, nil
}

func (r *Replica) snapshotInstalled(e SnapshotInstalled, out *Effects) {
	r.snapshots.installing = nil
	r.applied = max(r.applied, e.Install.Snapshot.Index)
	r.logTime.seen = max(r.logTime.seen, e.LogTime)
	r.deliver(e.Install.responses, out)
	r.completeReads(out)
}

func (r *Replica) snapshotSent(e SnapshotSent) {
	status := raft.SnapshotFinish
	if e.Failed {
		status = raft.SnapshotFailure
	}
	r.node.ReportSnapshot(e.To, status)
}

// retrySnapshots repeats pending snapshot offers. Otherwise raft would wait forever if the message, the data or the
// failure report is lost. A follower that is fetching a snapshot ignores the offer.
func (r *Replica) retrySnapshots(ticks int) {
	s := &r.snapshots
	s.age += ticks
	if s.age < snapshotRetryTicks || r.role != raft.StateLeader || r.isAlone() {
		return
	}
	s.age = 0
	var waiting []uint64
	r.node.WithProgress(func(id uint64, _ raft.ProgressType, p tracker.Progress) {
		if p.State == tracker.StateSnapshot {
			waiting = append(waiting, id)
		}
	})
	for _, id := range waiting {
		r.node.ReportSnapshot(id, raft.SnapshotFailure)
	}
}

// truncate drops the log up to the durable index, except for a bounded number of entries that followers may still need.
func (r *Replica) truncate(durable uint64, out *Effects) {
	to := min(durable, r.applied)
	if !r.isAlone() {
		floor := to - min(to, r.limits.TrailingEntriesMax)
		to = max(floor, min(to, r.replicatedIndex(to)))
	}
	if to <= r.view.truncated.Index || to > r.view.last {
		return
	}
	term, err := r.view.Term(to)
	if err != nil {
		panic(logFailure{err})
	}
	at := LogPoint{Index: to, Term: term}
	r.view.truncate(at)
	a := &Append{Write: LogWrite{Group: r.group, Truncate: &at}}
	r.takeHardState(a)
	out.Appends = append(out.Appends, a)
}

// followerTrailingDivisor divides TrailingEntriesMax to give the entries that a follower keeps for its peers, in case
// it becomes leader. Replicas are rarely further apart unless one is down, and no leader keeps entries for a replica
// that is down.
const followerTrailingDivisor = 32

// replicatedIndex returns the index up to which all active followers have the log. A follower estimates it from
// durable.
func (r *Replica) replicatedIndex(durable uint64) uint64 {
	if r.role != raft.StateLeader {
		return durable - min(durable, r.limits.TrailingEntriesMax/followerTrailingDivisor+1)
	}
	least := r.applied
	r.node.WithProgress(func(id uint64, _ raft.ProgressType, p tracker.Progress) {
		if heard, ever := r.lastContact[id]; id == r.id || !ever || r.now-heard > inactiveAfter {
			return
		}
		has := p.Match
		if p.State == tracker.StateSnapshot {
			has = p.PendingSnapshot
		}
		least = min(least, has)
	})
	return least
}

// isAlone reports whether the Raft group has no other replica.
func (r *Replica) isAlone() bool { return r.isSoleVoter() && len(r.confState.GetLearners()) == 0 }
