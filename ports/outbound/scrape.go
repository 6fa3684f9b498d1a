package outbound

import (
	"github.com/raftmetrics/raftmetrics/domain/target"
)

// FailureSource is a part of a node that puts some of the Prometheus configuration into effect.
type FailureSource interface {
	// Failures returns, at once, what is configured and does not work on this node.
	Failures() []target.Failure
}

// Scraper scrapes the targets that this node owns. All methods return at once.
type Scraper interface {
	FailureSource
	// ScrapeNodes sets the nodes, by ID, whose metrics the cluster scrapes in addition to the configured targets.
	ScrapeNodes(nodes []string)
	// Targets returns the status of the targets.
	Targets() target.Report
	// EmptyJobs returns the jobs that have no target after discovery and relabeling, although nothing fails.
	EmptyJobs() []string
}
