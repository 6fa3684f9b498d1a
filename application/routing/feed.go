package routing

import (
	"maps"
	"slices"
	"strings"
	"sync"
	"time"
	"unicode/utf8"

	"github.com/raftmetrics/raftmetrics/application/rules"
	"github.com/raftmetrics/raftmetrics/domain/alerting/routing"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/ownership"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

var _ outbound.Notifier = (*Feed)(nil)

// pruneInterval is how often a Feed that nobody reads forgets the groups that its node has lost.
const pruneInterval = time.Minute

// FeedConfig is what a Feed needs.
type FeedConfig struct {
	Next      outbound.Notifier // also gets every evaluation
	Owners    Owners
	Shards    shard.Map
	Decorator outbound.AlertDecorator
	Clock     outbound.Clock
}

// Feed keeps the newest alerts of the rule groups that this node evaluates, for the router and the API on any node. It
// is safe for concurrent use.
type Feed struct {
	c  FeedConfig
	mu struct {
		sync.Mutex
		groups map[ownership.Task]func() routing.Snapshot // computed when first read
		pruned time.Duration
	}
}

// NewFeed returns an empty feed.
func NewFeed(c FeedConfig) *Feed {
	f := &Feed{c: c}
	f.mu.groups = map[ownership.Task]func() routing.Snapshot{}
	return f
}

// Notify implements outbound.Notifier.
func (f *Feed) Notify(group rule.Group, at time.Time, alerts []rule.Alert) {
	f.c.Next.Notify(group, at, alerts)
	task, ok := rules.AlertingTask(f.c.Shards, group.Key())
	if !ok {
		return
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.c.Clock.Monotonic()-f.mu.pruned > pruneInterval {
		f.prune()
	}
	f.mu.groups[task] = sync.OnceValue(func() routing.Snapshot {
		return f.snapshot(routing.Source(task.ID), &group, at, alerts)
	})
}

// prune forgets the groups that were removed, or have moved to another node and have newer alerts there.
func (f *Feed) prune() {
	view := f.c.Owners.View()
	maps.DeleteFunc(f.mu.groups, func(task ownership.Task, _ func() routing.Snapshot) bool {
		return !view.Offered(task) || !f.c.Owners.Owns(task)
	})
	f.mu.pruned = f.c.Clock.Monotonic()
}

func (f *Feed) snapshot(source routing.Source, group *rule.Group, at time.Time, alerts []rule.Alert) routing.Snapshot {
	list := make([]routing.Alert, 0, len(alerts))
	for _, a := range alerts {
		labels, keep := f.c.Decorator.Labels(a.Labels)
		if !keep || len(labels) == 0 || a.FiredAt.IsZero() {
			continue
		}
		routed := routing.Alert{
			Source: source, Labels: validUTF8(labels), Annotations: validUTF8(a.Annotations), StartsAt: a.FiredAt,
			ResolvedAt:   a.ResolvedAt,
			GeneratorURL: f.c.Decorator.GeneratorURL(group.ExpressionOf(a)),
			UpdatedAt:    at, ValidUntil: group.ValidUntil(at),
		}
		if !maps.Equal(labels, a.Labels) {
			routed.RuleLabels = validUTF8(a.Labels)
		}
		list = append(list, routed)
	}
	return routing.NewSnapshot(source, at, group.Interval, list)
}

// validUTF8 repairs values in which a template has cut a character. They could be neither sent to a peer nor stored.
func validUTF8(pairs map[string]string) map[string]string {
	for name, value := range pairs {
		if !utf8.ValidString(value) {
			pairs = maps.Clone(pairs)
			pairs[name] = strings.ToValidUTF8(value, "\uFFFD")
		}
	}
	return pairs
}

// Snapshots is the method Alerts of outbound.Node.
func (f *Feed) Snapshots(known []uint64) []routing.Snapshot {
	f.mu.Lock()
	f.prune()
	groups := slices.Collect(maps.Values(f.mu.groups))
	f.mu.Unlock()
	known = slices.Sorted(slices.Values(known))
	snapshots := make([]routing.Snapshot, len(groups))
	for i, snapshot := range groups {
		snapshots[i] = snapshot()
		if _, found := slices.BinarySearch(known, snapshots[i].Digest); found {
			snapshots[i].Alerts = nil
		}
	}
	return snapshots
}
