package span_test

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"github.com/raftmetrics/raftmetrics/application/query"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/rangefunc"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/tests/support/property"
)

// TestQueriesDoNotNotice compares random queries across a random boundary with those of one undivided store. The
// shard may have dropped fewer days than the gateway knows of, or more.
func TestQueriesDoNotNotice(t *testing.T) {
	t.Parallel()
	property.Check(t, func(r *rapid.T) {
		samples := rapid.SliceOfN(anySample, 0, 120).Draw(r, "samples")
		dropped := archive.Day(rapid.Int32Range(0, days).Draw(r, "dropped"))
		w := newWorld(t.Context(), samples, dropped, rapid.IntRange(1, 4).Draw(r, "nodes"))
		w.drop(t.Context(), archive.Day(rapid.Int32Range(0, int32(dropped)).Draw(r, "dropped by the shard")))
		w.crowded = rapid.Bool().Draw(r, "crowded")
		w.isOlder = rapid.IntRange(0, 3).Draw(r, "older nodes") == 3
		known := archive.Day(rapid.Int32Range(0, int32(dropped)).Draw(r, "known to the gateway"))
		whole, divided := serviceOf(localOf(storeOf(t.Context(), samples))), serviceOf(w.querier())
		for range 12 {
			w.known = known
			ask := rapid.OneOf(anyAggregate, anyAggregate, anyAggregate, anySamples, anyLatest, anyListing, anyExport,
				anyPushdown, anyPushdown, anyStat, anyStat).Draw(r, "query")
			got := ask(t.Context(), divided)
			if diff := cmp.Diff(ask(t.Context(), whole), got); diff != "" {
				r.Fatalf("-undivided +divided:\n%s", diff)
			}
		}
	})
}

// days is the number of days with samples, from firstDay on.
const days = 20

var (
	anyTime = rapid.Custom(func(r *rapid.T) metric.Timestamp {
		offset := rapid.SampledFrom([]time.Duration{0, -time.Microsecond, time.Hour, 13 * time.Hour}).Draw(r, "offset")
		day := firstDay + archive.Day(rapid.Int32Range(0, days).Draw(r, "day"))
		return day.Start() + metric.Timestamp(offset.Microseconds())
	})
	anySample = rapid.Custom(func(r *rapid.T) sample {
		keys := []string{
			`m{h="a",z="1"}`, `m{h="b",z="1"}`, `m{h="c"}`, "m", `n{h="a"}`, metric.JournalName,
			`m{__temporality__="delta",h="a"}`,
		}
		values := []float64{0, 1, 2, 3, 5, 8, 13, -4, 100, metric.StaleMarker}
		return sample{
			key: rapid.SampledFrom(keys).Draw(r, "series"), at: anyTime.Draw(r, "at"),
			value: rapid.SampledFrom(values).Draw(r, "value"),
		}
	})
	anyMetric = rapid.Map(rapid.SampledFrom([]string{"m", "m", "m", "n", "none", metric.JournalName}),
		func(name string) metric.Metric { return must(metric.New(name)) })
	anyMatchers = rapid.Map(
		rapid.SampledFrom([][]metric.Tag{nil, nil, {{Key: "h", Value: "a"}}, {{Key: "z", Value: "1"}}}),
		func(tags []metric.Tag) metric.Matchers { return must(metric.NewMatchers(tags)) })
	anyRange = rapid.Custom(func(r *rapid.T) calendar.TimeRange {
		from, to := rapid.Ptr(anyTime, true).Draw(r, "from"), rapid.Ptr(anyTime, true).Draw(r, "to")
		if from != nil && to != nil && *from > *to {
			from, to = to, from
		}
		return must(calendar.NewTimeRange(from, to))
	})
	anySelector = rapid.Custom(func(r *rapid.T) rawdata.Selector {
		return rawdata.Selector{
			Metric: anyMetric.Draw(r, "metric"), Matchers: anyMatchers.Draw(r, "tags"),
			Range: anyRange.Draw(r, "range"),
		}
	})
)

// check runs a query, and returns its result or error as lines.
type check func(context.Context, *query.Service) []string

