package rpc

import (
	"context"
	"errors"
	"net"
	"sync"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/rpc/link"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
)

// DialObserver learns whether links to other nodes can be opened. No method may block.
type DialObserver interface {
	// Linked is called after the path to a node has passed a check.
	Linked(node cluster.NodeID)
	// Blocked is called after a check has got no connection, or none that carries large packets.
	Blocked(node cluster.NodeID, took time.Duration)
	// Suspect is called after a link could not be opened, for which the node may merely be too busy.
	Suspect(node cluster.NodeID)
}

// paths checks the network between this node and the others, and remembers where it loses large packets.
type paths struct {
	dialer   *link.Dialer
	address  func(cluster.NodeID) (string, bool)
	observer DialObserver

	ctx    context.Context //nolint:containedctx // the lifetime of checks, which no caller owns
	cancel context.CancelFunc
	work   sync.WaitGroup
	mu     struct {
		sync.Mutex
		running   map[cluster.NodeID]chan struct{}
		mtuErrors map[cluster.NodeID]error // by the last check of each node
	}
}

func newPaths(dialer *link.Dialer, address func(cluster.NodeID) (string, bool), observer DialObserver) *paths {
	p := &paths{dialer: dialer, address: address, observer: observer}
	p.ctx, p.cancel = context.WithCancel(context.Background())
	p.mu.running = map[cluster.NodeID]chan struct{}{}
	p.mu.mtuErrors = map[cluster.NodeID]error{}
	return p
}

// check tests the path to a node, and records the result unless ctx ends first.
func (p *paths) check(ctx context.Context, node cluster.NodeID) {
	address, known := p.address(node)
	if !known {
		return
	}
	began := time.Now()
	err := p.dialer.CheckPath(ctx, address, node)
	if ctx.Err() != nil {
		return
	}
	_, isMTU := errors.AsType[*link.MTUError](err)
	p.mu.Lock()
	delete(p.mu.mtuErrors, node)
	if isMTU {
		p.mu.mtuErrors[node] = err
	}
	p.mu.Unlock()
	switch netErr, isNet := errors.AsType[*net.OpError](err); {
	case err == nil:
		p.observer.Linked(node)
	case isMTU:
		// Their pings would keep the older links open, and the node would seem reachable.
		p.dialer.Keyring.Disconnect(node)
		p.observer.Blocked(node, time.Since(began))
	case isNet && netErr.Op == "dial":
		p.observer.Blocked(node, time.Since(began))
	}
}

// startCheck runs check in the background, unless it does so already. The channel is closed when that has ended.
func (p *paths) startCheck(node cluster.NodeID) <-chan struct{} {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.ctx.Err() != nil {
		return p.ctx.Done()
	}
	if done := p.mu.running[node]; done != nil {
		return done
	}
	done := make(chan struct{})
	p.mu.running[node] = done
	p.work.Go(func() {
		p.check(p.ctx, node)
		p.mu.Lock()
		defer p.mu.Unlock()
		delete(p.mu.running, node)
		close(done)
	})
	return done
}

// mtuError returns the *link.MTUError of a node's last check, or nil.
func (p *paths) mtuError(node cluster.NodeID) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.mu.mtuErrors[node]
}

// close ends the checks in the background, and waits for them.
func (p *paths) close() {
	p.mu.Lock()
	p.cancel()
	p.mu.Unlock()
	p.work.Wait()
}
