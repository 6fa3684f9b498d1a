// Package session owns the DuckDB instance of a node: its connections, the sealed files that are attached to it, and
// its replacement after a fatal error.
//
// Manager.With lends a connection as a Lease, during which the instance stays the same. No lock leaves this package.
package session

import (
	"context"
	"fmt"
	"sync"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/engine"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/failure"
)

// Pool names the connections for one purpose, which other work cannot exhaust.
type Pool int

// The pools.
const (
	Queries Pool = iota
	Flushes
	Compactions
	Writes  // for reads that the writes of a shard wait for
	Seals   // writes sealed files
	lookups // for reads by those who have another connection
	poolCount
)

// flushesMax bounds concurrent flushes. Each needs a connection, and as much of the buffer pool as it writes.
const flushesMax = 2

// session is one DuckDB instance with its connections, from its start to a fatal error or Close.
type session struct {
	instance *engine.Instance
	pools    [poolCount]*pool
	attached attachments
	// measuring is read-locked while a file is measured, for which DuckDB holds on to all files. One that is detached
	// meanwhile stays open, and cannot be attached again. It is locked after attached.
	measuring sync.RWMutex
	ended     context.Context //nolint:containedctx // canceled before the session closes, to stop its statements
	end       context.CancelCauseFunc
}

func newSession(o Options) (*session, error) {
	instance, err := engine.Open(o.Engine)
	if err != nil {
		return nil, fmt.Errorf("start duckdb: %w", err)
	}
	s := &session{
		instance: instance,
		attached: attachments{users: map[string]int{}, outdated: map[string]bool{}, onShrunk: o.OnShrunk},
	}
	for p, connectionsMax := range [poolCount]int{
		Queries: o.QueriesMax, Flushes: flushesMax, Compactions: 1, Writes: 1, Seals: 1, lookups: flushesMax + 1,
	} {
		s.pools[p] = newPool(instance, connectionsMax)
	}
	s.ended, s.end = context.WithCancelCause(context.Background())
	return s, nil
}

// close ends the session. None of its connections may be in use.
func (s *session) close() {
	s.end(failure.ErrReplaced)
	for _, p := range s.pools {
		p.close()
	}
	s.instance.Close()
}

// run calls use with a connection. It returns DuckDB's error both raw and classified.
func (s *session) run(ctx context.Context, p Pool, use Use) (raw, err error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	//nolint:contextcheck // the session's own end
	release := context.AfterFunc(s.ended, func() { cancel(failure.ErrReplaced) })
	defer release()
	raw = s.pools[p].with(ctx, func(ctx context.Context, c *engine.Conn) error {
		return use(ctx, Lease{Conn: c, session: s})
	})
	return raw, failure.Classify(ctx, raw)
}
