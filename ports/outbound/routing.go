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
	// Try sends an alert once through each integration of the receivers that it is routed to.
	Try(ctx context.Context, a routing.Alert) []notification.Response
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
	// No error contains the path of a URL.
	Failures() []notification.Response
	// Stop gives deliveries in progress two seconds, or 15 while this node is the owner, cancels the rest,
	// and returns once the successful ones are recorded.
	Stop()
}

// RoutingTerm is the time for which this node is the cluster's router, as a Dispatcher uses it.
type RoutingTerm interface {
	// Sync returns once the dispatcher has been given the alerts that the cluster had at the call, or their sources
	// were waited for long enough. It fails only if ctx ends.
	Sync(ctx context.Context) error
	// IsOwner reports, at once, whether this node may still send.
	IsOwner() bool
	// LastSent returns the newest log entry that any node has recorded under a key, or the zero entry. It retries until
	// ctx ends.
	LastSent(ctx context.Context, key string) (routing.LogEntry, error)
	// Record stores a log entry, unless one with a later SentAt is known. If that fails before ctx ends, LastSent still
	// returns it, and it is stored later. It may be called after the term has ended.
	Record(ctx context.Context, key string, entry routing.LogEntry)
}
