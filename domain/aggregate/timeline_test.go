package aggregate_test

import (
	"cmp"
	"errors"
	"math"
	"slices"
	"testing"

	gocmp "github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/tests/support/overtime"
	"github.com/raftmetrics/raftmetrics/tests/support/property"
)

const (
	second = int64(1_000_000)
	minute = 60 * second
	hour   = 60 * minute
)

var (
	// anyInstant is often at the start of a window or just before one, within five days.
	anyInstant = rapid.Custom(func(r *rapid.T) int64 {
		return rapid.Int64Range(-20, 20).Draw(r, "time")*3*hour +
			rapid.SampledFrom([]int64{0, 0, 0, -1, 1, 17 * minute}).Draw(r, "offset")
	})
	anyReading = rapid.OneOf(
		rapid.Map(rapid.IntRange(-3, 300), func(i int) float64 { return float64(i) / 10 }),
		rapid.SampledFrom([]float64{0, 1, 1, 1e9, metric.StaleMarker, metric.NaN}),
	)
	anyHistories = rapid.Custom(func(r *rapid.T) (all []trace) {
		for i := range rapid.IntRange(0, 5).Draw(r, "series") {
			one := trace{series: seriesOf(r, rapid.SampledFrom([]string{"a", "b", "c"}).Draw(r, "host"), i)}
			one.times = rapid.SliceOfN(anyInstant, 0, 12).Draw(r, "times")
			slices.Sort(one.times)
			one.values = rapid.SliceOfN(anyReading, len(one.times), len(one.times)).Draw(r, "values")
			all = append(all, one)
		}
		return all
	})
	anyTimedRequest = rapid.Custom(func(r *rapid.T) aggregate.Request {
		anyEnd := rapid.Ptr(rapid.Map(anyInstant, func(t int64) metric.Timestamp { return metric.Timestamp(t) }), true)
		from, to := anyEnd.Draw(r, "from"), anyEnd.Draw(r, "to")
		if from != nil && to != nil && *from > *to {
			from, to = to, from
		}
		spec := aggregate.QuerySpec{GroupBy: rapid.SampledFrom([][]string{nil, {"host"}}).Draw(r, "group by")}
		spec.Range, _ = calendar.NewTimeRange(from, to)
		spec.Window, _ = calendar.WindowOf(rapid.SampledFrom([]int64{0, hour, 6 * hour, 24 * hour}).Draw(r, "width"))
		if rapid.Bool().Draw(r, "where") {
			spec.Where, _ = aggregate.NewWhere(aggregate.Greater, 1)
		}
		return aggregate.Request{
			Query: mustQuery(r, spec),
			Aggregations: rapid.SampledFrom([][]aggregate.Aggregation{
				{aggregate.Rate},
				{aggregate.Integral, aggregate.Duration, aggregate.TimeAvg},
				{aggregate.Duration, aggregate.Rate, aggregate.Count},
			}).Draw(r, "aggregations"),
			Fill: rapid.SampledFrom([]aggregate.Fill{aggregate.FillNone, aggregate.FillNull}).Draw(r, "fill"),
			Now:  metric.Timestamp(anyInstant.Draw(r, "now")), EndsNow: from != nil && rapid.Bool().Draw(r, "relative"),
			HoldLimit: rapid.SampledFrom([]int64{4 * hour, 24 * hour, aggregate.HoldForever}).Draw(r, "hold"),
		}
	})
)

// seriesIn returns the series of one host, or of all.
func seriesIn(all []trace, tags []metric.Tag) (group []overtime.Series) {
	for _, one := range all {
		if host, _ := one.series.Tags().Get("host"); len(tags) > 0 && host != tags[0].Value {
			continue
		}
		var s overtime.Series
		for i, at := range one.times {
			s = append(s, overtime.Point{At: at, Value: one.values[i]})
		}
		group = append(group, s)
	}
	return group
}

func definitionOf(req aggregate.Request, all []trace) overtime.Query {
	from, to := req.Query.Range().From(), req.Query.Range().To()
	return overtime.Query{
		From: int64(from), To: int64(to), OpenFrom: from == metric.TimestampMin, OpenTo: to == metric.TimestampMax,
		Now: int64(req.Now), Hold: req.HoldLimit, Passes: req.Query.Where().Passes,
		Selected: seriesIn(all, nil), Fills: req.Fill != aggregate.FillNone,
	}
}

