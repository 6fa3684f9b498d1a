package ingest

import (
	"errors"
	"time"

	"github.com/raftmetrics/raftmetrics/application/command"
	"github.com/raftmetrics/raftmetrics/domain/backoff"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// Task gets one command of a write into its shard's log.
type Task struct {
	write   *Write
	shard   shard.ID
	part    uint32 // index in the parts of the write's splitter
	samples int    // that the command stores
	frame   command.Frame

	state    taskState
	session  uint64 // of the command; 0 if it has none yet
	sequence uint64
	lowest   uint64 // of the lane when the command got its sequence
	command  []byte // the sealed command, while it has a session
	attempts int    // number of failed attempts
	delayed  bool   // it has paused, was parked, or has lost its session

	// inDoubt is set once a proposal of the command ended without a definite outcome.
	inDoubt bool
	result  taskResult
	outcome command.Outcome
	failure error // the latest

	reduction reduction
}

// Shard returns the shard whose log gets the task's command.
func (t *Task) Shard() shard.ID { return t.shard }

type taskState uint8

const (
	idle        taskState = iota
	parked                // in its lane's queue
	registering           // is registering a session
	proposing             // is proposing its command
	claimingKey           // is waiting for the registrar
	waiting               // for a timer
	removing              // is proposing to remove series without samples
	encoding              // its command is being re-encoded
	over
)

type taskResult uint8

const (
	pending taskResult = iota
	succeeded
	rejected // certainly not applied, now or later
	unknown
)

// reset makes t a new task. The memory of its frame is reused.
func (t *Task) reset(w *Write, id shard.ID, samples int) {
	*t = Task{write: w, shard: id, samples: samples, frame: t.frame}
}

// hasLostSession reports whether a verdict shows that the task's session has expired, or that another gateway uses its
// sequences.
func (t *Task) hasLostSession(v command.Verdict) bool {
	switch v {
	case command.SessionUnknown, command.SequenceResolved:
		return true
	case command.Duplicate, command.KeyExpired: // Without an identity, only a repeated sequence gets these.
		return !t.inDoubt && t.write.identity.IsNone()
	default:
		return false
	}
}

// retryBackoff is the delay before a command is proposed again.
var retryBackoff = backoff.Exponential{First: 2 * time.Millisecond, Max: 250 * time.Millisecond}

// proposalFate classifies proposals that ended without an outcome.
type proposalFate uint8

const (
	fateInDoubt  proposalFate = iota // may be in the log
	fateRetry                        // is not in the log; may be proposed again
	fateRejected                     // is not in the log and never will be
)

func fateOf(err error) proposalFate {
	if errors.Is(err, outbound.ErrAmbiguous) {
		return fateInDoubt
	}
	if errors.Is(err, outbound.ErrNotProposed) {
		return fateRetry
	}
	if fault.From(err).Code() == "shard_corrupt" { // from the leader's DeletionGate
		return fateRejected
	}
	switch fault.KindOf(err) {
	case fault.Exhausted:
		return fateRetry
	case fault.Invalid, fault.TooLarge, fault.DiskFull, fault.Unprocessable:
		return fateRejected
	default:
		return fateInDoubt
	}
}
