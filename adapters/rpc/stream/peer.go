package stream

import (
	"context"
	"fmt"
	"net"
	"sync"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/raftmetrics/raftmetrics/domain/cluster"
)

// peer sends messages to one node, over two connections that are opened and closed together. With heartbeats alone, a
// follower would keep a leader whose entries do not reach it.
type peer struct {
	t       *Transport
	node    cluster.NodeID
	entries *lane  // appends and offers of snapshots, which may be large
	control *lane  // all other messages, which must not wait for those
	logged  string // the last logged failure; "" after a success
}

func newPeer(t *Transport, node cluster.NodeID) *peer {
	return &peer{t: t, node: node, entries: newLane(t, node), control: newLane(t, node)}
}

// enqueue queues a message that may be delayed by up to wait, and reports whether its lane accepted it.
func (p *peer) enqueue(q queued, wait time.Duration) bool {
	if carriesLog(q.message) {
		return p.entries.enqueue(q, wait)
	}
	if q.message.GetType() == raftpb.MsgReadIndexResp {
		p.entries.flush() // The read waits for them.
	}
	return p.control.enqueue(q, wait)
}

// carriesLog reports whether a message is an append or the offer of a snapshot.
func carriesLog(m *raftpb.Message) bool {
	return m.GetType() == raftpb.MsgApp || m.GetType() == raftpb.MsgSnap
}

func (p *peer) setDown(down bool) {
	p.entries.setDown(down)
	p.control.setDown(down)
}

// run keeps the connections to the peer open while there is something to send.
func (p *peer) run(ctx context.Context) {
	defer p.setDown(true)
	failures := 0
	for {
		select {
		case <-ctx.Done():
			return
		case <-p.entries.wake:
		case <-p.control.wake:
		}
		began := time.Now()
		err := p.connect(ctx)
		p.setDown(true)
		if ctx.Err() != nil {
			return
		}
		p.t.config.Observer.Disconnected(p.node, err)
		p.logFailure(err)
		if time.Since(began) > streamStable {
			failures = 0
		}
		failures++
		pause := time.NewTimer(reconnectBackoff.Jittered(failures, p.t.config.Entropy.Uint64()))
		select {
		case <-ctx.Done():
			pause.Stop()
			return
		case <-pause.C:
		}
		p.setDown(false) // queue the message that triggers the next attempt
	}
}

// logFailure logs a failure once, however often it repeats.
func (p *peer) logFailure(err error) {
	if text := err.Error(); text != p.logged {
		p.logged = text
		p.t.config.Log.Warn().Err(err).Stringer("peer", p.node).Msg("cannot send Raft messages to a node; trying again")
	}
}

// connect dials, and sends until one of the connections breaks or ctx is done.
func (p *peer) connect(ctx context.Context) error {
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	var work sync.WaitGroup
	var conns [2]net.Conn
	for i := range conns {
		work.Go(func() {
			dialing, cancel := context.WithTimeout(ctx, dialMax)
			defer cancel()
			conn, err := p.t.config.Dial(dialing, p.node)
			if err != nil {
				fail(fmt.Errorf("connect: %w", err))
				return
			}
			context.AfterFunc(ctx, func() { _ = conn.Close() }) // also ends its sender
			conns[i] = conn
		})
	}
	work.Wait()
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	p.t.config.Observer.Connected(p.node)
	if p.logged != "" {
		p.logged = ""
		p.t.config.Log.Info().Stringer("peer", p.node).Msg("sending Raft messages to the node again")
	}
	control, entries := newSender(p.control, conns[0]), newSender(p.entries, conns[1])
	control.sibling, _ = conns[1].(stallReporter)
	for _, s := range []*sender{control, entries} {
		s.lane.signal() // the message that triggered this attempt may be queued
		work.Go(func() { fail(s.run(ctx)) })
		work.Go(func() { fail(s.readPongs()) })
	}
	work.Wait()
	return context.Cause(ctx)
}
