package authz

import (
	"context"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// errNotShared is the same for a dashboard that does not exist.
var errNotShared = fault.New(fault.NotFound, "document_unknown", "no dashboard of this name is shared with this token")

// EachDashboard implements inbound.Dashboards. Charts name metrics and tags, so a restricted caller gets only the
// dashboards that are shared with it.
func (a *Administration) EachDashboard(ctx context.Context, use func(inbound.Dashboard) error) error {
	p, err := inbound.PermissionOf(ctx)
	if err != nil {
		return err
	}
	if isUnrestricted(p) {
		return a.next.Dashboards.EachDashboard(ctx, use)
	}
	return a.next.Dashboards.EachDashboard(ctx, func(d inbound.Dashboard) error {
		if !slices.Contains(d.SharedWith, p.Name) {
			return nil
		}
		return use(sharedPart(d))
	})
}

// Dashboard implements inbound.Dashboards.
func (a *Administration) Dashboard(ctx context.Context, name string) (inbound.Dashboard, error) {
	p, err := inbound.PermissionOf(ctx)
	if err != nil {
		return inbound.Dashboard{}, err
	}
	d, err := a.next.Dashboards.Dashboard(ctx, name)
	switch {
	case isUnrestricted(p):
		return d, err
	case err != nil && fault.KindOf(err) != fault.NotFound:
		return inbound.Dashboard{}, err
	case err != nil || !slices.Contains(d.SharedWith, p.Name):
		return inbound.Dashboard{}, errNotShared
	}
	return sharedPart(d), nil
}

// sharedPart removes what may name other series or tokens, and is no title or query.
func sharedPart(d inbound.Dashboard) inbound.Dashboard {
	d.SharedWith = nil
	d.Omitted = nil
	d.Variables = slices.Clone(d.Variables)
	for i := range d.Variables {
		v := &d.Variables[i]
		v.Default = nil
		v.Values = nil
		v.Texts = nil
	}
	return d
}

// SetDashboard implements inbound.Dashboards.
func (a *Administration) SetDashboard(ctx context.Context, d inbound.Dashboard) (inbound.Dashboard, error) {
	return guard(ctx, func(ctx context.Context) (inbound.Dashboard, error) {
		return a.next.Dashboards.SetDashboard(ctx, d)
	})
}

// RemoveDashboard implements inbound.Dashboards.
func (a *Administration) RemoveDashboard(ctx context.Context, name string) error {
	return guardErr(ctx, func() error { return a.next.Dashboards.RemoveDashboard(ctx, name) })
}
