package authz

import (
	"context"
	"slices"

	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

var _ inbound.HealthReporter = (*Health)(nil)

// Health hides the messages of problems from restricted callers, because some of them name metrics. It is the
// one port that needs no permission, since probes have no token. A caller without one counts as restricted.
type Health struct{ next inbound.HealthReporter }

// NewHealth returns a reporter that guards next.
func NewHealth(next inbound.HealthReporter) *Health { return &Health{next: next} }

// Health implements inbound.HealthReporter.
func (h *Health) Health(ctx context.Context) inbound.Health {
	health := h.next.Health(ctx)
	if len(health.Problems) == 0 || requireUnrestricted(ctx) == nil {
		return health
	}
	health.Message = health.NodeID + " is " + string(health.Status)
	health.Problems = slices.Clone(health.Problems)
	for i := range health.Problems {
		health.Problems[i].Message = "a token without a pattern sees the reason"
	}
	return health
}
