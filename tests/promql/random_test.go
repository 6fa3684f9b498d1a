package promql

import (
	"context"
	"flag"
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
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/storage"

	adapter "github.com/raftmetrics/raftmetrics/adapters/httpapi/promql"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/rawdata"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

var firstSeed = flag.Uint64("seed", 1, "the first seed of random samples and queries")

const (
	randomStores  = 3
	randomQueries = 300 // of each store
	hour          = 3600_000
	// tolerance is the relative difference that another order of additions may make.
	tolerance = 1e-11
)

// Reserve implements inbound.Questions: there is always enough.
func (s *store) Reserve(context.Context, int64) (func(), error) { return func() {}, nil }

// TestSweptQueriesAgree asks random queries over random samples twice: once the engine computes everything, once it leaves
// aggregations to package rangefunc.
func TestSweptQueriesAgree(t *testing.T) {
	for seed := *firstSeed; seed < *firstSeed+randomStores; seed++ {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			r := random{rand.New(rand.NewPCG(seed, 1))}
			s := openStore(t)
			t.Cleanup(func() { _ = s.Close() })
			r.fill(t, s)
			counting := &sweeping{}
			plain := adapter.New(whole{s}, false)
			swept := adapter.New(sweeper{counting, s}, true)
			points := 0
			for range randomQueries {
				q := r.question()
				points += compareAnswers(t, q, plain, swept)
			}
			t.Logf("%d aggregations swept, %d refused, %d points compared", counting.swept, counting.refused, points)
			if counting.swept < randomQueries/4 || counting.refused == 0 || points < 10*randomQueries {
				t.Error("too little was compared")
			}
		})
	}
}

// whole answers all samples in the range of a selector, also where the newest is enough.
type whole struct{ *store }

