package inbound

import (
	"context"
	"fmt"

	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// AnyRevision matches any revision of a dashboard, and a dashboard that does not exist.
const AnyRevision = ^uint64(0)

// Limits of dashboards.
const (
	DashboardChartsMax       = 1000
	ChartTitleBytesMax       = 1000
	ChartDescriptionBytesMax = 2000
	ChartQueriesBytesMax     = 20_000

	DashboardVariablesMax = 100
	VariableNameBytesMax  = 64
	VariableLabelBytesMax = 256
	VariableMatchBytesMax = 2000

	DashboardMarkersBytesMax = 2000
	DashboardSharesMax       = 10_000
)

// DashboardMemoryFactor is the memory for reading or storing a dashboard, as a multiple of its text.
const DashboardMemoryFactor = 12

// DashboardCounts are the lengths of a dashboard's lists, which a decoder can check before it builds them.
type DashboardCounts struct{ Charts, Variables, Omitted, Shares int }

// Check returns Invalid (invalid_argument) if a list exceeds its limit.
func (c DashboardCounts) Check() error {
	switch {
	case c.Shares > DashboardSharesMax:
		return fault.Field("shared_with", fmt.Sprintf("has %d names", c.Shares),
			fmt.Sprintf("at most %d", DashboardSharesMax))
	case c.Omitted > DashboardChartsMax:
		return fault.Field("omitted", fmt.Sprintf("has %d panels", c.Omitted),
			fmt.Sprintf("at most %d", DashboardChartsMax))
	case c.Charts > DashboardChartsMax:
		return fault.Field("charts", fmt.Sprintf("has %d charts", c.Charts),
			fmt.Sprintf("at most %d; create another dashboard", DashboardChartsMax))
	case c.Variables > DashboardVariablesMax:
		return fault.Field("variables", fmt.Sprintf("has %d variables", c.Variables),
			fmt.Sprintf("at most %d", DashboardVariablesMax))
	}
	return nil
}

// VariableNamePattern starts with a letter, so that $1 of label_replace and $__rate_interval are never variables.
const VariableNamePattern = `^[A-Za-z]\w*$`

// Chart is a saved chart.
type Chart struct {
	Title   string
	Queries string // as the console has them in its address, behind "#/explore?"

	Description string
	Repeat      string // a variable, for each of whose chosen values the chart is drawn

	// Consecutive charts in which these fields are equal form a row.
	Row          string // its title
	RowCollapsed bool
	RowRepeat    string
}

// VariableKind says where the values of a variable come from.
type VariableKind string

// The kinds of variables that behave as in Grafana. A variable without a kind offers the values of a label, and starts
// with all of them.
const (
	VariableLabelValues VariableKind = "label_values" // of Label, in the series that Match selects
	VariableQueryResult VariableKind = "query_result" // a line for each series of the expression in Match
	VariableSeries      VariableKind = "series"       // a line for each series that Match selects in the time range
	VariableList        VariableKind = "list"         // Values
	VariableText        VariableKind = "text"         // what the viewer types, at first Values[0]
)

// Variable lets the viewer of a dashboard choose among values. Charts refer to it as $Name.
type Variable struct {
	Name  string
	Label string
	Match string // a series selector that limits the values, or empty; it may refer to earlier variables

	Kind      VariableKind // the following fields apply only with a kind
	Title     string       // displayed instead of Name
	Regex     string       // filters the values, or extracts a part of them; in JavaScript's syntax
	Sort      string       // text, caseless, number or natural; descending after a "-"
	Values    []string
	Texts     []string // displayed instead of Values
	Default   []string // chosen at first, if they are among the values
	Multiple  bool
	HasAll    bool
	AllValue  string // a regular expression that stands for all values, instead of their list
	Hidden    bool
	AutoSteps int    // if positive, the first choice is the time range divided by it
	AutoMin   string // the least duration of that choice
}

// OmittedPanel is a panel that an import could not convert.
type OmittedPanel struct {
	Panel  string
	Reason string
}

// Dashboard is a page of charts, in their order.
type Dashboard struct {
	Name     string
	Revision uint64 // grows with each change
	// Imported marks a dashboard from Grafana.
	Imported bool
	// Version is what nodes of release 7f282547 need with a change. This version ignores it in a change.
	Version   int
	Charts    []Chart
	Variables []Variable
	Omitted   []OmittedPanel
	// Markers is a series selector, each of whose samples the charts mark. It may refer to variables.
	Markers *string
	// SharedWith has the names of the tokens with a selector that may open the dashboard.
	SharedWith []string
}

// Dashboards stores dashboards for the whole cluster.
type Dashboards interface {
	// EachDashboard calls use with one after the other, by name, until it fails. It has every change that was
	// acknowledged before the call, as Dashboard has. Both hold memory until ctx ends, and return Exhausted if there is
	// none, or Unavailable (no_leader) without a leader of the meta group; use is not called then.
	EachDashboard(ctx context.Context, use func(Dashboard) error) error
	// Dashboard returns one of them, or NotFound (document_unknown).
	Dashboard(ctx context.Context, name string) (Dashboard, error)
	// SetDashboard adds a dashboard or replaces the charts of one that has this revision: 0 if there is none, or
	// AnyRevision. Nil Variables keep the stored ones, and an empty slice removes them. It returns what is stored.
	// A change of one revision of an imported dashboard must have Imported set. It keeps Omitted if that is nil.
	// Nil Markers and a nil SharedWith keep the stored ones, and empty ones remove them.
	// Errors are Invalid (invalid_argument), Conflict (upgrade_needed) for a spelling of variables that needs
	// cluster.VariablesLevel, and those of outbound.Documents.Put.
	SetDashboard(ctx context.Context, d Dashboard) (Dashboard, error)
	// RemoveDashboard removes a dashboard, or returns NotFound (document_unknown).
	RemoveDashboard(ctx context.Context, name string) error
}
