package promql

import (
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/histogram"
	"github.com/prometheus/prometheus/promql"

	adapter "github.com/raftmetrics/raftmetrics/adapters/promql"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
)

const (
	randomStores  = 3
	randomQueries = 300 // of each store
	// comparedQueries is the number of random queries in each comparison with Prometheus.
	comparedQueries = 60
	hour            = 3600_000
	// tolerance is the relative difference that another order of additions may make.
	tolerance = 1e-11
)

// seedOfShuffledTie draws a bottomk of equal counts, whose series the engine has in any order.
const seedOfShuffledTie = 70042

// Reserve implements inbound.Queries: there is always enough.
func (s *store) Reserve(context.Context) (aggregate.MemoryBudget, func(), error) {
	return outbound.NewMemoryScope(nil), func() {}, nil
}

// TestPushedQueriesAgree runs random queries over random samples twice: once entirely in the engine, and once with
// aggregations pushed down to package rangefunc.
func TestPushedQueriesAgree(t *testing.T) {
	for _, seed := range append(testseed.Range(t, randomStores), seedOfShuffledTie) {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			r := random{Rand: rand.New(rand.NewPCG(seed, 1))}
			s := openStore(t)
			t.Cleanup(func() { _ = s.Close() })
			r.fill(t, s.AppenderV2(t.Context()))
			counting := &pushdownEngine{}
			plain := adapter.New(whole{s}, adapter.Options{DisablePushdown: true})
			pushed := adapter.New(pushdownCounter{counting, s}, adapter.Options{})
			points := 0
			for range randomQueries {
				q := r.query()
				points += compareResponses(t, q, plain, pushed)
			}
			t.Logf("%d aggregations pushed down, %d rejected, %d points compared",
				counting.pushed, counting.rejected, points)
			if counting.pushed < randomQueries/4 || counting.rejected == 0 || points < 10*randomQueries {
				t.Error("too little was compared")
			}
		})
	}
}

// whole returns all samples in the range of a selector, even where the newest would suffice.
type whole struct{ *store }

func (s whole) Samples(ctx context.Context, req inbound.SamplesRequest) (rawdata.Result, func(), error) {
	selectors := slices.Clone(req.Query.Selectors())
	for i := range selectors {
		selectors[i].Newest = false
	}
	var err error
	if req.Query, err = rawdata.NewQuery(selectors...); err != nil {
		return nil, nil, err
	}
	return s.store.Samples(ctx, req)
}

// TestNewestSamplesSuffice runs instant queries, which are served from the series list where no newer sample exists,
// and compares the results with those computed from all samples. Some series have histograms.
func TestNewestSamplesSuffice(t *testing.T) {
	r := random{Rand: rand.New(rand.NewPCG(testseed.Get(t), 2))}
	s := openStore(t)
	t.Cleanup(func() { _ = s.Close() })
	r.fill(t, s.AppenderV2(t.Context()))
	all, newest, points := adapter.New(whole{s}, adapter.Options{DisablePushdown: true}), adapter.New(s,
		adapter.Options{DisablePushdown: true}), 0
	// Where many series happen to end early, enough points take more queries.
	const pointsMin, queriesMax = 3 * randomQueries, 10 * randomQueries
	for i := 0; i < queriesMax && (i < randomQueries || points < pointsMin); i++ {
		selector := r.one(`{__name__=~".+"}`, `{host="h3"}`, `{dc!=""}`, "level", "odd", "sizes",
			`{__name__!="level"}`) + r.one("", "", " offset 7m", " offset -3m", " @ 14300")
		text := r.one("", "count by (__name__) ", "group by (host) ", "topk(2, count by (__name__) ", "(timestamp", "-",
			"count_over_time((", "absent") + "(" + selector + ")"
		text += strings.Repeat(")", strings.Count(text, "(")-strings.Count(text, ")"))
		if strings.HasPrefix(text, "count_over_time") {
			text = strings.TrimSuffix(text, ")") + "[3m:1m])"
		}
		at := time.UnixMilli(4*hour + r.Int64N(hour/5) - hour/7)
		points += compareResponses(t, adapter.Query{
			Text: text, Start: at, End: at, Lookback: time.Duration(r.IntN(3)) * 4 * time.Minute,
		}, all, newest)
	}
	if points < pointsMin {
		t.Errorf("only %d points were compared", points)
	}
}

