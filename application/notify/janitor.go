package notify

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

const (
	// janitorInterval is how often a node reads the whole ledger.
	janitorInterval = time.Minute
	// removedAfter is how long a group must be missing before its alerts resolve: files change on one node at a time.
	removedAfter = 5 * time.Minute
	// pruneInterval is how often old state is deleted. By default no retention does that.
	pruneInterval = time.Hour
	// How long state is kept after it was written. Only the alert states of a group's last evaluation are needed.
	ledgerRetention     = 24 * time.Hour
	storeRetention      = 7 * 24 * time.Hour
	alertStateRetention = 30 * 24 * time.Hour
)

// pruneOwner stands for a rule group, so that one node prunes: the one that would own it.
var pruneOwner = rule.Key{File: "alerts", Name: "alerts"}

// janitor resolves the alerts of removed groups, counts overdue notifications and deletes old state.
type janitor struct {
	c       Config
	queue   *queue
	overdue atomic.Int64
	missing map[rule.Key]time.Duration // monotonic: since when groups with open alerts are missing
	pruned  time.Duration              // monotonic
}

func (j *janitor) run(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-j.c.Timer.After(janitorInterval):
		}
		var entries []outbound.LedgerEntry
		if j.c.Webhook != nil {
			var err error
			entries, err = j.c.Ledger.Read(ctx, outbound.LedgerKey{})
			if err != nil {
				j.c.Observer.TaskFailed("look for alerts of removed rules", err)
				continue
			}
			j.overdue.Store(int64(countOverdue(j.c, entries)))
			j.resolveRemoved(entries)
		}
		if err := j.prune(ctx, entries); err != nil {
			j.c.Observer.TaskFailed("delete old states of alerts", err)
		}
	}
}

// resolveRemoved resolves the open alerts of this node's groups that have been missing for removedAfter. Every
// node measures that time, so that a takeover does not restart it.
func (j *janitor) resolveRemoved(entries []outbound.LedgerEntry) {
	open := map[rule.Key]bool{}
	for _, e := range entries {
		if e.IsOpen() {
			open[e.Group] = true
		}
	}
	now, missing := j.c.Clock.Monotonic(), map[rule.Key]time.Duration{}
	for _, key := range j.c.Groups.Removed(slices.Collect(maps.Keys(open))) {
		since, known := j.missing[key]
		if !known {
			since = now
		}
		missing[key] = since
		if now-since >= removedAfter && j.c.Groups.Owns(key) {
			j.queue.observe(key, j.c.Clock.Now(), nil)
		}
	}
	j.missing = missing
}

// prune deletes old state if that is due. Open entries and their records stay, however old an outage has made them.
func (j *janitor) prune(ctx context.Context, entries []outbound.LedgerEntry) error {
	now, known := j.c.Times.Times().Earliest()
	if !known || j.c.Clock.Monotonic()-j.pruned < pruneInterval || !j.c.Groups.Owns(pruneOwner) {
		return nil
	}
	j.pruned = j.c.Clock.Monotonic()
	before := func(t metric.Timestamp, d time.Duration) metric.Timestamp {
		return t - metric.Timestamp(d.Microseconds())
	}
	needed := before(now, ledgerRetention)
	for _, e := range entries {
		if e.IsOpen() {
			needed = min(needed, e.Version)
		}
	}
	err := errors.Join(
		j.c.Ledger.DeleteBefore(ctx, metric.AlertStateName, before(now, alertStateRetention)),
		j.c.Ledger.DeleteBefore(ctx, metric.NotificationStoreName, before(needed, storeRetention-ledgerRetention)),
	)
	if len(entries) == 0 { // Without a webhook, this node has not read which entries are open.
		return err
	}
	return errors.Join(err, j.c.Ledger.DeleteBefore(ctx, metric.NotificationLedgerName, needed))
}
