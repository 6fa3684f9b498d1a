package duckdb

import (
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/engine"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
	"github.com/raftmetrics/raftmetrics/domain/shard"
)

const (
	// idleAttachedMax bounds the sealed files that stay attached without a statement. DuckDB holds up to 7 MiB for
	// each, outside its memory limit. Every running statement adds at most one file.
	idleAttachedMax = 4
	// purgeInterval is the least time between two calls of Options.Shrunk for detached files.
	purgeInterval = time.Second
)

// attachments are the sealed files that are attached to the DuckDB instance of a session.
type attachments struct {
	sync.Mutex
	users    map[string]int  // running statements, by catalog; it has every attached file
	idle     []string        // the catalogs without users, the least recently used first
	outdated map[string]bool // those that are detached when their last statement ends
	purgedAt time.Time
}

// attachSealed attaches a sealed file unless it is attached, and keeps it so until releaseSealed.
func (s *Store) attachSealed(ctx context.Context, e *session, c *engine.Conn, path, catalog string) error {
	a := &e.attached
	a.Lock()
	defer a.Unlock()
	if a.outdated[catalog] {
		return errReplaced
	}
	if _, attached := a.users[catalog]; !attached {
		// An interrupted statement may have attached the file.
		if err := shardfile.Attach(context.WithoutCancel(ctx), c, path, catalog, "READ_ONLY"); err != nil {
			return err
		}
	}
	a.users[catalog]++
	a.idle = slices.DeleteFunc(a.idle, func(idle string) bool { return idle == catalog })
	return nil
}

// releaseSealed ends a use of a sealed file. After a failed statement the file is detached, since DuckDB may have
// loaded half of some metadata.
func (s *Store) releaseSealed(ctx context.Context, e *session, c *engine.Conn, catalog string, failed error) {
	a := &e.attached
	a.Lock()
	defer a.Unlock()
	if isIO(failed) || isDetached(failed) {
		a.outdated[catalog] = true
	}
	a.users[catalog]--
	if a.users[catalog] > 0 {
		return
	}
	a.idle = append(a.idle, catalog)
	if a.outdated[catalog] {
		s.detachSealed(ctx, a, c, catalog)
	}
	if len(a.idle) > idleAttachedMax {
		s.detachSealed(ctx, a, c, a.idle[0])
	}
}

// detachSealed detaches an idle file. If that fails, it stays idle. The caller holds the lock of a.
func (s *Store) detachSealed(ctx context.Context, a *attachments, c *engine.Conn, catalog string) {
	s.measuring.Lock()
	err := shardfile.Detach(ctx, c, catalog)
	s.measuring.Unlock()
	delete(a.outdated, catalog)
	if err != nil {
		return
	}
	delete(a.users, catalog)
	a.idle = slices.DeleteFunc(a.idle, func(idle string) bool { return idle == catalog })
	if time.Since(a.purgedAt) >= purgeInterval {
		a.purgedAt = time.Now()
		s.options.Shrunk()
	}
}

// forgetSealed detaches the chosen sealed files, now or when their statements end. An unlinked file takes disk space
// for as long as it is attached.
func (s *Store) forgetSealed(ctx context.Context, chosen func(catalog string) bool) {
	// It fails only if DuckDB is stopped or restarted, which detaches everything.
	_ = s.with(ctx, forLookups, func(ctx context.Context, c *engine.Conn) error {
		a := &s.heldSession().attached
		a.Lock()
		defer a.Unlock()
		for catalog, users := range a.users {
			switch {
			case !chosen(catalog):
			case users > 0:
				a.outdated[catalog] = true
			default:
				s.detachSealed(ctx, a, c, catalog)
			}
		}
		return nil
	})
}

// detachIdle detaches the sealed files that no statement uses.
func (s *Store) detachIdle(ctx context.Context) {
	// forgetSealed calls this with the lock of the attachments held.
	s.forgetSealed(ctx, func(catalog string) bool { return s.heldSession().attached.users[catalog] == 0 })
}

// forgetSealedOf is forgetSealed for all files of a shard.
func (s *Store) forgetSealedOf(ctx context.Context, id shard.ID) {
	prefix := shardfile.SealedCatalogPrefix(id)
	s.forgetSealed(ctx, func(catalog string) bool { return strings.HasPrefix(catalog, prefix) })
}

// onSealed calls use while a sealed file of r is attached. The caller has c from Store.with.
func (s *Store) onSealed(
	ctx context.Context, c *engine.Conn, r *replica, file *shardfile.Sealed, use func() error,
) error {
	if bad, known := r.badFiles.get(file); known && bad.isFatal {
		return bad.err
	}
	e, catalog := s.heldSession(), file.Catalog(r.id)
	err := s.attachSealed(ctx, e, c, s.folder(r.id).Sealed(file.SealedFile), catalog)
	if err == nil {
		err = use()
		s.releaseSealed(ctx, e, c, catalog, err)
	}
	if err == nil || ctx.Err() != nil {
		return err
	}
	return s.explainSealed(r, file, err)
}

// readSealed runs a statement on a sealed file of r. It returns errReplaced if r no longer has the file.
func (s *Store) readSealed(
	ctx context.Context, of func(*session) *pool, r *replica, file *shardfile.Sealed, text string, args []any,
	use func(engine.DataChunk) error,
) error {
	ctx, stop := untilEnded(ctx, []*replica{r})
	defer stop()
	return s.with(ctx, of, func(ctx context.Context, c *engine.Conn) error {
		return s.onSealed(ctx, c, r, file, func() error { return c.Stream(ctx, text, args, use) })
	})
}

// lookUpSealed returns a reader of the sealed files of r, for a caller that has a connection from Store.with.
func (s *Store) lookUpSealed(r *replica) shardfile.SealedStream {
	return func(
		ctx context.Context, file *shardfile.Sealed, text string, args []any, use func(engine.DataChunk) error,
	) error {
		return s.heldSession().lookups.with(ctx, func(c *engine.Conn) error {
			return s.onSealed(ctx, c, r, file, func() error { return c.Stream(ctx, text, args, use) })
		})
	}
}
