package routing

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/routing"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

const (
	// PostedAlertsMax bounds the posted alerts that fire at once.
	PostedAlertsMax = 10_000
	// postedKind is the kind of their records in the store.
	postedKind = "routing/alerts"
	// resolvedKept is how long a resolved one is kept, so that the next router knows when it ended.
	resolvedKept = 15 * time.Minute
)

// ErrTooManyAlerts is the error at PostedAlertsMax.
var ErrTooManyAlerts = fault.Newf(fault.Exhausted, "too_many_alerts",
	"at most %d posted alerts can fire at once; new ones were not stored", PostedAlertsMax)

// postedAlerts keeps the alerts of other programs in the replicated store, one record each.
type postedAlerts struct{ store outbound.NotificationStore }

type postedAlert struct {
	routing.Alert
	record outbound.NotificationRecord
}

func recordKey(a *routing.Alert) string {
	sum := sha256.Sum256([]byte(a.Key()))
	return hex.EncodeToString(sum[:16])
}

// load returns the alerts with these keys, or all of them, by key. It skips a record that is no alert.
func (p postedAlerts) load(ctx context.Context, keys ...string) (map[string]postedAlert, error) {
	records, err := p.store.Load(ctx, postedKind, keys...)
	if err != nil {
		return nil, fmt.Errorf("read the posted alerts: %w", err)
	}
	alerts := make(map[string]postedAlert, len(records))
	for _, record := range records {
		a := postedAlert{record: record}
		if json.Unmarshal(record.Value, &a.Alert) == nil && len(a.Labels) > 0 {
			alerts[record.Key] = a
		}
	}
	return alerts, nil
}

// snapshot returns all posted alerts. Those whose time is up are resolved.
func (p postedAlerts) snapshot(ctx context.Context, now time.Time) (routing.Snapshot, error) {
	stored, err := p.load(ctx)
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
func (p postedAlerts) save(ctx context.Context, alerts []routing.Alert, now time.Time) error {
	if len(alerts) == 0 {
		return nil
	}
	stored, err := p.load(ctx)
	if err != nil {
		return err
	}
	firing := 0
	for _, a := range stored {
		if a.ValidUntil.After(now) {
			firing++
		}
	}
	var rejected error
	records := map[string]outbound.NotificationRecord{}
	for _, a := range alerts {
		key := recordKey(&a)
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
	return rejected
}

// maintain deletes the alerts that resolved long ago, and renews those that their clients do not post again.
func (p postedAlerts) maintain(ctx context.Context, now time.Time) error {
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
		records = append(records, a.record)
	}
	return p.store.Save(ctx, postedKind, records)
}
