package multiraft

import (
	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/tracker"

	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// unsyncedResponsesMax bounds the responses that wait for log writes; beyond it a follower drops appends. Raft's flow
// control does not cover the empty append that follows each heartbeat of a follower whose disk stalls.
const unsyncedResponsesMax = 8 * messagesInFlightMax

var errImpaired = fault.New(fault.Unavailable, "no_replica", "the node of this replica is too slow or hangs; try again")

// isResigning reports whether this replica leaves leadership and reads to the others: its node is impaired, and they
// suffice for a quorum. It still votes and appends.
func (r *Replica) isResigning() bool {
	return r.impaired(r.id) && r.othersFormQuorum(func(id uint64) bool { return !r.impaired(id) })
}

// isAvailable reports whether a leader can count on a replica. An impaired one still responds to heartbeats.
func (r *Replica) isAvailable(id uint64) bool {
	return id == r.id || (r.isActive(id) && !r.impaired(id))
}

// othersFormQuorum reports whether the other voters that match are a quorum, in both halves of a joint configuration.
func (r *Replica) othersFormQuorum(matches func(id uint64) bool) bool {
	isMajority := func(voters []uint64) bool {
		count := 0
		for _, id := range voters {
			if id != r.id && matches(id) {
				count++
			}
		}
		return len(voters) == 0 || 2*count > len(voters)
	}
	return isMajority(r.confState.GetVoters()) && isMajority(r.confState.GetVotersOutgoing())
}

// resign transfers leadership, if this replica has it. That needs no local write: raft sends entries from memory, and
// the successor wins with the votes of the others.
func (r *Replica) resign() {
	status := r.node.BasicStatus()
	if status.RaftState != raft.StateLeader || status.LeadTransferee != raft.None ||
		!r.othersFormQuorum(r.isAvailable) {
		return
	}
	var successors []uint64 // the available voters with the longest log
	var longest uint64
	r.node.WithProgress(func(id uint64, kind raft.ProgressType, p tracker.Progress) {
		if id == r.id || kind != raft.ProgressTypePeer || !r.isAvailable(id) || p.Match < longest {
			return
		}
		if p.Match > longest {
			longest = p.Match
			successors = nil
		}
		successors = append(successors, id)
	})
	r.node.TransferLeader(successors[(uint64(r.group)+r.term)%uint64(len(successors))])
}
