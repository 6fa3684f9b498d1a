package multiraft

import (
	"go.etcd.io/raft/v3/raftpb"

	"github.com/raftmetrics/raftmetrics/domain/shard"
)

// Log stores the logs of all Raft groups of one node. Its reading methods may be called concurrently with each other
// and with Write; Write is called by one goroutine at a time. The core never reads an entry before the Write that adds
// it has returned, nor after the start of a Write that replaces it. Entries may meet a Write that truncates them, and
// may then return any error.
type Log interface {
	// Load returns the stored state of a Raft group; the zero LogState when it was never created here. The error is
	// Corrupt when a record before the tail fails its check.
	Load(g GroupID) (LogState, error)
	// Entries returns the entries [lo, hi) of a Raft group in order, as many as fit in bytesMax (the sum of their Data
	// lengths) but at least one. The caller owns the slice and must not change the entries. An index outside the log is
	// an error.
	Entries(g GroupID, lo, hi, bytesMax uint64) ([]*raftpb.Entry, error)
	// Term returns the term of the entry at index, or the truncated point's term for its index.
	Term(g GroupID, index uint64) (uint64, error)
	// Bytes estimates the size of the entries [lo, hi) of a loaded Raft group, without I/O.
	Bytes(g GroupID, lo, hi uint64) uint64
	// Write stores all writes in one atomic batch, in order; a Raft group may occur more than once. The batch is
	// durable when Write returns. A power loss before that leaves all of it or nothing. Write must not retain or modify
	// the slices and entries. An error is fatal for the process: the content of the disk is unknown, and no write is
	// retried. Without any writes it changes nothing, but still syncs the disk.
	Write(writes []LogWrite) error
}

// LogPoint is a position in a log: an index and the term of the entry there.
type LogPoint = shard.LogPoint

// LogIdentity identifies the replica that a log belongs to.
type LogIdentity struct {
	// ReplicaID is the Raft id of this replica, never 0 and never used twice within its Raft group.
	ReplicaID uint64
	// Founding is the first configuration of the Raft group (a marshalled ConfState, opaque to the log); nil for a
	// replica that joined later and starts from a snapshot.
	Founding []byte
}

// LogState is the stored state of one Raft group.
type LogState struct {
	Identity  LogIdentity       // ReplicaID 0: the Raft group was never created here
	HardState *raftpb.HardState // nil when never written
	Truncated LogPoint          // the point before the first entry; zero for a log that was never truncated
	Last      uint64            // index of the last entry; Truncated.Index when there is none
	History   shard.History     // as last written; callers must not change it
}

// First returns the index of the first entry, also when the log is still empty.
func (s LogState) First() uint64 { return s.Truncated.Index + 1 }

// LogWrite changes the log of one Raft group. Its fields take effect in order: Create, Reset, HardState, Entries,
// Truncate. A field that is nil or empty changes nothing. A HardState and the entries that it depends on are always in
// one LogWrite.
type LogWrite struct {
	Group GroupID
	// Destroy deletes all records of the Raft group. No other field is set then.
	Destroy bool
	// Create stores the replica's identity. The Raft group must not exist in the log.
	Create *LogIdentity
	// Reset deletes every entry. The log continues after this point, which becomes Truncated.
	Reset *LogPoint
	// HardState replaces the stored one.
	HardState *raftpb.HardState
	// Entries replace all stored entries from Entries[0].Index on. They are contiguous, and Entries[0].Index is at most
	// one past the last.
	Entries []*raftpb.Entry
	// Truncate deletes the entries up to and including this point, which becomes Truncated. It is inside the log.
	Truncate *LogPoint
	// History replaces the stored changes of term among the deleted entries. It comes only with Reset or Truncate.
	History shard.History
}

// IsEmpty reports whether the write changes nothing.
func (w *LogWrite) IsEmpty() bool {
	return !w.Destroy && w.Create == nil && w.Reset == nil && w.HardState == nil && len(w.Entries) == 0 &&
		w.Truncate == nil
}
