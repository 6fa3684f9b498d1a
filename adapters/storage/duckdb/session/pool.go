package session

import (
	"context"
	"sync"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/engine"
	"github.com/raftmetrics/raftmetrics/ports/progress"
)

// pool is a bounded set of connections, opened when first needed. The connection used last is reused first, since it
// most likely has the statement prepared.
type pool struct {
	instance *engine.Instance
	inUse    chan struct{} // one value for each connection in use
	users    progress.Meter
	mu       struct {
		sync.Mutex
		free []*engine.Conn
	}
}

func newPool(instance *engine.Instance, connectionsMax int) *pool {
	return &pool{instance: instance, inUse: make(chan struct{}, connectionsMax)}
}

// with waits for a free connection and calls use with it.
func (p *pool) with(ctx context.Context, use func(context.Context, *engine.Conn) error) error {
	if err := p.acquire(ctx); err != nil {
		return err
	}
	defer func() { <-p.inUse }()
	c := p.take()
	if c == nil {
		var err error
		if c, err = p.instance.Connect(); err != nil {
			return err
		}
	}
	defer p.put(c)
	return use(p.users.Track(ctx), c)
}

// acquire waits until a connection is free. That wait makes progress while the users of the connections do.
func (p *pool) acquire(ctx context.Context) error {
	defer progress.Follow(ctx, &p.users)()
	select {
	case <-ctx.Done():
		return context.Cause(ctx)
	case p.inUse <- struct{}{}:
		return nil
	}
}

func (p *pool) take() *engine.Conn {
	p.mu.Lock()
	defer p.mu.Unlock()
	n := len(p.mu.free)
	if n == 0 {
		return nil
	}
	c := p.mu.free[n-1]
	p.mu.free = p.mu.free[:n-1]
	return c
}

func (p *pool) put(c *engine.Conn) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.mu.free = append(p.mu.free, c)
}

// close closes all connections. None may be in use, and with must not be called any more.
func (p *pool) close() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, c := range p.mu.free {
		c.Close()
	}
	p.mu.free = nil
}
