package telemetry

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// Replication measures the Raft log and its entries. It implements multiraft.Observer.
type Replication struct {
	proposed, committed, logBytes prometheus.Counter
	commands, sync, commit, apply prometheus.Observer
}

// Replication returns the observer of replication.
func (t *Telemetry) Replication() *Replication {
	return &Replication{
		proposed:  t.Counter(CommandsProposed),
		committed: t.Counter(EntriesCommitted),
		logBytes:  t.Counter(LogBytesWritten),
		commands:  t.Histogram(EntryCommands),
		sync:      t.Histogram(LogSyncSeconds),
		commit:    t.Histogram(CommitSeconds),
		apply:     t.Histogram(ApplySeconds),
	}
}

// BatchProposed counts the commands in one log entry.
func (r *Replication) BatchProposed(commands, _ int) {
	r.proposed.Add(float64(commands))
	r.commands.Observe(float64(commands))
}

// LogWritten measures a durable write of the log.
func (r *Replication) LogWritten(_, _, bytes int, took time.Duration) {
	r.logBytes.Add(float64(bytes))
	r.sync.Observe(took.Seconds())
}

// EntriesApplied measures a batch of entries applied to the state machine.
func (r *Replication) EntriesApplied(entries, _ int, took time.Duration) {
	r.committed.Add(float64(entries))
	r.apply.Observe(took.Seconds())
}

// ProposalFinished measures a proposal that succeeded.
func (r *Replication) ProposalFinished(took time.Duration, err error) {
	if err == nil {
		r.commit.Observe(took.Seconds())
	}
}
