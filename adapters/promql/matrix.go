package promql

import (
	"context"
	"time"

	"github.com/prometheus/prometheus/promql"
)

// Matrix evaluates a range query for rules. use receives the result, which is valid until it returns.
func (e *Engine) Matrix(
	ctx context.Context, text string, from, to time.Time, step time.Duration, use func(promql.Matrix) error,
) error {
	result, err := e.Exec(ctx, Query{Text: text, Start: from, End: to, Step: step})
	if err != nil {
		return err
	}
	defer result.Close()
	if matrix, ok := result.Value.(promql.Matrix); ok {
		return use(matrix)
	}
	return errNoVector
}
