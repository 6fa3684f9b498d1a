package aggregate_test

import (
	"errors"
	"math"
	"slices"
	"strconv"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/tests/support/property"
)

// weekHours is the length of the past range of these tests, which begins at 0.
const weekHours = 7 * 24

// spanning draws a counter with samples before and after the week, and with any gaps in it.
func spanning(r *rapid.T, i int, growthMax float64) trace {
	one := trace{series: seriesOf(r, rapid.SampledFrom([]string{"a", "b", "c"}).Draw(r, "host"), i)}
	hours := rapid.SliceOfN(rapid.Int64Range(-24, weekHours+24), 0, 12).Draw(r, "hours")
	hours = append(hours, -30, weekHours+30)
	slices.Sort(hours)
	offset, total := rapid.SampledFrom([]int64{0, -1, 17 * minute}).Draw(r, "offset"), 0.0
	for _, h := range hours {
		total += math.Round(rapid.Float64Range(0, growthMax).Draw(r, "growth"))
		one.times, one.values = append(one.times, h*hour+offset), append(one.values, total)
	}
	return one
}

// filledRates is between for the request that the manual recommends.
func filledRates(t *testing.T, from, until, width int64, groupBy ...string) aggregate.Request {
	t.Helper()
	req := between(t, from, until, width, "rate")
	req.Fill = aggregate.FillNull
	spec := aggregate.QuerySpec{Range: req.Query.Range(), Window: req.Query.Window(), GroupBy: groupBy}
	req.Query = mustQuery(t, spec)
	return req
}

// TestLawsOfRates knows no rule for rates, only what must hold between their results.
func TestLawsOfRates(t *testing.T) {
	property.Check(t, func(r *rapid.T) {
		var all []trace
		for i := range rapid.IntRange(1, 4).Draw(r, "series") {
			all = append(all, spanning(r, i, 1e6))
		}
		withIdle := append(slices.Clone(all), spanning(r, len(all), 0))
		growth := func(req aggregate.Request, of []trace) (total float64) {
			result, _, err := execute(r, req, &of, func() {})
			if err != nil {
				r.Fatal(err)
			}
			for read := result.Read(); read.NextGroup(); {
				for read.NextWindow() {
					if read.Values[0].Null {
						r.Fatalf("%v has no rate from %d", read.Tags, read.Start)
					}
					inRange := min(read.End, metric.Timestamp(weekHours*hour)) - max(read.Start, 0)
					total += read.Values[0].Number * float64(inRange) / float64(second)
				}
			}
			return total
		}
		law := func(name string, got, want float64) {
			if math.Abs(got-want) > 1e-6 {
				r.Fatalf("%s: %v, want %v", name, got, want)
			}
		}
		days := 0.0
		for from := int64(0); from < weekHours; from += 24 {
			day := growth(filledRates(t, from, from+24, 24), all)
			law("an idle series changes nothing", growth(filledRates(t, from, from+24, 24), withIdle), day)
			byHost := filledRates(t, from, from+24, 6, "host")
			law("groups add up", growth(byHost, all), day)
			byHost.Ranking = &aggregate.Ranking{Count: 3}
			law("ranked groups add up", growth(byHost, all), day)
			days += day
		}
		law("days add up to their week", days, growth(filledRates(t, 0, weekHours, weekHours), all))
	})
}

func TestRateOfSingleSeries(t *testing.T) {
	f := func(name, want string, all ...trace) {
		t.Helper()
		if got := numbers(t, between(t, 0, 24, 0, "rate"), all...); got != want {
			t.Errorf("%s: %s, want %s", name, got, want)
		}
	}
	const day = 86400
	meter := hourly(t, "a", -24, 0, 0, day, 24, 4*day, 48, 5*day)
	f("a meter that is read at midnight", "3", meter)
	f("beside an idle one", "3", meter, hourly(t, "b", -24, 7, 0, 7, 24, 7))
	f("the last run of a nightly job", "1", hourly(t, "a", -24, 0, -23.75, day, 0, day, 0.25, 2*day))
}

func TestCrossedGroupsAreNeverOmitted(t *testing.T) {
	const windows = 5000
	const fitting = aggregate.CellsMax / windows
	all := []trace{hourly(t, "online", 0, 0, 1, 3600)}
	for i := range fitting {
		all = append(all, hourly(t, strconv.Itoa(i), -1, 0, windows, 1))
	}
	req := filledRates(t, 0, windows, 1, "host")
	if result, err := search(req, all[:fitting]...); err != nil || result.GroupCount != fitting {
		t.Errorf("%d groups (%v), want %d", result.GroupCount, err, fitting)
	}
	if _, err := search(req, all...); !errors.Is(err, aggregate.ErrTooManyCells) ||
		!strings.Contains(err.Error(), "omit fill") {
		t.Errorf("beyond the limit: %v, want advice on fill", err)
	}
}