var anyAggregate = rapid.Custom(func(r *rapid.T) check {
	s := anySelector.Draw(r, "selector")
	spec := aggregate.QuerySpec{
		Metric: s.Metric, Matchers: s.Matchers, Range: s.Range,
		GroupBy: rapid.SampledFrom([][]string{nil, {"h"}, {"z"}}).Draw(r, "group by"),
	}
	request := aggregate.Request{Aggregations: must(aggregate.ParseAggregations(rapid.SampledFrom([]string{
		"avg,min,max,sum,count", "first,last,stddev", "rate,increase,delta", "increase,last", "p50,p99,count", "rate",
		"integral,duration,time_avg", "duration", "time_avg,increase",
	}).Draw(r, "aggregations")))}
	request.Now = anyTime.Draw(r, "now")
	if slices.Contains(request.Aggregations, aggregate.Rate) { // The minutes before now are never archived.
		request.Now += metric.Timestamp((7 * time.Minute).Microseconds())
	}
	request.EndsNow = rapid.Bool().Draw(r, "ends now")
	limits := []int64{0, 0, time.Hour.Microseconds(), (72 * time.Hour).Microseconds(), aggregate.HoldForever}
	if request.IsTimeWeighted() {
		limits = limits[2:]
	}
	request.HoldLimit = rapid.SampledFrom(limits).Draw(r, "hold")
	if request.IsTimeWeighted() ||
		request.HoldLimit > 0 { // Which of the rejected delta series a query meets depends on where they are stored.
		noDeltas := metric.Matcher{Key: "__temporality__", Op: metric.MatchNoneOf, Values: []string{"delta"}}
		spec.Matchers = must(metric.NewSelection(append(s.Matchers.List(), noDeltas)))
	}
	if window := rapid.SampledFrom([]string{"", "", "7h", "1d", "1w", "1mo"}).Draw(r, "window"); window != "" {
		zone := time.FixedZone("zone", rapid.SampledFrom([]int{0, 19800}).Draw(r, "zone"))
		spec.Window = must(calendar.ParseWindowIn(window, calendar.NewZone(zone)))
		request.Fill = rapid.SampledFrom([]aggregate.Fill{aggregate.FillNone, aggregate.FillPrevious}).Draw(r, "fill")
	}
	if rapid.Bool().Draw(r, "where") {
		spec.Where = must(aggregate.NewWhere(aggregate.Greater, 2))
	}
	if len(spec.GroupBy) > 0 && rapid.Bool().Draw(r, "top") {
		request.Ranking = &aggregate.Ranking{Count: 2}
	}
	request.Query = must(aggregate.NewQuery(spec))
	return func(ctx context.Context, s *query.Service) (lines []string) {
		result, err := s.Aggregate(ctx, inbound.AggregateRequest{Request: request})
		if err != nil {
			return []string{err.Error()}
		}
		defer result.Release()
		if result.HeldShare != nil {
			lines = append(lines, fmt.Sprintf("held %.11g", *result.HeldShare))
		}
		for read := result.Read(); read.NextGroup(); {
			for read.NextWindow() {
				lines = append(lines, fmt.Sprint(read.Tags, read.Start))
				for _, v := range read.Values {
					lines = append(lines, fmt.Sprintf("%v %v %.11g", v.Aggregation, v.Null, v.Number))
				}
			}
		}
		return lines
	}
})

var anySamples = rapid.Custom(func(r *rapid.T) check {
	selectors := rapid.SliceOfN(anySelector, 1, 3).Draw(r, "selectors")
	inline := rapid.SampledFrom([]int{0, 1}).Draw(r, "inline")
	return func(ctx context.Context, s *query.Service) (lines []string) {
		for i, found := range samplesOf(ctx, s, must(rawdata.NewQuery(selectors...)).Deferring(inline)) {
			for _, series := range found {
				if series.IsDeferred() {
					again := selectors[i]
					from, to := metric.Timestamp(series.Deferred.First), metric.Timestamp(series.Deferred.Last)
					again.Keys, again.Range = []string{series.Series.Key()}, must(calendar.NewTimeRange(&from, &to))
					series = samplesOf(ctx, s, must(rawdata.NewQuery(again)))[0][0]
				}
				lines = append(lines, fmt.Sprint(i, textOf(series)))
			}
		}
		slices.Sort(lines)
		return lines
	}
})

func samplesOf(ctx context.Context, s *query.Service, q rawdata.Query) rawdata.Result {
	result, release, err := s.Samples(ctx, inbound.SamplesRequest{Query: q})
	defer must(release, err)()
	return result
}

func textOf(series rawdata.Series) string {
	var text strings.Builder
	text.WriteString(series.Series.Key())
	for _, c := range series.Columns {
		for i, value := range c.Values() {
			fmt.Fprintf(&text, " %d=%x", c.At(i), math.Float64bits(value))
		}
	}
	return text.String()
}

var anyLatest = rapid.Custom(func(r *rapid.T) check {
	request := inbound.LatestRequest{Metric: anyMetric.Draw(r, "metric"), Matchers: anyMatchers.Draw(r, "tags")}
	return func(ctx context.Context, s *query.Service) []string {
		found, err := s.Latest(ctx, request)
		if err != nil {
			return []string{err.Error()}
		}
		return []string{fmt.Sprint(found.Series().Key(), found.Timestamp(), found.Value())}
	}
})

