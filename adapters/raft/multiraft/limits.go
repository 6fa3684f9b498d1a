package multiraft

import (
	"errors"
	"time"
)

// Limits bound the memory and the batches of one replica. The zero value of a field means its default.
type Limits struct {
	// EntryBytesMax bounds the commands in one entry; a single larger command gets an entry of its own.
	EntryBytesMax int
	// EntryCommandsMax bounds the number of commands in one entry.
	EntryCommandsMax int
	// EntriesInFlightMax bounds the proposed, uncommitted entries of a leader. Commands that arrive meanwhile wait and
	// share an entry, so batches grow with the load.
	EntriesInFlightMax int
	// UncommittedBytesMax bounds the bytes of proposed, uncommitted entries; one entry may exceed it.
	UncommittedBytesMax int
	// CommandBytesMax bounds one command.
	CommandBytesMax int
	// ProposalsWaitingMax bounds the proposals that wait to become an entry.
	ProposalsWaitingMax int
	// ProposalsWaitingBytesMax bounds their bytes.
	ProposalsWaitingBytesMax int
	// ReadsWaitingMax bounds the reads that wait for their index.
	ReadsWaitingMax int
	// MessageBytesMax bounds the entries in one message to a follower; one entry may exceed it.
	MessageBytesMax int
	// InflightBytesMax bounds the unacknowledged bytes sent to one follower.
	InflightBytesMax int
	// ApplyBytesMax bounds the committed bytes that were passed to the state machine and are not applied yet.
	ApplyBytesMax int
	// CacheBytesMax bounds the applied entries that are cached in memory. Unapplied entries may take 32 times as much;
	// raft itself holds most of them in memory anyway.
	CacheBytesMax int
	// TrailingEntriesMax is how many entries stay in the log for an active follower once storage has them on disk,
	// whatever their size.
	TrailingEntriesMax uint64
	// LeaderWaitMax is how long reads wait for a leader. After that long without one, reads are rejected immediately.
	LeaderWaitMax time.Duration
}

// DefaultLimits returns the values of the fields that are left zero.
func DefaultLimits() Limits {
	return Limits{
		EntryBytesMax:            1 << 20,
		EntryCommandsMax:         1024,
		EntriesInFlightMax:       4,
		UncommittedBytesMax:      32 << 20,
		CommandBytesMax:          32 << 20,
		ProposalsWaitingMax:      4096,
		ProposalsWaitingBytesMax: 64 << 20,
		ReadsWaitingMax:          16384,
		MessageBytesMax:          256 << 10,
		InflightBytesMax:         16 << 20,
		ApplyBytesMax:            8 << 20,
		CacheBytesMax:            512 << 10,
		TrailingEntriesMax:       4096,
		LeaderWaitMax:            2500 * time.Millisecond,
	}
}

// nodeInflightBytesMax bounds the unacknowledged entries of all shards for one node. It is half of the transport's
// queue, since after an overflow raft would send again what is still queued.
const nodeInflightBytesMax = 32 << 20

// LimitsFor returns the limits of a cluster with so many shards.
func LimitsFor(shards int) Limits {
	l := DefaultLimits()
	l.InflightBytesMax = min(l.InflightBytesMax, max(nodeInflightBytesMax/shards, l.MessageBytesMax))
	return l
}

func (l *Limits) validate() error {
	d := DefaultLimits()
	for _, f := range []struct{ have, want *int }{
		{&l.EntryBytesMax, &d.EntryBytesMax},
		{&l.EntryCommandsMax, &d.EntryCommandsMax},
		{&l.EntriesInFlightMax, &d.EntriesInFlightMax},
		{&l.UncommittedBytesMax, &d.UncommittedBytesMax},
		{&l.CommandBytesMax, &d.CommandBytesMax},
		{&l.ProposalsWaitingMax, &d.ProposalsWaitingMax},
		{&l.ProposalsWaitingBytesMax, &d.ProposalsWaitingBytesMax},
		{&l.ReadsWaitingMax, &d.ReadsWaitingMax},
		{&l.MessageBytesMax, &d.MessageBytesMax},
		{&l.InflightBytesMax, &d.InflightBytesMax},
		{&l.ApplyBytesMax, &d.ApplyBytesMax},
		{&l.CacheBytesMax, &d.CacheBytesMax},
	} {
		if *f.have == 0 {
			*f.have = *f.want
		}
		if *f.have < 0 {
			return errors.New("check limits: a bound is negative")
		}
	}
	if l.TrailingEntriesMax == 0 {
		l.TrailingEntriesMax = d.TrailingEntriesMax
	}
	if l.LeaderWaitMax == 0 {
		l.LeaderWaitMax = d.LeaderWaitMax
	}
	if l.InflightBytesMax < l.MessageBytesMax {
		return errors.New("check limits: InflightBytesMax is below MessageBytesMax")
	}
	return nil
}
