package routing

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/routing"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

const (
	// PostedAlertsMax bounds the posted alerts that fire at once.
	PostedAlertsMax = 10_000
	// postedKind is the kind of their records in the store.
	postedKind = "routing/alerts"
	// revisionKind has a record for each node, which it writes after alerts. While none changes, the alerts are not
	// read again for cacheAgeMax.
	revisionKind = "routing/revision"
	cacheAgeMax  = time.Minute
	// resolvedKept is how long a resolved one is kept, so that the next router knows when it ended.
	resolvedKept = 15 * time.Minute
	// maintenanceBackdate is how long before its read maintenance dates its writes, so that they lose against a post
	// that the read did not see. It covers the duration of that post and the difference of clocks.
	maintenanceBackdate = time.Minute
)

// ErrTooManyAlerts is the error at PostedAlertsMax.
var ErrTooManyAlerts = fault.Newf(fault.Exhausted, "too_many_alerts",
	"at most %d posted alerts can fire at once; new ones were not stored", PostedAlertsMax)

// postedAlerts keeps the alerts of other programs in the replicated store, one record each.
type postedAlerts struct {
	self  string // the key of this node's revision
	store outbound.NotificationStore
	clock outbound.Clock
	cache atomic.Pointer[postedCache]
}

// postedCache is all posted alerts at one revision. It is immutable.
type postedCache struct {
	alerts   map[string]postedAlert
	revision map[string]metric.Timestamp
	loaded   time.Duration // monotonic
}

type postedAlert struct {
	routing.Alert
	record outbound.NotificationRecord
}

func recordKey(a *routing.Alert) string {
	sum := sha256.Sum256([]byte(a.Key()))
	return hex.EncodeToString(sum[:16])
}

// load returns the alerts with these keys, or all of them, by key. It skips a record that is no alert.
func (p *postedAlerts) load(ctx context.Context, keys ...string) (map[string]postedAlert, error) {
	records, err := p.store.Load(ctx, postedKind, keys...)
	if err != nil {
		return nil, fmt.Errorf("read the posted alerts: %w", err)
	}
	alerts := make(map[string]postedAlert, len(records))
	for _, record := range records {
		a := postedAlert{record: record}
		if json.Unmarshal(record.Value, &a.Alert) != nil || len(a.Labels) == 0 {
			p.store.ReportDamaged(postedKind, record)
			continue
		}
		alerts[record.Key] = a
	}
	return alerts, nil
}

// loadAll is load for all alerts, from the cache if that is current. The caller must not modify the map.
func (p *postedAlerts) loadAll(ctx context.Context) (map[string]postedAlert, error) {
	records, err := p.store.Load(ctx, revisionKind)
	if err != nil {
		return nil, fmt.Errorf("read the revision of the posted alerts: %w", err)
	}
	next := &postedCache{revision: map[string]metric.Timestamp{}, loaded: p.clock.Monotonic()}
	for _, record := range records {
		next.revision[record.Key] = record.Version
	}
	if c := p.cache.Load(); c != nil && maps.Equal(c.revision, next.revision) && next.loaded-c.loaded < cacheAgeMax {
		return c.alerts, nil
	}
	next.alerts, err = p.load(ctx)
	if err != nil {
		return nil, err
	}
	p.cache.Store(next)
	return next.alerts, nil
}

// snapshot returns all posted alerts. Those whose time is up are resolved.
func (p *postedAlerts) snapshot(ctx context.Context, now time.Time) (routing.Snapshot, error) {
	stored, err := p.loadAll(ctx)
	if err != nil {
		return routing.Snapshot{}, err
	}
	alerts := make([]routing.Alert, 0, len(stored))
	for _, a := range stored {
		if !a.ValidUntil.After(now) {
			a.ResolvedAt = a.ValidUntil
		}
		alerts = append(alerts, a.Alert)
	}
	return routing.NewSnapshot(routing.Posted, now, roundInterval, alerts), nil
}

// save stores accepted alerts. At the limit it still updates and resolves those that are known.
func (p *postedAlerts) save(ctx context.Context, alerts []routing.Alert, now time.Time) error {
	if len(alerts) == 0 {
		return nil
	}
	keys := make([]string, len(alerts))
	for i := range alerts {
		keys[i] = recordKey(&alerts[i])
	}
	stored, err := p.load(ctx, keys...)
	if err != nil {
		return err
	}
	firing := 0 // counted only if it can grow
	if slices.ContainsFunc(keys, func(key string) bool { return !stored[key].ValidUntil.After(now) }) {
		firing, err = p.countFiring(ctx, now)
		if err != nil {
			return err
		}
	}
	var rejected error
	records := map[string]outbound.NotificationRecord{}
	for i, a := range alerts {
		key := keys[i]
		previous, known := stored[key]
		fired, fires := previous.ValidUntil.After(now), a.ValidUntil.After(now)
		switch {
		case !known && !fires:
			continue // nobody has heard of it
		case !fired && fires && firing >= PostedAlertsMax:
			rejected = ErrTooManyAlerts
			continue
		case !fired && fires:
			firing++
		case fired && !fires:
			firing--
		}
		a.Continue(&previous.Alert)
		value, err := json.Marshal(a)
		if err != nil {
			return fault.Wrap(err, fault.Invalid, "invalid_alert", "an alert has a time that cannot be stored")
		}
		records[key] = outbound.NotificationRecord{Key: key, Value: value, Version: previous.record.Version}
		stored[key] = postedAlert{a, records[key]}
	}
	if err := p.store.Save(ctx, postedKind, slices.Collect(maps.Values(records))); err != nil {
		return fmt.Errorf("store the posted alerts: %w", err)
	}
	if err := p.store.Save(ctx, revisionKind,
		[]outbound.NotificationRecord{{Key: p.self, Value: []byte{1}}}); err != nil {
		return fmt.Errorf("store the revision of the posted alerts: %w", err)
	}
	return rejected
}

func (p *postedAlerts) countFiring(ctx context.Context, now time.Time) (count int, err error) {
	all, err := p.loadAll(ctx)
	for _, a := range all {
		if a.ValidUntil.After(now) {
			count++
		}
	}
	return count, err
}

// maintain deletes the alerts that resolved long ago, and renews those that their clients do not post again.
func (p *postedAlerts) maintain(ctx context.Context, now time.Time) error {
	stored, err := p.load(ctx)
	if err != nil {
		return err
	}
	var records []outbound.NotificationRecord
	for _, a := range stored {
		switch {
		case now.Sub(a.ValidUntil) > resolvedKept:
			a.record.Value = nil
		case now.Sub(a.record.Version.Time()) < renewAfter:
			continue
		}
		a.record.AsOf = metric.Timestamp(now.Add(-maintenanceBackdate).UnixMicro())
		records = append(records, a.record)
	}
	return p.store.Save(ctx, postedKind, records)
}
