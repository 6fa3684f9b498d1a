package promql

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/prometheus/prometheus/promql"

	adapter "github.com/raftmetrics/raftmetrics/adapters/promql"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// countedStore counts the requests of aggregate(), each of which seems to read extraSamples more.
type countedStore struct {
	*store
	requests     int
	extraSamples int64
}

func (s *countedStore) Aggregate(ctx context.Context, req inbound.AggregateRequest) (aggregate.Result, error) {
	s.requests++
	result, err := s.store.Aggregate(ctx, req)
	result.SamplesRead += s.extraSamples
	return result, err
}

func TestCoarseChartOfAggregate(t *testing.T) {
	t.Parallel()
	const minutes, steps = 100, 10
	s := deltaStore(t)
	for m := range int64(minutes) { // Each minute ends with a sample that has its number.
		at := (m + 1) * minute
		storeTotals(t, s, delta{"n", "a", 0, at, float64(m + 1)})
		value := 1.0
		if m%2 == 0 { // The sum overflows, but only between the steps.
			value = 1e308
		}
		storeTotals(t, s, delta{"huge", "a", 0, at, value}, delta{"huge", "b", 0, at, value})
	}
	f := func(name string, stride int, extraSamples int64, requestsMax int, valueAt func(minute int) float64) {
		t.Helper()
		counted := &countedStore{store: s, extraSamples: extraSamples}
		start, step := time.UnixMilli(deltaEpoch).Add(3*time.Minute), time.Duration(stride)*time.Minute
		var got, want []promql.FPoint
		for i := range steps {
			at := start.Add(time.Duration(i) * step)
			want = append(want, promql.FPoint{T: at.UnixMilli(), F: valueAt(2 + i*stride)})
		}
		err := adapter.New(counted, adapter.Options{}).Matrix(t.Context(),
			fmt.Sprintf(`aggregate(%s[1m] offset 1m, "sum")`, name), start, start.Add((steps-1)*step), step,
			func(m promql.Matrix) error {
				for _, series := range m {
					got = append(got, series.Floats...)
				}
				return nil
			})
		if diff := cmp.Diff(want, got); diff != "" || err != nil || counted.requests > requestsMax {
			t.Errorf("%s every %v: %v, %d requests, want at most %d (-want +got):\n%s",
				name, step, err, counted.requests, requestsMax, diff)
		}
		if extraSamples > 0 && counted.requests != steps {
			t.Errorf("%s every %v: %d requests, want one for each step", name, step, counted.requests)
		}
	}
	number := func(minute int) float64 { return float64(minute) }
	f("n", 1, 0, 1, number)
	f("n", 2, 0, 2, number)
	f("n", 6, 0, 2, number)
	f("n", 7, 0, steps, number)
	f("n", 2, 100_000, steps, number)
	f("huge", 2, 0, 2*steps, func(int) float64 { return 2 })
}
