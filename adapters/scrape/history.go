package scrape

import (
	"context"
	"time"

	"github.com/prometheus/common/model"
	prom "github.com/prometheus/prometheus/promql"

	"github.com/raftmetrics/raftmetrics/adapters/promql"
	"github.com/raftmetrics/raftmetrics/domain/query/consistency"
	"github.com/raftmetrics/raftmetrics/domain/target"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// Rules identifies the series that have a target's labels but are written by rules.
type Rules interface {
	// OutputMetrics returns the names of the metrics that rules write. It does not block.
	OutputMetrics() map[string]bool
}

// storedHistory implements History.
type storedHistory struct {
	engine *promql.Engine
	rules  Rules
}

// NewHistory returns a History that reads the stored samples.
func NewHistory(queries inbound.Queries, rules Rules) History {
	return storedHistory{engine: promql.New(queries, promql.Options{}), rules: rules}
}

// LastScrapes does not wait for leaders, because some shards have none right after a failure.
func (h storedHistory) LastScrapes(
	ctx context.Context, at time.Time, lookback time.Duration,
) (map[string]time.Time, error) {
	const ifUp = "timestamp(" + target.HealthMetric + ") * " + target.HealthMetric
	q := promql.Query{
		Text: ifUp, Start: at, End: at, Lookback: lookback, Requirement: consistency.Of(consistency.None),
	}
	found := map[string]time.Time{}
	err := h.each(ctx, q, func(s prom.Sample) {
		found[s.Metric.String()] = time.UnixMilli(int64(s.F*1000 + 0.5))
	})
	return found, err
}

// SamplesAt looks back one millisecond, the resolution of scrapes.
func (h storedHistory) SamplesAt(ctx context.Context, selector string, at time.Time) (prom.Vector, error) {
	ofRules := h.rules.OutputMetrics()
	q := promql.Query{Text: selector, Start: at, End: at, Lookback: time.Millisecond}
	var found prom.Vector
	err := h.each(ctx, q, func(s prom.Sample) {
		if !ofRules[s.Metric.Get(model.MetricNameLabel)] {
			found = append(found, prom.Sample{Metric: s.Metric, F: s.F})
		}
	})
	return found, err
}

func (h storedHistory) each(ctx context.Context, q promql.Query, use func(prom.Sample)) error {
	result, err := h.engine.Exec(ctx, q)
	if err != nil {
		return err
	}
	defer result.Close()
	vector, _ := result.Value.(prom.Vector)
	for _, s := range vector {
		use(s)
	}
	return nil
}
