package aggregate_test

import (
	"errors"
	"slices"
	"strconv"
	"strings"
	"testing"

	gocmp "github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/tests/support/property"
)

// repeating returns a request for each host in four days, with fill=previous.
func repeating(t *testing.T, aggregations string, hold int64) aggregate.Request {
	t.Helper()
	req := between(t, 0, 96, 24, aggregations)
	spec := aggregate.QuerySpec{Range: req.Query.Range(), Window: req.Query.Window(), GroupBy: []string{"host"}}
	req.Query, req.Fill, req.HoldLimit = mustQuery(t, spec), aggregate.FillPrevious, hold
	return req
}

func TestPreviousRepeatsWhatHolds(t *testing.T) {
	f := func(name string, req aggregate.Request, want string, all ...trace) {
		t.Helper()
		if got := numbers(t, req, all...); got != want {
			t.Errorf("%s: %s, want %s", name, got, want)
		}
	}
	acme, birch := hourly(t, "acme", -30, 5, 50, 1), hourly(t, "birch", -900, 7)
	ended := hourly(t, "cedar", -20, 9, -19, metric.StaleMarker)
	forever := repeating(t, "max", aggregate.HoldForever)
	f("unchanged", forever, "5 5 1 1 7 7 7 7", acme, birch, ended)
	f("too old", repeating(t, "max", 40*hour), "5 null 1 1", acme, birch, ended)
	f("ends in the range", forever, "9 9 null null", hourly(t, "cedar", -20, 9, 30, metric.StaleMarker))
	f("without hold, if no group is in doubt", repeating(t, "max", 0), "5 5 1 1", acme, ended)
	f("amounts repeat nothing", repeating(t, "sum", 0), "0 0 1 0", acme, birch)
	forever.Ranking = &aggregate.Ranking{Count: 1}
	f("the greatest is unchanged", forever, "7 7 7 7", acme, birch, ended)
	forever.Ranking = &aggregate.Ranking{Count: 1, Least: true}
	f("the least has changed", forever, "5 5 1 1", acme, birch, ended)

	for _, ranking := range []*aggregate.Ranking{nil, {Count: 1}} {
		req := repeating(t, "last", 0)
		req.Ranking = ranking
		_, err := search(req, acme, birch)
		if !errors.Is(err, aggregate.ErrNoHold) || !strings.Contains(err.Error(), `such as {host="birch"}`) {
			t.Errorf("without hold, ranked by %v: %v, want an error that names birch", ranking, err)
		}
	}
}

func TestPreviousWithoutHoldStopsWhereSeriesEnd(t *testing.T) {
	const stale = 0 // stands for a stale marker
	f := func(name string, req aggregate.Request, want string, series ...[]float64) {
		t.Helper()
		var all []trace
		for host, pairs := range series {
			one := hourly(t, strconv.Itoa(host), pairs...)
			if i := slices.Index(one.values, stale); i >= 0 {
				one.values[i] = metric.StaleMarker
			}
			all = append(all, one)
		}
		if got := numbers(t, req, all...); got != want {
			t.Errorf("%s: %s, want %s", name, got, want)
		}
	}
	grouped := repeating(t, "max", 0)
	f("replaced", grouped, "5 null null null 7 7 7 7", []float64{1, 5, 2, stale}, []float64{2, 7})
	f("ends later", grouped, "5 5 null null", []float64{1, 5, 30, stale})
	f("ends with a window", grouped, "5 5 null null", []float64{1, 5, 48, stale})
	f("returns", grouped, "5 5 6 6", []float64{1, 5, 2, stale, 50, 6})
	f("ends after the range", grouped, "5 5 5 5", []float64{1, 5, 100, stale})

	all := between(t, 0, 96, 24, "max")
	all.Fill = aggregate.FillPrevious
	f("ended before", all, "null null null null", []float64{-900, 5, -899, stale})
	f("unchanged", all, "5 5 5 5", []float64{-900, 5})
	f("another continues", all, "7 7 7 7", []float64{1, 5, 2, stale}, []float64{2, 7})
	all.Now = metric.Timestamp(48 * hour)
	f("future", all, "5 5 5! 5!", []float64{1, 5})
	f("future, after the end", all, "5 null null! null!", []float64{1, 5, 2, stale})
}

// TestRepeatedGroupIsTheSameAlone compares each group with the result of a request that selects only its series.
func TestRepeatedGroupIsTheSameAlone(t *testing.T) {
	property.Check(t, func(r *rapid.T) {
		hold := rapid.SampledFrom([]int64{hour, 30 * hour, 200 * hour, aggregate.HoldForever}).Draw(r, "hold")
		grouped := repeating(t, "last,avg", hold)
		alone := between(t, 0, 96, 24, "last,avg")
		alone.Fill, alone.HoldLimit = aggregate.FillPrevious, hold
		var all []trace
		var want []string
		for i := range 3 {
			var pairs []float64
			for at := rapid.IntRange(-300, 100).Draw(r, "first"); at < 120; at += rapid.IntRange(1, 400).Draw(r, "gap") {
				pairs = append(
					pairs,
					float64(at),
					rapid.SampledFrom([]float64{1, 2, 3, metric.StaleMarker}).Draw(r, "value"),
				)
			}
			all = append(all, hourly(t, strconv.Itoa(i), pairs...))
			if own := numbers(t, alone, all[i]); strings.ContainsAny(own, "123") {
				want = append(want, own)
			}
		}
		if diff := gocmp.Diff(strings.Join(want, " "), numbers(t, grouped, all...)); diff != "" {
			r.Fatalf("-alone +grouped:\n%s", diff)
		}
	})
}

func TestLimitOfRepeatedGroupsNamesHold(t *testing.T) {
	const windows = 5000
	var pods []trace
	for i := range aggregate.CellsMax/windows + 1 {
		pods = append(pods, hourly(t, strconv.Itoa(i), float64(-1-i), 1))
	}
	req := repeating(t, "last", aggregate.HoldForever)
	req.Query = req.Query.Within(mustRange(t, 0, metric.Timestamp(windows*24*hour-1)))
	if _, err := search(req, pods...); err == nil || !strings.Contains(err.Error(), "a shorter hold") {
		t.Errorf("%v, want advice on hold", err)
	}
}
