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
	req := aggregate.Request{Query: mustQuery(t, spec), Aggregations: parsed, Now: metric.Timestamp(10_000 * hour)}
	if req.IsTimeWeighted() {
		req.HoldLimit = aggregate.HoldForever
	}
	return req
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
	f("until the next sample", days, hourly(t, "a", -500, 7, 500, 9), "7,86400 7,86400 7,86400")
	f("until a stale marker", days, hourly(t, "a", -1, 7, 6, metric.StaleMarker, 60, 9), "7,21600 9,43200")
	f("until NaN", days, hourly(t, "a", 0, 7, 6, metric.NaN, 60, 9), "7,21600 9,43200")
	f("the last of equal timestamps", days, hourly(t, "a", 0, 1, 0, 2), "2,86400 2,86400 2,86400")

	short, today := days, days
	short.HoldLimit, today.Now = 15*minute, metric.Timestamp(18*hour)
	f("forever", days, dead, "100,43200 100,86400 100,86400")
	f("a limit for every value", short, hourly(t, "a", 0, 1, 12, 3, 100, 5), "2,1800")
	f("never beyond now", today, dead, "100,21600!")

	open := days
	open.Query = open.Query.Within(calendar.AllTime())
	open.Now = metric.Timestamp(60 * hour)
	f("without to, up to now", open, hourly(t, "a", 6, 1, 30, 2, 36, 0), "1,64800! 0.75,86400 0,43200!")

	since, steady := today, hourly(t, "a", 0, 7, 30, 9)
	since.Query = since.Query.Within(mustRange(t, 0, metric.TimestampMax))
	f("from the past up to now", since, steady, "7,64800!")
	since.Now = 0
	f("from now into the future", since, steady, "7,86400! 7,21600!")

	for missing, want := range map[int64]string{second: "7,86400", second / 1000: "7,86400", 2 * second: "7,86398!"} {
		days.Query = days.Query.Within(mustRange(t, 0, metric.Timestamp(24*hour-missing)))
		f("to the last second of a day", days, steady, want)
	}
}

func TestTimeWeightedValuesNeedHold(t *testing.T) {
	req := between(t, 0, 72, 24, "max,integral")
	req.HoldLimit = 0
	if _, err := search(req, hourly(t, "a", 1, 7)); !errors.Is(err, aggregate.ErrNoHold) {
		t.Errorf("%v, want %v", err, aggregate.ErrNoHold)
	}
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
	for aggregations, want := range map[string]error{"last": nil, "max,last": aggregate.ErrTooManyWindows} {
		req := between(t, 0, 2, 1, aggregations)
		spec := aggregate.QuerySpec{Range: req.Query.Range(), Window: req.Query.Window(), GroupBy: []string{"host"}}
		req.Query, req.Fill = mustQuery(t, spec), aggregate.FillPrevious
		result, err := search(req, valves...)
		if !errors.Is(err, want) {
			t.Fatalf("%s: %v, want %v", aggregations, err, want)
		}
		if err != nil {
			continue
		}
		open := 0
		for r := result.Read(); r.NextGroup() && r.NextWindow(); {
			open += int(r.Values[0].Number)
		}
		if open != len(valves) {
			t.Errorf("%s: %d of %d are open", aggregations, open, len(valves))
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
