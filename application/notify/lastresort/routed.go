package lastresort

import (
	"context"
	"sync"
	"sync/atomic"

	"github.com/raftmetrics/raftmetrics/domain/alerting/notification"
	"github.com/raftmetrics/raftmetrics/domain/alerting/routing"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

var _ outbound.RoutingTerm = (*memoryTerm)(nil)

// route gives the alert to a dispatcher of its own, which applies routes, silences, time intervals, retries and repeats
// as for any alert. Each state and each configuration gets a new one, which does not wait for group_interval.
func (p *Pager) route(ctx context.Context) {
	term := &memoryTerm{prefix: "last-resort/" + p.instance() + ":"}
	term.mu.log = map[string]routing.LogEntry{}
	var routed *notification.Notification
	var generation uint64
	stop := func() {}
	for outbound.Sleep(ctx, p.c.Timer, tick) {
		page := p.page.Load()
		loaded := p.c.Router.Config().Generation
		if page == nil || loaded == 0 || (page == routed && loaded == generation) {
			continue
		}
		stop()
		stop = p.c.Router.Start(term, []routing.Alert{{
			Labels: page.Labels, Annotations: page.Annotations, GeneratorURL: page.Source,
			StartsAt: page.Fired, ResolvedAt: page.Ended,
		}}).Stop
		routed = page
		generation = loaded
	}
	term.ended.Store(true)
	stop()
}

// memoryTerm is a term that depends on no other node, with its notification log in memory.
type memoryTerm struct {
	prefix string
	ended  atomic.Bool
	mu     struct {
		sync.Mutex
		log map[string]routing.LogEntry
	}
}

// Sync implements outbound.RoutingTerm.
func (*memoryTerm) Sync(context.Context) ([]routing.Source, error) { return nil, nil }

// IsExiting implements outbound.RoutingTerm.
func (t *memoryTerm) IsExiting() bool { return t.ended.Load() }

// BeginAttempt implements outbound.RoutingTerm. There is no next router.
func (*memoryTerm) BeginAttempt(string) func() { return func() {} }

// IsOwner implements outbound.RoutingTerm.
func (t *memoryTerm) IsOwner() bool { return !t.ended.Load() }

// IsStale implements outbound.RoutingTerm.
func (*memoryTerm) IsStale(*routing.Alert) bool { return false }

// Attempted implements outbound.RoutingTerm. No other node can take this alert over.
func (*memoryTerm) Attempted(notification.Response) {}

// GroupKeyPrefix implements outbound.RoutingTerm. Without it the resolution could close the incident of other alerts.
func (t *memoryTerm) GroupKeyPrefix() string { return t.prefix }

// Confirm implements outbound.RoutingTerm.
func (t *memoryTerm) Confirm(ctx context.Context, key string) (routing.LogEntry, error) {
	return t.LastSent(ctx, key)
}

// LastSent implements outbound.RoutingTerm.
func (t *memoryTerm) LastSent(_ context.Context, key string) (routing.LogEntry, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.mu.log[key], nil
}

// Record implements outbound.RoutingTerm.
func (t *memoryTerm) Record(_ context.Context, key string, entry routing.LogEntry) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.mu.log[key].SentAt.After(entry.SentAt) {
		t.mu.log[key] = entry
	}
}
