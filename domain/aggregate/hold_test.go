package aggregate_test

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/tests/support/aggregatetest"
)

// hourly returns a series of one host from pairs of an hour and a value.
func hourly(t *testing.T, host string, pairs ...float64) trace {
	t.Helper()
	one := trace{series: seriesOf(t, host, 0)}
	for pair := range slices.Chunk(pairs, 2) {
		one.times, one.values = append(one.times, int64(pair[0]*float64(hour))), append(one.values, pair[1])
	}
	return one
}

// search runs a request on one node.
func search(req aggregate.Request, all ...trace) (aggregate.Result, error) {
	return aggregatetest.Compute(req, func(q aggregate.Query) (aggregate.Table, error) {
		b := aggregate.NewBuilder(q)
		for _, one := range all {
			if err := one.foldInto(b, (*aggregate.Fold).AddAll); err != nil {
				return aggregate.Table{}, err
			}
		}
		return b.Table(), nil
	})
}

// numbers returns the values of a result, window after window. A window that is cut ends with an exclamation mark.
func numbers(t *testing.T, req aggregate.Request, all ...trace) string {
	t.Helper()
	result, err := search(req, all...)
	if err != nil {
		t.Fatal(err)
	}
	var windows []string
	for r := result.Read(); r.NextGroup(); {
		for r.NextWindow() {
			var values []string
			for _, v := range r.Values {
				values = append(values, map[bool]string{false: fmt.Sprint(v.Number), true: "null"}[v.Null])
			}
			windows = append(windows, strings.Join(values, ","))
			if !req.Query.Window().IsZero() && r.IsCut() {
				windows[len(windows)-1] += "!"
			}
		}
	}
	return strings.Join(windows, " ")
}

// between returns a request from one hour to just before another, long ago.
func between(t *testing.T, from, until, width int64, aggregations string) aggregate.Request {
	t.Helper()
	spec := aggregate.QuerySpec{Range: mustRange(t, metric.Timestamp(from*hour), metric.Timestamp(until*hour-1))}
	spec.Window, _ = calendar.WindowOf(width * hour)
	parsed, err := aggregate.ParseAggregations(aggregations)
	if err != nil {
		t.Fatal(err)
	}
	return aggregate.Request{Query: mustQuery(t, spec), Aggregations: parsed, Now: metric.Timestamp(10_000 * hour)}
}

func TestHowLongValuesHold(t *testing.T) {
	f := func(name string, req aggregate.Request, one trace, want string) {
		t.Helper()
		if got := numbers(t, req, one); got != want {
			t.Errorf("%s: %s, want %s", name, got, want)
		}
	}
	days := between(t, 0, 72, 24, "time_avg,duration")
	dead := hourly(t, "a", 12, 100)
	f("a day after the last sample", days, dead, "100,43200 100,43200")
	f("until the next sample", days, hourly(t, "a", -500, 7, 500, 9), "7,86400 7,86400 7,86400")
	f("until a stale marker", days, hourly(t, "a", -1, 7, 6, metric.StaleMarker, 60, 9), "7,21600 9,43200")
	f("until NaN", days, hourly(t, "a", 0, 7, 6, metric.NaN, 60, 9), "7,21600 9,43200")
	f("the last of equal timestamps", days, hourly(t, "a", 0, 1, 0, 2), "2,86400")

	forever, short, today := days, days, days
	forever.HoldLimit, short.HoldLimit, today.Now = aggregate.HoldForever, 15*minute, metric.Timestamp(18*hour)
	f("forever", forever, dead, "100,43200 100,86400 100,86400")
	f("a limit for every value", short, hourly(t, "a", 0, 1, 12, 3, 100, 5), "2,1800")
	f("never beyond now", today, dead, "100,21600!")

	open := days
	open.Query = open.Query.Within(calendar.AllTime())
	f("up to the last sample", open, hourly(t, "a", 6, 1, 30, 2, 36, 0), "1,64800! 1.5,43200!")

	since, steady := today, hourly(t, "a", 0, 7, 30, 9)
	since.Query, since.EndsNow = since.Query.Within(mustRange(t, 0, metric.TimestampMax)), true
	f("from a relative time up to now", since, steady, "7,64800!")
	since.Now = 0
	f("from now into the future", since, steady, "7,86400! 7,21600!")

	for missing, want := range map[int64]string{second: "7,86400", second / 1000: "7,86400", 2 * second: "7,86398!"} {
		days.Query = days.Query.Within(mustRange(t, 0, metric.Timestamp(24*hour-missing)))
		f("to the last second of a day", days, steady, want)
	}
}