var anyListing = rapid.Custom(func(r *rapid.T) check {
	kinds := []metric.ListingKind{metric.ListSeries, metric.ListMetrics, metric.ListTagKeys}
	spec := metric.ListingSpec{
		Kind:     rapid.SampledFrom(kinds).Draw(r, "kind"),
		Matchers: anyMatchers.Draw(r, "tags"), Limit: rapid.SampledFrom([]int{0, 2}).Draw(r, "limit"),
	}
	if rapid.Bool().Draw(r, "one metric") {
		spec.Metric = anyMetric.Draw(r, "metric")
	}
	if end := rapid.SampledFrom([]*metric.Timestamp{nil, &spec.Since, &spec.Before}).Draw(r, "end"); end != nil {
		*end = anyTime.Draw(r, "time")
	}
	return func(ctx context.Context, s *query.Service) []string {
		listed := must(s.ListSeries(ctx, inbound.ListRequest{Listing: must(metric.NewListing(spec))}))
		return append(listed.Items, strconv.FormatBool(listed.Truncated))
	}
})

var anyExport = rapid.Custom(func(r *rapid.T) check {
	request := inbound.PageRequest{
		Selector: anySelector.Draw(r, "selector"), Limit: rapid.IntRange(1, 9).Draw(r, "limit"),
	}
	return func(ctx context.Context, s *query.Service) (lines []string) {
		page, release, err := s.SamplesPage(ctx, request)
		defer must(release, err)()
		for _, series := range page.Series {
			lines = append(lines, textOf(series))
		}
		return append(lines, fmt.Sprint(page.More, page.Next, page.Skip))
	}
})

var anyPart = rapid.Custom(func(r *rapid.T) rangefunc.Part {
	functions := []rangefunc.Function{rangefunc.Newest, rangefunc.SumOverTime, rangefunc.CountOverTime}
	ranges := []time.Duration{time.Millisecond, 2 * time.Millisecond, time.Hour, 24 * time.Hour, 200 * time.Hour}
	return rangefunc.Part{
		Metric: anyMetric.Draw(r, "metric"), Matchers: must(metric.NewMatchers([]metric.Tag{{Key: "z", Value: "1"}})),
		Function: rapid.SampledFrom(functions).Draw(r, "function"), Range: rapid.SampledFrom(ranges).Draw(r, "range"),
		Aggregation: rangefunc.Aggregation(rapid.IntRange(1, int(rangefunc.Count)).Draw(r, "aggregation")),
		First:       anyTime.Draw(r, "first").UnixMilli(), Without: rapid.Bool().Draw(r, "without"),
	}
})

var anyPushdown = rapid.Custom(func(r *rapid.T) check {
	parts := rapid.SliceOfN(anyPart, 1, 3).Draw(r, "parts")
	for _, name := range []string{"n", metric.JournalName} {
		twin := parts[0]
		twin.Metric = must(metric.New(name))
		twin.Matchers = metric.Matchers{}
		parts = append(parts, twin)
	}
	step := rapid.SampledFrom([]int64{1, 12, 24, 130}).Draw(r, "hours") * time.Hour.Milliseconds()
	steps := rapid.SampledFrom([]int{50, 3, 1}).Draw(r, "steps")
	return pushdownCheck(must(rangefunc.NewQuery(step*int64(min(steps-1, 1)), steps, parts...)))
})

// anyStat is one long range, with any function that has a middle.
var anyStat = rapid.Custom(func(r *rapid.T) check {
	part := anyPart.Draw(r, "part")
	part.Function = rapid.SampledFrom([]rangefunc.Function{
		rangefunc.Rate, rangefunc.Increase, rangefunc.Delta, rangefunc.Resets, rangefunc.SumOverTime,
		rangefunc.AvgOverTime, rangefunc.MinOverTime, rangefunc.MaxOverTime, rangefunc.CountOverTime,
		rangefunc.LastOverTime, rangefunc.PresentOverTime,
	}).Draw(r, "function")
	part.Range = time.Duration(rapid.SampledFrom([]int{48, 200, 400, 10_000}).Draw(r, "hours")) * time.Hour
	return pushdownCheck(must(rangefunc.NewQuery(0, 1, part)))
})

func pushdownCheck(q rangefunc.Query) check {
	return func(ctx context.Context, s *query.Service) (lines []string) {
		for i, table := range must(s.Pushdown(ctx, inbound.PushdownRequest{Query: q})) {
			for _, g := range table.Groups {
				for step, n := range g.Counts {
					if q.Parts()[i].IsSeparable() { // Pieces of series are counted, and only show a value.
						g.Counts[step] = min(n, 1)
					}
				}
				values, _ := g.Values(q.Parts()[i].Aggregation)
				lines = append(lines, fmt.Sprintf("%d %v %d %v %.11g", i, g.Tags, g.First, g.Counts, values))
			}
		}
		slices.Sort(lines)
		return lines
	}
}
