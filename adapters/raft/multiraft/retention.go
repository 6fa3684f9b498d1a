package multiraft

import (
	"math"
	"time"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"
)

const (
	// inactiveAfter is how long after its last message a follower counts as active. (Raft's own record of active
	// followers is reset at every quorum check.)
	inactiveAfter = 2 * electionTimeout
	// absentAfter is how long after its last message a follower counts as catching up rather than absent.
	absentAfter = 30 * time.Second
	// absenceMax is how long the log is retained for an absent follower.
	absenceMax = time.Hour
	// truncateTicks is how often a replica checks whether the entries that it retains are still needed.
	truncateTicks = 50
	// trailingDivisor divides TrailingEntriesMax to give the entries that every replica keeps for its peers, whatever
	// it knows of them.
	trailingDivisor = 32
)

// retention is the state that decides how far the log is truncated.
type retention struct {
	budget    func() uint64 // see ReplicaConfig.RetentionBudget
	diskShort func() bool   // see ReplicaConfig.DiskShort
	durable   uint64        // storage has everything up to here on disk
	age       int           // ticks since the last check
	// needed is the index after which some replica needs the log. A leader computes it and sends it with its
	// heartbeats, so that its successor has those entries too. It is 0 until the first heartbeat.
	needed uint64
	// A new leader does not know the logs of its followers until they respond. It assumes that they need all of its
	// own, which started after electedIndex.
	electedIndex uint64
	electedAt    time.Duration
	// restoring holds the followers that have needed a snapshot from this leader, until they have caught up.
	restoring map[uint64]bool
}

// hold is a reason to retain the entries after an index. They are retained only if all of them fit in one of the
// bounds, since a part of them would not spare a snapshot.
type hold struct {
	after      uint64
	entriesMax uint64
	bytesMax   uint64
}

// startRetaining is called when the replica becomes leader.
func (r *Replica) startRetaining() {
	t := &r.retention
	t.electedIndex, t.electedAt, t.needed = r.view.truncated.Index, r.now, r.view.truncated.Index
	t.restoring = map[uint64]bool{}
}

// announceNeeded adds retention.needed to a heartbeat, in a field that raft does not use there.
func (r *Replica) announceNeeded(heartbeat *raftpb.Message) {
	heartbeat.Index = new(r.retention.needed)
}

// learnNeeded reads what announceNeeded added.
func (r *Replica) learnNeeded(heartbeat *raftpb.Message) {
	switch {
	case heartbeat.GetTerm() < r.term:
	case heartbeat.Index == nil:
		r.retention.needed = math.MaxUint64
	default:
		r.retention.needed = heartbeat.GetIndex()
	}
}

// tickRetention updates what a leader announces, and drops the entries that are no longer needed.
func (r *Replica) tickRetention(ticks int, out *Effects) {
	t := &r.retention
	if r.role == raft.StateLeader {
		t.needed = r.applied
		r.visitLeaderHolds(func(h hold) {
			if h.after >= r.view.truncated.Index {
				t.needed = min(t.needed, h.after)
			}
		})
	}
	t.age += ticks
	if t.age >= truncateTicks {
		t.age = 0
		r.truncate(out)
	}
}

// truncate drops the log up to the durable index, except for the entries that are retained for other replicas.
func (r *Replica) truncate(out *Effects) {
	to := min(r.retention.durable, r.applied)
	if to <= r.view.truncated.Index || to > r.view.last {
		return
	}
	if !r.isAlone() {
		to = r.retainedAfter(to)
	}
	if to == r.view.truncated.Index {
		return
	}
	at := r.view.pointAt(to)
	history := r.view.remember(r.view.termChanges(r.view.truncated, at))
	r.view.truncate(at)
	a := &Append{Write: LogWrite{Group: r.group, Truncate: &at, History: history}}
	r.takeHardState(a)
	out.Appends = append(out.Appends, a)
}

// retainedAfter returns the lowest index up to durable whose hold is within its bounds.
func (r *Replica) retainedAfter(durable uint64) uint64 {
	start, lowest, hasRoom := r.view.truncated.Index, durable, !r.retention.diskShort()
	consider := func(h hold) {
		if h.after < start || h.after >= lowest {
			return
		}
		if durable-h.after <= h.entriesMax || hasRoom && r.view.log.Bytes(r.group, h.after+1, durable+1) < h.bytesMax {
			lowest = h.after
		}
	}
	trailing := min(durable-start, r.limits.TrailingEntriesMax/trailingDivisor+1)
	consider(hold{after: durable - trailing, entriesMax: trailing})
	if r.role == raft.StateLeader {
		r.visitLeaderHolds(consider)
		return lowest
	}
	consider(hold{after: max(start, r.retention.needed), bytesMax: r.retention.budget()})
	return lowest
}

// visitLeaderHolds visits the holds of a leader's followers. Some may be before the start of the log.
func (r *Replica) visitLeaderHolds(visit func(hold)) {
	start, made := r.view.truncated.Index, &r.snapshots.made
	r.node.WithProgress(func(id uint64, _ raft.ProgressType, p tracker.Progress) {
		silence := r.now - max(r.lastContact[id], r.retention.electedAt)
		if id == r.id || silence > absenceMax {
			return
		}
		h := hold{after: p.Match, bytesMax: r.retention.budget()}
		if p.Match == 0 {
			h.after = r.retention.electedIndex
		}
		if silence > absentAfter {
			visit(h)
			return
		}
		needsSnapshot := p.State == tracker.StateSnapshot || p.Next <= start
		if needsSnapshot || r.retention.restoring[id] && p.Match < r.applied {
			r.retention.restoring[id] = true
			// A larger shard takes longer to copy. If the log outgrows the snapshot meanwhile, the link is slower than
			// the writes, and no bound would help.
			h.bytesMax = max(h.bytesMax, made.Bytes)
		} else {
			delete(r.retention.restoring, id)
		}
		if needsSnapshot {
			// The snapshot is still being made, or the follower is fetching an older one than the newest.
			visit(hold{after: start, bytesMax: h.bytesMax})
			h.after = made.Index
		}
		if silence <= inactiveAfter {
			h.entriesMax = r.limits.TrailingEntriesMax
		}
		visit(h)
	})
}
