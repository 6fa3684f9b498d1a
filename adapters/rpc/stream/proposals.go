package stream

import (
	"bufio"
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/raftmetrics/raftmetrics/adapters/rpc/frame"
	"github.com/raftmetrics/raftmetrics/adapters/rpc/workerpb"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// Proposals sends commands and claims to one node and returns their outcomes, multiplexed over one connection.
type Proposals struct {
	conn   net.Conn
	outbox *outbox
	ended  chan struct{} // closed when the connection broke or was closed
	work   sync.WaitGroup

	calls    atomic.Int64  // of Submit that have queued their frames and not returned
	unsent   atomic.Int64  // those of them that came after the last flush
	returned chan struct{} // signaled when such a call returns

	sending   chan struct{} // signaled before each flush
	stopWatch context.CancelFunc

	mu struct {
		sync.Mutex
		err        error // why it ended
		last       uint64
		pending    map[uint64]chan response
		endSilence context.CancelFunc // called for each response
	}
}

type response struct {
	number  uint64
	outcome []byte
	err     error // the other node's error, or why there is no response
}

var (
	errClosed     = errors.New("the connection was closed here")
	errOutboxFull = errors.New("too many commands wait to be sent to the node")
)

// NewProposals returns the client side of conn and takes ownership of it. The other end is a ProposalServer.
//
// check is called while responses are overdue, to test the path to the node. Its context ends with the next response,
// or with Close.
func NewProposals(conn net.Conn, check func(context.Context)) *Proposals {
	timed := timedConn{conn, ProposerSilenceMax}
	ctx, cancel := context.WithCancel(context.Background())
	p := &Proposals{
		conn: conn, outbox: newOutbox(timed), ended: make(chan struct{}), returned: make(chan struct{}, 1),
		sending: make(chan struct{}, 1), stopWatch: cancel,
	}
	p.mu.pending = map[uint64]chan response{}
	p.mu.endSilence = func() {}
	p.work.Go(func() { p.watch(ctx, check) })
	p.work.Go(func() { p.fail(p.read(timed)) })
	p.work.Go(func() { p.fail(p.write()) })
	return p
}

// Close closes the connection. Proposals in flight return an error.
func (p *Proposals) Close() error {
	p.fail(errClosed)
	p.stopWatch()
	p.work.Wait()
	return nil
}

// IsUsable reports whether the connection is open.
func (p *Proposals) IsUsable() bool {
	select {
	case <-p.ended:
		return false
	default:
		return true
	}
}

// fail closes the connection and fails all pending proposals. Only the first call has an effect.
func (p *Proposals) fail(err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.mu.err != nil {
		return
	}
	p.mu.err = err
	_ = p.conn.Close() // no longer read
	close(p.ended)
	for number, waiting := range p.mu.pending {
		waiting <- response{number: number, err: err}
		delete(p.mu.pending, number)
	}
}

// Submit sends commands for different shards (frame.Propose) or a claim (frame.Claim), and calls onResult with the
// index and outcome of each. A *fault.Error passed to onResult comes from the other node. If Submit returns an error,
// nothing was sent and onResult was not called.
func (p *Proposals) Submit(
	ctx context.Context, kind frame.Kind, commands []outbound.ShardCommand, onResult func(int, []byte, error),
) error {
	left := proposalMax
	if deadline, ok := ctx.Deadline(); ok {
		left = time.Until(deadline)
	}
	numbers, waiting, err := p.register(len(commands))
	if err != nil {
		return err
	}
	bytes := 0
	for _, c := range commands {
		bytes += len(c.Command)
	}
	if !p.outbox.put(bytes, func(b []byte) []byte {
		for i, c := range commands {
			b = appendFrame(b, kind, c.Command, numbers[i], uint64(c.Shard), uint64(max(left.Milliseconds(), 1)))
		}
		return b
	}) {
		p.forget(numbers)
		return errOutboxFull
	}
	p.unsent.Add(1)
	p.calls.Add(1)
	defer p.endCall()
	p.outbox.signal()
	for range commands {
		select {
		case a := <-waiting:
			i := slices.Index(numbers, a.number)
			numbers[i] = 0
			onResult(i, a.outcome, a.err)
		case <-ctx.Done():
			p.forget(numbers)
			for i, number := range numbers {
				if number != 0 {
					p.outbox.add(frame.CancelProposal, nil, number)
					onResult(i, nil, ctx.Err())
				}
			}
			return nil
		}
	}
	return nil
}

// register allocates the numbers of count new proposals, and the channel for their responses.
func (p *Proposals) register(count int) ([]uint64, <-chan response, error) {
	numbers, waiting := make([]uint64, count), make(chan response, count)
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.mu.err != nil {
		return nil, nil, p.mu.err
	}
	for i := range numbers {
		p.mu.last++
		numbers[i] = p.mu.last
		if i < count-1 {
			numbers[i] |= moreFollows
		}
		p.mu.pending[numbers[i]] = waiting
	}
	return numbers, waiting, nil
}

// forget unregisters abandoned proposals, so that their responses are dropped.
func (p *Proposals) forget(numbers []uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, number := range numbers {
		delete(p.mu.pending, number)
	}
}

func (p *Proposals) write() error {
	for {
		select {
		case <-p.ended:
			return nil
		case <-p.outbox.wake:
			p.linger()
			p.unsent.Store(0)
			select {
			case p.sending <- struct{}{}:
			default:
			}
			if err := p.outbox.flush(); err != nil {
				return err
			}
		}
	}
}

func (p *Proposals) endCall() {
	p.calls.Add(-1)
	select {
	case p.returned <- struct{}{}:
	default:
	}
}

// linger delays a small flush while the other node is busy with earlier proposals, so that those that follow travel
// with it and share its log write. It is Nagle's algorithm with a time limit.
func (p *Proposals) linger() {
	isBusy := func() bool { return p.calls.Load()-p.unsent.Load() >= lingerCallsMin }
	if !isBusy() {
		return
	}
	timer := time.NewTimer(lingerMax)
	defer timer.Stop()
	for isBusy() && p.outbox.queuedBytes() < lingerBytesMax {
		select {
		case <-p.returned:
		case <-p.outbox.wake:
		case <-p.ended:
			return
		case <-timer.C:
			return
		}
	}
}

// read delivers responses until the connection ends. The server sends Alive frames as heartbeats.
func (p *Proposals) read(conn timedConn) error {
	r := frame.NewReader(bufio.NewReaderSize(conn, readBufferBytes), responseLimits)
	for {
		kind, payload, err := r.Next()
		if err != nil {
			return fmt.Errorf("the connection ended: %w", err)
		}
		if kind == frame.Alive {
			continue
		}
		number, n := binary.Uvarint(payload)
		if n <= 0 {
			return fmt.Errorf("receive a response: number: %w", frame.ErrInvalid)
		}
		a := response{number: number}
		if kind == frame.ProposalOutcome {
			a.outcome = bytes.Clone(payload[n:])
		} else {
			message := &workerpb.Fault{}
			if err := proto.Unmarshal(payload[n:], message); err != nil {
				return fmt.Errorf("receive a response: fault: %w", frame.ErrInvalid)
			}
			a.err = message.Restore()
		}
		p.mu.Lock()
		p.mu.endSilence()
		waiting := p.mu.pending[number]
		delete(p.mu.pending, number)
		p.mu.Unlock()
		if waiting != nil {
			waiting <- a
		}
	}
}
