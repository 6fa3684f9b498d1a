package outbound

import (
	"context"

	"github.com/raftmetrics/raftmetrics/domain/alerting/notification"
	"github.com/raftmetrics/raftmetrics/domain/alerting/routing"
)

// AlertRouter applies the routing configuration, an alertmanager.yml. While none is loaded, it has one receiver without
// integrations, and groups by alertname.
type AlertRouter interface {
	// Config returns, at once, the configuration in use.
	Config() routing.Config
	// Group returns the groups that firing alerts form, without SilencedBy. It sends nothing.
	Group(ctx context.Context, alerts []routing.Alert) ([]routing.Group, error)
	// Try sends an alert once through each integration of the receivers that it is routed to, except those
	// named in skip. Its errors quote the receivers' reasons, which are for administrators only.
	Try(ctx context.Context, a routing.Alert, skip ...string) []notification.Response
	// Start begins to notify with the configuration in use. A resolved one among alerts goes only to integrations whose
	// log entry has it as firing.
	Start(term RoutingTerm, alerts []routing.Alert) Dispatcher
}

// Dispatcher groups alerts, and notifies of each group when it is due.
type Dispatcher interface {
	// Put adds or replaces alerts. An alert fires until it is put as resolved. A notification that passes
	// RoutingTerm.Sync afterwards reflects all of them. Put must not run concurrently with itself or Stop.
	Put(alerts []routing.Alert)
	// Failures returns, at once, the integrations whose last attempt for some group failed or is overdue.
	// No error contains the path of a URL or the body of a response.
	Failures() []notification.Response
	// Stop gives attempts in progress 15 seconds, or 5 if the node is shutting down, cancels the rest, and returns once
	// the successful ones are recorded.
	Stop()
}

// RoutingTerm is the time for which this node is the cluster's router, as a Dispatcher uses it.
type RoutingTerm interface {
	// Sync returns once the dispatcher has been given the alerts that the cluster had at the call, except those of the
	// late sources. It fails only if ctx ends.
	Sync(ctx context.Context) (late []routing.Source, err error)
	// IsOwner reports, at once, whether this node may still send.
	IsOwner() bool
	// IsExiting reports, without blocking, whether this node is shutting down.
	IsExiting() bool
	// BeginAttempt makes LastSent of the next router wait for this key, until end is called. It does not block.
	BeginAttempt(key string) (end func())
	// LastSent returns the newest log entry that any node has recorded under a key, or the zero entry. It retries until
	// ctx ends.
	LastSent(ctx context.Context, key string) (routing.LogEntry, error)
	// Confirm is LastSent right before an attempt to send. It also waits until this node could record the delivery.
	Confirm(ctx context.Context, key string) (routing.LogEntry, error)
	// Attempted takes the result of an attempt, without blocking. A rate limit is Exhausted or has a RetryAfter.
	Attempted(result notification.Response)
	// IsStale reports, without blocking, whether a firing alert comes only from rule groups that nobody evaluates.
	IsStale(a *routing.Alert) bool
	// GroupKeyPrefix returns what precedes the group keys that receivers see. Pagers identify incidents by these keys.
	GroupKeyPrefix() string
	// Record stores a log entry, unless one with a later SentAt is known. If that fails before ctx ends, LastSent still
	// returns it, and it is stored later. It may be called after the term has ended.
	Record(ctx context.Context, key string, entry routing.LogEntry)
}
