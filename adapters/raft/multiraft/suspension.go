package multiraft

import (
	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/raftmetrics/raftmetrics/domain/fault"
)

var errSuspended = fault.New(fault.Unavailable, "no_replica",
	"this replica cannot flush, and has no memory for newer samples; try again")

// isSuspended reports whether this replica takes no part in its Raft group, because its node has no memory for more
// entries. The others see it as down.
func (r *Replica) isSuspended() bool {
	return r.isOutOfMemory && r.role != raft.StateLeader && !r.isSoleVoter()
}

// tickSuspension suspends or resumes the replica.
func (r *Replica) tickSuspension() {
	r.isOutOfMemory = r.outOfMemory()
	if r.isSuspended() {
		r.fallBehind()
	}
}

// filterWhileSuspended reports whether a received message must be dropped. Heartbeats pass, so that the node knows
// where to send writes.
func (r *Replica) filterWhileSuspended(m *raftpb.Message) bool {
	return r.isSuspended() && m.GetType() != raftpb.MsgHeartbeat
}
