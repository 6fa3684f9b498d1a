package health

import (
	"fmt"
	"strings"

	"github.com/raftmetrics/raftmetrics/domain/target"
)

// failuresShownMax bounds the failures that a message names.
const failuresShownMax = 5

// ConfigurationFails describes the parts of PROMETHEUS_CONFIG that fail on any node.
func ConfigurationFails(failures []target.SharedFailure) string {
	if len(failures) == 0 {
		return ""
	}
	var shown []string
	for _, f := range failures[:min(len(failures), failuresShownMax)] {
		shown = append(shown, f.String())
	}
	if more := len(failures) - len(shown); more > 0 {
		shown = append(shown, fmt.Sprintf("and %d more", more))
	}
	return "parts of the monitoring configuration fail, so samples or alerts may be missing: " +
		strings.Join(shown, "; ")
}

// JobsWithoutTargets describes the jobs whose discovery works and leaves no target.
func JobsWithoutTargets(jobs []string) string {
	if len(jobs) == 0 {
		return ""
	}
	return "jobs have no target after discovery and relabeling: " + first(jobs)
}

// HeartbeatFails describes a failed last call of ALERT_HEARTBEAT_URL. A service that never got a call may never miss
// one.
func HeartbeatFails(err error) string {
	if err == nil {
		return ""
	}
	return "calls of ALERT_HEARTBEAT_URL fail, so an outage of this cluster may go unnoticed: " + err.Error()
}
