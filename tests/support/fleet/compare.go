package fleet

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

// Acks returns how many samples of each writer are acknowledged.
func (l *Load) Acks() map[string]int {
	acks := map[string]int{}
	for _, w := range l.writers {
		w.mu.Lock()
		acks[w.tag] = w.mu.acked
		w.mu.Unlock()
	}
	return acks
}

// comparedAggregations must have the same results on a copy and on its original.
const comparedAggregations = "count,sum,min,max,avg,first,last,stddev,p50,increase"

// CheckCopy checks for every writer that copied has a gapless prefix of its samples, including at least those in acks,
// and that every aggregation over them equals that of original. It returns the number of samples in the copy.
func (l *Load) CheckCopy(
	ctx context.Context, copied, original *node.Client, acks map[string]int,
) (samples int, err error) {
	var errs []error
	for _, w := range l.writers {
		n, err := w.checkCopy(ctx, copied, original, acks[w.tag])
		samples += n
		if err != nil {
			errs = append(errs, fmt.Errorf("writer %s of shard %v: %w", w.tag, w.shard, err))
		}
	}
	return samples, errors.Join(errs...)
}

func (w *writer) checkCopy(ctx context.Context, copied, original *node.Client, acked int) (int, error) {
	get := func(c *node.Client, query ...string) (map[string]float64, error) {
		var response node.Aggregate
		err := c.Get(ctx, "/aggregate", &response,
			append([]string{"metric", LoadMetric, "tag.writer", w.tag, "agg", comparedAggregations}, query...)...)
		values := map[string]float64{}
		for name, v := range response.Aggregations {
			if v != nil {
				values[name] = *v
			}
		}
		return values, err
	}
	got, err := get(copied)
	if err != nil {
		return 0, err
	}
	count := int(got["count"])
	if count < acked || count > 0 && got["max"] != float64(count-1) {
		return count, fmt.Errorf(
			"the copy has %v, want a whole beginning with the %d samples that were acknowledged before", got, acked,
		)
	}
	last := loadBase.Add(time.Duration(count-1) * time.Second).Format(time.RFC3339)
	want, err := get(original, "to", last)
	if err == nil && !maps.Equal(got, want) {
		err = fmt.Errorf("the copy returns %v, the original up to %s %v", got, last, want)
	}
	return count, err
}
