// Package monitoring coordinates the work of a Prometheus server on one node: Supervisor decides when scraping and
// rule evaluation start, and Inspector finds what is configured and not being done.
package monitoring

import (
	"context"
	"slices"
	"sync"

	"github.com/raftmetrics/raftmetrics/application/rules"
	"github.com/raftmetrics/raftmetrics/application/rules/rulefiles"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// SupervisorConfig holds the dependencies of a Supervisor.
type SupervisorConfig struct {
	Loader   *rulefiles.Loader
	Registry *rules.Registry
	View     outbound.ClusterView
	Scraper  outbound.Scraper
	// HasPrometheusConfig says that the node has a Prometheus configuration file, which may get jobs and rules at any
	// time.
	HasPrometheusConfig bool
	// HasReceivers says that the node has a webhook, a heartbeat URL or a router, which run even without rules.
	HasReceivers bool
}

// Supervisor follows the stored rule files, and holds scraping and alerting back until they have work, so that a node
// that only stores samples spends nothing on them. Once started, they keep running.
type Supervisor struct {
	config             SupervisorConfig
	scraping, alerting chan struct{} // closed once needed
}

// NewSupervisor returns a supervisor. Nothing starts before Run.
func NewSupervisor(c SupervisorConfig) *Supervisor {
	return &Supervisor{config: c, scraping: make(chan struct{}), alerting: make(chan struct{})}
}

// Run supervises until ctx ends. Call it once.
func (s *Supervisor) Run(ctx context.Context) error {
	c := &s.config
	startScraping := sync.OnceFunc(func() { close(s.scraping) })
	startAlerting := sync.OnceFunc(func() { close(s.alerting) })
	for {
		stateChanged := c.Loader.Load()
		groups, groupsChanged := c.Registry.Groups()
		nodes := s.nodesToScrape(groups)
		c.Scraper.ScrapeNodes(nodes)
		if c.HasPrometheusConfig || len(nodes) > 0 {
			startScraping()
		}
		if c.HasPrometheusConfig || c.HasReceivers || len(groups) > 0 {
			startAlerting()
		}
		select {
		case <-ctx.Done():
			return nil
		case <-stateChanged:
		case <-groupsChanged:
		}
	}
}

// nodesToScrape returns all nodes while the cluster has the alerts about itself, which read their metrics.
func (s *Supervisor) nodesToScrape(groups []rule.Group) (nodes []string) {
	if !slices.ContainsFunc(groups, func(g rule.Group) bool { return g.MonitorsCluster() }) {
		return nil
	}
	for _, id := range s.config.View.NodeIDs() {
		nodes = append(nodes, id.String())
	}
	return nodes
}

// Task runs until its context ends.
type Task = func(context.Context) error

// WhenScraping returns a task that runs next once there can be targets.
func (s *Supervisor) WhenScraping(next Task) Task { return after(s.scraping, next) }

// WhenAlerting returns a task that runs next once there are rules or receivers of notifications.
func (s *Supervisor) WhenAlerting(next Task) Task { return after(s.alerting, next) }

func after(start <-chan struct{}, next Task) Task {
	return func(ctx context.Context) error {
		select {
		case <-ctx.Done():
			return nil
		case <-start:
			return next(ctx)
		}
	}
}
