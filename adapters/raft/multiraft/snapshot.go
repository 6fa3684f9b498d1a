package multiraft

import (
	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"

	"github.com/raftmetrics/raftmetrics/domain/shard"
)

// snapshotRetryTicks is how often a leader repeats the offer of a snapshot to a follower that still needs it.
const snapshotRetryTicks = 50

// snapshots is the state of a replica's snapshots.
type snapshots struct {
	made       Snapshot         // the newest to offer; Index 0: none
	wanted     bool             // raft requested one since the last Step
	offered    *Snapshot        // to a follower since the last Step
	age        int              // ticks since the last offers were repeated
	installing *InstallSnapshot // from the reset of the log until the state is replaced
	history    shard.History    // of the snapshot that was fetched last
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
	r.snapshots.offered = new(*made)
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

// snapshotGone makes the next offer request a new snapshot. The size remains the best estimate for that one.
func (r *Replica) snapshotGone(index uint64) {
	if made := &r.snapshots.made; made.Index == index {
		*made = Snapshot{Bytes: made.Bytes}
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
	r.fallBehind()
}

// snapshotFetched passes the message that waited for its data to raft. If the leader has changed meanwhile, raft would
// drop it. A snapshot holds only committed entries, which every later leader has, so it is passed as the new leader's.
func (r *Replica) snapshotFetched(m *raftpb.Message) {
	if r.snapshots.installing != nil {
		return
	}
	r.snapshots.history = offeredHistory(m)
	now := r.node.BasicStatus()
	if m.GetTerm() < now.GetTerm() && now.RaftState == raft.StateFollower && now.Lead != raft.None {
		m = &raftpb.Message{
			Type: m.Type, To: m.To, From: new(now.Lead), Term: new(now.GetTerm()), Snapshot: m.GetSnapshot(),
		}
	}
	r.step(m)
}

// resetToSnapshot turns a into the write that resets the log to a snapshot.
func (r *Replica) resetToSnapshot(s *raftpb.Snapshot, a *Append) {
	meta := s.GetMetadata()
	at := LogPoint{Index: meta.GetIndex(), Term: meta.GetTerm()}
	a.Write.Reset = &at
	a.Write.History = r.view.remember(r.snapshots.history)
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
	r.appliedTerm = max(r.appliedTerm, e.Install.Snapshot.Term)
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

// isAlone reports whether the Raft group has no other replica.
func (r *Replica) isAlone() bool { return r.isSoleVoter() && len(r.confState.GetLearners()) == 0 }
