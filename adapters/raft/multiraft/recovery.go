package multiraft

import (
	"fmt"
	"slices"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// foundingPoint is where the log of a new Raft group starts. Because it is past 0, a replica with an empty log always
// needs a snapshot before entries, and gets with it the configuration that the founders started with.
var foundingPoint = LogPoint{Index: 1, Term: 1}

// CreateFounder returns the write that creates a replica of a new Raft group. Every founding replica gets the same
// membership (see Membership). The log has no configuration entry for it.
func CreateFounder(g GroupID, replicaID uint64, membership []byte) LogWrite {
	at := foundingPoint
	return LogWrite{
		Group:     g,
		Create:    &LogIdentity{ReplicaID: replicaID, Founding: membership},
		Reset:     &at,
		HardState: &raftpb.HardState{Term: new(at.Term), Vote: new(uint64(0)), Commit: new(at.Index)},
	}
}

// CreateJoiner returns the write that creates a replica which joins an existing Raft group. It is empty until it gets a
// snapshot.
func CreateJoiner(g GroupID, replicaID uint64) LogWrite {
	return LogWrite{Group: g, Create: &LogIdentity{ReplicaID: replicaID}}
}

// Recovery describes how a replica starts from its log and the state of its state machine.
type Recovery struct {
	// Write must be durable before the replica starts, unless it IsEmpty.
	Write LogWrite
	// Stored is the log's state after Write.
	Stored LogState
	// Applied is the position of the state machine, with its Membership.
	Applied AppliedPoint
	// NeedsSnapshot is set when the log starts after the state machine's position. The replica must not start until a
	// snapshot that reaches the log is installed. Its log holds votes and acknowledged entries, so it must not be
	// deleted either.
	NeedsSnapshot bool
	// TailLost is set when the sole voter's log has lost its tail. Entries that had not reached the state machine are
	// lost.
	TailLost bool
}

// Recover determines how a replica starts, by rules R1 to R3 of DESIGN.md. The log must have been created. The error is
// of kind Corrupt when log and state contradict each other.
func Recover(log Log, g GroupID, applied AppliedPoint) (Recovery, error) {
	stored, err := log.Load(g)
	if err != nil {
		return Recovery{}, fmt.Errorf("load log of %s: %w", g, err)
	}
	var termAtApplied uint64
	if i := applied.Index; i >= stored.Truncated.Index && i <= stored.Last && i > 0 {
		if termAtApplied, err = log.Term(g, i); err != nil {
			return Recovery{}, fmt.Errorf("read term %d of %s: %w", i, g, err)
		}
	}
	return recoverState(g, stored, applied, termAtApplied)
}

// recoverState is Recover without I/O. termAtApplied is the log's term at applied.Index, 0 when the log has no entry
// there.
func recoverState(g GroupID, stored LogState, applied AppliedPoint, termAtApplied uint64) (Recovery, error) {
	if stored.Identity.ReplicaID == 0 {
		return Recovery{}, fault.Newf(fault.Corrupt, "log_lost",
			"the log of %s is missing; its replica must not start again under its old id", g)
	}
	founded := len(stored.Identity.Founding) > 0
	if founded && applied.Index < foundingPoint.Index {
		// An empty state machine is in the founding state.
		applied.LogPoint = foundingPoint
		applied.Membership = stored.Identity.Founding
	}
	if applied.Index > 0 && len(applied.Membership) == 0 {
		if !founded {
			return Recovery{}, fault.Newf(fault.Corrupt, "membership_lost",
				"%s has applied entries but no membership", g)
		}
		applied.Membership = stored.Identity.Founding
	}
	r := Recovery{Write: LogWrite{Group: g}, Stored: stored, Applied: applied}
	if stored.First() > applied.Index+1 { // R3
		r.NeedsSnapshot = true
		return r, nil
	}
	if c := stored.HardState.GetCommit(); c > stored.Last {
		return Recovery{}, fault.Newf(fault.Corrupt, "log_damaged",
			"the log of %s ends at %d before its commit index %d", g, stored.Last, c)
	}
	if err := r.alignLog(termAtApplied); err != nil {
		return Recovery{}, err
	}
	r.alignHardState()
	return r, nil
}

// alignLog implements rule R2: every applied entry was in the log first. A log that ends before the applied index, or
// has a different entry there, has lost data. A log that ends early is reset to that index if the group has no quorum
// without this replica: the state holds everything that was in the log, and with two voters the other one has every
// committed entry.
func (r *Recovery) alignLog(termAtApplied uint64) error {
	at := r.Applied.LogPoint
	beyondLog := r.Stored.Last < at.Index
	contradicts := at.Index > 0 && !beyondLog && at.Index != foundingPoint.Index && termAtApplied != at.Term
	if !beyondLog && !contradicts {
		return nil
	}
	members, err := unmarshalConfState(r.Applied.Membership)
	if err != nil {
		return err
	}
	voters := members.GetVoters()
	needed := len(voters) <= 2 && slices.Contains(voters, r.Stored.Identity.ReplicaID) &&
		len(members.GetVotersOutgoing()) == 0
	if contradicts || !needed {
		return fault.Newf(fault.Corrupt, "log_lost",
			"the log of %s has lost its end: it ends at entry %d, but entry %d was applied",
			r.Write.Group, r.Stored.Last, at.Index)
	}
	isNew := r.Stored.Last <= foundingPoint.Index && r.Stored.HardState.GetTerm() <= foundingPoint.Term
	r.TailLost = len(voters) == 1 && !isNew // a new log continues the data after a restore
	r.Write.Reset = &at
	r.Stored.Truncated, r.Stored.Last = at, at.Index
	return nil
}

// alignHardState implements rule R1: HardState.Commit is not written on every advance, so it may be behind the applied
// index. After R2, it and the term may also be behind the start of the log.
func (r *Recovery) alignHardState() {
	have := r.Stored.HardState
	term, vote, commit := have.GetTerm(), have.GetVote(), have.GetCommit()
	if term < r.Applied.Term {
		term, vote = r.Applied.Term, 0
	}
	commit = max(commit, r.Applied.Index)
	if have != nil && have.GetTerm() == term && have.GetCommit() == commit {
		return
	}
	if have == nil && term == 0 && commit == 0 {
		return
	}
	hs := &raftpb.HardState{Term: new(term), Vote: new(vote), Commit: new(commit)}
	r.Stored.HardState = hs
	if r.Write.Reset != nil {
		// Without a reset the next start computes the same correction, so it needs no write.
		r.Write.HardState = hs
	}
}

func marshalConfState(cs *raftpb.ConfState) ([]byte, error) {
	b, err := proto.MarshalOptions{Deterministic: true}.Marshal(cs)
	if err != nil {
		return nil, fmt.Errorf("marshal membership: %w", err)
	}
	return b, nil
}

func unmarshalConfState(b []byte) (*raftpb.ConfState, error) {
	cs := &raftpb.ConfState{}
	if err := proto.Unmarshal(b, cs); err != nil {
		return nil, fault.Wrap(err, fault.Corrupt, "membership_unreadable", "a stored membership cannot be read")
	}
	return cs, nil
}
