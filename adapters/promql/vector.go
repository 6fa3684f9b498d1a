package promql

import (
	"context"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql"

	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// errNoVector rejects expressions that rules cannot use.
var errNoVector = fault.New(fault.Invalid, "rule_type", "the expression of a rule is neither a vector nor a scalar")

// Vector evaluates an instant query for rules. A scalar is returned as a vector with one series.
func (e *Engine) Vector(
	ctx context.Context, text string, at time.Time,
) (found promql.Vector, samplesRead int64, err error) {
	result, err := e.Exec(ctx, Query{Text: text, Start: at, End: at})
	if err != nil {
		return nil, 0, err
	}
	defer result.Close()
	switch value := result.Value.(type) {
	case promql.Vector:
		own := make(promql.Vector, len(value)) // the engine reuses its memory
		for i, s := range value {
			own[i] = s
			if s.H != nil {
				own[i].H = s.H.Copy()
			}
		}
		return own, result.SamplesRead, nil
	case promql.Scalar:
		return promql.Vector{{T: value.T, F: value.V, Metric: labels.EmptyLabels()}}, result.SamplesRead, nil
	}
	return nil, 0, errNoVector
}
