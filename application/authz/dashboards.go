package authz

import (
	"context"

	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// EachDashboard implements inbound.Dashboards. Charts name metrics and tags, so only unrestricted callers see them.
func (a *Administration) EachDashboard(ctx context.Context, use func(inbound.Dashboard) error) error {
	return guardErr(ctx, func() error { return a.next.Dashboards.EachDashboard(ctx, use) })
}

// Dashboard implements inbound.Dashboards.
func (a *Administration) Dashboard(ctx context.Context, name string) (inbound.Dashboard, error) {
	return guard(ctx, func(ctx context.Context) (inbound.Dashboard, error) {
		return a.next.Dashboards.Dashboard(ctx, name)
	})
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
