package health

import (
	"fmt"
	"strings"

	"github.com/raftmetrics/raftmetrics/domain/ownership"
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

// SettingLoopback is the key in ownership.Status.Settings for the result of NameTargets.
const SettingLoopback = "loopback targets"

// NameTargets names some targets in a bounded string, which is empty if there are none.
func NameTargets(targets []string) string {
	if len(targets) == 0 {
		return ""
	}
	return target.ErrorText(first(targets))
}

// LoopbackTargets describes the loopback targets that any node of a cluster of several hosts has.
func LoopbackTargets(v *ownership.View) string {
	for _, r := range v.Live {
		if targets := r.Settings[SettingLoopback]; targets != "" {
			return "loopback targets are not scraped, because their series would change machines at a " +
				"failover: " + targets + "; write the name or address of the machine instead"
		}
	}
	return ""
}
