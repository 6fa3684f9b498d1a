package aggregate_test

import (
	"errors"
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
		if _, err := search(req, acme, birch); !errors.Is(err, aggregate.ErrSilentGroups) {
			t.Errorf("without hold, ranked by %v: %v, want %v", ranking, err, aggregate.ErrSilentGroups)
		}
	}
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
