package promconfig

import (
	"slices"
	"time"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/config"
	"github.com/prometheus/prometheus/discovery"
	"github.com/prometheus/prometheus/discovery/targetgroup"
)

const (
	// OwnJob is the name of the job with which the cluster scrapes itself.
	OwnJob = "raftmetrics"
	// ownInterval is its scrape interval.
	ownInterval = 15 * time.Second
)

// ScrapeNodes makes the cluster scrape these nodes, using their names as target addresses. An empty list stops that. A
// job named OwnJob in the configuration file takes precedence.
func (s *Source) ScrapeNodes(nodes []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !slices.Equal(nodes, s.mu.nodes) {
		s.mu.nodes = slices.Clone(nodes)
		s.changeLocked()
	}
}

// changeLocked combines the file and the nodes into the current setup.
func (s *Source) changeLocked() {
	next := s.mu.file
	isOwn := func(job *config.ScrapeConfig) bool { return job.JobName == OwnJob }
	if len(s.mu.nodes) > 0 && !slices.ContainsFunc(next.Config.ScrapeConfigs, isOwn) {
		whole, c := *next, *next.Config
		whole.Own = ownJob(s.mu.nodes)
		c.ScrapeConfigs = append(slices.Clone(c.ScrapeConfigs), whole.Own)
		whole.Config, next = &c, &whole
	}
	s.mu.current = next
	close(s.mu.changed)
	s.mu.changed = make(chan struct{})
}

// ownJob returns a job with Prometheus' defaults, regardless of the file's global section.
func ownJob(nodes []string) *config.ScrapeConfig {
	job := config.DefaultScrapeConfig
	job.JobName, job.ScrapeInterval = OwnJob, model.Duration(ownInterval)
	group := &targetgroup.Group{Source: "nodes"}
	for _, node := range nodes {
		group.Targets = append(group.Targets, model.LabelSet{model.AddressLabel: model.LabelValue(node)})
	}
	job.ServiceDiscoveryConfigs = discovery.Configs{discovery.StaticConfig{group}}
	if err := job.Validate(config.DefaultGlobalConfig); err != nil {
		panic(err) // the defaults are always valid
	}
	return &job
}
