package health

import (
	"fmt"
	"math"

	"github.com/raftmetrics/raftmetrics/domain/cluster"
)

// findUpgradePending reports a format level that all members support and the cluster does not use yet.
func (m *Member) findUpgradePending() string {
	reports := m.Reports.View()
	common := cluster.FormatLevel(math.MaxUint16)
	for _, r := range reports.Live {
		common = min(common, r.FormatLevel)
	}
	level := m.View.State().FormatLevel()
	if len(reports.Live) < reports.Members() || common <= level {
		return ""
	}
	cost := "some features are off"
	if level < cluster.SealedFiles.Level() {
		cost += ", and the memory of queries and the cost of backups keep growing with the history"
	}
	return fmt.Sprintf("the cluster uses format level %d and all nodes support level %d, so %s; "+
		"run raftmetrics upgrade (POST /cluster/upgrade) once you no longer need to roll back", level, common, cost)
}

// withUpgradeHint extends a problem with a series limit if the format level keeps idle series from ending.
func (m *Member) withUpgradeHint(problem string) string {
	if problem == "" || m.View.Enabled(cluster.EndedSeries) {
		return problem
	}
	return problem + "; at the cluster's format level idle series count, too, so first send POST /cluster/upgrade, " +
		"once all nodes run this version"
}
