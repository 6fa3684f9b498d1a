package parquet

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/engine"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

const (
	// scanBytes is the memory that DuckDB is given for each statement that may run at the same time.
	scanBytes = 32 << 20
	scansMax  = 16

	codeMemory = "archive_memory"
	codeScan   = "archive_scan"
)

// scanner runs statements in a DuckDB instance of its own, which can read only the cache's directory. The instance
// starts with the first statement, and again after a fatal error. Statements run on their callers' threads.
type scanner struct {
	options engine.Options
	slots   chan struct{}
	mu      struct {
		sync.RWMutex // held for reading while a statement runs
		instance     *engine.Instance
		closed       bool
	}
}

func newScanner(directory string, memoryBytesMax int64) *scanner {
	return &scanner{
		options: engine.Options{Directory: directory, MemoryBytesMax: max(memoryBytesMax, scanBytes), Threads: 1},
		slots:   make(chan struct{}, min(max(memoryBytesMax/scanBytes, 1), scansMax)),
	}
}

// scan runs a statement that reads o. use must not block.
func (s *scanner) scan(
	ctx context.Context, o object, statement string, args []any, use func(engine.DataChunk) error,
) error {
	err := s.run(ctx, statement, args, use)
	switch e, ok := errors.AsType[*engine.Error](err); {
	case err == nil:
		return nil
	case ctx.Err() != nil:
		return fmt.Errorf("scan the archive's object %s: %w", o.Name, context.Cause(ctx))
	case ok && e.IsOutOfMemory():
		return o.failure(fault.Exhausted, codeMemory, "cannot be scanned for lack of memory; try again", err)
	}
	return o.failure(fault.Unavailable, codeScan, "cannot be scanned on this node", err)
}

func (s *scanner) run(ctx context.Context, statement string, args []any, use func(engine.DataChunk) error) error {
	select {
	case s.slots <- struct{}{}:
		defer func() { <-s.slots }()
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	if err := s.start(); err != nil { //nolint:contextcheck // DuckDB's instance outlives the scan
		return err
	}
	s.mu.RLock()
	defer s.mu.RUnlock()
	if s.mu.instance == nil {
		return errStopped
	}
	conn, err := s.mu.instance.Connect()
	if err != nil {
		return err
	}
	defer conn.Close()
	return conn.Stream(ctx, statement, args, use)
}

var errStopped = errors.New("DuckDB has been stopped")

// start opens an instance unless there is a usable one.
func (s *scanner) start() (err error) {
	settled := func() bool { return s.mu.closed || s.mu.instance != nil && s.mu.instance.Fatal() == nil }
	s.mu.RLock()
	done := settled()
	s.mu.RUnlock()
	if done {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if !settled() {
		s.stopLocked()
		s.mu.instance, err = engine.Open(s.options)
	}
	return err
}

func (s *scanner) stopLocked() {
	if s.mu.instance != nil {
		s.mu.instance.Close()
		s.mu.instance = nil
	}
}

func (s *scanner) close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mu.closed = true
	s.stopLocked()
}
