package multiraft

import (
	"go.etcd.io/raft/v3/raftpb"

	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// Effects are the outputs of Replica.Step, for its caller to carry out. The order matters within a field, not between
// fields. The value may be reused after Reset; what it points to must not be.
type Effects struct {
	// Appends are log writes. Acknowledge each with Appended, in order. Messages that must wait for a write are emitted
	// by the Step that receives its Appended.
	Appends []*Append
	// Applies are entries for the state machine. Acknowledge each with Applied, in order.
	Applies []*Apply
	// Send holds messages to other replicas of the Raft group. They may be lost, duplicated and reordered.
	Send []*raftpb.Message
	// Done holds the results of Propose and ChangeMembership events.
	Done []ProposalDone
	// Reads holds the results of Read events.
	Reads []ReadReady
	// Load, when not nil, requests old entries for a follower. There is at most one without a result.
	Load *LoadEntries
	// Fetch, when not nil, requests a snapshot's data from another replica.
	Fetch *FetchSnapshot
	// Install, when not nil, replaces the state with a fetched snapshot, after all previously emitted Applies. The log
	// has already been reset to the snapshot.
	Install *InstallSnapshot
	// WantSnapshot requests a snapshot from the state machine, because a follower needs one that is newer than the last
	// SnapshotMade. The request is repeated until there is one.
	WantSnapshot bool
	// Offered, when not nil, is a snapshot that was offered to a follower, as it is every few seconds until the
	// follower has it. Keep its data, or report SnapshotGone.
	Offered *Snapshot
	// LogLost is true when the log has lost entries that this replica acknowledged. It is the replica's last effect,
	// and pending requests get no result. Remove the replica and replace it under a new id.
	LogLost bool
	// Diverged is true when this replica has committed entries that the quorum has lost and continues without. Like
	// LogLost it is the replica's last effect, but the replica's data should be kept: no other replica has those
	// entries.
	Diverged bool
	// Abstains is true in the step in which the replica first withholds its vote; see abstention.
	Abstains bool
	// MembershipChanged is true when the members of the Raft group changed.
	MembershipChanged bool
	// Batches has the sizes of the entries that were proposed, for metrics.
	Batches []Batch
}

// Reset empties e for the next Step and reuses its memory.
func (e *Effects) Reset() {
	clear(e.Appends)
	clear(e.Applies)
	clear(e.Send)
	clear(e.Done)
	*e = Effects{
		Appends: e.Appends[:0], Applies: e.Applies[:0], Send: e.Send[:0],
		Done: e.Done[:0], Reads: e.Reads[:0], Batches: e.Batches[:0],
	}
}

// Append is a write to the log. An empty Write (IsEmpty) needs no I/O, but must still be acknowledged in order.
type Append struct {
	Write     LogWrite
	isBacklog bool              // Write has entries that the replica missed while it was away
	install   *InstallSnapshot  // when Write resets the log to a snapshot
	responses []*raftpb.Message // to deliver once the write is durable
}

// LoadEntries is a read of the log that a Step must not wait for.
type LoadEntries struct {
	group       GroupID
	follower    uint64
	from, until uint64 // until is excluded
	bytesMax    uint64
}

// Read reads the entries, and returns the event that acknowledges the effect. It may run concurrently with Step.
func (l *LoadEntries) Read(log Log) EntriesLoaded {
	entries, err := log.Entries(l.group, l.from, l.until, l.bytesMax)
	return EntriesLoaded{load: l, entries: entries, err: err}
}

// Apply has committed entries for the state machine.
type Apply struct {
	Entries   []inbound.Entry
	responses []*raftpb.Message
	changes   []appliedChange // membership changes among Entries
}

// ProposalDone is the result of a Propose or ChangeMembership.
type ProposalDone struct {
	Ticket  Ticket
	Outcome []byte // of Propose, when Err is nil
	// Err is nil when the command was applied. Otherwise it is outbound.ErrAmbiguous, or else nothing was proposed:
	// outbound.ErrNotProposed, or a fault of kind Exhausted, TooLarge or Conflict.
	Err error
}

// ReadReady is the result of a Read. When Err is nil, the local state is at Index or later and may be read.
type ReadReady struct {
	Ticket Ticket
	Index  uint64
	Err    error // Unavailable with code no_leader, or Exhausted
}

// Snapshot describes a snapshot of a state machine. The SnapshotStore copies its data.
type Snapshot struct {
	Index      uint64
	Term       uint64
	Membership []byte // marshalled ConfState as of Index
	Manifest   []byte // opaque; what a SnapshotStore needs to fetch and check the data
	Bytes      uint64 // size of the data; known only on the replica that made it
}

// FetchSnapshot requests the data of the snapshot that a MsgSnap message describes. Acknowledge it with
// SnapshotFetched. A failed fetch needs no event, because the leader offers the snapshot again. Ignore further requests
// from the Raft group during a fetch.
type FetchSnapshot struct{ Message *raftpb.Message }

// InstallSnapshot replaces the state with a fetched snapshot. Acknowledge it with SnapshotInstalled. It is emitted once
// the log reset is durable. After a crash between the two, the log starts after the applied index, and recovery reports
// that the replica needs the snapshot.
type InstallSnapshot struct {
	Snapshot  Snapshot
	started   bool              // the log's reset is durable
	responses []*raftpb.Message // of the reset and of the writes after it
}

// Batch is one entry made of waiting proposals.
type Batch struct{ Commands, Bytes int }
