package notify

import (
	"context"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

const (
	// absentMax is how long a group of rules may be missing before its alerts count as ended: files change on one node after the other.
	absentMax = 5 * time.Minute
	// pruneEvery is how often old samples are deleted: by default no retention does.
	pruneEvery = time.Hour
	// ledgerKept is how long an entry of the ledger is kept. Those that are needed are renewed, see renewEvery.
	ledgerKept = 24 * time.Hour
	// statesKept is how long the states of alerts are kept. Only that of a group's last evaluation is needed.
	statesKept = 30 * 24 * time.Hour
)

// cleaners stands for a group, so that one node deletes: the one that would evaluate it.
var cleaners = rule.Key{File: "alerts", Name: "alerts"}

// clean ends the alerts of groups that nobody evaluates any more, and deletes old samples.
func (n *Notifier) clean(ctx context.Context) {
	var entries map[subject]entry
	if n.c.Webhook != nil {
		var err error
		if entries, err = n.c.Ledger.read(ctx, subject{}); err != nil {
			n.c.Report("look for alerts of removed rules", err)
			return
		}
		for _, group := range n.removed(entries) {
			n.see(group, n.c.Clock.Now(), nil)
		}
	}
	n.mu.Lock()
	now := n.c.Clock.Monotonic()
	earliest, known := n.c.Times().Earliest()
	due := known && now-n.mu.pruned >= pruneEvery
	if due {
		n.mu.pruned = now
	}
	n.mu.Unlock()
	if due && n.c.Leads(cleaners) {
		n.prune(ctx, earliest, entries)
	}
}

// removed returns the groups that have been missing for long, and of which something is left to be sent.
func (n *Notifier) removed(entries map[subject]entry) (groups []rule.Key) {
	removed := n.c.Removed()
	n.mu.Lock()
	defer n.mu.Unlock()
	now, absent := n.c.Clock.Monotonic(), map[rule.Key]time.Duration{}
	for of, e := range entries {
		if _, seen := absent[of.group]; seen || removed == nil || !e.open() || !removed(of.group) || !n.c.Leads(of.group) {
			continue
		}
		since, known := n.mu.absent[of.group]
		if !known {
			since = now
		}
		if absent[of.group] = since; now-since >= absentMax {
			groups = append(groups, of.group)
		}
	}
	n.mu.absent = absent
	return groups
}

// prune deletes old states of alerts, and what is older in the ledger than all that is needed of it. After a long outage that may be old.
func (n *Notifier) prune(ctx context.Context, now metric.Timestamp, entries map[subject]entry) {
	needed := now - metric.Timestamp(ledgerKept.Microseconds())
	for _, e := range entries {
		if e.open() {
			needed = min(needed, e.at)
		}
	}
	err := n.c.Ledger.forget(ctx, rule.StateName, now-metric.Timestamp(statesKept.Microseconds()))
	if err == nil && len(entries) > 0 {
		err = n.c.Ledger.forget(ctx, LedgerName, needed)
	}
	if err != nil {
		n.c.Report("delete old states of alerts", err)
	}
}

// forget deletes the samples of a metric before a time.
func (l *Ledger) forget(ctx context.Context, name string, before metric.Timestamp) error {
	ctx, cancel := context.WithTimeout(ctx, ledgerMax)
	defer cancel()
	of, err := metric.New(name)
	if err != nil {
		return err
	}
	last := before - 1
	times, err := aggregate.NewTimeRange(nil, &last)
	if err != nil {
		return err
	}
	if _, err = l.Recorder.Delete(ctx, inbound.DeleteRequest{Metric: of, Range: times}); fault.KindOf(err) == fault.NotFound {
		return nil
	}
	return err
}
