package aggregate_test

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/tests/support/aggregatetest"
	"github.com/raftmetrics/raftmetrics/tests/support/property"
)

// trace is the samples of one series, ascending by time.
type trace struct {
	series metric.Series
	times  []int64
	values []float64
}

var anyNumber = rapid.OneOf(
	rapid.Map(rapid.IntRange(-30, 300), func(i int) float64 { return float64(i) / 2 }),
	rapid.Map(rapid.IntRange(0, 3), func(i int) float64 { return float64(i) }),
	rapid.SampledFrom([]float64{0, math.Copysign(0, -1), 1e300, -1e300, 5e-324, 1e-200, 3e200, 75.5}),
)

func seriesOf(t rapid.TB, host string, i int) metric.Series {
	s, err := metric.ParseSeriesKey(fmt.Sprintf(`cpu{host="%s",i="%d"}`, host, i))
	if err != nil {
		t.Fatal(err)
	}
	return s
}

var anyTraces = rapid.Custom(func(r *rapid.T) (all []trace) {
	for i := range rapid.IntRange(0, 6).Draw(r, "series") {
		one := trace{series: seriesOf(r, rapid.SampledFrom([]string{"a", "b", "c"}).Draw(r, "host"), i)}
		one.times = rapid.SliceOfN(rapid.Int64Range(-40, 40), 0, 40).Draw(r, "times")
		slices.Sort(one.times)
		for range one.times {
			one.values = append(one.values, anyNumber.Draw(r, "value"))
		}
		all = append(all, one)
	}
	return all
})

// foldInto adds the series to a builder as storage does, with add for its samples in the range.
func (one trace) foldInto(b *aggregate.Builder, add func(*aggregate.Fold, []int64, []float64) error) error {
	q := b.Query()
	if !q.Matchers().Match(one.series.Tags()) {
		return nil
	}
	f, err := b.Fold(one.series)
	if err != nil {
		return err
	}
	first, _ := slices.BinarySearch(one.times, int64(q.Range().From()))
	end, _ := slices.BinarySearch(one.times, int64(q.Range().To())+1)
	if q.HasNeighbours() {
		f.Surround(aggregate.NeighboursIn(&q, one.times, one.values))
		return add(f, one.times[first:end], one.values[first:end])
	}
	for i := first - 1; i >= 0 && q.NeedsLead(); i-- {
		if q.IsLead(one.values[i]) {
			f.Lead(metric.Timestamp(one.times[i]), one.values[i])
			break
		}
	}
	if slices.ContainsFunc(one.values[end:], metric.IsFinite) {
		f.Continue()
	}
	return add(f, one.times[first:end], one.values[first:end])
}

func addEach(f *aggregate.Fold, times []int64, values []float64) error {
	for i, at := range times {
		if err := f.Add(metric.Timestamp(at), values[i]); err != nil {
			return err
		}
	}
	return nil
}

// fold computes the table of q from traces as nodes do: split by series, added in random ways, and merged.
func fold(r *rapid.T, q aggregate.Query, all []trace) aggregate.Table {
	builders := make([]*aggregate.Builder, rapid.IntRange(1, 3).Draw(r, "parts"))
	for i := range builders {
		builders[i] = aggregate.NewBuilder(q)
	}
	for _, one := range all {
		add := (*aggregate.Fold).AddAll
		if rapid.Bool().Draw(r, "one by one") {
			add = addEach
		}
		if err := one.foldInto(rapid.SampledFrom(builders).Draw(r, "part"), add); err != nil {
			r.Fatal(err)
		}
	}
	merged := aggregate.NewBuilder(q)
	merged.MarkKnown()
	for _, b := range builders {
		if err := merged.Merge(b.Table()); err != nil {
			r.Fatal(err)
		}
	}
	return merged.Table()
}

// naiveSample is one sample in the naive computation.
type naiveSample struct {
	at    int64
	value float64
	key   string
	place int      // in the series
	prev  *float64 // the value before it in the series
}

