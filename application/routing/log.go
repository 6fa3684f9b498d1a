package routing

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/routing"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

const (
	// logKind is the kind of the log's records in the store.
	logKind = "routing/log"
	// renewAfter is the age at which a record is written again, so that retention does not delete it.
	renewAfter = 20 * time.Minute
)

// notificationLog is Alertmanager's notification log in the replicated store. It keeps a copy in memory, so that an
// entry that cannot be stored does not repeat its notification. It is safe for concurrent use.
type notificationLog struct {
	store outbound.NotificationStore
	clock outbound.Clock
	// turn is held during requests to the store. Callers that wait for it share the next request.
	turn chan struct{}
	mu   struct {
		sync.Mutex
		slots    map[string]slot
		next     *batch
		writeErr error         // of the last write
		probeErr error         // of the last probe, if transient
		probedAt time.Duration // monotonic time of probeErr
	}
}

// slot is what the log knows of one key.
type slot struct {
	entry   routing.LogEntry
	unsaved bool
	version metric.Timestamp // of the record in the store; 0 if there is none
}

// batch is the keys of one request. done and the errors are guarded by notificationLog.turn.
type batch struct {
	keys     map[string]bool
	probes   []string // those of the keys to probe
	done     bool
	err      error // of the read
	probeErr error
}

func newNotificationLog(store outbound.NotificationStore, clock outbound.Clock) *notificationLog {
	l := &notificationLog{store: store, clock: clock, turn: make(chan struct{}, 1)}
	l.mu.slots, l.mu.next = map[string]slot{}, &batch{keys: map[string]bool{}}
	return l
}

// open reads the whole log, and returns the alerts that receivers believe to be firing.
func (l *notificationLog) open(ctx context.Context) (firing []routing.Alert, err error) {
	select {
	case l.turn <- struct{}{}:
		defer func() { <-l.turn }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	if err := l.read(ctx); err != nil {
		return nil, err
	}
	now := l.clock.Now()
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, s := range l.mu.slots {
		if s.entry.ExpiresAt.After(now) {
			firing = append(firing, s.entry.Firing...)
		}
	}
	return firing, nil
}

// get returns the newest entry of any node, or the zero entry.
func (l *notificationLog) get(ctx context.Context, key string) (routing.LogEntry, error) {
	if err := l.reconcile(ctx, key); err != nil {
		return routing.LogEntry{}, err
	}
	now := l.clock.Now()
	l.mu.Lock()
	defer l.mu.Unlock()
	if entry := l.mu.slots[key].entry; entry.ExpiresAt.After(now) {
		return entry, nil
	}
	return routing.LogEntry{}, nil
}

// put replaces an entry unless that was sent later, and tries once to store it.
func (l *notificationLog) put(ctx context.Context, key string, entry routing.LogEntry) {
	l.mu.Lock()
	s := l.mu.slots[key]
	if !s.entry.SentAt.After(entry.SentAt) {
		s.entry, s.unsaved = entry, true
		l.mu.slots[key] = s
	}
	l.mu.Unlock()
	_ = l.reconcile(ctx, key) // maintain retries
}

// markRepeatsDue sets RepeatDue in all stored entries.
func (l *notificationLog) markRepeatsDue(ctx context.Context) error {
	if _, err := l.open(ctx); err != nil {
		return err
	}
	l.mu.Lock()
	for key, s := range l.mu.slots {
		if !s.entry.RepeatDue {
			s.entry.RepeatDue = true
			s.entry.SentAt = s.entry.SentAt.Add(time.Microsecond)
			s.unsaved = true
			l.mu.slots[key] = s
		}
	}
	l.mu.Unlock()
	return l.maintain(ctx)
}

// maintain stores the entries whose write has failed, renews old ones, and deletes expired ones.
func (l *notificationLog) maintain(ctx context.Context) error {
	var keys []string
	now := l.clock.Now()
	l.mu.Lock()
	for key, s := range l.mu.slots {
		if s.needsWrite(now) {
			keys = append(keys, key)
		}
	}
	if len(keys) == 0 {
		l.mu.writeErr = nil
	}
	l.mu.Unlock()
	if len(keys) == 0 {
		return l.probeFailure()
	}
	if err := l.reconcile(ctx, keys...); err != nil {
		return err
	}
	return l.failure()
}

func (s *slot) needsWrite(now time.Time) bool {
	return s.unsaved || !s.entry.ExpiresAt.After(now) || now.Sub(s.version.Time()) >= renewAfter
}

// failure returns why the last write failed, or nil.
func (l *notificationLog) failure() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.mu.writeErr
}

