package bootstrap

import (
	"slices"

	"github.com/raftmetrics/raftmetrics/adapters/telemetry"
	"github.com/raftmetrics/raftmetrics/application/health"
	"github.com/raftmetrics/raftmetrics/domain/ownership"
	"github.com/raftmetrics/raftmetrics/domain/target"
)

// failuresMax bounds the failures that a node reports to the others, which it does every second.
const failuresMax = 32

// ownFailures returns what PROMETHEUS_CONFIG and the stored rule files ask for and this node does not do.
func (m *member) ownFailures() (failures []target.Failure) {
	n := m.node
	if err := m.monitoring.unloaded.Load(); err != nil {
		failure := target.NewFailure(target.PartStoredRules, "", "a stored rule file does not load: %v", *err)
		failures = append(failures, failure)
	}
	if n.setup == nil {
		return failures
	}
	if err := n.setupFiles.Err(); err != nil {
		failures = append(failures, target.NewFailure(target.PartFile, "", "%v", err))
	}
	managers := m.monitoring.notifying.managers.Failures()
	failures = slices.Concat(failures, managers, n.setup.Current().Failures, m.scraper.Failures())
	return failures[:min(len(failures), failuresMax)]
}

// failures returns those of all live nodes that report them.
func (m *member) failures() (reports []target.NodeFailures) {
	for _, r := range m.owners.View().Live {
		if r.Legacy {
			continue
		}
		if r.Node == m.node.self().ID() {
			r.Failures = m.ownFailures() // The report may be a second old.
		}
		reports = append(reports, target.NodeFailures{
			Node: r.Node.String(), Configured: r.Settings[optionPrometheus] != "", Failures: r.Failures,
			Jobs: r.Jobs, Alerting: r.Delivery[ownership.Alertmanagers] != ownership.Unconfigured,
		})
	}
	return reports
}

func (m *member) findFailures() string {
	return health.ConfigurationFails(target.MergeFailures(m.failures()))
}
func (m *member) findEmptyJobs() string { return health.JobsWithoutTargets(m.scraper.EmptyJobs()) }

func (m *member) findHeartbeatFails() string {
	if pulse := m.monitoring.notifying.pulse; pulse != nil {
		return health.HeartbeatFails(pulse.Failure())
	}
	return ""
}

// showFailures adds the metrics of what is configured and not done. Call it once.
func (m *member) showFailures() {
	t := m.node.metrics
	t.WatchTotal(telemetry.ScrapeDropped, func() float64 { return float64(m.scraper.DroppedSamples()) })
	t.WatchEach(telemetry.ConfigFailures, func(show telemetry.Show) {
		counts := map[target.Part]int{
			target.PartJob: 0, target.PartAlerting: 0, target.PartFile: 0, target.PartStoredRules: 0,
		}
		for _, f := range m.ownFailures() {
			counts[f.Part]++
		}
		for part, count := range counts {
			show(float64(count), string(part))
		}
	})
}
