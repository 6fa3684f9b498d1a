package stream

import (
	"encoding/binary"
	"sync"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/rpc/frame"
	"github.com/raftmetrics/raftmetrics/domain/beat"
)

// A proposal connection multiplexes many proposals, because an HTTP/2 call costs each end many times the work of a
// small command. Payloads begin with the proposal's number, and all numbers are uvarints:
//
//	Propose          number | shard | timeout in milliseconds | command
//	Claim            number | shard | timeout in milliseconds | claim
//	CancelProposal   number
//	ProposalOutcome  number | the proposer's result
//	ProposalFailure  number | workerpb.Fault
//	Alive            empty
const (
	// moreFollows is set in the number of a Propose frame if the next frame belongs to the same write.
	moreFollows = 1 << 62
	// batchCommandsMax bounds the commands that the server proposes as one batch.
	batchCommandsMax = 64
	// outcomeWaitMax is how long a stuck shard may delay the outcomes of the others.
	outcomeWaitMax = 100 * time.Millisecond
	// While lingerCallsMin writes await their outcomes, less than lingerBytesMax of further ones wait up to lingerMax.
	// Fewer concurrent writes never wait.
	lingerCallsMin = 3
	lingerBytesMax = 64 << 10
	lingerMax      = 5 * time.Millisecond
	// ProposerSilenceMax is how long either end of a proposal connection waits for the other.
	ProposerSilenceMax = 2500 * time.Millisecond
	// aliveInterval is the interval of the server's heartbeats.
	aliveInterval = 3 * beat.Interval
	// proposalMax is the timeout of a proposal without a deadline.
	proposalMax = 30 * time.Second
	// proposalsMax bounds the claims and writes that one connection has in flight on the server.
	proposalsMax = 512
	// proposalBytesMax bounds a frame. The largest ones carry a command.
	proposalBytesMax = 48 << 20
	// claimBytesMax bounds a frame with a claim.
	claimBytesMax = 256
	// outboxBytesMax bounds the queued bytes. The frames of a single write may exceed it.
	outboxBytesMax = 64 << 20
)

var (
	requestLimits = frame.Limits{
		frame.Propose: proposalBytesMax, frame.Claim: claimBytesMax, frame.CancelProposal: binary.MaxVarintLen64,
	}
	responseLimits = frame.Limits{
		frame.ProposalOutcome: proposalBytesMax, frame.ProposalFailure: proposalBytesMax, frame.Alive: 0,
	}
)

// outbox queues the frames of many callers. One goroutine flushes it, with a single write for all queued frames.
type outbox struct {
	conn timedConn
	wake chan struct{} // signaled when frames may be non-empty
	mu   struct {
		sync.Mutex
		frames []byte
	}
	spare []byte
}

func newOutbox(conn timedConn) *outbox {
	return &outbox{conn: conn, wake: make(chan struct{}, 1)}
}

// add queues a frame of numbers and payload if the outbox has capacity, and triggers a flush.
func (o *outbox) add(kind frame.Kind, payload []byte, numbers ...uint64) {
	o.put(len(payload), func(b []byte) []byte { return appendFrame(b, kind, payload, numbers...) })
	o.signal()
}

// put queues the frames that write appends, whose payloads total bytes, and reports whether the outbox had capacity for
// them. They are sent after the next call of signal.
func (o *outbox) put(bytes int, write func([]byte) []byte) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	if n := len(o.mu.frames); n > 0 && n+bytes > outboxBytesMax {
		return false
	}
	o.mu.frames = write(o.mu.frames)
	return true
}

func (o *outbox) queuedBytes() int {
	o.mu.Lock()
	defer o.mu.Unlock()
	return len(o.mu.frames)
}

func (o *outbox) signal() {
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
	o.spare = out
	if cap(out) > retainedBytesMax {
		o.spare = nil
	}
	_, err := o.conn.Write(out)
	return err
}
