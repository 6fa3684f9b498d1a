package multiraft

import "time"

// Observer receives the events of a Node, for metrics. Its methods are called concurrently, on the paths that they
// measure, and must not block.
type Observer interface {
	// BatchProposed reports that a local leader batched this many commands and bytes into one entry.
	BatchProposed(commands, bytes int)
	// LogWritten reports one durable log write with its number of Raft groups, entries and bytes.
	LogWritten(groups, entries, bytes int, took time.Duration)
	// EntriesApplied reports that the state machine applied this many entries and commands.
	EntriesApplied(entries, commands int, took time.Duration)
	// ProposalFinished reports the latency and the error of a call to Propose.
	ProposalFinished(took time.Duration, err error)
}

// nopObserver ignores every event.
type nopObserver struct{}

var _ Observer = nopObserver{}

func (nopObserver) BatchProposed(int, int)                  {}
func (nopObserver) LogWritten(int, int, int, time.Duration) {}
func (nopObserver) EntriesApplied(int, int, time.Duration)  {}
func (nopObserver) ProposalFinished(time.Duration, error)   {}
