package inbound

import (
	"context"

	"github.com/raftmetrics/raftmetrics/domain/query/consistency"
)

// AlertSummary counts the firing alerts of the cluster.
type AlertSummary struct {
	Counts        []AlertCount // ascending by name, then by severity
	MissingGroups int          // see AlertGroups.MissingSources
}

// AlertCount counts the firing alerts that have one name and severity.
type AlertCount struct {
	Name, Severity string
	Active         int
	Suppressed     int    // silenced, inhibited or muted on all of their routes
	Summary        string // the annotation of one active alert
}

// IngestSummary describes what the cluster currently receives.
type IngestSummary struct {
	Metrics, Series  int // active ones
	SamplesPerSecond float64
	Truncated        bool  // only the metrics with the most series are counted
	SamplesRead      int64 // to compute the summary
}

// Summaries serves clients that poll, such as the console's header, with results whose size does not depend on the
// number of series.
type Summaries interface {
	// Alerts counts each firing alert that the caller may see once. Without a quorum it cannot read the silences, and
	// counts the alerts that are not routed as active.
	Alerts(ctx context.Context) (AlertSummary, error)
	// Ingest counts the active series and their samples of a recent minute. It reads the store and not the nodes'
	// counters, so it covers every node and every protocol, scrapes and rules included. It returns the errors of
	// Queries.
	Ingest(ctx context.Context, requirement consistency.Requirement) (IngestSummary, error)
}
