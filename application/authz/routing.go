package authz

import (
	"context"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/alerting/routing"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

var _ inbound.Routing = (*Routing)(nil)

// Routing shows restricted callers only their own alerts, and rejects those whose permission hides alerts.
type Routing struct{ next inbound.Routing }

// NewRouting returns the port that guards next.
func NewRouting(next inbound.Routing) *Routing { return &Routing{next: next} }

// RoutingStatus implements inbound.Routing. Clients probe it, so restricted callers get it too, but without the routes
// and the nodes.
func (a *Routing) RoutingStatus(ctx context.Context) (inbound.RoutingStatus, error) {
	p, err := inbound.PermissionOf(ctx)
	if err != nil {
		return inbound.RoutingStatus{}, err
	}
	status, err := a.next.RoutingStatus(ctx)
	if !isUnrestricted(p) {
		status.YAML, status.Receivers, status.EmptyReceivers, status.Nodes = "", nil, nil, nil
	}
	return status, err
}

// Receivers implements inbound.Routing. A restricted caller gets those that its alerts are routed to.
func (a *Routing) Receivers(ctx context.Context) ([]routing.Receiver, error) {
	p, err := permissionForAlerts(ctx)
	if err != nil {
		return nil, err
	}
	receivers, err := a.next.Receivers(ctx)
	if err != nil || isUnrestricted(p) {
		return receivers, err
	}
	own, err := a.AlertGroups(ctx)
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(slices.Clone(receivers), func(r routing.Receiver) bool {
		return !slices.ContainsFunc(own.Groups, func(g routing.Group) bool { return g.Receiver == r.Name })
	}), nil
}

// AlertGroups implements inbound.Routing. A caller gets the alerts whose series of ALERTS it may read.
func (a *Routing) AlertGroups(ctx context.Context) (inbound.AlertGroups, error) {
	p, err := permissionForAlerts(ctx)
	if err != nil {
		return inbound.AlertGroups{}, err
	}
	all, err := a.next.AlertGroups(ctx)
	if err != nil || p.Reads.IsAll() {
		return all, err
	}
	own := inbound.AlertGroups{MissingSources: all.MissingSources}
	for _, g := range all.Groups {
		g.RouteLabels = nil // their templates have seen all alerts of the group
		g.Alerts = slices.DeleteFunc(slices.Clone(g.Alerts), func(s routing.Status) bool {
			return !mayRead(p.Reads, &s.Alert)
		})
		if len(g.Alerts) > 0 {
			own.Groups = append(own.Groups, g)
		}
	}
	return own, nil
}

// permissionForAlerts returns the caller's permission, or an error if that hides alerts.
func permissionForAlerts(ctx context.Context) (inbound.Permission, error) {
	p, err := inbound.PermissionOf(ctx)
	if err == nil && p.Reads.HidesAlerts() {
		return p, metric.ErrAlertsHidden
	}
	return p, err
}

// mayRead is false for an alert whose labels cannot be those of a series.
func mayRead(reads metric.Part, a *routing.Alert) bool {
	list := []metric.Tag{{Key: "alertstate", Value: "firing"}}
	for name, value := range a.SeriesLabels() {
		if name != "alertstate" {
			list = append(list, metric.Tag{Key: name, Value: value})
		}
	}
	name, err := metric.New(metric.AlertsName)
	if err != nil {
		return false
	}
	tags, err := metric.NewTags(list)
	return err == nil && reads.Has(metric.UncheckedSeries(name, tags))
}

// PostAlerts implements inbound.Routing.
func (a *Routing) PostAlerts(ctx context.Context, alerts []routing.Alert) error {
	return guardErr(ctx, func() error { return a.next.PostAlerts(ctx, alerts) })
}