func TestOnlyRequestsWithoutHoldAreWarned(t *testing.T) {
	req := between(t, 0, 72, 24, "integral,duration")
	req.Ranking = &aggregate.Ranking{Count: 1}
	for limit, want := range map[int64]int{0: 1, minute: 0, aggregate.HoldForever: 0} {
		req.HoldLimit = limit
		if result, err := search(req, hourly(t, "a", 1, 7)); err != nil || len(result.Warnings) != want {
			t.Errorf("hold of %d µs: %v with the warnings %q, want %d", limit, err, result.Warnings, want)
		}
	}
}

func TestOpenEndIsWarnedOf(t *testing.T) {
	const now = 24 * 3600
	open := func(width int64, aggregations string) aggregate.Request {
		req := between(t, 0, 24, width, aggregations)
		req.Query = req.Query.Within(mustRange(t, 0, metric.TimestampMax))
		req.Now, req.HoldLimit = metric.Timestamp(now*second), aggregate.HoldForever
		return req
	}
	f := func(name string, req aggregate.Request, one trace, want bool) {
		t.Helper()
		result, err := search(req, one)
		if got := strings.Contains(fmt.Sprint(result.Warnings), "to=now"); got != want || err != nil {
			t.Errorf("%s: %q (%v), want a warning: %v", name, result.Warnings, err, want)
		}
	}
	uptime, energy, stopped := open(0, "time_avg"), open(0, "count,integral"), hourly(t, "a", -76, 1, 6, 0)
	f("a stopped pump", uptime, stopped, true)
	f("its missing hours", open(1, "time_avg"), stopped, true)
	f("one that has just stopped", uptime, hourly(t, "a", 1, 1, 9, 0, 11, 1, 23.5, 0), true)
	f("one on a timer", uptime, hourly(t, "a", -23, 1, -11, 0, 1, 1, 13, 0), true)
	f("no sample in the range", uptime, hourly(t, "a", -76, 1), true)
	f("a regular sender that is overdue", energy, ticking(t, "a", -now, now/2, 600), true)

	f("the same integral", energy, stopped, false)
	f("the same average", uptime, hourly(t, "a", -76, 1, 6, 1), false)
	f("a stale marker", uptime, hourly(t, "a", -76, 1, 6, 0, 7, metric.StaleMarker), false)
	f("a late batch", energy, ticking(t, "a", now-600, now-310, 1), false)
	for _, interval := range []int64{600, 3600} {
		f("a regular sender", energy, ticking(t, "a", -5*now, now-interval-60, interval), false)
	}
	sampled := energy
	sampled.HoldLimit = 48 * hour
	f("a daily sender", sampled, ticking(t, "a", -5*now, now/2, now), false)
	f("one that has missed a sample", sampled, hourly(t, "a", 22.75, 1, 23, 2, 23.5, 3, 23.75, 4), false)
	f("a heater that reports on change", sampled, hourly(t, "a", 1, 0, 9, 2000), true)
	week := uptime
	week.HoldLimit = 7 * 24 * hour
	f("a timer that holds for a week", week, hourly(t, "a", -23, 1, -11, 0, 1, 1, 13, 0), true)
	week.Aggregations = energy.Aggregations
	f("a daily sender that holds for a week", week, ticking(t, "a", -5*now, now/2, now), false)
	expired, relative := uptime, uptime
	expired.HoldLimit, relative.EndsNow = hour, true
	f("a value that has expired", expired, stopped, false)
	f("a range up to now", relative, stopped, false)
}

func TestDeltaSeriesDoNotHold(t *testing.T) {
	series, err := metric.ParseSeriesKey(`cpu{__temporality__="delta"}`)
	if err != nil {
		t.Fatal(err)
	}
	deltas := trace{series: series, times: []int64{hour, 2 * hour}, values: []float64{3600, 3600}}
	if _, err := search(between(t, 0, 24, 0, "integral"), deltas); !errors.Is(err, aggregate.ErrDeltaNotHeld) {
		t.Errorf("integral: %v, want %v", err, aggregate.ErrDeltaNotHeld)
	}
	// Their rate is their sum over the whole window, also if the range cuts it.
	if got, want := numbers(t, between(t, 1, 3, 2, "rate"), deltas), "0.5! 0.5!"; got != want {
		t.Errorf("rate: %s, want %s", got, want)
	}
}

