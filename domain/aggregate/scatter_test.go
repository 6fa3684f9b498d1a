package aggregate_test

import (
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/tests/support/aggregatetest"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
)

// shortTraces returns pieces of a few series, in no order, with whole values and some that are not finite.
func shortTraces(t *testing.T, r *rand.Rand) (all []trace) {
	t.Helper()
	for range 1 + r.IntN(30) {
		one := trace{series: seriesOf(t, fmt.Sprint("h", r.IntN(4)), r.IntN(3))}
		at, least := r.Int64N(80)-40, r.IntN(10)
		for range 1 + r.IntN(12) {
			value := float64(least + r.IntN(3))
			if r.IntN(20) == 0 {
				value = []float64{math.NaN(), math.Inf(1), math.Inf(-1)}[r.IntN(3)]
			}
			at += r.Int64N(2)
			one.times, one.values = append(one.times, at), append(one.values, value)
		}
		all = append(all, one)
	}
	return all
}

// scatter adds a trace in one of the ways that suit it.
func (one trace) scatter(s *aggregate.Scatter, target *aggregate.Target, r *rand.Rand) (err error) {
	times := metric.Interval{From: one.times[0], To: one.times[len(one.times)-1]}
	var partial aggregate.Partial
	partial.AddAll(one.values)
	switch {
	case r.IntN(3) == 0:
		for i, value := range one.values {
			if metric.IsFinite(value) {
				err = errors.Join(err, s.Add(target, one.times[i], value))
			}
		}
		return err
	case !s.IsWithinWindow(target, times) || partial.Count() == 0:
		return s.AddAll(target, one.times, one.values)
	}
	if isEnough, err := s.AddBucket(target, times.From, new(partial.Parts())); isEnough || err != nil {
		return err
	}
	return s.AddWithin(target, times.From, one.values)
}

// scatteredTable is tableOfTraces through a Scatter in a branch.
func scatteredTable(q aggregate.Query, all []trace, r *rand.Rand) (aggregate.Table, error) {
	b := aggregate.NewBuilder(q)
	branch := b.Branch()
	s, err := branch.Scatter()
	targets := map[string]*aggregate.Target{}
	for _, one := range all {
		key := one.series.Key()
		if targets[key] == nil {
			targets[key] = new(aggregate.Target)
		}
		if !targets[key].IsOpen() {
			err = errors.Join(err, s.Open(targets[key], one.series.Tags()))
		}
		if !s.Omits(targets[key]) {
			err = errors.Join(err, one.scatter(s, targets[key], r))
		}
	}
	err = errors.Join(err, b.Absorb(branch))
	return b.Table(), err
}

func allValues(
	t *testing.T, request aggregate.Request, read func(aggregate.Query) (aggregate.Table, error),
) (values []string) {
	t.Helper()
	result, err := aggregatetest.Compute(request, read)
	if err != nil {
		t.Fatal(err)
	}
	for r := result.Read(); r.NextGroup(); {
		for r.NextWindow() {
			values = append(values, fmt.Sprint(r.Tags, r.Start, r.Values))
		}
	}
	return values
}

// TestScatterEqualsFolds compares with folds of a node that counts no failing samples, so shares take two reads there.
func TestScatterEqualsFolds(t *testing.T) {
	r := rand.New(rand.NewPCG(testseed.Get(t), 0))
	for range testseed.Cases(t, 300) {
		all := shortTraces(t, r)
		spec := aggregate.QuerySpec{GroupBy: [][]string{nil, {"host"}, {"i", "host"}}[r.IntN(3)]}
		spec.Window, _ = calendar.WindowOf([]int64{0, 3, 20}[r.IntN(3)])
		functions := []string{"count,sum,min,max", "sum,p50,p90", "count,stddev"}[r.IntN(3)]
		if r.IntN(2) == 0 {
			spec.Where, _ = aggregate.NewWhere(aggregate.Comparison(1+r.IntN(6)), float64(r.IntN(12)))
			functions += ",share"
		}
		request := aggregate.Request{Query: mustQuery(t, spec)}
		request.Aggregations, _ = aggregate.ParseAggregations(functions)
		if len(spec.GroupBy) > 0 && r.IntN(3) == 0 {
			request.Ranking = &aggregate.Ranking{Count: 2}
		}
		want := allValues(t, request, func(q aggregate.Query) (aggregate.Table, error) {
			table, err := tableOfTraces(q, all)
			table.Failing = nil
			return table, err
		})
		scattered := allValues(t, request, func(q aggregate.Query) (aggregate.Table, error) {
			return scatteredTable(q, all, r)
		})
		folded := allValues(t, request, func(q aggregate.Query) (aggregate.Table, error) {
			return tableOfTraces(q, all)
		})
		if !reflect.DeepEqual(scattered, want) || !reflect.DeepEqual(folded, want) {
			t.Fatalf("%s of %+v: scattered\n%v, folded\n%v, want\n%v", functions, spec, scattered, folded, want)
		}
	}
}

// TestShareByValueTakesOneRead has two nodes with the same samples. Old nodes count no failing samples.
func TestShareByValueTakesOneRead(t *testing.T) {
	one := trace{
		series: seriesOf(t, "a", 0),
		times:  []int64{0, 0, 0, 0, 0, 1, 2}, values: []float64{1, 0, -1, -1, math.NaN(), 0, 5},
	}
	for oldNodes, wantReads := range []int{1, 2, 2} {
		reads := 0
		request := requestByMicrosecond(t, aggregate.Share)
		result, err := aggregatetest.Compute(request, func(q aggregate.Query) (aggregate.Table, error) {
			reads++
			merged := aggregate.NewBuilder(q)
			for node := range 2 {
				b := aggregate.NewBuilder(q)
				err := one.foldInto(b, (*aggregate.Fold).AddAll)
				table := b.Table()
				if node < oldNodes {
					table.Failing = nil
				}
				if err = errors.Join(err, merged.Merge(table)); err != nil {
					return aggregate.Table{}, err
				}
			}
			return merged.Table(), nil
		})
		if err != nil {
			t.Fatal(err)
		}
		if got, want := firstValues(result), []float64{0.25, 0, 1}; !slices.Equal(got, want) || reads != wantReads {
			t.Errorf("%d old nodes: shares %v in %d reads, want %v in %d", oldNodes, got, reads, want, wantReads)
		}
	}
}