// reconcile reads the keys and then writes those that need it, so that a late write does not replace the newer entry of
// another node. It returns the error of the read.
func (l *notificationLog) reconcile(ctx context.Context, keys ...string) error {
	l.mu.Lock()
	b := l.mu.next
	for _, key := range keys {
		b.keys[key] = true
	}
	l.mu.Unlock()
	return l.await(ctx, b)
}

// probe returns why this node cannot write the record of a key, or nil.
func (l *notificationLog) probe(ctx context.Context, key string) error {
	l.mu.Lock()
	b := l.mu.next
	b.keys[key] = true
	b.probes = append(b.probes, key)
	l.mu.Unlock()
	if err := l.await(ctx, b); err != nil {
		return err
	}
	return b.probeErr
}

// await makes the request of a batch, unless another caller has made it. It returns the error of the read.
func (l *notificationLog) await(ctx context.Context, b *batch) error {
	select {
	case l.turn <- struct{}{}:
		defer func() { <-l.turn }()
	case <-ctx.Done():
		return ctx.Err()
	}
	if b.done {
		return b.err
	}
	l.mu.Lock()
	l.mu.next = &batch{keys: map[string]bool{}}
	l.mu.Unlock()
	// The request also serves other callers, so it outlives this one's cancellation.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), requestTimeout)
	defer cancel()
	keys := slices.Collect(maps.Keys(b.keys))
	readAt := l.clock.Now()
	b.done, b.err = true, l.read(ctx, keys...)
	if b.err == nil {
		l.write(ctx, keys)
		b.probeErr = l.writeProbes(ctx, b.probes, readAt)
	}
	return b.err
}

// writeProbes writes deletions that have no effect: each is dated before the record that was read, and before any that
// another node has written since.
func (l *notificationLog) writeProbes(ctx context.Context, keys []string, readAt time.Time) error {
	if len(keys) == 0 {
		return nil
	}
	records := make([]outbound.NotificationRecord, len(keys))
	l.mu.Lock()
	for i, key := range keys {
		before := readAt
		if version := l.mu.slots[key].version; version != 0 {
			before = version.Time()
		}
		records[i].Key = key
		records[i].AsOf = metric.Timestamp(before.Add(-maintenanceBackdate).UnixMicro())
	}
	l.mu.Unlock()
	err := l.store.Save(ctx, logKind, records)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.mu.probeErr = nil
	if fault.IsTransient(err) {
		l.mu.probeErr = err
		l.mu.probedAt = l.clock.Monotonic()
	}
	return err
}

// probeFailure returns the error of a probe that is holding back a notification, or nil.
func (l *notificationLog) probeFailure() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.clock.Monotonic()-l.mu.probedAt > 2*requestTimeout { // it is no longer retried
		return nil
	}
	return l.mu.probeErr
}