func (s whole) Samples(ctx context.Context, req inbound.SamplesRequest) (rawdata.Answer, func(), error) {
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

// TestNewestSamplesSuffice asks for values at one time, which the list of series has where nothing newer came, and compares
// the answers with those that are computed from all samples. Some series have histograms.
func TestNewestSamplesSuffice(t *testing.T) {
	r := random{rand.New(rand.NewPCG(*firstSeed, 2))}
	t.Logf("seed %d", *firstSeed)
	s := openStore(t)
	t.Cleanup(func() { _ = s.Close() })
	r.fill(t, s)
	to := s.AppenderV2(t.Context())
	for i := range 12 {
		for at := int64(3*hour) + r.Int64N(hour); at < 4*hour; at += 60_000 {
			h := &histogram.Histogram{Count: uint64(at), Sum: float64(at), ZeroCount: uint64(at)}
			if _, err := to.Append(0, labels.FromStrings("__name__", "sizes", "host", fmt.Sprint("h", i)), 0, at, 0, h, nil, storage.AppendV2Options{}); err != nil {
				t.Fatal(err)
			}
		}
	}
	if err := to.Commit(); err != nil {
		t.Fatal(err)
	}
	all, newest, points := adapter.New(whole{s}, false), adapter.New(s, false), 0
	for range randomQueries {
		selector := r.one(`{__name__=~".+"}`, `{host="h3"}`, `{dc!=""}`, "level", "odd", "sizes", `{__name__!="level"}`) + r.one("", "", " offset 7m", " offset -3m", " @ 14300")
		text := r.one("", "count by (__name__) ", "group by (host) ", "topk(2, count by (__name__) ", "(timestamp", "-", "count_over_time((", "absent") + "(" + selector + ")"
		text += strings.Repeat(")", strings.Count(text, "(")-strings.Count(text, ")"))
		if strings.HasPrefix(text, "count_over_time") {
			text = strings.TrimSuffix(text, ")") + "[3m:1m])"
		}
		at := time.UnixMilli(4*hour + r.Int64N(hour/5) - hour/7)
		points += compareAnswers(t, adapter.Question{Text: text, Start: at, End: at, Lookback: time.Duration(r.IntN(3)) * 4 * time.Minute}, all, newest)
	}
	if points < 3*randomQueries {
		t.Errorf("only %d points were compared", points)
	}
}

// duplicates matches the labels in an error about duplicate series.
var duplicates = regexp.MustCompile(`match group \{.*\} on|: \[\{.*\}\];`)

// compareAnswers asks both engines and returns how many points the answers have.
func compareAnswers(t *testing.T, q adapter.Question, plain, swept *adapter.Engine) (points int) {
	t.Helper()
	want, wantErr := plain.Ask(t.Context(), q)
	got, gotErr := swept.Ask(t.Context(), q)
	if wantErr != nil || gotErr != nil {
		// Which of several duplicates the engine names depends on the order of its maps.
		if kind := func(err error) string { return duplicates.ReplaceAllString(fmt.Sprint(err), "") }; kind(wantErr) != kind(gotErr) {
			t.Errorf("%s: error %v, want %v", describe(q), gotErr, wantErr)
		}
		return 0
	}
	defer want.Close()
	defer got.Close()
	for _, remarks := range [][]string{want.Warnings, got.Warnings, want.Infos, got.Infos} {
		slices.Sort(remarks) // they come from a map
	}
	if !slices.Equal(want.Warnings, got.Warnings) || !slices.Equal(want.Infos, got.Infos) {
		t.Errorf("%s: warnings %v and %v, want %v and %v", describe(q), got.Warnings, got.Infos, want.Warnings, want.Infos)
	}
	a, b := pointsOf(want), pointsOf(got)
	for key, v := range a {
		if other, ok := b[key]; !ok || !near(v, other) {
			t.Errorf("%s: %s is %v (%v), want %v", describe(q), key, other, ok, v)
			return 0
		}
	}
	if len(a) != len(b) {
		t.Errorf("%s: %d points, want %d", describe(q), len(b), len(a))
	}
	return len(a)
}

func describe(q adapter.Question) string {
	return fmt.Sprintf("%s from %d to %d each %s", q.Text, q.Start.UnixMilli(), q.End.UnixMilli(), q.Step)
}

func near(a, b float64) bool {
	return a == b || a != a && b != b || math.Abs(a-b) <= tolerance*max(math.Abs(a), math.Abs(b))
}

// pointsOf returns the values of a result by series and time.
func pointsOf(r *adapter.Result) map[string]float64 {
	points := map[string]float64{}
	switch value := r.Value.(type) {
	case promql.Vector:
		for _, p := range value {
			points[fmt.Sprint(p.Metric, p.T, p.H)] = p.F
		}
	case promql.Matrix:
		for _, series := range value {
			for _, p := range series.Floats {
				points[fmt.Sprint(series.Metric, p.T)] = p.F
			}
		}
	}
	return points
}

// random makes samples and queries.
type random struct{ *rand.Rand }

var randomMetrics = []string{"level", "requests_total", "odd"}

// fill writes some hours of samples. Counters begin anew, series end and come back, and "odd" has infinities and NaNs.
func (r random) fill(t *testing.T, s *store) {
	t.Helper()
	to := s.AppenderV2(t.Context())
	for _, name := range randomMetrics {
		for i := range 12 {
			ls := labels.FromStrings("__name__", name, "host", fmt.Sprint("h", i), "dc", fmt.Sprint("d", i%3), "rack", strconv.Itoa(i%2))
			if i%5 == 0 {
				ls = labels.FromStrings("__name__", name, "host", fmt.Sprint("h", i))
			}
			if i == 7 {
				ls = labels.NewBuilder(ls).Set("__type__", "gauge").Labels()
			}
			r.series(t, to, ls, name)
		}
	}
	for host := range 3 {
		r.buckets(t, to, fmt.Sprint("h", host))
	}
	if err := to.Commit(); err != nil {
		t.Fatal(err)
	}
}

// buckets writes a classic histogram with gaps.
func (r random) buckets(t *testing.T, to storage.AppenderV2, host string) {
	t.Helper()
	bounds := []string{"0.1", "0.25", "1", "10", "+Inf"}
	counts := make([]float64, len(bounds))
	for at := r.Int64N(hour / 2); at < 4*hour; at += 30_000 {
		if r.IntN(100) == 0 {
			at += hour / 3
		}
		added := 0.0
		for i, le := range bounds {
			added += float64(r.IntN(5))
			counts[i] += added
			if _, err := to.Append(0, labels.FromStrings("__name__", "waits_bucket", "host", host, "le", le), 0, at, counts[i], nil, nil, storage.AppendV2Options{}); err != nil {
				t.Fatal(err)
			}
		}
	}
}

func (r random) series(t *testing.T, to storage.AppenderV2, ls labels.Labels, name string) {
	t.Helper()
	interval := []int64{5000, 15_000, 60_000, 7001}[r.IntN(4)]
	value := 0.0
	for at := r.Int64N(hour / 2); at < 4*hour; at += interval {
		switch {
		case name == "requests_total" && r.IntN(60) > 0:
			value += float64(r.IntN(1000)) / 8
		case name == "requests_total":
			value = float64(r.IntN(3))
		default:
			value = math.Round(r.NormFloat64()*1000) / 100
		}
		v := value
		switch r.IntN(200) {
		case 0:
			v = metric.StaleMarker
		case 1:
			at += r.Int64N(hour / 3)
		case 2:
			at += r.Int64N(interval)
		case 3:
			if name == "odd" {
				v = []float64{math.NaN(), math.Inf(1), math.Inf(-1)}[r.IntN(3)]
			}
		}
		if _, err := to.Append(0, ls, 0, at, v, nil, nil, storage.AppendV2Options{}); err != nil {
			t.Fatal(err)
		}
	}
}

func (r random) one(of ...string) string { return of[r.IntN(len(of))] }

func (r random) question() adapter.Question {
	text := r.aggregation()
	switch r.IntN(10) {
	case 0:
		text += " " + r.one("+", "/", "* on (dc) group_left", "and", "or", "> bool") + " " + r.aggregation()
	case 1:
		text = "topk(2, " + text + ")"
	case 2:
		text = "-(" + text + ") * 100"
	case 3:
		text = r.one("absent", "abs", "timestamp", "scalar", "sum", "count") + "(" + text + ")"
	case 5, 6:
		text = r.arithmetic(2)
	case 7:
		text = r.top()
	case 8:
		text = r.quantile()
	case 4:
		text = "max_over_time((" + text + ")[10m:1m])"
	}
	q := adapter.Question{Text: text, Start: time.UnixMilli(r.Int64N(4 * hour)), Lookback: time.Duration(r.IntN(3)) * 4 * time.Minute}
	q.End = q.Start
	if r.IntN(4) > 0 {
		q.Step = time.Duration(1+r.IntN(20*60)) * time.Second
		q.End = q.Start.Add(time.Duration(r.IntN(200)) * q.Step)
	}
	return q
}

// arithmetic returns operators, so many deep at most. Sums may differ in their last bits, which a difference would show: so there are none.
func (r random) arithmetic(depth int) string {
	side := func() string {
		if depth > 1 && r.IntN(4) == 0 {
			return "(" + r.arithmetic(depth-1) + ")"
		}
		of := r.one(randomMetrics...) + r.one("", "", `{dc="d1"}`, `{host="h3"}`, `{host=~"h[1-3]"}`)
		return fmt.Sprintf(r.one("%s", "%s", "%s offset 7m", "count_over_time(%s[5m])", "max by (dc) (%s)", "min without (rack) (%s)", "count(%s)", "abs(%s)"), of)
	}
	op := r.one("+", "-", "*", "/", "%", "^", "atan2")
	switch r.IntN(6) {
	case 0:
		return side() + " " + op + " " + r.one("0", "2.5", "NaN", "time()")
	case 1:
		return r.one("0", "2.5") + " " + op + " " + side()
	}
	matching := r.one("", "", "on (host)", "on (host, __name__)", "on ()", "ignoring (rack)", "ignoring (rack, dc)", "on (dc) group_left", "on () group_right (dc)",
		"on (host) group_left (rack, none)", "ignoring (host, rack) group_right (rack)", "on (host) group_left (__name__)")
	if strings.HasSuffix(matching, "group_left") {
		matching += " ()"
	}
	return side() + " " + op + " " + matching + " " + side()
}

// top returns a topk or bottomk, also of equal values and NaNs.
func (r random) top() string {
	of := r.one("level", "odd", "requests_total", "count_over_time(level[1m])", "max by (host, dc) (level)")
	around := r.one("%s", "%s", "%s * 2", "count(%s)")
	if r.IntN(3) == 0 { // The engine has these series in any order, so it keeps any of equal ones.
		of, around = r.one("level % 2 * 0", "(level % 3) ^ 0.5", "topk(9, level)"), r.one("count(%s)", "min(%s)")
	}
	grouping := r.one("", "", "by (dc)", "by (rack, dc)", "without (host)", "by (__name__)", "without ()")
	text := fmt.Sprintf("%s %s (%s, %s)", r.one("topk", "bottomk"), grouping, r.one("1", "2", "3", "5", "2.5", "0", "100", "NaN", "(4)", "time() % 3"), of)
	return fmt.Sprintf(around, text)
}

// quantile returns a histogram_quantile, also of buckets that are missing, fall or have no bounds.
func (r random) quantile() string {
	of := r.one("waits_bucket", "rate(waits_bucket[5m])", "max by (le) (waits_bucket)", "max by (le, host) (increase(waits_bucket[9m]))", "level", "1 / waits_bucket",
		`waits_bucket{le!="+Inf"}`, `waits_bucket{host="h1"} * 0`, "topk(99, waits_bucket)")
	return fmt.Sprintf(r.one("histogram_quantile(%s, %s)", "histogram_quantile(%s, %s) * 1000"), r.one("0", "0.5", "0.9", "0.99", "1", "2", "NaN"), of)
}

// aggregation returns a random one, or only what it would be of.
func (r random) aggregation() string {
	selector := r.one(randomMetrics...) + r.one("", "", `{dc="d1"}`, `{host=~"h[1-4]"}`, `{rack!=""}`, `{rack=""}`, `{dc="none"}`)
	after := r.one("", "", "", "", "", "", " offset 7m", " offset -3m", " @ 7200", " @ end()")
	of := selector + after
	if r.IntN(4) > 0 {
		f := r.one("rate", "increase", "delta", "sum_over_time", "avg_over_time", "min_over_time", "max_over_time", "count_over_time", "last_over_time", "irate")
		of = f + "(" + selector + "[" + r.one("20s", "1m", "5m", "1h", "100m", "3m1s500ms") + "]" + after + ")"
	}
	if r.IntN(6) == 0 {
		return of
	}
	op := r.one("sum", "avg", "min", "max", "count", "stddev")
	grouping := r.one("", "by (dc)", "by (host)", "by (rack, dc)", "without (host)", "without (dc, rack)", "by ()", "without ()", "by (nothing)")
	return strings.TrimSpace(fmt.Sprintf("%s %s (%s)", op, grouping, of))
}