// TestTimelinesMatchTheirDefinition compares rates and time-weighted values, for any split of the series, with those of
// whole series. The windows must also add up to the whole range, so none is missing.
func TestTimelinesMatchTheirDefinition(t *testing.T) {
	property.Check(t, func(r *rapid.T) {
		all, req := anyHistories.Draw(r, "series"), anyTimedRequest.Draw(r, "request")
		result, _, err := execute(r, req, &all, func() {})
		if err != nil {
			r.Fatal(err)
		}
		definition, seconds := definitionOf(req, all), 0.0
		for read := result.Read(); read.NextGroup(); {
			group := seriesIn(all, read.Tags)
			for read.NextWindow() {
				var w overtime.Window
				if !req.Query.Window().IsZero() {
					w = overtime.Window{Start: int64(read.Start), End: int64(read.End)}
				}
				held := definition.Held(group, w)
				seconds += held.Seconds
				for _, v := range read.Values {
					checkTimed(r, v, definition.Rate(group, w), held)
				}
			}
		}
		if whole := definition.Held(definition.Selected, overtime.Window{}); req.IsTimeWeighted() {
			share := whole.AfterLast / cmp.Or(whole.Seconds, 1)
			if math.Abs(seconds-whole.Seconds) > 1e-7 || math.Abs(*result.HeldShare-share) > 1e-9 {
				r.Fatalf("%v s with the share %v, want %+v", seconds, *result.HeldShare, whole)
			}
		}
	})
}

func checkTimed(r *rapid.T, got aggregate.Value, rate overtime.Rate, held overtime.Held) {
	want, defined, magnitude := held.Seconds, true, held.Seconds
	switch got.Aggregation {
	case aggregate.Rate:
		want, defined, magnitude = rate.Value, rate.Known, rate.Magnitude
	case aggregate.Integral:
		want, defined, magnitude = held.Integral, held.Covered, held.Largest*held.Seconds
	case aggregate.TimeAvg:
		want, defined, magnitude = held.Integral/held.Seconds, held.Seconds > 0, held.Largest
	case aggregate.Count:
		return
	default:
	}
	if got.Null == defined || (defined && !(math.Abs(got.Number-want) <= 1e-14*magnitude)) {
		r.Fatalf("%v = %v (null %v), want %v (null %v)", got.Aggregation, got.Number, got.Null, want, !defined)
	}
}

// TestRankingChangesNoValue checks that a group has the same windows with and without a ranking, although a ranking
// reads the windows of only its groups.
func TestRankingChangesNoValue(t *testing.T) {
	property.Check(t, func(r *rapid.T) {
		all, req := anyHistories.Draw(r, "series"), anyTimedRequest.Draw(r, "request")
		req.EndsNow = false // Filled windows then reach now, or a later sample of a ranked group.
		if len(req.Query.GroupBy()) == 0 {
			r.Skip("no groups")
		}
		plain, _, err := execute(r, req, &all, func() {})
		req.Ranking = &aggregate.Ranking{Count: 1, Least: rapid.Bool().Draw(r, "least")}
		ranked, _, rankErr := execute(r, req, &all, func() {})
		if err = errors.Join(err, rankErr); err != nil || ranked.GroupCount != min(1, plain.GroupCount) {
			r.Fatalf("%d of %d groups: %v", ranked.GroupCount, plain.GroupCount, err)
		}
		got, want := valuesByHost(ranked), valuesByHost(plain)
		for host := range got {
			near := gocmp.Comparer(func(a, b float64) bool { return math.Abs(a-b) <= 1e-9*max(1, math.Abs(b)) })
			if diff := gocmp.Diff(want[host], got[host], near); diff != "" {
				r.Fatalf("%s (-all +ranked):\n%s", host, diff)
			}
		}
	})
}

func valuesByHost(result aggregate.Result) map[string]map[metric.Timestamp][]aggregate.Value {
	groups := map[string]map[metric.Timestamp][]aggregate.Value{}
	for read := result.Read(); read.NextGroup(); {
		windows := map[metric.Timestamp][]aggregate.Value{}
		for read.NextWindow() {
			windows[read.Start] = slices.Clone(read.Values)
		}
		groups[read.Tags[0].Value] = windows
	}
	return groups
}
