// Package routing makes the cluster act as one Alertmanager: it collects the alerts of all nodes, lets one node route
// them, and keeps what was sent in the replicated store. DESIGN.md gives the reasons.
package routing

import (
	"cmp"
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/raftmetrics/raftmetrics/application/notify/delivery"
	"github.com/raftmetrics/raftmetrics/application/route"
	"github.com/raftmetrics/raftmetrics/domain/alerting/notification"
	"github.com/raftmetrics/raftmetrics/domain/alerting/routing"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/ownership"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/ports/progress"
)

var _ inbound.Routing = (*Service)(nil)

// routerTask is owned by the leader of shard 0, unless another node is better able to route.
var routerTask = ownership.Task{Kind: ownership.Router}

// Owners says which node does which work.
type Owners interface {
	outbound.Ownership
	// View returns, at once, what this node knows of all members.
	View() *ownership.View
}

// Silences knows the silences of the cluster.
type Silences interface {
	// Matching returns, at once, the IDs of the active silences that match the labels.
	Matching(labels map[string]string) []string
}

// Config is what a Service needs.
type Config struct {
	Node      string // the name of this one
	Router    outbound.AlertRouter
	Store     outbound.NotificationStore
	Owners    Owners
	Peers     outbound.Peers
	Silences  Silences
	Decorator outbound.AlertDecorator
	InFlight  *delivery.InFlight
	// TrialLog replaces Store for the notification log in trial mode, and is otherwise nil.
	TrialLog outbound.NotificationStore
	// Handover is how long the previous router may take to stop sending, and to report what it has in flight.
	Handover time.Duration
	Clock    outbound.Clock // shows the cluster's time
	Timer    outbound.Timer
	Observer outbound.TaskObserver
	Watchdog progress.Watchdog // may be nil
}

// Service serves Alertmanager's API on every node, and routes on one of them while Run runs. It is safe for concurrent
// use.
type Service struct {
	c         Config
	startedAt time.Time
	posted    *postedAlerts
	log       *notificationLog
	lister    lister
	failover  failover
	running   atomic.Bool
	exiting   atomic.Bool          // the node shuts down
	term      atomic.Pointer[term] // nil while this node does not route
}

// New returns a service.
func New(c Config) *Service {
	return &Service{
		c: c, startedAt: c.Clock.Now(), log: newNotificationLog(cmp.Or(c.TrialLog, c.Store), c.Clock),
		posted:   &postedAlerts{self: c.Node, store: c.Store, clock: c.Clock},
		lister:   lister{turn: make(chan struct{}, 1)},
		failover: failover{integrations: map[string]*delivery.State{}},
	}
}

// RoutingStatus implements inbound.Routing.
func (s *Service) RoutingStatus(context.Context) (inbound.RoutingStatus, error) {
	status := inbound.RoutingStatus{Config: s.c.Router.Config(), StartedAt: s.startedAt}
	for _, report := range s.c.Owners.View().Live {
		if report.Inventory.Has(routerTask) {
			status.Nodes = append(status.Nodes, report.Node.String())
			status.Delivery.Router = true
		}
		if report.Delivery[ownership.Webhook] != ownership.Unconfigured {
			status.Delivery.Webhook = true
		}
		if report.Delivery[ownership.Alertmanagers] != ownership.Unconfigured {
			status.Delivery.Alertmanagers = true
		}
	}
	slices.Sort(status.Nodes)
	return status, nil
}

// Receivers implements inbound.Routing.
func (s *Service) Receivers(context.Context) ([]routing.Receiver, error) {
	return s.c.Router.Config().Receivers, nil
}

// PostAlerts implements inbound.Routing.
func (s *Service) PostAlerts(ctx context.Context, alerts []routing.Alert) error {
	config := s.c.Router.Config()
	if config.Generation == 0 && !s.c.Owners.View().Offered(routerTask) {
		return fault.New(fault.Conflict, "no_router",
			"posted alerts would reach nobody; set ALERTMANAGER_CONFIG to a valid alertmanager.yml")
	}
	now := s.c.Clock.Now()
	var invalid error
	valid := make([]routing.Alert, 0, len(alerts))
	for _, a := range alerts {
		if err := a.Accept(now, config.ResolveTimeout); err != nil {
			invalid = err
			continue
		}
		valid = append(valid, a)
	}
	if err := s.posted.save(ctx, valid, now); err != nil {
		return err
	}
	return invalid
}

// TestAlert sends a test alert from this node to the receivers that it is routed to, bypassing groups and silences.
func (s *Service) TestAlert(ctx context.Context, skip []string) []notification.Response {
	labels := map[string]string{"alertname": "TestAlert", "severity": "none"}
	if decorated, keep := s.c.Decorator.Labels(labels); keep { // a test is to arrive even if relabeling drops it
		labels = decorated
	}
	return s.c.Router.Try(ctx, routing.Alert{
		Labels: labels, StartsAt: s.c.Clock.Now(), GeneratorURL: s.c.Decorator.GeneratorURL("vector(1)"),
		Annotations: map[string]string{"summary": "This is a test of notifications: nothing is wrong."},
	}, skip...)
}

// collect updates a table with the alerts of all live nodes and the posted ones. It returns the errors of nodes by
// their names, and an error if the posted alerts cannot be read; the table is updated nevertheless.
func (s *Service) collect(ctx context.Context, table *routing.Table) (failed map[string]string, err error) {
	posted, err := s.posted.snapshot(ctx, s.c.Clock.Now())
	var nodes []cluster.NodeID
	for _, report := range s.c.Owners.View().Live {
		nodes = append(nodes, report.Node)
	}
	known := table.Digests()
	reports, failed := route.Broadcast(ctx, s.c.Peers, nodes,
		func(ctx context.Context, n outbound.Node) ([]routing.Snapshot, error) { return n.Alerts(ctx, known) })
	snapshots := slices.Concat(reports...)
	if err == nil {
		snapshots = append(snapshots, posted)
	}
	table.Update(snapshots, s.c.Owners.View(), s.c.Clock.Now(), s.c.Clock.Monotonic())
	return failed, err
}
