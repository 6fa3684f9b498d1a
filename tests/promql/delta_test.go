package promql

import (
	"context"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/histogram"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/storage"
	"github.com/prometheus/prometheus/tsdb/chunkenc"

	"github.com/raftmetrics/raftmetrics/adapters/format/payload"
	adapter "github.com/raftmetrics/raftmetrics/adapters/promql"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/consistency"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/query/statement"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
)

const (
	minute = 60_000
	// deltaEpoch is a full hour.
	deltaEpoch = 480_000 * hour
)

// delta is a data point that covers the time from start to at, in milliseconds after deltaEpoch.
type delta struct {
	name, of  string
	start, at int64
	value     float64
}

// histogramOf returns a histogram of n observations of 3, at a resolution that SDKs vary from point to point.
func histogramOf(n float64, schema int32) *histogram.FloatHistogram {
	return &histogram.FloatHistogram{
		Schema: schema, Count: n, Sum: 3 * n, PositiveBuckets: []float64{n},
		PositiveSpans: []histogram.Span{{Offset: int32(math.Ceil(math.Log2(3) * float64(int(1)<<schema))), Length: 1}},
	}
}

// storeDeltas writes deltas in random order, and some twice. The metric h has histograms.
func storeDeltas(t *testing.T, s *store, deltas ...delta) {
	t.Helper()
	deltas = append(slices.Clone(deltas), deltas[:len(deltas)/4]...)
	s.random.Shuffle(len(deltas), func(i, j int) { deltas[i], deltas[j] = deltas[j], deltas[i] })
	a, _ := s.AppenderV2(t.Context()).(*appender)
	for _, d := range deltas {
		ls := labels.FromStrings("__name__", d.name, metric.TemporalityTag, metric.TemporalityDelta, "of", d.of)
		series, err := seriesOf(ls)
		if d.name == "h" {
			_, err = a.Append(0, ls, deltaEpoch+d.start, deltaEpoch+d.at, 0, nil,
				histogramOf(d.value, int32(d.at/minute%3)), storage.AppendV2Options{})
		} else {
			a.batch(series).add(series, (deltaEpoch+d.at)*1000, payload.AppendDelta(nil, d.value, d.at-d.start))
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	if err := a.Commit(); err != nil {
		t.Fatal(err)
	}
}

// storeTotals writes deltas, which are sorted by time, as the cumulative series that an SDK would have sent instead.
func storeTotals(t *testing.T, s *store, deltas ...delta) {
	t.Helper()
	a, totals := s.AppenderV2(t.Context()), map[string]float64{}
	for _, d := range deltas {
		totals[d.name+d.of] += d.value
		var h *histogram.FloatHistogram
		if d.name == "h" {
			h = histogramOf(totals[d.name+d.of], 0)
		}
		_, err := a.Append(0, labels.FromStrings("__name__", d.name, "of", d.of), 0, deltaEpoch+d.at,
			totals[d.name+d.of], nil, h, storage.AppendV2Options{})
		if err != nil {
			t.Fatal(err)
		}
	}
	if err := a.Commit(); err != nil {
		t.Fatal(err)
	}
}

// deltaStore returns an empty store, with files in the long tests.
func deltaStore(t *testing.T) *store {
	t.Helper()
	s, _ := newStore(t).(*store)
	t.Cleanup(func() { _ = s.Close() })
	return s
}

// randomDeltas returns three hours of a float and a histogram series for each of two senders, which skip an interval
// with the given probability.
func randomDeltas(t *testing.T, idle float64) (all []delta) {
	t.Helper()
	r := rand.New(rand.NewPCG(testseed.Get(t), 2))
	for at := int64(minute + 7000); at < 3*hour; at += minute {
		for _, series := range [][2]string{{"n_total", "a"}, {"n_total", "b"}, {"h", "a"}, {"h", "b"}} {
			if r.Float64() >= idle {
				all = append(all, delta{series[0], series[1], at - minute, at, float64(r.IntN(20))})
			}
		}
	}
	return all
}

func deltaQuery(text string, from, to, step int64) adapter.Query {
	return adapter.Query{
		Text: text, Start: time.UnixMilli(deltaEpoch + from), End: time.UnixMilli(deltaEpoch + to),
		Step: time.Duration(step) * time.Millisecond,
	}
}

// totalQueries have the same response for deltas as for their totals.
var totalQueries = []string{
	"n_total", "h", "sum(n_total)", "count(n_total)", "n_total - n_total offset 30m", "irate(n_total[5m])",
	"idelta(n_total[5m])", "changes(n_total[5m])", "resets(n_total[90m])", "last_over_time(n_total[5m])",
	"rate(sum(n_total)[10m:1m])", "timestamp(n_total)",
}

var deltaQueries = append([]string{
	"rate(n_total[5m])", "sum by (of) (increase(n_total[10m]))", "increase(n_total[15m] offset 5m)", "rate(h[5m])",
	"histogram_count(increase(h[10m]))", "max_over_time(n_total[5m])", "max_over_time(rate(n_total[5m])[10m:2m])",
	"sum_over_time(n_total[5m])",
}, totalQueries...)

// TestDeltasReadLikeTotals compares with the same data in cumulative series.
func TestDeltasReadLikeTotals(t *testing.T) {
	t.Parallel()
	all, deltas, totals := randomDeltas(t, 0), deltaStore(t), deltaStore(t)
	storeDeltas(t, deltas, all...)
	storeTotals(t, totals, all...)
	got, want := adapter.New(deltas, adapter.Options{}), adapter.New(totals, adapter.Options{})
	for _, text := range totalQueries {
		for _, q := range []adapter.Query{
			deltaQuery(text, 40*minute, 2*hour+20*minute, 47_000),
			deltaQuery(text, 2*hour+40*minute, 2*hour+40*minute, 0),
		} {
			ofDeltas := execQuery(t.Context(), got, q)
			if compare(t, q, ofDeltas, execQuery(t.Context(), want, q)) == 0 {
				t.Errorf("%s: nothing was compared", describe(q))
			}
		}
	}
}

// TestConsecutiveDeltasAreExact checks that each delta of a window counts, also the first.
func TestConsecutiveDeltasAreExact(t *testing.T) {
	t.Parallel()
	all := randomDeltas(t, 0)
	s := deltaStore(t)
	storeDeltas(t, s, all...)
	f := func(text, name string, width int64) {
		t.Helper()
		const step = 47_000
		want := response{points: map[string]float64{}}
		for at := int64(0); at <= 2*hour; at += step {
			for _, d := range all {
				if d.name == name && d.at > at-width && d.at <= at {
					want.points[fmt.Sprintf("{of=%q} %d", d.of, deltaEpoch+at)] += d.value
				}
			}
		}
		q := deltaQuery(text, 0, 2*hour, step)
		compare(t, q, execQuery(t.Context(), adapter.New(s, adapter.Options{}), q), want)
	}
	f("increase(n_total[5m])", "n_total", 5*minute)
	f("increase(n_total[150s])", "n_total", 150_000)
	f("rate(n_total[5m]) * 300", "n_total", 5*minute)
	f("histogram_count(increase(h[1h]))", "h", hour)
	f("histogram_sum(rate(h[5m])) * 100", "h", 5*minute)
}

// TestDeltaWarnings covers the results that differ from those of /aggregate, and the forms that do not.
func TestDeltaWarnings(t *testing.T) {
	t.Parallel()
	s := deltaStore(t)
	storeDeltas(t, s, delta{"d", "a", 0, minute, 2}, delta{"d", "a", minute, 2 * minute, 4},
		delta{"both", "a", 0, minute, 5})
	storeTotals(t, s, delta{"both", "a", 0, minute, 5})
	f := func(text string, want float64, warnings ...string) {
		t.Helper()
		r := execQuery(t.Context(), adapter.New(s, adapter.Options{}), deltaQuery(text, 3*minute, 3*minute, 0))
		got := slices.Collect(maps.Values(r.points))
		if !slices.Equal(got, []float64{want}) || !slices.EqualFunc(r.remarks, warnings, strings.Contains) {
			t.Errorf("%s: %v and %q (%v), want %v and %q", text, got, r.remarks, r.err, want, warnings)
		}
	}
	f("sum(d)", 6)
	f("increase(d[5m])", 6, "might not be a counter")
	f("min_over_time(d[5m])", 2, "running total")
	f("avg_over_time(d[5m])", 4, "running total")
	f("max(max_over_time(d[5m]))", 6, "running total")
	f("quantile_over_time(1, d[5m])", 6, "running total")
	f("sum_over_time(d[5m]) / count_over_time(d[5m])", 3)
	f("sum_over_time(both[5m])", 5, "same labels")
	f(`sum_over_time(both{__temporality__="delta"}[5m]) + sum_over_time(both{__temporality__=""}[5m])`, 10)
}

func TestTableRejectsHistograms(t *testing.T) {
	t.Parallel()
	s := deltaStore(t)
	storeTotals(t, s, randomDeltas(t, 0)...)
	at := metric.Timestamp((deltaEpoch + hour) * 1000)
	f := func(text string, step time.Duration, want bool) {
		t.Helper()
		_, _, err := adapter.New(s, adapter.Options{}).Evaluate(t.Context(),
			statement.PromQL{Text: text, From: at, To: at, Step: step}, consistency.Requirement{},
			func([]metric.Tag, rawdata.Column) error { return nil })
		if (err != nil) != want || (want && !strings.Contains(err.Error(), "histogram_count")) {
			t.Errorf("%s with the step %v: %v, want a rejection: %v", text, step, err, want)
		}
	}
	f("h", 0, true)
	f("h", time.Minute, true)
	f("histogram_count(h)", 0, false)
}

// TestSparseDeltasAreExact checks every window over intervals that are empty, short, or separated by pauses.
func TestSparseDeltasAreExact(t *testing.T) {
	t.Parallel()
	r := rand.New(rand.NewPCG(testseed.Get(t), 3))
	for _, length := range []int64{0, 5, minute} {
		var all []delta
		for at := int64(minute); at < 2*hour; at += 2*length + 1 + r.Int64N(6*minute) {
			value := float64(1 + r.IntN(9))
			all = append(all, delta{"n_total", "a", at - length, at, value}, delta{"h", "a", at - length, at, value})
		}
		s := deltaStore(t)
		storeDeltas(t, s, all...)
		const step = 13_000
		want := response{points: map[string]float64{}}
		for at := int64(0); at <= 2*hour; at += step {
			for _, d := range all {
				if d.name == "h" && d.at > at-5*minute && d.at <= at {
					want.points[fmt.Sprint(`{of="a"} `, deltaEpoch+at)] += d.value
				}
			}
		}
		for _, text := range []string{
			"increase(n_total[5m])", "rate(n_total[5m]) * 300", "histogram_count(increase(h[5m]))",
			"histogram_sum(rate(h[5m])) * 100",
		} {
			q := deltaQuery(text, 0, 2*hour, step)
			compare(t, q, execQuery(t.Context(), adapter.New(s, adapter.Options{}), q), want)
		}
	}
}

// TestReadersGetTotals covers remote read and federation, in batches of 100 samples.
func TestReadersGetTotals(t *testing.T) {
	t.Parallel()
	all, deltas, totals := randomDeltas(t, 0.3), deltaStore(t), deltaStore(t)
	storeDeltas(t, deltas, all...)
	storeTotals(t, totals, all...)
	read := func(s *store) []string {
		reader, err := adapter.New(s, adapter.Options{MemoryBytesMax: 100 * 16 * rawdata.SampleBytes}).
			NewReader(t.Context(), consistency.Requirement{})
		if err != nil {
			t.Fatal(err)
		}
		defer reader.Close()
		selection := adapter.Selection{
			Matchers: []*labels.Matcher{labels.MustNewMatcher(labels.MatchRegexp, "of", ".+")},
			From:     deltaEpoch + 90*minute, To: deltaEpoch + 150*minute,
		}
		newest, err := reader.Newest(t.Context(), [][]*labels.Matcher{selection.Matchers}, time.UnixMilli(selection.To))
		if err != nil {
			t.Fatal(err)
		}
		var lines []string
		for _, one := range newest {
			lines = append(lines, describeTotal(one.Metric, one.T, one.F, one.H))
		}
		return append(lines, readRemotely(t, reader, selection)...)
	}
	if got, want := read(deltas), read(totals); len(want) < 100 || !slices.Equal(got, want) {
		t.Errorf("got %q\nwant %q", got, want)
	}
}

// readRemotely returns the samples of a selection after the encoding into chunks of a streamed remote read.
func readRemotely(t *testing.T, reader *adapter.Reader, selection adapter.Selection) (lines []string) {
	t.Helper()
	err := reader.Scan(t.Context(), selection, func(s storage.Series) error {
		chunks, err := storage.ExpandChunks(storage.NewSeriesToChunkEncoder(s).Iterator(nil))
		for _, c := range chunks {
			it := c.Chunk.Iterator(nil)
			for kind := it.Next(); kind != chunkenc.ValNone; kind = it.Next() {
				var value float64
				var h *histogram.FloatHistogram
				if kind == chunkenc.ValFloat {
					_, value = it.At()
				} else {
					_, h = it.AtFloatHistogram(nil)
				}
				lines = append(lines, describeTotal(s.Labels(), it.AtT(), value, h))
			}
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return lines
}

// describeTotal describes a sample, and a histogram at the lowest resolution of histogramOf.
func describeTotal(ls labels.Labels, at int64, value float64, h *histogram.FloatHistogram) string {
	if h == nil {
		return fmt.Sprint(ls, at, value)
	}
	coarse, err := h.CopyToSchema(0)
	return fmt.Sprint(ls, at, coarse, err)
}

// shortReads rejects reads that end after a limit which grows with each success, so that a range query is sliced.
type shortReads struct {
	*store
	reached    metric.Timestamp
	rejections int
}

func (s *shortReads) Samples(ctx context.Context, req inbound.SamplesRequest) (rawdata.Result, func(), error) {
	to := req.Query.Selectors()[0].Range.To()
	if to > s.reached+metric.Timestamp(time.Hour.Microseconds()) {
		s.rejections++
		return nil, nil, rawdata.ErrTooMany
	}
	s.reached = max(s.reached, to)
	return s.store.Samples(ctx, req)
}

// TestDeltasDoNotDependOnTheRead evaluates series with pauses at once, in slices, in small batches and pages, and step
// by step as a rule does.
func TestDeltasDoNotDependOnTheRead(t *testing.T) {
	t.Parallel()
	s := deltaStore(t)
	storeDeltas(t, s, randomDeltas(t, 0.3)...)
	whole := adapter.New(s, adapter.Options{})
	const from, to, step = 3 * minute, 3 * hour, 7*minute + 13_000
	for _, text := range deltaQueries {
		q := deltaQuery(text, from, to, step)
		want := execQuery(t.Context(), whole, q)
		if len(want.points) == 0 {
			t.Fatalf("%s: no points: %v", text, want.err)
		}
		short := &shortReads{store: s, reached: deltaEpoch * 1000}
		compare(t, q, execQuery(t.Context(), adapter.New(short, adapter.Options{}), q), want)
		if short.rejections == 0 {
			t.Errorf("%s was not sliced", text)
		}
		steps := response{points: map[string]float64{}, remarks: want.remarks}
		for at := int64(from); at <= to; at += step {
			// Batches have 100 samples. An instant query has no other limit in this store.
			streaming := adapter.New(s, adapter.Options{MemoryBytesMax: 100 * 16 * rawdata.SampleBytes})
			one := execQuery(t.Context(), streaming, deltaQuery(text, at, at, 0))
			if one.err != nil {
				t.Fatalf("%s at %d: %v", text, at, one.err)
			}
			maps.Copy(steps.points, one.points)
		}
		compare(t, q, steps, want)
	}
}

func TestDeltaCases(t *testing.T) {
	t.Parallel()
	s := deltaStore(t)
	// An SDK sends nothing while a counter stands still.
	storeDeltas(t, s, delta{"rare_total", "a", 0, minute, 2}, delta{"rare_total", "a", 20 * minute, 21 * minute, 1},
		delta{"odd_total", "a", 0, minute, 1}, delta{"odd_total", "a", minute, 2 * minute, math.NaN()},
		delta{"odd_total", "a", 2 * minute, 3 * minute, 1}, delta{"odd_total", "a", 0, 4 * minute, metric.StaleMarker})
	storeDeltas(t, s, delta{"new_total", "a", 0, minute, 1}, delta{"new_total", "a", minute, 2 * minute, 100})
	var switched, untimed []delta
	for at := int64(minute); at <= 20*minute; at += minute {
		switched = append(switched, delta{"switched_total", "a", at - minute, at, 60})
		untimed = append(untimed, delta{"untimed_total", "a", at + 50*minute, at + 50*minute, 60})
	}
	storeTotals(t, s, switched[:10]...)
	storeDeltas(t, s, append(untimed, switched[10:]...)...)
	engine := adapter.New(s, adapter.Options{})
	f := func(text string, minutes int64, want ...float64) {
		t.Helper()
		r := execQuery(t.Context(), engine, deltaQuery(text, minutes*minute, minutes*minute, 0))
		var got []float64
		for key, value := range r.points {
			got = append(got, value)
			if strings.Contains(key, metric.TemporalityTag) {
				t.Errorf("%s returns %s", text, key)
			}
		}
		if r.err != nil || !slices.EqualFunc(got, want, near) {
			t.Errorf("%s at %d min: %v, %v, want %v", text, minutes, got, r.err, want)
		}
	}
	f("increase(rare_total[5m])", 3, 2)
	f("increase(rare_total[5m])", 15)
	f("increase(rare_total[5m])", 23, 1)
	f("sum_over_time(rare_total[1h])", 40, 3)
	f("rare_total", 23, 3)
	f("increase(new_total[2m])", 2, 101)
	f("increase(new_total[110s])", 2, 101)
	f("increase(rare_total[30s])", 21, 1)
	f("rate(rare_total[30s])", 21, 1.0/60)
	f("increase(rare_total[5m] anchored)", 23, 1)
	f("rate(switched_total[150s] smoothed)", 17, 1)
	f("rate(switched_total[150s])", 17, 1)
	f("odd_total", 3, 2)
	f("odd_total", 4)
	f("rate(switched_total[5m])", 12, 1)
	f("count(switched_total)", 12, 1)
	f("rate(untimed_total[5m])", 62, 1)
	f("rate(untimed_total[5m])", 64, 1)

	names := adapter.Names{Selectors: [][]*labels.Matcher{
		{labels.MustNewMatcher(labels.MatchEqual, "__name__", "switched_total")},
	}}
	series, err1 := engine.Series(t.Context(), names)
	keys, err2 := engine.LabelNames(t.Context(), names)
	if got, want := fmt.Sprint(series.Items, keys.Items, err1, err2),
		`[switched_total{of="a"}] [__name__ of] <nil> <nil>`; got != want {
		t.Errorf("series and label names: %s, want %s", got, want)
	}
}