// duplicates matches the labels in an error about duplicate series. Which of several the engine names depends on the
// order of its maps.
var duplicates = regexp.MustCompile(`match group \{.*\} on|: \[\{.*\}\];`)

// fixedSamples matches the count in the remark about histograms whose buckets fall. Prometheus doubles it at each step
// until it overflows, so it means nothing.
var fixedSamples = regexp.MustCompile(`over -?\d+ samples`)

// response is a result in a form that can be compared.
type response struct {
	points  map[string]float64 // by series and time
	remarks []string           // warnings and infos
	err     error
}

func execQuery(ctx context.Context, e *adapter.Engine, q adapter.Query) response {
	result, err := e.Exec(ctx, q)
	if err != nil {
		return response{err: err}
	}
	defer result.Close()
	return response{points: pointsOf(result), remarks: slices.Concat(result.Warnings, result.Infos)}
}

// compareResponses queries both engines and returns the number of points in the results.
func compareResponses(t *testing.T, q adapter.Query, plain, pushed *adapter.Engine) (points int) {
	t.Helper()
	return compare(t, q, execQuery(t.Context(), pushed, q), execQuery(t.Context(), plain, q))
}

// compare reports the first difference between two responses, and returns how many points they have.
func compare(t *testing.T, q adapter.Query, got, want response) (points int) {
	t.Helper()
	if want.err != nil || got.err != nil {
		if !sameError(got.err, want.err) {
			t.Errorf("%s: error %v, want %v", describe(q), got.err, want.err)
		}
		return 0
	}
	remarks := func(r response) string {
		return fixedSamples.ReplaceAllString(strings.Join(slices.Sorted(slices.Values(r.remarks)), "\n"), "")
	}
	if remarks(got) != remarks(want) {
		t.Errorf("%s: remarks %q, want %q", describe(q), got.remarks, want.remarks)
	}
	for key, v := range want.points {
		if other, ok := got.points[key]; !ok || !near(v, other) {
			t.Errorf("%s: %s is %v (%v), want %v", describe(q), key, other, ok, v)
			return 0
		}
	}
	if len(got.points) != len(want.points) {
		t.Errorf("%s: %d points, want %d", describe(q), len(got.points), len(want.points))
	}
	return len(want.points)
}

// sameError reports whether two evaluations have both failed, and for the same reason.
func sameError(got, want error) bool {
	kind := func(err error) string { return duplicates.ReplaceAllString(err.Error(), "") }
	return got != nil && want != nil && strings.Contains(kind(got), kind(want))
}

func describe(q adapter.Query) string {
	return fmt.Sprintf("%s from %d to %d each %s", q.Text, q.Start.UnixMilli(), q.End.UnixMilli(), q.Step)
}

func near(a, b float64) bool {
	return a == b || a != a && b != b || math.Abs(a-b) <= tolerance*max(math.Abs(a), math.Abs(b))
}

// pointsOf returns the values of a result by series and time; of a histogram, its count and its sum.
func pointsOf(r *adapter.Result) map[string]float64 {
	points := map[string]float64{}
	add := func(series string, at int64, v float64, h *histogram.FloatHistogram) {
		key := series + " " + strconv.FormatInt(at, 10)
		if h == nil {
			points[key] = v
			return
		}
		points[key+" count"], points[key+" sum"] = h.Count, h.Sum
	}
	switch value := r.Value.(type) {
	case promql.Scalar:
		add("{}", value.T, value.V, nil)
	case promql.Vector:
		for _, p := range value {
			add(p.Metric.String(), p.T, p.F, p.H)
		}
	case promql.Matrix:
		for _, series := range value {
			name := series.Metric.String()
			for _, p := range series.Floats {
				add(name, p.T, p.F, nil)
			}
			for _, p := range series.Histograms {
				add(name, p.T, 0, p.H)
			}
		}
	}
	return points
}
