package stream

import (
	"encoding/binary"
	"sync"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/rpc/frame"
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
	// followed is set in the number of a Propose if the next frame is another one of the same write. Nodes of release 03c388b never
	// reach such numbers, and return them as any others.
	followed = 1 << 62
	// togetherMax bounds the commands that are proposed together at the serving end.
	togetherMax = 64
	// outcomeWaitMax is how long a shard that hangs holds up the outcomes of the others.
	outcomeWaitMax = 100 * time.Millisecond
	// ProposerSilenceMax is how long either end of a connection for proposals waits for the other.
	ProposerSilenceMax = 2500 * time.Millisecond
	// aliveInterval is how often the serving end shows that it runs.
	aliveInterval = ProposerSilenceMax / 4
	// proposalMax bounds a proposal that came without a deadline.
	proposalMax = 30 * time.Second
	// proposalsMax bounds the claims and writes that one connection has in flight at the serving end.
	proposalsMax = 512
	// proposalBytesMax bounds a frame, which is mostly a command.
	proposalBytesMax = 48 << 20
	// claimBytesMax bounds a frame with a claim.
	claimBytesMax = 256
	// outboxBytesMax bounds what waits to be sent; the frames of one write may exceed it.
	outboxBytesMax = 64 << 20
)

var (
	requestLimits  = frame.Limits{frame.Propose: proposalBytesMax, frame.Claim: claimBytesMax, frame.CancelProposal: binary.MaxVarintLen64}
	responseLimits = frame.Limits{frame.ProposalOutcome: proposalBytesMax, frame.ProposalFailure: proposalBytesMax, frame.Alive: 0}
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

// add queues a frame of numbers and payload if there is room for it, and has it sent.
func (o *outbox) add(kind frame.Kind, payload []byte, numbers ...uint64) {
	o.put(len(payload), func(b []byte) []byte { return appendFrame(b, kind, payload, numbers...) })
	o.rouse()
}

// put queues the frames that write appends, with payloads of so many bytes, and reports whether there was room for them. They
// leave with the next that rouse follows.
func (o *outbox) put(bytes int, write func([]byte) []byte) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	if n := len(o.mu.frames); n > 0 && n+bytes > outboxBytesMax {
		return false
	}
	o.mu.frames = write(o.mu.frames)
	return true
}

func (o *outbox) rouse() {
	select {
	case o.wake <- struct{}{}:
	default:
	}
}

func appendFrame(b []byte, kind frame.Kind, payload []byte, numbers ...uint64) []byte {
	start := len(b)
	b = frame.Begin(b, kind)
	for _, n := range numbers {
		b = binary.AppendUvarint(b, n)
	}
	b = append(b, payload...)
	frame.Seal(b[start:])
	return b
}

// flush sends what is queued.
func (o *outbox) flush() error {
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
