package inbound

import (
	"context"

	"github.com/raftmetrics/raftmetrics/domain/target"
)

// TargetOverview is what the cluster's nodes know of their targets.
type TargetOverview struct {
	target.Report // merged
	// nodes that did not respond, with the reasons: the targets that they scrape are missing
	Missing map[string]string
	// nodes that are down, ascending, and not Missing because others scrape all their targets
	TakenOver []string
}

// Targets shows what is scraped.
type Targets interface {
	// Targets returns each target of the cluster once, as the node that scrapes it sees it, by job and URL.
	Targets(ctx context.Context) (TargetOverview, error)
}
