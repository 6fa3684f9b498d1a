package duckdb

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/engine"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/folder"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

const (
	// restartsMax bounds the restarts of DuckDB after fatal errors that are less than restartResetAfter apart. Beyond
	// that the error is permanent, since the machine is at fault rather than one file.
	restartsMax       = 5
	restartResetAfter = time.Hour
)

// session is one DuckDB instance with its connections, from its start to a fatal error or Close.
type session struct {
	instance    *engine.Instance
	queries     *pool
	flushes     *pool
	compactions *pool
	writes      *pool // for reads that the writes of a shard wait for
	seals       *pool // writes sealed files
	lookups     *pool // for reads by those who have another connection
	attached    attachments
	ended       context.Context //nolint:containedctx // canceled before the session closes, to stop its statements
	end         context.CancelCauseFunc
}

// errReplaced cancels statements whose file or DuckDB instance is being replaced. The store retries them where it can.
var errReplaced = fault.New(fault.Unavailable, "shard_replaced",
	"the shard's storage was replaced meanwhile; try again").
	WithRetryAfter(retryAfter)

// statementThreads is 1, so a statement runs on its caller's thread. With more, the caller of an insert spins while
// another thread inserts, which took 7 % of the CPU time of a bulk load. Large queries run several statements at once
// instead; see inParallel.
const statementThreads = 1

func newSession(o Options) (*session, error) {
	instance, err := engine.Open(engine.Options{
		Directory:     filepath.Join(o.Directory, folder.Shards),
		TempDirectory: filepath.Join(o.Directory, folder.Temp), TempBytesMax: o.TempBytesMax,
		MemoryBytesMax: o.MemoryBytesMax, Threads: statementThreads, Fault: o.fault,
	})
	if err != nil {
		return nil, fmt.Errorf("start duckdb: %w", err)
	}
	e := &session{
		instance: instance, queries: newPool(instance, o.QueriesMax), flushes: newPool(instance, flushesMax),
		compactions: newPool(instance, 1), writes: newPool(instance, 1),
		seals: newPool(instance, 1), lookups: newPool(instance, flushesMax+1),
		attached: attachments{users: map[string]int{}, outdated: map[string]bool{}},
	}
	e.ended, e.end = context.WithCancelCause(context.Background())
	return e, nil
}

// close ends the session. None of its connections may be in use.
func (e *session) close() {
	e.end(errReplaced)
	e.queries.close()
	e.flushes.close()
	e.compactions.close()
	e.writes.close()
	e.seals.close()
	e.lookups.close()
	e.instance.Close()
}

func forQueries(e *session) *pool     { return e.queries }
func forFlushes(e *session) *pool     { return e.flushes }
func forCompactions(e *session) *pool { return e.compactions }
func forWrites(e *session) *pool      { return e.writes }
func forSeals(e *session) *pool       { return e.seals }
func forLookups(e *session) *pool     { return e.lookups }

// heldSession returns the session to a function that Store.with has called, which holds the read lock for it.
func (s *Store) heldSession() *session { return s.engine.session }

// run calls use with a connection from p. It returns DuckDB's error both raw and classified.
func (e *session) run(ctx context.Context, p *pool, use func(context.Context, *engine.Conn) error) (raw, err error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	release := context.AfterFunc(e.ended, func() { cancel(errReplaced) }) //nolint:contextcheck // the session's own end
	defer release()
	raw = p.with(ctx, func(c *engine.Conn) error { return use(ctx, c) })
	return raw, classify(ctx, raw)
}

// with calls use with a connection; use works on the files of replicas and must not call with. After a fatal error it
// restarts DuckDB. If use failed fatally on a single replica, and not by an I/O error, that replica is corrupt;
// otherwise with returns errReplaced, and the caller may retry.
func (s *Store) with(
	ctx context.Context, of func(*session) *pool, use func(context.Context, *engine.Conn) error, replicas ...*replica,
) error {
	s.engine.RLock()
	e, failed := s.engine.session, s.engine.failed
	if failed != nil {
		s.engine.RUnlock()
		return failed
	}
	raw, err := e.run(ctx, of(e), use)
	s.engine.RUnlock()
	fatal := e.instance.Fatal()
	if fatal == nil {
		return err
	}
	var damaged *replica
	if errors.Is(raw, fatal) && !errors.Is(raw, engine.ErrRejected) && !isIO(fatal) && len(replicas) == 1 {
		damaged, err = replicas[0], corrupt(replicas[0].id, raw)
	} else if raw != nil {
		err = errReplaced.WithCause(raw)
	}
	if failed := s.restart(ctx, e, damaged, err); failed != nil {
		return failed
	}
	return err
}

// shrink makes DuckDB evict its cached blocks, unless a statement is running. DuckDB caches everything it writes, up to
// its limit, although the page cache and the store's cache hold the same data.
func (s *Store) shrink(ctx context.Context) {
	if !s.engine.TryLock() {
		return
	}
	if e := s.engine.session; e != nil {
		e.instance.Shrink(ctx)
	}
	s.engine.Unlock()
	s.options.Shrunk()
}

// current returns the session, or the reason why there is none.
func (s *Store) current() (*session, error) {
	s.engine.RLock()
	defer s.engine.RUnlock()
	return s.engine.session, s.engine.failed
}

// restart replaces the failed session e by a new one, in which the files are reopened when they are needed, except that
// of damaged, which may be nil. It does nothing if e was replaced already: a flush on the new session may wait for a
// reader that waits for this call, so it must not wait for the users of the new session.
func (s *Store) restart(ctx context.Context, e *session, damaged *replica, err error) error {
	e.end(errReplaced)
	if damaged != nil {
		s.markCorrupt(damaged, err)
	}
	s.reopening.Lock()
	defer s.reopening.Unlock()
	if current, failed := s.current(); current != e {
		return failed
	}
	s.engine.Lock()
	defer s.engine.Unlock()
	e.close()
	s.engine.session = nil
	if s.engine.restarts > 0 && time.Since(s.engine.restartedAt) > restartResetAfter {
		s.engine.restarts = 0
	}
	if !isIO(e.instance.Fatal()) { // A disk may recover however often it has failed.
		s.engine.restarts++
		s.engine.restartedAt = time.Now()
	}
	if s.engine.restarts > restartsMax {
		s.engine.failed = classify(ctx, e.instance.Fatal())
		return s.engine.failed
	}
	next, err := newSession(s.options) //nolint:contextcheck // the session outlives the call that needs it first
	if err != nil {
		s.engine.failed = fault.Wrap(err, fault.Internal, "storage_failed",
			"the storage of this node failed; restart the node")
		return s.engine.failed
	}
	s.engine.session = next
	for _, r := range s.open() {
		r.invalid.Store(true)
	}
	return nil
}
