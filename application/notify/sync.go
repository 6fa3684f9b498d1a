package notify

import (
	"context"
	"encoding/json"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/notification"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

const (
	// renewInterval is how often the state of an open alert is written again, so that no retention deletes it.
	renewInterval = 30 * time.Minute
	// storeRetry is the delay after a failed read or write of the ledger or the store.
	storeRetry = time.Second
)

// record is the JSON of an alert in the outbound.NotificationStore.
type record struct {
	Identity map[string]string     `json:"identity,omitempty"` // only if the alert ID is a hash
	Source   string                `json:"source,omitempty"`
	Firings  []notification.Firing `json:"firings"`
}

func recordKind(group rule.Key) string { return "webhook/" + group.String() }

// needsEntryWrite reports whether the alert's ledger entry is out of date, or due for renewal.
func (a *alert) needsEntryWrite(now time.Duration) bool {
	return a.entryDirty() || a.entry.IsOpen() && now >= a.renewAt
}

// sync adopts what other nodes have stored about a group, and then stores all changes of its alerts in batches.
func (q *queue) sync(ctx context.Context, g *group) {
	action, err := "read the webhook's queue", q.load(ctx, g)
	if err == nil && q.c.Groups.Owns(g.key) {
		action, err = "store the webhook's queue", q.store(ctx, g)
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	if err != nil {
		q.c.Observer.TaskFailed(action, err)
		g.syncAt = q.c.Clock.Monotonic() + storeRetry
	}
	g.syncing = false
	q.mu.syncs--
	q.rescan()
}

// load reads a group's ledger entries, and adopts those that are newer than this node knows, with their records.
func (q *queue) load(ctx context.Context, g *group) error {
	entries, err := q.c.Ledger.Read(ctx, outbound.LedgerKey{Group: g.key})
	if err != nil {
		return err
	}
	records := map[string]outbound.NotificationRecord{}
	if ids := q.newerOpenAlerts(g, entries); len(ids) > 0 {
		list, err := q.c.Store.Load(ctx, recordKind(g.key), ids...)
		if err != nil {
			return err
		}
		for _, r := range list {
			records[r.Key] = r
		}
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, e := range entries {
		// Without a record, only an evaluation has the annotations.
		isComplete := !e.IsOpen() || len(records[e.Alert].Value) > 0 || !g.evaluated.IsZero()
		if isComplete && g.isNewer(e) {
			q.adopt(g.alert(e.Alert), e, records[e.Alert])
		}
	}
	if !g.loaded && !g.evaluated.IsZero() {
		for _, a := range g.alerts {
			q.replay(a)
		}
	}
	g.loaded, g.stale = true, false
	q.mu.ready = nil // It may list alerts that have just changed.
	return nil
}

func (q *queue) newerOpenAlerts(g *group, entries []outbound.LedgerEntry) (ids []string) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, e := range entries {
		if e.IsOpen() && g.isNewer(e) {
			ids = append(ids, e.Alert)
		}
	}
	return ids
}

// isNewer reports whether a ledger entry is to be adopted. A send in flight checks the entry of its alert itself.
func (g *group) isNewer(e outbound.LedgerEntry) bool {
	a := g.alerts[e.Alert]
	if a == nil {
		return e.IsOpen()
	}
	return !a.busy && e.Version > a.entry.Version
}

// adopt merges a stored entry and its record, which may be missing, into an alert.
func (q *queue) adopt(a *alert, e outbound.LedgerEntry, stored outbound.NotificationRecord) {
	var r record
	if len(stored.Value) > 0 && json.Unmarshal(stored.Value, &r) != nil {
		q.c.Store.ReportDamaged(recordKind(e.Group), stored)
		r = record{} // The entry alone is enough to notify.
	}
	if a.latest.Identity == nil {
		if r.Identity == nil {
			r.Identity = notification.IdentityOf(a.id)
		}
		a.latest = notification.Notification{
			Group: e.Group.String(), Identity: r.Identity, Labels: labelsOf(q.c.Decorator, r.Identity),
			Source: r.Source,
		}
	}
	now := q.c.Clock.Now()
	a.backlog.Merge(notification.Backlog{Progress: e.Progress, Firings: r.Firings}, now)
	a.entry, a.recordVersion, a.retry = e, max(a.recordVersion, stored.Version), retryState{}
	// The age of the entry counts, or frequent takeovers would postpone the renewal forever.
	age := min(max(now.Sub(e.Version.Time()), 0), renewInterval)
	a.renewAt = q.c.Clock.Monotonic() + renewInterval - age
	if e.IsOpen() && a.backlog.Firings[0].Start.Annotations == nil && a.latest.Annotations != nil {
		a.backlog.Firings[0].Start.Annotations, a.recordDirty = a.latest.Annotations, true
	}
}

// replay applies the observations that were made before an alert's group was loaded.
func (q *queue) replay(a *alert) {
	if len(a.early) == 0 { // No evaluation has listed it.
		q.apply(a, notification.Observation{Ended: a.group.evaluated})
	}
	for i, o := range a.early {
		// The previous owner may have seen more recent evaluations than any but the last of these.
		latest := a.backlog.Latest()
		if i == len(a.early)-1 || o.Fired.After(latest) || o.Fired.Equal(latest) && !o.Ended.IsZero() {
			q.apply(a, o)
		}
	}
	a.early = nil
}

// store writes a group's changed records, and then its changed entries. After an error that is not transient, they
// count as written: people must learn of alerts even if no series can be added.
func (q *queue) store(ctx context.Context, g *group) error {
	b := q.takeChanges(g)
	var saveErr, writeErr error
	if len(b.records) > 0 {
		saveErr = q.c.Store.Save(ctx, recordKind(g.key), b.records)
	}
	// A save that has waited for a failover may have outlasted the ownership, and these entries would undo the next
	// owner's.
	writes := !fault.IsTransient(saveErr) && q.c.Groups.Owns(g.key)
	if writes && len(b.entries) > 0 {
		writeErr = q.c.Ledger.Write(ctx, b.entries)
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	for i, a := range b.recordOwners {
		a.recordVersion, a.recordDirty = b.records[i].Version, a.recordDirty || fault.IsTransient(saveErr)
	}
	for i, a := range b.entryOwners {
		a.busy = false
		if writes && !fault.IsTransient(writeErr) {
			a.entry, a.renewAt = b.entries[i], q.c.Clock.Monotonic()+renewInterval
		}
	}
	if writeErr != nil {
		return writeErr
	}
	return saveErr
}

// batch is what one sync writes, with the alert that each item belongs to.
type batch struct {
	records      []outbound.NotificationRecord
	recordOwners []*alert
	entries      []outbound.LedgerEntry
	entryOwners  []*alert
}

// takeChanges returns what is to be written for a group, and marks the alerts whose entries it includes as busy.
func (q *queue) takeChanges(g *group) (b batch) {
	q.mu.Lock()
	defer q.mu.Unlock()
	now := q.c.Clock.Monotonic()
	for _, a := range g.alerts {
		if !a.busy {
			q.advance(a)
		}
		writeEntry := !a.busy && a.needsEntryWrite(now)
		if a.recordDirty || writeEntry && len(a.backlog.Firings) > 0 {
			b.records, b.recordOwners = append(b.records, a.record()), append(b.recordOwners, a)
			a.recordDirty = false
		}
		if writeEntry {
			b.entries, b.entryOwners = append(b.entries, a.nextEntry()), append(b.entryOwners, a)
			a.busy = true
		}
	}
	q.mu.ready = nil // It may list alerts that have just changed.
	return b
}

// nextEntry returns the ledger entry for the alert's progress, with the version that it replaces.
func (a *alert) nextEntry() outbound.LedgerEntry {
	e := a.entry
	e.Progress = a.backlog.Progress
	return e
}

func (a *alert) record() outbound.NotificationRecord {
	r := record{Source: a.latest.Source, Firings: a.backlog.Firings}
	if notification.IdentityOf(a.id) == nil {
		r.Identity = a.latest.Identity
	}
	value, _ := json.Marshal(r) // Strings and times of evaluations always encode.
	return outbound.NotificationRecord{Key: a.id, Value: value, Version: a.recordVersion}
}
