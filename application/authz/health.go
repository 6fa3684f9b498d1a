package authz

import (
	"context"
	"slices"
	"strings"

	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

var _ inbound.HealthReporter = (*Health)(nil)

// Health hides the messages of problems from restricted callers, because some of them name metrics. A caller who reads
// only some series gets only the problems that affect this caller. Health is the one port that needs no permission,
// since probes have no token. A caller without one counts as restricted.
type Health struct{ next inbound.HealthReporter }

// NewHealth returns a reporter that guards next.
func NewHealth(next inbound.HealthReporter) *Health { return &Health{next: next} }

// Health implements inbound.HealthReporter.
func (h *Health) Health(ctx context.Context) inbound.Health {
	health := h.next.Health(ctx)
	p, err := inbound.PermissionOf(ctx)
	if err == nil && !p.Reads.IsAll() {
		return healthOfPart(health, p)
	}
	if len(health.Problems) == 0 || (err == nil && isUnrestricted(p)) {
		return health
	}
	health.Message = health.NodeID + " is " + string(health.Status)
	health.Problems = slices.Clone(health.Problems)
	for i := range health.Problems {
		health.Problems[i].Message = "a token without a pattern sees the reason"
	}
	return health
}

// healthOfPart keeps the problems that reject requests, and for a reader of alerts those that hold alerts back. Without
// such a problem, the node is healthy for this caller.
func healthOfPart(health inbound.Health, p inbound.Permission) inbound.Health {
	all := health.Problems
	health.Problems = nil
	health.UnderReplicated = 0
	isAffected := health.Rejects || !health.Ready || len(health.Impeded) > 0
	for _, problem := range all {
		switch {
		case problem.Rejects:
			problem.Message = "some data cannot be read or stored now"
		case !p.Reads.HidesAlerts() && holdsAlertsBack(problem.Code):
			problem.Message = "alerts may be late, or may not be delivered"
		default:
			continue
		}
		health.Problems = append(health.Problems, problem)
		isAffected = isAffected || !problem.Informational
	}
	if health.Status == inbound.Degraded && !isAffected {
		health.Status = inbound.Healthy
	}
	health.Message = health.NodeID + " is " + string(health.Status)
	return health
}

// holdsAlertsBack reports whether a problem keeps alerts from firing or from being delivered.
func holdsAlertsBack(code string) bool {
	switch code {
	case "monitoring_unassigned", "routing_fails", "rules_behind", "rules_stalled", "trial_mode":
		return true
	default:
		return strings.HasPrefix(code, "notifications_")
	}
}
