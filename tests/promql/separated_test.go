package promql

import (
	"fmt"
	"math"
	"slices"
	"testing"

	adapter "github.com/raftmetrics/raftmetrics/adapters/promql"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// storeSteady writes an hour of a series that grows by so much each second, from a level.
func storeSteady(t *testing.T, s *store, key string, level, perSecond float64) {
	t.Helper()
	series, err := metric.ParseSeriesKey(key)
	if err != nil {
		t.Fatal(err)
	}
	c := outbound.Columns{Keys: []string{series.Key()}}
	for at := int64(0); at <= hour; at += minute / 2 {
		c.Series = append(c.Series, 0)
		c.Timestamps = append(c.Timestamps, (deltaEpoch+at)*1000)
		c.Values = append(c.Values, level+perSecond*float64(at)/1000)
	}
	if err := s.data.Append(t.Context(), s.shards.Of(series), c); err != nil {
		t.Fatal(err)
	}
}

// TestRatesOfSeparatedSendersMatch has two replicas that serve 10 and 30 requests a second, of which 1 and 7 fail. Only
// their errors have start times of their own.
func TestRatesOfSeparatedSendersMatch(t *testing.T) {
	t.Parallel()
	s := openStore(t)
	t.Cleanup(func() { _ = s.Close() })
	for i, replica := range []struct{ requests, errors float64 }{{10, 1}, {30, 7}} {
		storeSteady(t, s, fmt.Sprintf(`requests_total{job="a",otel_start="%d0"}`, i), 1e6, replica.requests)
		storeSteady(t, s, fmt.Sprintf(`errors_total{job="a",otel_start="%d1"}`, i), 1e6, replica.errors)
		storeSteady(t, s, fmt.Sprintf(`busy_total{job="a",otel_start="%d0"}`, i), 1e6, 2)
		storeSteady(t, s, fmt.Sprintf(`cores{job="a",otel_start="%d0"}`, i), 4, 0)
	}
	f := func(text string, want ...float64) {
		t.Helper()
		for _, options := range []adapter.Options{{}, {DisablePushdown: true}} {
			for _, step := range []int64{0, 10 * minute} {
				q := deltaQuery(text, 40*minute-step, 40*minute, step)
				got := execQuery(t.Context(), adapter.New(s, options), q)
				var values []float64
				for _, value := range got.points {
					values = append(values, math.Round(value*1000)/1000)
				}
				slices.Sort(values)
				points := len(want) * int(1+min(step, 1))
				if got.err != nil || len(values) != points || !slices.Equal(slices.Compact(values), want) {
					t.Errorf("%s, %+v: %v (%v), want %v", describe(q), options, got.points, got.err, want)
				}
			}
		}
	}
	const errors, requests = "rate(errors_total[5m])", "rate(requests_total[5m])"
	f(errors+" / "+requests, 0.2)
	f(errors+" / "+requests+" > 0.05 and "+requests+" > 35", 0.2)
	f("100 * increase(errors_total[5m]) / clamp_min(increase(requests_total[5m]), 1)", 20)
	f("sum without (code) ("+errors+") / sum without (code) (irate(requests_total[5m]))", 0.2)
	f("-"+errors+" / ("+errors+" - "+requests+")", 0.25)
	f(errors+" / rate(requests_total[5m] @ end())", 0.2)
	f("avg_over_time(("+errors+" / "+requests+")[10m:1m])", 0.2)
	f("rate(errors_total[5m:30s]) / rate(requests_total[5m:30s])", 0.2)
	f("max("+errors+" / "+requests+") or vector(0)", 0.2)
	f("sum("+errors+" + "+requests+")", 48)
	f(errors+" / "+requests+" and on (job) cores", 0.2)
	f(errors+" / "+requests+" and sum by (job) (cores)", 0.2)

	// These stay for each process.
	f(requests, 10, 30)
	f(requests+" / cores", 2.5, 7.5)
	f(requests+" / on (otel_start) rate(busy_total[5m])", 5, 15)
	f(requests+` / rate(busy_total{otel_start=~".*"}[5m])`, 5, 15)
	f(requests+" / rate(busy_total[5m]) > 6 and requests_total > 100", 15)
	f("("+requests+" + rate(busy_total[5m])) / cores", 3, 8)
	f("max("+requests+" + rate(busy_total[5m]))", 32)
	f("max("+requests+") / avg("+requests+")", 1.5)
	f(requests+" > scalar(rate(errors_total{job=\"b\"}[5m]) or vector(20))", 30)
}
