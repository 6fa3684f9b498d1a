package stream

import (
	"encoding/binary"
	"runtime"
	"sync"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/peer/frame"
)

// A connection for proposals carries many at a time: an HTTP/2 call costs each end many times the work of a
// small command. Payloads begin with the proposal's number; numbers are uvarints:
//
//	Propose          number | shard | milliseconds that it may take | command
//	Claim            number | shard | milliseconds that it may take | claim
//	CancelProposal   number
//	ProposalOutcome  number | what the proposer returned
//	ProposalFailure  number | workerpb.Fault
//	Alive            nothing
const (
	// ProposerSilenceMax is how long either end of a connection for proposals waits for the other.
	ProposerSilenceMax = 2500 * time.Millisecond
	// aliveInterval is how often the serving end shows that it runs.
	aliveInterval = ProposerSilenceMax / 4
	// proposalMax bounds a proposal that came without a deadline.
	proposalMax = 30 * time.Second
	// proposalsMax bounds the proposals that one connection has in flight at the serving end.
	proposalsMax = 512
	// proposalBytesMax bounds a frame, which is mostly a command.
	proposalBytesMax = 48 << 20
	// claimBytesMax bounds a frame with a claim.
	claimBytesMax = 256
	// outboxBytesMax bounds what waits to be sent; one frame may exceed it.
	outboxBytesMax = 64 << 20
)

var (
	requestLimits = frame.Limits{frame.Propose: proposalBytesMax, frame.Claim: claimBytesMax, frame.CancelProposal: binary.MaxVarintLen64}
	answerLimits  = frame.Limits{frame.ProposalOutcome: proposalBytesMax, frame.ProposalFailure: proposalBytesMax, frame.Alive: 0}
)

// outbox collects the frames of many callers; one goroutine flushes it, with one write for all that wait.
type outbox struct {
	conn timedConn
	wake chan struct{} // holds one value when something may be in frames
	mu   struct {
		sync.Mutex
		frames []byte
	}
	spare []byte
}

func newOutbox(conn timedConn) *outbox {
	return &outbox{conn: conn, wake: make(chan struct{}, 1)}
}

// add queues a frame of numbers and payload, and reports whether there was room for it.
func (o *outbox) add(kind frame.Kind, payload []byte, numbers ...uint64) bool {
	o.mu.Lock()
	b, start := o.mu.frames, len(o.mu.frames)
	if start > 0 && start+len(payload) > outboxBytesMax {
		o.mu.Unlock()
		return false
	}
	b = frame.Begin(b, kind)
	for _, n := range numbers {
		b = binary.AppendUvarint(b, n)
	}
	b = append(b, payload...)
	frame.Seal(b[start:])
	o.mu.frames = b
	o.mu.Unlock()
	select {
	case o.wake <- struct{}{}:
	default:
	}
	return true
}

// flush sends what is queued.
func (o *outbox) flush() error {
	runtime.Gosched() // Go runs a goroutine next that was just woken, before the other shards of a write have added theirs
	o.mu.Lock()
	out := o.mu.frames
	o.mu.frames = o.spare[:0]
	o.mu.Unlock()
	if o.spare = out; cap(out) > keptBytes {
		o.spare = nil
	}
	_, err := o.conn.Write(out)
	return err
}