// naive computes fn of samples of one cell, in one pass over all of them. timeline_test.go has the aggregations that
// depend on time.
func naive(fn aggregate.Aggregation, cell []naiveSample) aggregate.Value {
	v := aggregate.Value{Aggregation: fn}
	if fn == aggregate.Count {
		v.Number = float64(len(cell))
		return v
	}
	if len(cell) == 0 {
		v.Null = true
		return v
	}
	values := make([]float64, 0, len(cell))
	sum, grown, delta := newBig(0), newBig(0), newBig(0)
	for _, s := range cell {
		values = append(values, s.value)
		sum.Add(sum, newBig(s.value))
		if s.prev == nil {
			continue
		}
		delta.Add(delta, newBig(s.value)).Sub(delta, newBig(*s.prev))
		grown.Add(grown, newBig(s.value))
		if s.value >= *s.prev {
			grown.Sub(grown, newBig(*s.prev))
		}
	}
	slices.Sort(values)
	byTime := slices.Clone(cell)
	slices.SortFunc(byTime, func(a, b naiveSample) int {
		return cmp.Or(cmp.Compare(a.at, b.at), cmp.Compare(a.key, b.key), cmp.Compare(a.place, b.place))
	})
	switch fn {
	case aggregate.Min:
		v.Number = values[0]
	case aggregate.Max:
		v.Number = values[len(values)-1]
	case aggregate.First:
		v.Number = byTime[0].value
	case aggregate.Last:
		v.Number = byTime[len(byTime)-1].value
	case aggregate.Sum:
		v.Number, _ = sum.Float64()
	case aggregate.Avg:
		v.Number, _ = sum.Quo(sum, newBig(float64(len(values)))).Float64()
	case aggregate.Increase:
		v.Number, _ = grown.Float64()
	case aggregate.Delta:
		v.Number, _ = delta.Float64()
	case aggregate.Stddev:
		v.Number = naiveDeviation(values)
	default:
		v.Number = values[fn.Rank(uint64(len(values)))-1]
	}
	return v
}

func naiveDeviation(values []float64) float64 {
	mean, squares, n := newBig(0), newBig(0), newBig(float64(len(values)))
	for _, v := range values {
		mean.Add(mean, newBig(v))
	}
	mean.Quo(mean, n)
	for _, v := range values {
		d := newBig(v)
		d.Sub(d, mean)
		squares.Add(squares, d.Mul(d, d))
	}
	out, _ := squares.Quo(squares, n).Sqrt(squares).Float64()
	return out
}

// cellsOf puts the samples that pass into cells, by group and window.
func cellsOf(q aggregate.Query, all []trace) map[string]map[int64][]naiveSample {
	cells := map[string]map[int64][]naiveSample{}
	for _, one := range all {
		group := groupOf(q, one.series)
		var prev *float64
		for i, v := range one.values {
			if !q.Where().Passes(v) {
				continue
			}
			if cells[group] == nil {
				cells[group] = map[int64][]naiveSample{}
			}
			start := int64(q.Window().Start(metric.Timestamp(one.times[i])))
			cells[group][start] = append(cells[group][start], naiveSample{one.times[i], v, one.series.Key(), i, prev})
			prev = &one.values[i]
		}
	}
	return cells
}

// sameNumber allows for roundings in what is not defined bit by bit.
func sameNumber(fn aggregate.Aggregation, got, want, magnitude float64) bool {
	return got == want || rounded(fn) && math.Abs(got-want) <= 1e-13*magnitude
}

// rounded reports whether fn is computed; others are counts and recorded values.
func rounded(fn aggregate.Aggregation) bool {
	switch fn {
	case aggregate.Sum, aggregate.Avg, aggregate.Increase, aggregate.Delta, aggregate.Stddev:
		return true
	default:
		return false
	}
}

// execute runs a request to completion over traces. The samples may change between rounds.
func execute(r *rapid.T, query aggregate.Request, all *[]trace, between func()) (aggregate.Result, int, error) {
	rounds := 0
	result, err := aggregatetest.Compute(query, func(q aggregate.Query) (aggregate.Table, error) {
		defer between()
		rounds++
		return fold(r, q, *all), nil
	})
	return result, rounds, err
}

var richer = []aggregate.Aggregation{
	aggregate.Avg, aggregate.Min, aggregate.Max, aggregate.Sum, aggregate.Count, aggregate.First, aggregate.Last,
	aggregate.Stddev, aggregate.Increase, aggregate.Delta, p(50), p(95), p(99.9), p(1),
}

func p(percent float64) aggregate.Aggregation {
	f, err := aggregate.ParseAggregation(fmt.Sprintf("p%v", percent))
	if err != nil {
		panic(err)
	}
	return f
}

var anyQuery = rapid.Custom(func(r *rapid.T) aggregate.Request {
	spec := aggregate.QuerySpec{}
	if rapid.Bool().Draw(r, "grouped") {
		spec.GroupBy = []string{"host"}
	}
	if rapid.Bool().Draw(r, "windows") {
		spec.Window, _ = calendar.WindowOf(rapid.Int64Range(1, 50).Draw(r, "width"))
	}
	if rapid.Bool().Draw(r, "where") {
		op := aggregate.Comparison(rapid.IntRange(1, 6).Draw(r, "op"))
		spec.Where, _ = aggregate.NewWhere(op, rapid.SampledFrom([]float64{0, 1, 20, 1e200}).Draw(r, "limit"))
	}
	aggregations := rapid.Permutation(richer).Draw(r, "aggregations")
	query := aggregate.Request{
		Query: mustQuery(r, spec), Aggregations: aggregations[:rapid.IntRange(1, len(aggregations)).Draw(r, "n")],
	}
	if spec.GroupBy != nil && rapid.Bool().Draw(r, "ranked") {
		query.Ranking = &aggregate.Ranking{
			Count: rapid.IntRange(1, 4).Draw(r, "top"), Least: rapid.Bool().Draw(r, "least"),
		}
	}
	query.Limit = rapid.IntRange(0, 3).Draw(r, "limit")
	return query
})

