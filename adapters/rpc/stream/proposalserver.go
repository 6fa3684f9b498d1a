package stream

import (
	"context"
	"fmt"
	"net"
	"sync"
	"time"

	"github.com/rs/zerolog"

	"github.com/raftmetrics/raftmetrics/adapters/rpc/frame"
	"github.com/raftmetrics/raftmetrics/domain/beat"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// stopMax bounds the wait for proposals in flight when a ProposalServer stops.
const stopMax = 3 * time.Second

// ProposalServer proposes the commands that other nodes send to this one, and serves their claims.
type ProposalServer struct {
	proposer outbound.BatchProposer
	log      zerolog.Logger
	stopping chan struct{} // closed when no more proposals are accepted
	idle     chan struct{} // closed when stopping and no connection is left
	mu       struct {
		sync.Mutex
		conns   int
		stopped bool
	}
}

// NewProposalServer returns a server. Pass it connections with Serve, and stop it by canceling the context of Run.
func NewProposalServer(proposer outbound.BatchProposer, log zerolog.Logger) *ProposalServer {
	return &ProposalServer{proposer: proposer, log: log, stopping: make(chan struct{}), idle: make(chan struct{})}
}

// Run waits until ctx is done. It then stops accepting proposals, gives those in flight stopMax to finish, and returns.
func (s *ProposalServer) Run(ctx context.Context) error {
	<-ctx.Done()
	s.mu.Lock()
	s.mu.stopped = true
	close(s.stopping)
	if s.mu.conns == 0 {
		close(s.idle)
	}
	s.mu.Unlock()
	timer := time.NewTimer(stopMax)
	defer timer.Stop()
	select {
	case <-s.idle:
	case <-timer.C: // remaining proposals end with their connections
	}
	return nil
}

// enter counts a connection and reports whether the server still accepts any.
func (s *ProposalServer) enter() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.mu.stopped {
		return false
	}
	s.mu.conns++
	return true
}

func (s *ProposalServer) leave() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mu.conns--
	if s.mu.conns == 0 && s.mu.stopped {
		close(s.idle)
	}
}

// Serve proposes the commands that the node from sends over conn, and closes conn. It returns when the connection
// breaks, when ctx is done, or when the server has stopped and responded to all accepted proposals.
func (s *ProposalServer) Serve(ctx context.Context, from cluster.NodeID, conn net.Conn) error {
	defer func() { _ = conn.Close() }() // nothing more is sent
	if !s.enter() {
		return nil
	}
	defer s.leave()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stopClose := context.AfterFunc(ctx, func() { _ = conn.Close() })
	defer stopClose()
	p := &proposalConn{
		server: s, outbox: newOutbox(timedConn{conn, ProposerSilenceMax}),
		slots: make(chan struct{}, proposalsMax), ctx: ctx,
	}
	p.mu.cancels = map[uint64]context.CancelFunc{}
	read := make(chan error, 1)
	go func() { read <- p.read(conn) }() //nolint:contextcheck // proposals have the connection's context
	alive := time.NewTimer(aliveInterval)
	defer alive.Stop()
	var failure error
	stopping := s.stopping
	finished := make(chan struct{})
	for {
		select {
		case err := <-read:
			if stopping != nil { // the peer is gone, so nobody waits for a response
				failure = fmt.Errorf("proposals of node %s: %w", from, err)
				cancel()
			}
			go func() { p.work.Wait(); close(finished) }()
			read = nil
		case <-finished:
			_ = p.outbox.flush() // the last responses; on failure nobody waits for them
			return failure
		case <-stopping:
			stopping = nil
			_ = conn.SetReadDeadline(time.Now()) // interrupts read; fails only on a closed connection
		case <-alive.C:
			alive.Reset(beat.Until(time.Now(), aliveInterval))
			p.outbox.add(frame.Alive, nil)
		case <-p.outbox.wake:
			if err := p.outbox.flush(); err != nil {
				_ = conn.Close() // also stops read
			}
		}
	}
}