// read merges the stored entries with these keys, or all of them, into memory. It skips a record that is no entry.
// The caller holds turn.
func (l *notificationLog) read(ctx context.Context, keys ...string) error {
	records, err := l.store.Load(ctx, logKind, keys...)
	if err != nil {
		return fmt.Errorf("read the notification log: %w", err)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	// A missing record was deleted by another router, after its group had resolved.
	absent := map[string]bool{}
	if len(keys) == 0 {
		keys = slices.Collect(maps.Keys(l.mu.slots))
	}
	for _, key := range keys {
		absent[key] = !l.mu.slots[key].unsaved
	}
	for _, record := range records {
		absent[record.Key] = false
		s := l.mu.slots[record.Key]
		var stored routing.LogEntry
		if record.Version == s.version {
			continue
		}
		if json.Unmarshal(record.Value, &stored) != nil {
			l.store.ReportDamaged(logKind, record)
			continue
		}
		s.version, s.unsaved = record.Version, s.entry.SentAt.After(stored.SentAt)
		if stored.SentAt.After(s.entry.SentAt) {
			s.entry = stored
		}
		l.mu.slots[record.Key] = s
	}
	maps.DeleteFunc(l.mu.slots, func(key string, _ slot) bool { return absent[key] })
	return nil
}

// forget drops the copy in memory, including the entries that could not be stored.
func (l *notificationLog) forget() {
	l.mu.Lock()
	defer l.mu.Unlock()
	clear(l.mu.slots)
}

func (l *notificationLog) write(ctx context.Context, keys []string) {
	var records []outbound.NotificationRecord
	written := map[string]routing.LogEntry{}
	now := l.clock.Now()
	l.mu.Lock()
	for _, key := range keys {
		s, known := l.mu.slots[key]
		if !known || !s.needsWrite(now) {
			continue
		}
		records, written[key] = append(records, outbound.NotificationRecord{Key: key, Version: s.version}), s.entry
	}
	l.mu.Unlock()
	if len(records) == 0 {
		return
	}
	for i, record := range records {
		if entry := written[record.Key]; entry.ExpiresAt.After(now) {
			records[i].Value = encodeEntry(entry, withEverything)
		}
	}
	err := l.save(ctx, records, written)
	l.mu.Lock()
	defer l.mu.Unlock()
	if err != nil {
		l.mu.writeErr = fmt.Errorf("write the notification log: %w", err)
		return
	}
	l.mu.writeErr = nil
	for _, record := range records {
		s := l.mu.slots[record.Key]
		s.version, s.unsaved = record.Version, !s.entry.SentAt.Equal(written[record.Key].SentAt)
		l.mu.slots[record.Key] = s
		if record.Value == nil && !s.unsaved {
			delete(l.mu.slots, record.Key)
		}
	}
}

// save stores the records of entries, and sets their versions. It shrinks those that the store skips as too large.
func (l *notificationLog) save(
	ctx context.Context, records []outbound.NotificationRecord, entries map[string]routing.LogEntry,
) error {
	before := slices.Clone(records)
	err := l.store.Save(ctx, logKind, records)
	for i := range records {
		for d := withoutAnnotations; d <= withoutAlerts && records[i].Version == before[i].Version; d++ {
			if !isTooLarge(err) {
				return err
			}
			records[i].Value = encodeEntry(entries[records[i].Key], d)
			if err := l.store.Save(ctx, logKind, records[i:i+1]); err != nil &&
				(d == withoutAlerts || !isTooLarge(err)) {
				return err
			}
		}
	}
	if isTooLarge(err) {
		return nil
	}
	return err
}

func isTooLarge(err error) bool { return err != nil && fault.From(err).Code() == "record_too_large" }

// detail is how much of an entry is stored.
type detail int

const (
	withEverything detail = iota
	withoutAnnotations
	withoutAlerts
)

func encodeEntry(entry routing.LogEntry, d detail) []byte {
	switch d {
	case withEverything:
	case withoutAnnotations:
		entry.Firing = slices.Clone(entry.Firing)
		for i, a := range entry.Firing {
			entry.Firing[i] = routing.Alert{Source: a.Source, Labels: a.Labels, StartsAt: a.StartsAt}
		}
	case withoutAlerts:
		entry.Firing = nil
	}
	value, err := json.Marshal(entry)
	if err != nil && d < withoutAlerts { // an alert has a time beyond the year 9999
		return encodeEntry(entry, d+1)
	}
	return value
}