func TestHeldWindowsAreLimited(t *testing.T) {
	req := between(t, 0, 1, 1, "duration")
	req.Query = req.Query.Within(calendar.AllTime())
	_, err := search(req, hourly(t, "a", -2*aggregate.WindowsMax, 1, 0, 1))
	if !errors.Is(err, aggregate.ErrTooManyWindows) {
		t.Errorf("%v, want %v", err, aggregate.ErrTooManyWindows)
	}
}

func TestFilledWindowsInventNothing(t *testing.T) {
	meter := hourly(t, "a", -1, 0, 0, 3600, 3, 14400, 3.5, 16200)
	req := between(t, 0, 6, 1, "last,sum,increase,delta,rate")
	req.Fill = aggregate.FillPrevious
	want := "3600,3600,3600,3600,1 3600,0,0,0,1 3600,0,0,0,1 16200,30600,12600,12600,0.5 16200,0,0,0,0 16200,0,0,0,0"
	if got := numbers(t, req, meter); got != want {
		t.Errorf("%s, want %s", got, want)
	}
}

// TestPreviousForgetsNobody has groups whose last samples before the range are all in different windows.
func TestPreviousForgetsNobody(t *testing.T) {
	const over = 3
	var valves []trace
	for i := range aggregate.EarlierWindowsMax + over {
		valves = append(valves, hourly(t, strconv.Itoa(i), float64(-1-i), 1, 1, 0))
	}
	for aggregations, lacking := range map[string]int{"last": 0, "max,last": over} {
		req := between(t, 0, 2, 1, aggregations)
		spec := aggregate.QuerySpec{Range: req.Query.Range(), Window: req.Query.Window(), GroupBy: []string{"host"}}
		req.Query, req.Fill = mustQuery(t, spec), aggregate.FillPrevious
		result, err := search(req, valves...)
		if err != nil {
			t.Fatal(err)
		}
		open := 0
		for r := result.Read(); r.NextGroup() && r.NextWindow(); {
			open += int(r.Values[0].Number)
		}
		if open != len(valves)-lacking || len(result.Warnings) != min(1, lacking) {
			t.Errorf("%s: %d of %d are open, with the warnings %q", aggregations, open, len(valves), result.Warnings)
		}
	}
}

func TestCutWindows(t *testing.T) {
	f := func(from, to int64, want string) {
		t.Helper()
		req := between(t, 0, 2, 1, "count")
		req.Query = req.Query.Within(mustRange(t, metric.Timestamp(from), metric.Timestamp(to)))
		req.Fill = aggregate.FillNull
		if got := numbers(t, req); got != want {
			t.Errorf("from %d to %d: %s, want %s", from, to, got, want)
		}
	}
	f(0, 2*hour-1, "0 0")
	f(0, 2*hour-second, "0 0")
	f(1, 2*hour-minute, "0! 0!")
	f(0, 2*hour, "0 0 0!")
}

// TestRankingReadsOnlyItsWindows ranks groups whose windows together exceed the limit, by two tags whose values alone
// select them all.
func TestRankingReadsOnlyItsWindows(t *testing.T) {
	const values, windows = 10, aggregate.CellsMax/100 + 1
	var all []trace
	times := make([]int64, windows)
	for i := range times {
		times[i] = int64(i) * hour
	}
	for i := range values * values {
		one := trace{
			series: seriesOf(t, strconv.Itoa(i/values), i%values),
			times:  times,
			values: make([]float64, windows),
		}
		if i/values == i%values {
			one.values[0] = 1
		}
		all = append(all, one)
	}
	req := between(t, 0, windows, 1, "sum")
	req.Query = mustQuery(t, aggregate.QuerySpec{Window: req.Query.Window(), GroupBy: []string{"host", "i"}})
	req.Ranking = &aggregate.Ranking{Count: values}
	if result, err := search(req, all...); err != nil || result.CellCount != values*windows {
		t.Errorf("%d values, %v, want %d", result.CellCount, err, values*windows)
	}
}
