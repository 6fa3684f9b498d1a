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
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/raftmetrics/raftmetrics/adapters/rpc/frame"
	"github.com/raftmetrics/raftmetrics/adapters/rpc/workerpb"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// Proposals sends commands and claims to one node and returns their outcomes, many at a time over one connection.
type Proposals struct {
	conn   net.Conn
	outbox *outbox
	ended  chan struct{} // closed when the connection broke or was closed
	work   sync.WaitGroup
	mu     struct {
		sync.Mutex
		err     error // why it ended
		last    uint64
		pending map[uint64]chan response
	}
}

type response struct {
	number  uint64
	outcome []byte
	err     error // what the other node returned, or why there is no answer
}

var (
	errClosed     = errors.New("the connection was closed here")
	errOutboxFull = errors.New("too many commands wait to be sent to the node")
)

// NewProposals returns the sending end of conn, which it owns: a ProposalServer is at the other.
func NewProposals(conn net.Conn) *Proposals {
	timed := timedConn{conn, ProposerSilenceMax}
	p := &Proposals{conn: conn, outbox: newOutbox(timed), ended: make(chan struct{})}
	p.mu.pending = map[uint64]chan response{}
	p.work.Go(func() { p.fail(p.read(timed)) })
	p.work.Go(func() { p.fail(p.write()) })
	return p
}

// Close closes the connection. Proposals in flight return an error.
func (p *Proposals) Close() error {
	p.fail(errClosed)
	p.work.Wait()
	return nil
}

// Usable reports whether the connection is open.
func (p *Proposals) Usable() bool {
	select {
	case <-p.ended:
		return false
	default:
		return true
	}
}

// fail ends the connection, for the first reason given.
func (p *Proposals) fail(err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.mu.err != nil {
		return
	}
	p.mu.err = err
	_ = p.conn.Close() // nothing is read from it any more
	close(p.ended)
	for number, waiting := range p.mu.pending {
		waiting <- response{number: number, err: err}
		delete(p.mu.pending, number)
	}
}

// Ask sends commands (kind frame.Propose) of different shards or a claim (frame.Claim), and calls answered with the index and
// outcome of each. A *fault.Error there is the other node's answer. If Ask returns an error, nothing was sent or answered.
func (p *Proposals) Ask(ctx context.Context, kind frame.Kind, commands []outbound.ShardCommand, answered func(int, []byte, error)) error {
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
	p.outbox.rouse()
	for range commands {
		select {
		case a := <-waiting:
			i := slices.Index(numbers, a.number)
			numbers[i] = 0
			answered(i, a.outcome, a.err)
		case <-ctx.Done():
			p.forget(numbers)
			for i, number := range numbers {
				if number != 0 {
					p.outbox.add(frame.CancelProposal, nil, number)
					answered(i, nil, ctx.Err())
				}
			}
			return nil
		}
	}
	return nil
}

// register returns the numbers of so many new proposals, and where their answers arrive.
func (p *Proposals) register(count int) ([]uint64, <-chan response, error) {
	numbers, waiting := make([]uint64, count), make(chan response, count)
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.mu.err != nil {
		return nil, nil, p.mu.err
	}
	for i := range numbers {
		p.mu.last++
		if numbers[i] = p.mu.last; i < count-1 {
			numbers[i] |= followed
		}
		p.mu.pending[numbers[i]] = waiting
	}
	return numbers, waiting, nil
}

// forget drops the answers to proposals for which nobody waits.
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
			if err := p.outbox.flush(); err != nil {
				return err
			}
		}
	}
}

// read delivers answers until the connection ends. The other end sends Alive when it has none.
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
			return fmt.Errorf("receive an answer: number: %w", frame.ErrInvalid)
		}
		a := response{number: number}
		if kind == frame.ProposalOutcome {
			a.outcome = bytes.Clone(payload[n:])
		} else {
			message := &workerpb.Fault{}
			if err := proto.Unmarshal(payload[n:], message); err != nil {
				return fmt.Errorf("receive an answer: fault: %w", frame.ErrInvalid)
			}
			a.err = message.Restore()
		}
		p.mu.Lock()
		waiting := p.mu.pending[number]
		delete(p.mu.pending, number)
		p.mu.Unlock()
		if waiting != nil {
			waiting <- a
		}
	}
}
