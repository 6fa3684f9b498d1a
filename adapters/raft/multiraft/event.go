package multiraft

import (
	"time"

	"go.etcd.io/raft/v3/raftpb"
)

// Ticket matches a caller's request with the effect that carries its result. It is opaque to the core. A caller must
// not reuse a ticket before it has received the result.
type Ticket uint64

// Event is an input of Replica.Step.
type Event interface{ event() }

// Tick reports that Count tick intervals have passed.
type Tick struct{ Count int }

// Receive delivers a message from another replica of the Raft group. The core retains the message.
type Receive struct{ Message *raftpb.Message }

// Propose requests the replication of a command. It results in exactly one ProposalDone.
type Propose struct {
	Ticket  Ticket
	Command []byte // must not change until ProposalDone
	// Deadline is when a proposal that is still queued fails as definitely not proposed, on the clock of Step's now; 0
	// means never.
	Deadline time.Duration
}

// Read requests confirmation that a read starting now may be served locally. It results in exactly one ReadReady.
type Read struct {
	Ticket   Ticket
	Deadline time.Duration // on the clock of Step's now; 0 means never
}

// Appended reports that the write of an Append effect is durable. Appends must complete in the order in which they were
// emitted.
type Appended struct{ Append *Append }

// Applied reports that the entries of an Apply effect are applied. Applies must complete in the order in which they
// were emitted.
type Applied struct {
	Apply *Apply
	// Outcomes has one outcome for each command of each entry, in order.
	Outcomes [][]byte
}

// EntriesLoaded is the result of a LoadEntries effect.
type EntriesLoaded struct {
	load    *LoadEntries
	entries []*raftpb.Entry
	err     error
}

// Durable reports that the storage of the state machine has everything up to Index on disk.
type Durable struct{ Index uint64 }

// TransferLeader requests a leadership transfer to another voter. The leader rejects proposals until the transfer is
// done, for at most an election timeout. It is best effort: Status reports the leader. A To of 0 cancels a transfer, so
// that it can be retried immediately.
type TransferLeader struct{ To uint64 }

// ChangeMembership requests a configuration change by joint consensus (Raft thesis, section 4.3). The joint
// configuration is left automatically. It results in exactly one ProposalDone, when the first configuration entry is
// applied.
type ChangeMembership struct {
	Ticket  Ticket
	Changes []*raftpb.ConfChangeSingle
}

// SnapshotMade reports that there is a snapshot that the core may offer to followers.
type SnapshotMade struct{ Snapshot Snapshot }

// SnapshotGone reports that the data of the snapshot at Index was deleted, so it must not be offered again.
type SnapshotGone struct{ Index uint64 }

// SnapshotFetched reports that the data of a FetchSnapshot effect is complete and durable, next to the current state.
type SnapshotFetched struct{ Message *raftpb.Message }

// SnapshotInstalled reports that an InstallSnapshot effect is done. The state machine is durably at the snapshot, with
// this log time.
type SnapshotInstalled struct {
	Install *InstallSnapshot
	LogTime time.Duration
}

// SnapshotSent reports that the transfer of a snapshot to a replica ended. It only saves time, because a snapshot that
// did not arrive is offered again.
type SnapshotSent struct {
	To     uint64
	Failed bool
}

// Unreachable reports that the last message to a replica was probably lost.
type Unreachable struct{ Replica uint64 }

func (Tick) event()              {}
func (Receive) event()           {}
func (Propose) event()           {}
func (Read) event()              {}
func (Appended) event()          {}
func (Applied) event()           {}
func (EntriesLoaded) event()     {}
func (Durable) event()           {}
func (TransferLeader) event()    {}
func (ChangeMembership) event()  {}
func (SnapshotMade) event()      {}
func (SnapshotGone) event()      {}
func (SnapshotFetched) event()   {}
func (SnapshotInstalled) event() {}
func (SnapshotSent) event()      {}
func (Unreachable) event()       {}
