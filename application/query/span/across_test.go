package span_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/query/reads"
	"github.com/raftmetrics/raftmetrics/domain/rangefunc"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// TestLongRangeAcrossTheBoundary averages each of 100 series, with and without the memory for all of them at once.
func TestLongRangeAcrossTheBoundary(t *testing.T) {
	t.Parallel()
	const hosts = 100
	var samples []sample
	for host := range hosts {
		for day := range archive.Day(3) {
			samples = append(samples, sample{fmt.Sprintf(`m{h="%d"}`, host), (firstDay + day).Start(), float64(day)})
		}
	}
	w := newWorld(t.Context(), samples, 2, 3)
	q := must(rangefunc.NewQuery(0, 1, rangefunc.Part{
		Metric: name, Function: rangefunc.AvgOverTime, Aggregation: rangefunc.Sum, Range: 100 * time.Hour,
		First: (firstDay + 3).Start().UnixMilli(),
	}))
	for _, limit := range []int64{1 << 20, 20_000} {
		memory := outbound.NewLimitedMemoryScope(unlimited{}, limit)
		op := reads.Pushdown{Query: q.WithMemoryBudget(memory)}
		got := must(outbound.Read(t.Context(), w.querier(), linearizable, op))[0]
		if got.Rejected || got.Groups[0].Sums[0].High != hosts || memory.Taken() > 1000 {
			t.Errorf("with %d bytes: %+v, and %d are still taken; want the sum %d", limit, got, memory.Taken(), hosts)
		}
	}
}
