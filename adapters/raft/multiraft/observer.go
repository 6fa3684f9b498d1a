package multiraft

import "time"

// Observer gets the events of a Node, for metrics. Its methods are called concurrently, on the paths that they measure,
// and return at once.
type Observer interface {
	// BatchProposed: a leader here made one entry of this many waiting commands and bytes.
	BatchProposed(commands, bytes int)
	// LogWritten: one durable write of the log had this many entries and bytes, of this many Raft groups.
	LogWritten(groups, entries, bytes int, took time.Duration)
	// EntriesApplied: the state machine applied this many entries and commands.
	EntriesApplied(entries, commands int, took time.Duration)
	// ProposalAnswered: a call of Propose returned err after this time.
	ProposalAnswered(took time.Duration, err error)
}

// silent ignores every event.
type silent struct{}

var _ Observer = silent{}

func (silent) BatchProposed(int, int)                  {}
func (silent) LogWritten(int, int, int, time.Duration) {}
func (silent) EntriesApplied(int, int, time.Duration)  {}
func (silent) ProposalAnswered(time.Duration, error)   {}
