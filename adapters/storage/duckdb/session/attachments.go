package session

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/failure"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
)

const (
	// idleAttachedMax bounds the sealed files that stay attached without a statement. DuckDB holds up to 7 MiB for
	// each, outside its memory limit. Every running statement adds at most one file.
	idleAttachedMax = 4
	// purgeInterval is the least time between two calls of Options.OnShrunk for detached files.
	purgeInterval = time.Second
)

// attachments are the sealed files that are attached to the DuckDB instance of a session.
type attachments struct {
	sync.Mutex
	users    map[string]int  // running statements, by catalog; it has every attached file
	idle     []string        // the catalogs without users, the least recently used first
	outdated map[string]bool // those that are detached when their last statement ends
	purgedAt time.Time
	onShrunk func()
}

// OnSealed calls use while the sealed file at path is attached as catalog.
func (l Lease) OnSealed(ctx context.Context, path, catalog string, use func() error) error {
	if err := l.session.attached.acquire(ctx, l, path, catalog); err != nil {
		return err
	}
	err := use()
	l.session.attached.release(ctx, l, catalog, err)
	return err
}

// acquire attaches a sealed file unless it is attached, and keeps it so until release.
func (a *attachments) acquire(ctx context.Context, l Lease, path, catalog string) error {
	a.Lock()
	defer a.Unlock()
	if a.outdated[catalog] {
		return failure.ErrReplaced
	}
	if _, attached := a.users[catalog]; !attached {
		// An interrupted statement may have attached the file.
		if err := shardfile.Attach(context.WithoutCancel(ctx), l.Conn, path, catalog, "READ_ONLY"); err != nil {
			return err
		}
	}
	a.users[catalog]++
	a.idle = slices.DeleteFunc(a.idle, func(idle string) bool { return idle == catalog })
	return nil
}

// release ends a use of a sealed file. After a failed statement the file is detached, since DuckDB may have
// loaded half of some metadata.
func (a *attachments) release(ctx context.Context, l Lease, catalog string, failed error) {
	a.Lock()
	defer a.Unlock()
	if failure.IsIO(failed) || failure.IsDetached(failed) {
		a.outdated[catalog] = true
	}
	a.users[catalog]--
	if a.users[catalog] > 0 {
		return
	}
	a.idle = append(a.idle, catalog)
	if a.outdated[catalog] {
		a.detach(ctx, l, catalog)
	}
	if len(a.idle) > idleAttachedMax {
		a.detach(ctx, l, a.idle[0])
	}
}

// detach detaches an idle file. If that fails, it stays idle. The caller holds the lock of a.
func (a *attachments) detach(ctx context.Context, l Lease, catalog string) {
	err := l.Detach(ctx, catalog)
	delete(a.outdated, catalog)
	if err != nil {
		return
	}
	delete(a.users, catalog)
	a.idle = slices.DeleteFunc(a.idle, func(idle string) bool { return idle == catalog })
	if time.Since(a.purgedAt) >= purgeInterval {
		a.purgedAt = time.Now()
		a.onShrunk()
	}
}

// ForgetSealed detaches the chosen sealed files, now or when their statements end. An unlinked file takes disk space
// for as long as it is attached.
func (m *Manager) ForgetSealed(ctx context.Context, isChosen func(catalog string) bool) {
	m.forget(ctx, func(catalog string, _ int) bool { return isChosen(catalog) })
}

// DetachIdle detaches those of the chosen sealed files that no statement uses.
func (m *Manager) DetachIdle(ctx context.Context, isChosen func(catalog string) bool) {
	m.forget(ctx, func(catalog string, users int) bool { return users == 0 && isChosen(catalog) })
}

func (m *Manager) forget(ctx context.Context, isChosen func(catalog string, users int) bool) {
	// It fails only if DuckDB is stopped or restarted, which detaches everything.
	_ = m.With(ctx, lookups, func(ctx context.Context, l Lease) error {
		a := &l.session.attached
		a.Lock()
		defer a.Unlock()
		for catalog, users := range a.users {
			switch {
			case !isChosen(catalog, users):
			case users > 0:
				a.outdated[catalog] = true
			default:
				a.detach(ctx, l, catalog)
			}
		}
		return nil
	})
}