// TestResultsMatchNaiveComputation compares all aggregations, for any split of the samples, with a single pass.
func TestResultsMatchNaiveComputation(t *testing.T) {
	property.Check(t, func(r *rapid.T) {
		all := anyTraces.Draw(r, "traces")
		query := anyQuery.Draw(r, "request")
		result, _, err := execute(r, query, &all, func() {})
		if err != nil {
			r.Fatal(err)
		}
		if !ranksByRounding(query, all) {
			checkResult(r, query, result, all)
		}
	})
}

// ranksByRounding reports whether groups are ranked by sums of values so large that small differences between groups
// are lost. Their order is undefined then.
func ranksByRounding(query aggregate.Request, all []trace) bool {
	huge := func(v float64) bool { return math.Abs(v) > 1e100 }
	return query.Ranking != nil && rounded(query.Aggregations[0]) &&
		slices.ContainsFunc(all, func(t trace) bool { return slices.ContainsFunc(t.values, huge) })
}

func checkResult(r *rapid.T, query aggregate.Request, result aggregate.Result, all []trace) {
	q := query.Query
	cells := cellsOf(q, all)
	wanted := naiveGroups(query, all)
	if result.GroupCount != len(wanted) {
		r.Fatalf("%d groups, want %v", result.GroupCount, wanted)
	}
	a := result.Read()
	for _, name := range wanted {
		if !a.NextGroup() || len(a.Tags) > 0 && a.Tags[0].Value != name {
			r.Fatalf("a group is %v, want %v of %v", a.Tags, name, wanted)
		}
		windows := 0
		for ; a.NextWindow(); windows++ {
			start := int64(0)
			if !q.Window().IsZero() {
				start = int64(a.Start)
			}
			checkValues(r, a.Values, cells[name][start], all)
		}
		if want := len(cells[name]); windows != want && (!q.Window().IsZero() || windows != 1) {
			r.Fatalf("group %s has %d windows, want %d", name, windows, want)
		}
	}
	if a.NextGroup() {
		r.Fatalf("one group more than %v: %v", wanted, a.Tags)
	}
}

// only returns the values of a result without groups and windows.
func only(tb rapid.TB, result aggregate.Result) []aggregate.Value {
	r := result.Read()
	if result.CellCount != 1 || !r.NextGroup() || !r.NextWindow() {
		tb.Fatalf("the result has %d groups and windows, want one", result.CellCount)
	}
	return r.Values
}

func checkValues(r *rapid.T, got []aggregate.Value, cell []naiveSample, all []trace) {
	magnitude := 0.0
	for _, s := range cell {
		magnitude += math.Abs(s.value)
	}
	for _, one := range all {
		for _, v := range one.values {
			magnitude = max(magnitude, math.Abs(v))
		}
	}
	for _, v := range got {
		want := naive(v.Aggregation, cell)
		if v.Null != want.Null || !sameNumber(v.Aggregation, v.Number, want.Number, magnitude) {
			r.Fatalf("%v = %v (null %v), want %v (null %v) of %v", v.Aggregation, v.Number, v.Null, want.Number,
				want.Null, cell)
		}
	}
}

// naiveGroups returns the groups that the result must have, in order.
func naiveGroups(query aggregate.Request, all []trace) (names []string) {
	q := query.Query
	if len(q.GroupBy()) == 0 {
		return []string{""}
	}
	flat := cellsOf(q.WithoutWindows(0), all)
	for name := range flat {
		names = append(names, name)
	}
	slices.Sort(names)
	if r := query.Ranking; r != nil {
		value := func(name string) float64 {
			v := naive(query.Aggregations[0], flat[name][0])
			if r.Least {
				return v.Number
			}
			return -v.Number
		}
		slices.SortStableFunc(names, func(a, b string) int { return cmp.Compare(value(a), value(b)) })
		names = names[:min(r.Count, len(names))]
	}
	if query.Limit > 0 {
		names = names[:min(query.Limit, len(names))]
	}
	return names
}

// groupOf joins the values that a series has for the query's GroupBy keys. A missing tag counts as empty.
func groupOf(q aggregate.Query, series metric.Series) string {
	values := make([]string, len(q.GroupBy()))
	for i, key := range q.GroupBy() {
		values[i], _ = series.Tags().Get(key)
	}
	return strings.Join(values, ",")
}
