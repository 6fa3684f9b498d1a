package inbound

import "context"

// AnyRevision matches any revision of a dashboard, and a dashboard that does not exist.
const AnyRevision = ^uint64(0)

// Limits of dashboards.
const (
	DashboardChartsMax   = 100
	ChartTitleBytesMax   = 1000
	ChartQueriesBytesMax = 20_000
)

// Chart is a saved chart.
type Chart struct {
	Title   string
	Queries string // as the console has them in its address, behind "#/explore?"
}

// Dashboard is a page of charts, in their order.
type Dashboard struct {
	Name     string
	Revision uint64 // grows with each change
	Charts   []Chart
}

// Dashboards stores dashboards for the whole cluster.
type Dashboards interface {
	// Dashboards returns all by name. It has every change that was acknowledged before the call, as Dashboard has. Both
	// return Unavailable (no_leader) without a leader of the meta group.
	Dashboards(ctx context.Context) ([]Dashboard, error)
	// Dashboard returns one of them, or NotFound (document_unknown).
	Dashboard(ctx context.Context, name string) (Dashboard, error)
	// SetDashboard adds a dashboard or replaces the charts of one that has this revision: 0 if there is none, or
	// AnyRevision. It returns what is kept. Errors are Invalid (invalid_argument), and those of outbound.Documents.Put.
	SetDashboard(ctx context.Context, d Dashboard) (Dashboard, error)
	// RemoveDashboard removes a dashboard, or returns NotFound (document_unknown).
	RemoveDashboard(ctx context.Context, name string) error
}
