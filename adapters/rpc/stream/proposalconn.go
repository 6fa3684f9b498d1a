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
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// proposing is the serving end of one connection.
type proposing struct {
	server *ProposalServer
	outbox *outbox
	room   chan struct{} // one value for each request in flight
	work   sync.WaitGroup
	ctx    context.Context //nolint:containedctx // of the proposals in flight
	mu     struct {
		sync.Mutex
		cancels map[uint64]context.CancelFunc
	}
}

// request is a claim, or the commands of one write.
type request struct {
	kind     frame.Kind
	limit    time.Duration
	numbers  []uint64
	commands []outbound.ShardCommand
}

func (p *proposing) read(conn net.Conn) error {
	r := frame.NewReader(bufio.NewReaderSize(conn, readBufferBytes), requestLimits)
	var next request
	for {
		kind, payload, err := r.Next()
		if err != nil {
			return err
		}
		number, n := binary.Uvarint(payload)
		if n <= 0 {
			return fmt.Errorf("number: %w", frame.ErrInvalid)
		}
		if kind == frame.CancelProposal {
			p.cancel(number)
			continue
		}
		if err := next.add(kind, number, payload[n:]); err != nil {
			return err
		}
		if number&followed != 0 && len(next.numbers) < togetherMax {
			continue
		}
		select {
		case p.room <- struct{}{}:
		case <-p.ctx.Done():
			return context.Cause(p.ctx)
		}
		p.begin(next)
		next = request{}
	}
}

// add adds what follows the number in a frame.
func (r *request) add(kind frame.Kind, number uint64, payload []byte) error {
	id, n := binary.Uvarint(payload)
	if n <= 0 || id >= shard.CountMax || slices.ContainsFunc(r.commands, func(c outbound.ShardCommand) bool { return c.Shard == shard.ID(id) }) {
		return fmt.Errorf("shard: %w", frame.ErrInvalid)
	}
	millis, m := binary.Uvarint(payload[n:])
	if m <= 0 {
		return fmt.Errorf("time: %w", frame.ErrInvalid)
	}
	kind, data := renew(kind, bytes.Clone(payload[n+m:])) // the log keeps commands
	if kind == frame.Claim && (len(r.numbers) > 0 || number&followed != 0) {
		return fmt.Errorf("a claim among commands: %w", frame.ErrInvalid)
	}
	r.kind, r.limit = kind, time.Duration(min(millis, uint64(proposalMax.Milliseconds())))*time.Millisecond
	r.numbers, r.commands = append(r.numbers, number), append(r.commands, outbound.ShardCommand{Shard: shard.ID(id), Command: data})
	return nil
}

// cancel ends the request that a number belongs to: it has one caller.
func (p *proposing) cancel(number uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if cancel := p.mu.cancels[number]; cancel != nil {
		cancel()
	}
}

// begin starts a request that has its room.
func (p *proposing) begin(r request) {
	ctx, cancel := context.WithTimeout(p.ctx, r.limit)
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, number := range r.numbers {
		p.mu.cancels[number] = cancel
	}
	p.work.Go(func() {
		defer cancel()
		p.serve(ctx, r)
		p.outbox.rouse()
		p.mu.Lock()
		defer p.mu.Unlock()
		for _, number := range r.numbers {
			delete(p.mu.cancels, number)
		}
		<-p.room
	})
}

var errPanic = errors.New("panic")

// serve answers a request. A panic is the error of this one request; the other end ignores a second answer.
func (p *proposing) serve(ctx context.Context, r request) {
	answered := func(i int, outcome []byte, err error) { p.answer(r.numbers[i], outcome, err) }
	first := r.commands[0]
	defer func() {
		if what := recover(); what != nil {
			p.server.log.Error().Stringer("shard", first.Shard).Any("panic", what).Stack().Msg("a proposal of another node panicked; this is a defect")
			for i := range r.numbers {
				answered(i, nil, errPanic)
			}
		}
	}()
	if len(r.commands) > 1 {
		late := time.AfterFunc(outcomeWaitMax, p.outbox.rouse)
		defer late.Stop()
		p.server.proposer.ProposeEach(ctx, r.commands, answered)
		return
	}
	ask := p.server.proposer.Propose
	if r.kind == frame.Claim {
		ask = p.server.proposer.Claim
	}
	outcome, err := ask(ctx, first.Shard, first.Command)
	answered(0, outcome, err)
}

// answer queues an answer. An outcome waits for the others of its request: until that is outcomeWaitMax old, and afterwards
// until the next sign of life at most. A failure leaves at once, for its caller has to try again.
func (p *proposing) answer(number uint64, outcome []byte, err error) {
	if err == nil {
		p.outbox.put(len(outcome), func(b []byte) []byte { return appendFrame(b, frame.ProposalOutcome, outcome, number) })
		return
	}
	message, err := proto.Marshal(workerpb.NewFault(err))
	if err != nil { // cannot happen: it has plain values only
		message = nil
	}
	p.outbox.add(frame.ProposalFailure, message, number)
}
