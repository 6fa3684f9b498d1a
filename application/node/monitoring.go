package node

import (
	"context"
	"slices"
	"sync"

	"github.com/raftmetrics/raftmetrics/application/cluster/owners"
	"github.com/raftmetrics/raftmetrics/domain/alerting/notification"
	"github.com/raftmetrics/raftmetrics/domain/alerting/routing"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/outbox"
	"github.com/raftmetrics/raftmetrics/domain/ownership"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/domain/target"
)

// Monitoring is the part of Local that reports on rules, targets and notifications. Its sources return at once.
type Monitoring struct {
	Evaluator     Evaluator
	Scraper       Scraper
	Notifier      Notifier
	Feed          Feed
	Router        Router
	Alertmanagers Alertmanagers
	Owners        Owners
	Sender        Sender
}

// Evaluator evaluates rules.
type Evaluator interface {
	// Local returns the status of the groups that this node knows.
	Local() []rule.GroupStatus
}

// Scraper scrapes targets.
type Scraper interface {
	// Targets returns the status of the targets that this node knows.
	Targets() target.Report
}

// Sender sends remote write: sending.Service.
type Sender interface {
	// Status returns the status of the destinations.
	Status() []target.Destination
	// Outbox is that of outbound.Node. It reads from the disk.
	Outbox(ctx context.Context, id shard.ID, wanted outbox.Range) (outbox.Page, error)
}

// Notifier delivers notifications.
type Notifier interface {
	// Unsent describes the alerts that could not be sent.
	Unsent() string
	// TryNotifying sends a test alert to the webhook and the Alertmanagers, and waits for their responses.
	TryNotifying(ctx context.Context) []notification.Response
}

// Feed has the alerts of the groups that this node evaluates: routing.Feed.
type Feed interface {
	// Snapshots is Alerts of outbound.Node.
	Snapshots(known []uint64) []routing.Snapshot
}

// Router has the receivers of ALERTMANAGER_CONFIG: routing.Service.
type Router interface {
	// TestAlert sends a test alert to the receivers that it is routed to, and waits for their responses.
	TestAlert(ctx context.Context, skip []string) []notification.Response
}

// Alertmanagers are those of PROMETHEUS_CONFIG.
type Alertmanagers interface {
	// Addresses returns the URLs that alerts are sent to.
	Addresses() []string
}

// Owners knows which node does which monitoring task: owners.Tracker.
type Owners interface {
	// View returns the current assignment.
	View() *ownership.View
	// Reports is Ownership of outbound.Node.
	Reports(ctx context.Context, known []uint64, seen uint64) []ownership.Relayed
}

// Rules implements outbound.Node.
func (m *Monitoring) Rules(context.Context) (rule.Report, error) {
	report := rule.Report{Groups: m.Evaluator.Local(), Alertmanagers: m.Alertmanagers.Addresses()}
	// Failures do not count once other nodes have taken over the alerting rules.
	others := m.Owners.View().Delivering(ownership.Alertmanagers, ownership.Working)
	if len(others) == 0 || slices.ContainsFunc(report.Groups, evaluatesAlerts) {
		report.Unsent = m.Notifier.Unsent()
	}
	return report, nil
}

// evaluatesAlerts reports whether the group has alerting rules and is evaluated by the node that reports it.
func evaluatesAlerts(g rule.GroupStatus) bool {
	return g.Node != "" && slices.ContainsFunc(g.Group.Rules, func(r rule.Rule) bool { return r.Alert != "" })
}

// Ownership implements outbound.Node.
func (m *Monitoring) Ownership(ctx context.Context, known []uint64, seen uint64) ([]ownership.Relayed, error) {
	return m.Owners.Reports(ctx, known, seen), nil
}

// TestAlert implements outbound.Node.
func (m *Monitoring) TestAlert(ctx context.Context, test notification.Test) ([]notification.Response, error) {
	var direct, routed []notification.Response
	var sends sync.WaitGroup // so that a receiver that hangs takes no time from the others
	if !test.SkipDirect {
		sends.Go(func() { direct = m.Notifier.TryNotifying(ctx) })
	}
	if !test.SkipRouted {
		sends.Go(func() { routed = m.Router.TestAlert(ctx, test.SkipIntegrations) })
	}
	sends.Wait()
	if len(direct)+len(routed) == 0 {
		return nil, owners.ErrNoReceiver
	}
	return append(direct, routed...), nil
}

// Alerts implements outbound.Node.
func (m *Monitoring) Alerts(_ context.Context, known []uint64) ([]routing.Snapshot, error) {
	return m.Feed.Snapshots(known), nil
}

// Targets implements outbound.Node.
func (m *Monitoring) Targets(context.Context) (target.Report, error) {
	report := m.Scraper.Targets()
	report.Destinations = m.Sender.Status()
	return report, nil
}

// Outbox implements outbound.Node.
func (m *Monitoring) Outbox(ctx context.Context, id shard.ID, wanted outbox.Range) (outbox.Page, error) {
	return m.Sender.Outbox(ctx, id, wanted)
}
