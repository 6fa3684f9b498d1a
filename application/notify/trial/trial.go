// Package trial keeps what a node in trial mode would have sent apart from what receivers have been told. When the
// trial ends, the alerts that are firing are therefore notified, and nothing is resolved that nobody has heard of.
package trial

import (
	"context"
	"errors"
	"sync"

	"github.com/raftmetrics/raftmetrics/application/health"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/ownership"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

var (
	_ outbound.NotificationStore  = Store{}
	_ outbound.NotificationLedger = (*Ledger)(nil)
)

const kindPrefix = "trial/"

// Store keeps records under kinds that only nodes in trial mode read.
type Store struct{ Next outbound.NotificationStore }

// Load implements outbound.NotificationStore.
func (s Store) Load(ctx context.Context, kind string, keys ...string) ([]outbound.NotificationRecord, error) {
	return s.Next.Load(ctx, kindPrefix+kind, keys...)
}

// ReportDamaged implements outbound.NotificationStore.
func (s Store) ReportDamaged(kind string, record outbound.NotificationRecord) {
	s.Next.ReportDamaged(kindPrefix+kind, record)
}

// Save implements outbound.NotificationStore.
func (s Store) Save(ctx context.Context, kind string, records []outbound.NotificationRecord) error {
	return s.Next.Save(ctx, kindPrefix+kind, records)
}

// Ledger keeps the open entries in memory. Stored ones would be resolved by any node that sends, whatever their keys.
// It is safe for concurrent use.
type Ledger struct {
	stored outbound.NotificationLedger
	clock  outbound.Clock
	mu     struct {
		sync.Mutex
		open map[outbound.LedgerKey]outbound.LedgerEntry
	}
}

// NewLedger returns an empty ledger that stands in for the stored one.
func NewLedger(stored outbound.NotificationLedger, clock outbound.Clock) *Ledger {
	l := &Ledger{stored: stored, clock: clock}
	l.mu.open = map[outbound.LedgerKey]outbound.LedgerEntry{}
	return l
}

// Read implements outbound.NotificationLedger.
func (l *Ledger) Read(_ context.Context, key outbound.LedgerKey) (entries []outbound.LedgerEntry, _ error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if e, found := l.mu.open[key]; found {
		return []outbound.LedgerEntry{e}, nil
	}
	for _, e := range l.mu.open {
		if (key.Group == rule.Key{} || key.Group == e.Group) && (key.Alert == "" || key.Alert == e.Alert) {
			entries = append(entries, e)
		}
	}
	return entries, nil
}

// Write implements outbound.NotificationLedger.
func (l *Ledger) Write(_ context.Context, entries []outbound.LedgerEntry) error {
	now := metric.Timestamp(l.clock.Now().UnixMicro())
	l.mu.Lock()
	defer l.mu.Unlock()
	for i := range entries {
		e := &entries[i]
		e.Version = max(now, e.Version+1)
		if e.IsOpen() {
			l.mu.open[e.LedgerKey] = *e
		} else {
			delete(l.mu.open, e.LedgerKey)
		}
	}
	return nil
}

// Probe implements outbound.NotificationLedger.
func (*Ledger) Probe(context.Context, outbound.LedgerEntry) error { return nil }

// DeleteBefore implements outbound.NotificationLedger. It spares the stored ledger, whose open entries the caller has
// not seen.
func (l *Ledger) DeleteBefore(ctx context.Context, metricName string, before metric.Timestamp) error {
	if metricName == metric.NotificationLedgerName {
		return nil
	}
	return l.stored.DeleteBefore(ctx, metricName, before)
}

// Owners shows what all nodes report.
type Owners interface {
	// View returns the current view, without blocking.
	View() *ownership.View
}

// DeliveryCheck stops the heartbeat while any node is in trial mode, since that node withholds the alerts that it owns.
type DeliveryCheck struct{ Owners Owners }

// CheckDelivery implements notify.DeliveryChecker.
func (c DeliveryCheck) CheckDelivery(context.Context) error {
	if problem := health.TrialMode(c.Owners.View()); problem != "" {
		return errors.New(problem)
	}
	return nil
}
