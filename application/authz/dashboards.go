package authz

import (
	"context"

	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// Dashboards implements inbound.Dashboards. Charts name metrics and tags, so they are for callers without limits.
func (a *Administration) Dashboards(ctx context.Context) ([]inbound.Dashboard, error) {
	return ask(ctx, a.next.Dashboards.Dashboards)
}

// Dashboard implements inbound.Dashboards.
func (a *Administration) Dashboard(ctx context.Context, name string) (inbound.Dashboard, error) {
	return ask(ctx, func(ctx context.Context) (inbound.Dashboard, error) { return a.next.Dashboards.Dashboard(ctx, name) })
}

// SetDashboard implements inbound.Dashboards.
func (a *Administration) SetDashboard(ctx context.Context, d inbound.Dashboard) (inbound.Dashboard, error) {
	return ask(ctx, func(ctx context.Context) (inbound.Dashboard, error) { return a.next.Dashboards.SetDashboard(ctx, d) })
}

// RemoveDashboard implements inbound.Dashboards.
func (a *Administration) RemoveDashboard(ctx context.Context, name string) error {
	return do(ctx, func() error { return a.next.Dashboards.RemoveDashboard(ctx, name) })
}
