package ruleengine

import (
	"context"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/format/bounds"
)

// OutdatedMatchers describes the matchers on le and quantile that misjudge series which exist at a time. The data
// decides, because a Prometheus 2 that writes here keeps its spelling.
func (e *Engine) OutdatedMatchers(ctx context.Context, expression string, at time.Time) (advice []string, _ error) {
	for _, o := range bounds.FindOutdated(expression) {
		affected, err := e.config.Querier.Vector(ctx, "count("+o.Affected+")", at)
		if err != nil {
			return nil, err
		}
		if len(affected) > 0 {
			advice = append(advice, o.String())
		}
	}
	return advice, nil
}
