package promql

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	adapter "github.com/raftmetrics/raftmetrics/adapters/promql"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
)

// storeEvents writes a day of the series events_total{of="a"} to files and memory. Its samples crowd at every third
// full hour and in the milliseconds next to it, and are single in between. It returns them by millisecond.
func storeEvents(t *testing.T, s *store) map[int64][]float64 {
	t.Helper()
	r := rand.New(rand.NewPCG(testseed.Get(t), 4))
	series, err := metric.ParseSeriesKey(`events_total{of="a"}`)
	if err != nil {
		t.Fatal(err)
	}
	events := map[int64][]float64{}
	for write := range 3 {
		c := outbound.Columns{Keys: []string{series.Key()}}
		add := func(at, micros int64) {
			value := float64(r.IntN(10_000))
			events[at] = append(events[at], value)
			c.Series = append(c.Series, 0)
			c.Timestamps = append(c.Timestamps, (deltaEpoch+at)*1000+micros)
			c.Values = append(c.Values, value)
		}
		for range 200 {
			add(r.Int64N(8)*3*hour+r.Int64N(3)-1, r.Int64N(2)*r.Int64N(1000))
		}
		for at := int64(7000); write == 0 && at < 24*hour; at += minute / 2 {
			add(at, 0)
		}
		err := s.data.Append(t.Context(), s.shards.Of(series), c)
		if err == nil && write < 2 {
			err = s.flush(t.Context(), s.shards.Of(series))
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	return events
}

func sumOf(values []float64) (sum float64) {
	for _, v := range values {
		sum += v
	}
	return sum
}

// TestEventsCount compares functions over samples that share milliseconds with plain arithmetic.
func TestEventsCount(t *testing.T) {
	t.Parallel()
	s := openStore(t)
	t.Cleanup(func() { _ = s.Close() })
	events := storeEvents(t, s)
	for name, of := range map[string]func([]float64) float64{
		"sum": sumOf, "min": slices.Min[[]float64], "max": slices.Max[[]float64],
		"count": func(v []float64) float64 { return float64(len(v)) },
		"avg":   func(v []float64) float64 { return sumOf(v) / float64(len(v)) },
	} {
		for _, c := range []struct{ from, to, step, width int64 }{
			{0, 6 * hour, hour / 2, 3 * hour},
			{-1, 6 * hour, hour / 2, minute},
			{-2, 4, 1, 1},
			{-2, 4, 1, 2},
			{21 * hour, 21 * hour, 0, 18 * hour}, // with rollups
		} {
			want := response{points: map[string]float64{}}
			for end := c.from; end <= c.to; end += max(1, c.step) {
				var values []float64
				for at, some := range events {
					if at > end-c.width && at <= end {
						values = append(values, some...)
					}
				}
				if len(values) > 0 {
					want.points[fmt.Sprint(`{of="a"} `, deltaEpoch+end)] = of(values)
				}
			}
			engines := []*adapter.Engine{
				adapter.New(s, adapter.Options{}),
				adapter.New(&shortReads{store: s, reached: metric.Timestamp(deltaEpoch+c.from) * 1000},
					adapter.Options{DisablePushdown: true}),
				adapter.New(s, adapter.Options{DisablePushdown: true, MemoryBytesMax: 300 * 16 * rawdata.SampleBytes}),
			}
			for _, engine := range engines {
				for _, form := range []string{"%s", "sum by (of) (%s)", "last_over_time(%s[1ms:1ms])"} {
					if c.step > 1 && strings.Contains(form, ":") {
						continue // the subquery would have millions of steps
					}
					call := fmt.Sprintf("%s_over_time(events_total[%dms])", name, c.width)
					q := deltaQuery(fmt.Sprintf(form, call), c.from, c.to, c.step)
					compare(t, q, execQuery(t.Context(), engine, q), want)
				}
			}
		}
	}
}

func TestDroppedEventsAreReported(t *testing.T) {
	t.Parallel()
	s := deltaStore(t)
	storeEvents(t, s)
	f := func(text string, to int64, warnings int) {
		t.Helper()
		q := deltaQuery(text, 3*hour+minute, to+minute, min(hour, to-3*hour))
		got := execQuery(t.Context(), adapter.New(s, adapter.Options{}), q)
		compare(t, q, got, execQuery(t.Context(), adapter.New(s, adapter.Options{DisablePushdown: true}), q))
		if len(got.points) == 0 || strings.Count(fmt.Sprint(got.remarks), "in one millisecond") != warnings {
			t.Errorf("%s: %d points and %q (%v), want %d warnings",
				text, len(got.points), got.remarks, got.err, warnings)
		}
	}
	for _, name := range []string{"rate", "increase", "irate", "delta", "idelta", "changes", "resets", "deriv"} {
		f(name+"(events_total[5m])", 9*hour, 1)
		f(name+"(events_total[5m] offset 10m)", 9*hour, 0)
	}
	f("events_total[5m]", 3*hour, 1)
	f("max_over_time(rate(events_total[5m])[5m:1m])", 3*hour, 1)
	f("events_total offset 1m", 9*hour, 0)
	for _, call := range []string{"last_over_time(", "stddev_over_time(", "quantile_over_time(0.3, "} {
		f(call+"events_total[5m] offset 1m)", 9*hour, 0)
	}
}
