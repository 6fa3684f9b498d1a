package ingest

import "time"

// EventKind is the type of an Event.
type EventKind uint8

// The events. Each concerns a Write or one of its tasks.
const (
	// Submitted: a new write starts.
	Submitted EventKind = iota + 1
	// Prepared: the driver has called the write's Prepare.
	Prepared
	// Encoded: the driver has called the task's Encode.
	Encoded
	// Proposed: the call of a Propose or Claim effect has ended, with Outcome or Err.
	Proposed
	// TimerFired: the pause of a Wait effect has passed.
	TimerFired
	// Interrupted: the write's context has ended; Err is the context's error.
	Interrupted
)

// Event is the input of Gateway.Step.
type Event struct {
	Kind    EventKind
	Write   *Write // of Submitted, Prepared and Interrupted
	Task    *Task  // of Encoded, Proposed and TimerFired
	Outcome []byte // of Proposed; read only during Step
	Err     error  // of Proposed: from the port; of Interrupted: from the context
}

// EffectKind is the type of an Effect.
type EffectKind uint8

// The effects. A task has at most one open Encode, Propose, Claim or Wait. If all tasks of a write wait for tasks of
// other writes, it has none until an event of another write causes one for it.
const (
	// Prepare: call the write's Prepare, then report Prepared.
	Prepare EffectKind = iota + 1
	// Encode: call the task's Encode, then report Encoded.
	Encode
	// Propose: propose Command in the log of the task's shard, then report Proposed.
	Propose
	// Claim: send Command to the registrar of the task's shard, then report Proposed.
	Claim
	// Wait: report TimerFired when Wait has passed.
	Wait
	// Done: the write's Result is available and nothing of it is open, except proposals that were interrupted.
	Done
)

// awaitsOutcome reports whether the effect waits for an outcome.
func (k EffectKind) awaitsOutcome() bool { return k == Propose || k == Claim }

// Effect is an action that the driver of Write must carry out. It may belong to another write than the event that
// caused it.
type Effect struct {
	Kind    EffectKind
	Write   *Write
	Task    *Task         // of all but Prepare and Done
	Command []byte        // of Propose and Claim; does not change while it may be in flight
	Wait    time.Duration // of Wait
}
