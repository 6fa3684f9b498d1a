package aggregate_test

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/tests/support/property"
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

// TestRateOfDailyMeters needs the second round: most of them have been silent for over two hours.
func TestRateOfDailyMeters(t *testing.T) {
	const now = 100 * hour
	meters := counters(t, 24, func(int) int64 { return now }, func(series, sample int) int64 {
		return int64(min(series+24*sample, 24)) * hour
	})
	wantRates(t, new(metric.Timestamp(now-3*hour)), nil, now, meters)
}

// ticking returns a counter that grows by 1 a second, with samples at an interval up to last. All are in seconds.
func ticking(t *testing.T, host string, first, last, interval int64) trace {
	t.Helper()
	one := trace{series: seriesOf(t, host, int(last))}
	for at := first + (last-first)%interval; at <= last; at += interval {
		one.times, one.values = append(one.times, at*second), append(one.values, float64(at-first))
	}
	return one
}

func TestRateOfFirstBurstIgnoresLaterOnes(t *testing.T) {
	f := func(laterValue float64, other trace) {
		t.Helper()
		resumed := ticking(t, "a", 3600, 4200, 10)
		resumed.times = append(resumed.times, 49*hour)
		resumed.values = append(resumed.values, laterValue)
		req := aggregate.Request{
			Query:        mustQuery(t, aggregate.QuerySpec{Range: mustRange(t, 0, metric.Timestamp(24*hour))}),
			Aggregations: []aggregate.Aggregation{aggregate.Rate}, Now: metric.Timestamp(100 * hour),
		}
		if got := numbers(t, req, resumed, other); got != "2" {
			t.Errorf("the rate is %s, want 2", got)
		}
	}
	f(0, ticking(t, "b", 3600, 4200, 10))
	f(48*3600, ticking(t, "b", 3600, 50*3600, 600)) // The first has kept counting while it was offline.
}

func TestRateOfLateSeries(t *testing.T) {
	f := func(from int64, want string, all ...trace) {
		t.Helper()
		q := mustQuery(t, aggregate.QuerySpec{
			Range: mustRange(t, metric.Timestamp(from*second), -1), Window: mustWindow(t, "30s"),
			GroupBy: []string{"host"},
		})
		req := aggregate.Request{Query: q, Aggregations: []aggregate.Aggregation{aggregate.Rate}, Limit: 1}
		all = append(all, ticking(t, "a", -900, 0, 10))
		for _, req.Ranking = range []*aggregate.Ranking{nil, {Count: 1}} {
			if got := numbers(t, req, all...); got != want {
				t.Errorf("ranking %v: %s, want %s", req.Ranking, got, want)
			}
		}
	}
	late := ticking(t, "a", -900, -60, 10)
	f(-90, "2 2 2", ticking(t, "a", -900, -15, 10))
	f(-90, "2 2! 2!", late)
	f(-30, "2!", late) // without a sample in the range
	f(-30, "2!", ticking(t, "a", -900, -85, 10))
	f(-30, "1", ticking(t, "a", -900, -86, 10))
	f(-30, "2!", ticking(t, "a", -900, -160, 60))
	f(-30, "1", ticking(t, "a", -900, -161, 60))
	f(-30, "1", ticking(t, "a", -900, -43, 5))

	f(-90, "2 1! 1!", late, ticking(t, "b", -230, 0, 10)) // which may have replaced it
	f(-90, "2 1! 1!", late, ticking(t, "b", 0, 0, 10))
	f(-90, "2 2! 2!", late, ticking(t, "b", -240, 0, 10))
	f(-90, "2 2! 2!", late, ticking(t, "b", 9000, 9000, 10)) // a wrong clock

	irregular := ticking(t, "a", -900, -60, 10)
	irregular.times[len(irregular.times)-4] -= 2 * second
	f(-30, "1", irregular)
	late.times, late.values = append(late.times, -50*second), append(late.values, metric.StaleMarker)
	f(-90, "2 1 1", late)
	f(-30, "1", late)
}

func TestReplacedPodsAddUpInOpenRange(t *testing.T) {
	req := between(t, 0, 3, 1, "rate")
	req.Query = mustQuery(t, aggregate.QuerySpec{Window: req.Query.Window(), GroupBy: []string{"host"}})
	got := numbers(t, req, ticking(t, "a", 0, 4500, 60), ticking(t, "b", 4500, 9000, 60))
	if want := "1 0.25 0.75 1!"; got != want {
		t.Errorf("%s, want %s", got, want)
	}
}

// TestWindowHasOneRate compares the whole windows of a request with those of one group in a longer range.
func TestWindowHasOneRate(t *testing.T) {
	property.Check(t, func(r *rapid.T) {
		all, window := anyHistories.Draw(r, "series"), mustWindow(r, "6h")
		rates := func(from, to int64, of []trace) aggregate.Result {
			q := mustQuery(r, aggregate.QuerySpec{
				Range: mustRange(r, metric.Timestamp(from), metric.Timestamp(to)), Window: window,
				GroupBy: []string{"host"},
			})
			result, _, err := execute(r, aggregate.Request{
				Query: q, Aggregations: []aggregate.Aggregation{aggregate.Rate}, Fill: aggregate.FillNull,
				Now: metric.Timestamp(1000 * hour),
			}, &of, func() {})
			if err != nil {
				r.Fatal(err)
			}
			return result
		}
		a, b := anyInstant.Draw(r, "from"), anyInstant.Draw(r, "to")
		result := rates(
			rapid.SampledFrom([]int64{min(a, b), int64(metric.TimestampMin)}).Draw(r, "or open from"),
			rapid.SampledFrom([]int64{max(a, b), int64(metric.TimestampMax)}).Draw(r, "or open to"), all)
		for read := result.Read(); read.NextGroup(); {
			alone := slices.DeleteFunc(slices.Clone(all), func(one trace) bool {
				return one.series.Tags().At(0) != read.Tags[0]
			})
			longer := valuesByHost(rates(-96*hour, 96*hour, alone))[read.Tags[0].Value]
			for read.NextWindow() {
				got, want := read.Values[0], longer[read.Start][0]
				if !read.IsCut() && (got.Null != want.Null || math.Abs(got.Number-want.Number) > 1e-9) {
					r.Fatalf("%v from %v: %v, but %v in a longer range", read.Tags, read.Start, got, want)
				}
			}
		}
	})
}
