package aggregate_test

import (
	"math"
	"math/rand/v2"
	"testing"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// counters returns series that grow by 1 a second, from 20 hours before zero until a time. next gives the time from a
// sample of a series to its next one.
func counters(t *testing.T, count int, until func(series int) int64, next func(series, sample int) int64) []trace {
	t.Helper()
	all := make([]trace, count)
	for i := range all {
		one := trace{series: seriesOf(t, "a", i)}
		for at := -20*hour + next(i, 0); at <= until(i); at += next(i, len(one.times)) {
			one.times, one.values = append(one.times, at), append(one.values, float64(at+20*hour)/float64(second))
		}
		all[i] = one
	}
	return all
}

// staggered is the next of series that report every hour, each in another minute.
func staggered(series, sample int) int64 {
	if sample == 0 {
		return int64(series) * minute
	}
	return hour
}

// wantRates checks the rate of a range, as a whole and in windows of five minutes.
func wantRates(t *testing.T, from, to *metric.Timestamp, now int64, all []trace) {
	t.Helper()
	for _, width := range []int64{0, 5 * minute} {
		spec := aggregate.QuerySpec{}
		spec.Range, _ = calendar.NewTimeRange(from, to)
		spec.Window, _ = calendar.WindowOf(width)
		result, err := search(aggregate.Request{
			Query: mustQuery(
				t,
				spec,
			),
			Aggregations: []aggregate.Aggregation{aggregate.Rate},
			Now:          metric.Timestamp(now),
		}, all...)
		if err != nil || result.CellCount == 0 {
			t.Fatalf("%d windows, %v", result.CellCount, err)
		}
		for r := result.Read(); r.NextGroup(); {
			for r.NextWindow() {
				if got, want := r.Values[0].Number, float64(len(all)); math.Abs(got-want) > 0.01*want {
					t.Errorf("windows of %d µs: the rate from %d is %v, want %v", width, r.Start, got, want)
				}
			}
		}
	}
}

func TestRateOfRangeShorterThanTheInterval(t *testing.T) {
	from, to := metric.Timestamp(0), metric.Timestamp(15*minute)
	for _, now := range []int64{15 * minute, 10 * hour} {
		meters := counters(t, 60, func(int) int64 { return now }, staggered)
		wantRates(t, &from, &to, now, meters)
		wantRates(t, &from, nil, now, meters)
	}
}

func TestRateOfIrregularSeries(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	customers := counters(t, 300, func(int) int64 { return 30 * hour }, func(int, int) int64 {
		return second + int64(random.ExpFloat64()*float64(hour))
	})
	wantRates(t, new(metric.Timestamp(0)), new(metric.Timestamp(6*hour)), 30*hour, customers)
}

func TestRateBesideFastClock(t *testing.T) {
	oneAhead := func(series int) int64 { return int64(max(0, 1-series)) * hour }
	hosts := counters(t, 10, oneAhead, func(int, int) int64 { return minute })
	wantRates(t, new(metric.Timestamp(-5*minute)), nil, second, hosts)
}
