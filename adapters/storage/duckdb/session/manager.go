package session

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/engine"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/failure"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

const (
	// RestartsMax bounds the restarts of DuckDB after fatal errors that are less than restartResetAfter apart. Beyond
	// that the error is permanent, since the machine is at fault rather than one file.
	RestartsMax       = 5
	restartResetAfter = time.Hour
)

// Options configure a Manager. All are required.
type Options struct {
	Engine engine.Options
	// QueriesMax is the size of the pool Queries.
	QueriesMax int
	// OnShrunk is called after DuckDB has freed a lot of memory.
	OnShrunk func()
	// OnRestart is called when a new instance, to which no file is attached, has replaced a failed one. No lease exists
	// during the call.
	OnRestart func()
}

// Manager has the current session. It is safe for concurrent use.
type Manager struct {
	options    Options
	restarting sync.Mutex // one restart at a time; locked before mu
	mu         struct {
		sync.RWMutex // read-locked during a lease
		session      *session
		failed       error     // the reason why there is no session
		restarts     int       // consecutive restarts less than restartResetAfter apart
		restartedAt  time.Time // time of the last one
	}
}

// New starts DuckDB.
func New(o Options) (*Manager, error) {
	first, err := newSession(o)
	if err != nil {
		return nil, err
	}
	m := &Manager{options: o}
	m.mu.session = first
	return m, nil
}

// Close waits for the leases, and stops DuckDB. Nothing may be called afterwards.
func (m *Manager) Close() {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.mu.session != nil {
		m.mu.session.close()
	}
}

// With calls use with a connection. After a fatal error it restarts DuckDB and returns ErrReplaced, so the caller
// may retry.
func (m *Manager) With(ctx context.Context, p Pool, use Use) error {
	return m.WithBlame(ctx, p, use, func(cause error) error { return failure.ErrReplaced.WithCause(cause) })
}

// WithBlame is With for work on a single file. If use itself causes a fatal error, and not by I/O, that file is
// corrupt: blame is called before the restart, and returns the result.
func (m *Manager) WithBlame(ctx context.Context, p Pool, use Use, blame func(cause error) error) error {
	m.mu.RLock()
	s, failed := m.mu.session, m.mu.failed
	if failed != nil {
		m.mu.RUnlock()
		return failed
	}
	raw, err := s.run(ctx, p, use)
	m.mu.RUnlock()
	fatal := s.instance.Fatal()
	if fatal == nil {
		return err
	}
	s.end(failure.ErrReplaced)
	if errors.Is(raw, fatal) && !errors.Is(raw, engine.ErrRejected) && !failure.IsIO(fatal) {
		err = blame(raw)
	} else if raw != nil {
		err = failure.ErrReplaced.WithCause(raw)
	}
	return cmp.Or(m.restart(ctx, s), err)
}

// Shrink makes DuckDB evict its cached blocks, unless a statement is running. DuckDB caches everything it writes, up to
// its limit, although the page cache and the store's cache hold the same data.
func (m *Manager) Shrink(ctx context.Context) {
	if !m.mu.TryLock() {
		return
	}
	if m.mu.session != nil {
		m.mu.session.instance.Shrink(ctx)
	}
	m.mu.Unlock()
	m.options.OnShrunk()
}

// current returns the session, or the reason why there is none.
func (m *Manager) current() (*session, error) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return m.mu.session, m.mu.failed
}

// restart replaces a failed session. It does nothing if that was replaced already: a flush on the new session may wait
// for a reader that waits for this call, so it must not wait for the users of the new session.
func (m *Manager) restart(ctx context.Context, old *session) error {
	m.restarting.Lock()
	defer m.restarting.Unlock()
	if current, failed := m.current(); current != old {
		return failed
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	old.close()
	m.mu.session = nil
	if m.mu.restarts > 0 && time.Since(m.mu.restartedAt) > restartResetAfter {
		m.mu.restarts = 0
	}
	if !failure.IsIO(old.instance.Fatal()) { // A disk may recover however often it has failed.
		m.mu.restarts++
		m.mu.restartedAt = time.Now()
	}
	if m.mu.restarts > RestartsMax {
		m.mu.failed = failure.Classify(ctx, old.instance.Fatal())
		return m.mu.failed
	}
	next, err := newSession(m.options) //nolint:contextcheck // the session outlives the call that needs it first
	if err != nil {
		m.mu.failed = fault.Wrap(err, fault.Internal, "storage_failed",
			"the storage of this node failed; restart the node")
		return m.mu.failed
	}
	m.mu.session = next
	m.options.OnRestart()
	return nil
}
