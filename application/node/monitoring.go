package node

import (
	"context"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/alerting/notification"
	"github.com/raftmetrics/raftmetrics/domain/alerting/routing"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/ownership"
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

// Notifier delivers notifications.
type Notifier interface {
	// Unsent describes the alerts that could not be sent.
	Unsent() string
	// TryNotifying is TestAlert of outbound.Node. It waits for the receivers.
	TryNotifying(ctx context.Context) ([]notification.Response, error)
}

// Feed has the alerts of the groups that this node evaluates: routing.Feed.
type Feed interface {
	// Snapshots is Alerts of outbound.Node.
	Snapshots(known []uint64) []routing.Snapshot
}

// Router has the receivers of ALERTMANAGER_CONFIG: routing.Service.
type Router interface {
	// TestAlert sends a test alert to the receivers that it is routed to, and waits for their responses.
	TestAlert(ctx context.Context) []notification.Response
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
	Reports(known []uint64) []ownership.Relayed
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
func (m *Monitoring) Ownership(_ context.Context, known []uint64) ([]ownership.Relayed, error) {
	return m.Owners.Reports(known), nil
}

// TestAlert implements outbound.Node.
func (m *Monitoring) TestAlert(ctx context.Context) ([]notification.Response, error) {
	routed := make(chan []notification.Response, 1)
	go func() { routed <- m.Router.TestAlert(ctx) }() // so that a receiver that hangs takes no time from the others
	responses, err := m.Notifier.TryNotifying(ctx)
	responses = append(responses, <-routed...)
	if len(responses) > 0 && fault.KindOf(err) == fault.Conflict {
		return responses, nil // it has only routed receivers
	}
	return responses, err
}

// Alerts implements outbound.Node.
func (m *Monitoring) Alerts(_ context.Context, known []uint64) ([]routing.Snapshot, error) {
	return m.Feed.Snapshots(known), nil
}

// Targets implements outbound.Node.
func (m *Monitoring) Targets(context.Context) (target.Report, error) { return m.Scraper.Targets(), nil }
