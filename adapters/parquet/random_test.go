package parquet

import (
	"context"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/storage/memory"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/merge"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/query/reads"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/support/aggregatetest"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
)

// TestEqualsShards compares random queries of an archive with those of a shard that has only the visible samples,
// before and after the hidden ones are rewritten away, and with monthly files that are absent, current, outdated and
// partly lost.
func TestEqualsShards(t *testing.T) {
	t.Parallel()
	tier.Slow(t)
	seeds := 3
	if tier.IsLong() {
		seeds = 12
	}
	for _, seed := range testseed.Range(t, seeds) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()
			w := newWorld(t, seed)
			w.compare(t, 10)
			w.derive(t, "first")
			w.compare(t, 15)
			w.rewrite(t)
			w.compare(t, 5)
			w.derive(t, "second")
			w.compare(t, 10)
			w.lose(t, "month=", pick(w, "manifest", "-00000", "-00001"))
			w.compare(t, 5)
		})
	}
}

const worldDays = 8

var (
	// "m_x" sorts after "m" as a name, but before `m{` as a key.
	worldMetrics = []string{"m", "m_x", "we{ird\" é", metric.ExemplarsName}
	worldValues  = []string{"a", "b", "it's \"\\<\x00\n", "ü"}
	worldShards  = []shard.ID{0}
)

type world struct {
	*fixture
	*rand.Rand
	first  archive.Day
	keys   []string
	shards *memory.Store
}

func pick[T any](w *world, from ...T) T { return from[w.IntN(len(from))] }

func newWorld(t *testing.T, seed uint64) *world {
	t.Helper()
	w := &world{Rand: rand.New(rand.NewPCG(seed, 0)), shards: memory.New(memory.Options{})}
	w.first = pick(w, someDay, someDay-7, -4) // the latter two cross into another month
	options := Options{CacheBytesMax: pick[int64](w, 0, 64<<10), MemoryBytesMax: pick[int64](w, 0, 1<<20)}
	w.fixture = newFixture(t, options)
	w.limits.samples, w.limits.series = pick[int64](w, 30, 200, 1e6), pick(w, 3, 1000)
	for range w.IntN(5) {
		r := w.timeRange() // Its ends move into the payloads at round times.
		to := min(int64(r.To())+w.Int64N(3), metric.AllTime.To)
		r = between(min(int64(r.From())+w.Int64N(3), to), to)
		w.view.Hidden.Tombstones = append(w.view.Hidden.Tombstones, archive.Tombstone{
			Metric: w.metric(), Matchers: w.matchers(), Range: r, WholeRecords: w.IntN(3) > 0,
		})
	}
	for range w.IntN(6) {
		w.view.Hidden.Tombstones = append(w.view.Hidden.Tombstones,
			archive.Tombstone{Metric: w.metric(), Matchers: w.matchers(), Range: w.timeRange(), Event: w.eventID()})
	}
	for range w.IntN(3) {
		c := metric.Cutoffs{
			Default: pick(w, metric.TimestampMin, metric.Timestamp(hourOf(w.time()-48*hourMicros))),
			Rules:   []metric.CutoffRule{{Pattern: "m?x", Before: metric.Timestamp(hourOf(w.time()))}},
		}
		since := pick(w, nil, new(w.first+1), new(w.first+2))
		w.view.Hidden.Cutoffs = append(w.view.Hidden.Cutoffs, archive.Cutoffs{Cutoffs: c, Since: since})
	}
	all := memory.New(memory.Options{})
	must(all.Open(t.Context(), 0))
	must(w.shards.Open(t.Context(), 0))
	for range 24 {
		series := w.series()
		w.keys = append(w.keys, series.Key())
		times, values := w.samples()
		appendTo(t, all, series, times, values, func(merge.Row) bool { return true })
		appendTo(t, w.shards, series, times, values, func(r merge.Row) bool { return w.isVisible(series, r) })
	}
	for day := w.first; day < w.first+worldDays; day++ {
		var found []rawdata.Series
		for _, name := range worldMetrics {
			q := must(rawdata.NewQuery(
				rawdata.Selector{Metric: named(name), Range: between(spanOf(day).From, spanOf(day).To)}))
			found = append(found, must(all.ReadSamples(t.Context(), worldShards, q))[0]...)
		}
		sortByKey(found)
		w.write(t, day, sourceOf(found...))
	}
	return w
}

func appendTo(
	t *testing.T, s *memory.Store, series metric.Series, times []int64, values []float64,
	keep func(merge.Row) bool,
) {
	t.Helper()
	c := outbound.Columns{Keys: []string{series.Key()}}
	var ids metric.EventIDReader
	for i, at := range times {
		id, isSample := ids.Read(values[i])
		row := merge.Row{Identity: merge.Identity{ID: id}, At: metric.Timestamp(at), Value: values[i]}
		if isSample && keep(row) {
			c.Values = append(metric.AppendEventID(c.Values, id), values[i])
		}
		for len(c.Series) < len(c.Values) {
			c.Series, c.Timestamps = append(c.Series, 0), append(c.Timestamps, at)
		}
	}
	if len(c.Values) > 0 {
		check(t, s.Append(t.Context(), 0, c))
	}
}

func (w *world) isVisible(s metric.Series, r merge.Row) bool {
	return !slices.ContainsFunc(w.view.Hidden.Cutoffs, func(c archive.Cutoffs) bool {
		return c.Hides(s.Name(), r.At)
	}) && !slices.ContainsFunc(w.view.Hidden.Tombstones, func(t archive.Tombstone) bool {
		at := int64(r.At)
		if t.WholeRecords {
			at = rawdata.RecordTime(at, r.Value)
		}
		return t.Metric == s.Name() && t.Matchers.Match(s.Tags()) && t.Range.Contains(metric.Timestamp(at)) &&
			(t.Event.IsZero() || t.Event == r.ID)
	})
}

func (w *world) eventID() metric.EventID {
	return must(metric.NewEventID([]byte(pick(w, "a", "an ID of several values"))))
}

func (w *world) metric() metric.Metric { return named(pick(w, "m", pick(w, worldMetrics...))) }

func (w *world) series() metric.Series {
	var tags []metric.Tag
	for _, key := range []string{"host", "zone"} {
		if w.IntN(4) > 0 {
			tags = append(tags, metric.Tag{Key: key, Value: pick(w, worldValues...)})
		}
	}
	return must(metric.NewSeries(w.metric(), must(metric.NewTags(tags))))
}

// time is often at the edge of a day or an hour.
func (w *world) time() int64 {
	step := pick[int64](w, 1, hourMicros/4, hourMicros, 24*hourMicros)
	start := int64(w.first.Start())
	return max(start, start+w.Int64N(worldDays*24*hourMicros/step)*step-pick[int64](w, 0, 0, 1))
}

func (w *world) timeRange() calendar.TimeRange {
	a, b := w.time(), w.time()
	return between(pick(w, min(a, b), min(a, b), metric.AllTime.From), pick(w, max(a, b), max(a, b), metric.AllTime.To))
}

func (w *world) matchers() metric.Matchers {
	var list []metric.Matcher
	for range pick(w, 0, 0, 1, 1, 2) {
		m := metric.Matcher{Key: pick(w, "host", "zone"), Op: metric.MatcherOp(1 + w.IntN(4))}
		m.Values = []string{pick(w, worldValues...), "b"}[:1+w.IntN(2)]
		if m.Op >= metric.MatchPattern {
			m.Values = []string{pick(w, "", "[ab]", ".+")}
		}
		list = append(list, m)
	}
	return must(metric.NewSelection(list))
}

// samples are in no order, and many have equal times.
func (w *world) samples() (times []int64, values []float64) {
	a, b := w.time(), w.time()
	scale, special := pick(w, 1, 1, 0.1, 1e-300, 1e305), pick(w, 0, 0.1, 0.1, 1)
	identified := pick(w, 0, 0.5, 1)
	for range pick(w, 1, 10, 300) {
		at := pick(w, min(a, b)+w.Int64N(max(a-b, b-a)+1), min(max(w.time(), min(a, b)), max(a, b)))
		more := []float64{float64(w.IntN(100)-20) * scale}
		if w.Float64() < special {
			more = []float64{pick(w, math.Copysign(0, -1), metric.NaN, metric.StaleMarker, math.Inf(1), math.Inf(-1))}
			if w.IntN(4) == 0 {
				at, more = at-(at%1000+1000)%1000, metric.AppendPayload(nil, fmt.Append(nil, w.Uint64()))
			}
		} else if w.Float64() < identified {
			values = metric.AppendEventID(values, w.eventID())
			times = append(times, slices.Repeat([]int64{at}, len(values)-len(times))...)
		}
		for i, v := range more {
			times, values = append(times, at+int64(i)), append(values, v)
		}
	}
	return times, values
}

func (w *world) rewrite(t *testing.T) {
	t.Helper()
	var versions []archive.Version
	for _, old := range w.view.Versions {
		v, some, err := w.Rewrite(t.Context(), "", old, "second", w.view.Hidden)
		check(t, err)
		if !some {
			continue
		}
		versions = append(versions, v)
		if again, _, err := w.Rewrite(t.Context(), "", v, "third", w.view.Hidden); err != nil || again != v {
			t.Errorf("rewritten again: %v, %v, want %v", again, err, v)
		}
		for _, got := range must(w.Manifest(t.Context(), "", v)).Metrics {
			want := archive.MetricSummary{Name: got.Name, First: metric.TimestampMax, Last: metric.TimestampMin}
			q := must(rawdata.NewQuery(
				rawdata.Selector{Metric: named(got.Name), Range: between(spanOf(v.Day).From, spanOf(v.Day).To)}))
			for _, series := range must(w.shards.ReadSamples(t.Context(), worldShards, q))[0] {
				for _, s := range flatten(series) {
					want.Samples++
					if metric.IsFinite(math.Float64frombits(s.bits)) {
						want.Finite++
					}
					at := metric.Timestamp(s.at)
					want.First, want.Last = min(want.First, at), max(want.Last, at)
				}
			}
			if got != want {
				t.Errorf("%s: summary %+v, want %+v", v.Day, got, want)
			}
		}
	}
	w.view = archive.View{Versions: versions, Months: w.view.Months}
}

func (w *world) compare(t *testing.T, rounds int) {
	t.Helper()
	for range rounds {
		w.compareRequest(t, w.request(), worldDays)
		w.compareSamples(t)
		w.comparePushdown(t)
		w.compareMiddles(t)
		w.compareLatest(t)
		w.compareListing(t)
	}
}

func (w *world) request() aggregate.Request {
	zone := calendar.NewZone(time.FixedZone("", pick(w, 0, 3600, 19800)))
	spec := aggregate.QuerySpec{
		Metric: w.metric(), Matchers: w.matchers(), Range: w.timeRange(),
		GroupBy: pick(w, nil, []string{"host"}, []string{"zone", "host"}),
	}
	if text := pick(w, "", "", "10m", "1h", "90m", "6h", "1d", "1d", "1mo"); text != "" {
		spec.Window = must(calendar.ParseWindowIn(text, zone))
	}
	if w.IntN(3) == 0 {
		spec.Where = must(aggregate.NewWhere(aggregate.Comparison(1+w.IntN(6)), pick(w, -100, 0, 5, 70.0)))
	}
	const plain = "count,sum,min,max"
	names := pick(w, plain, plain, "p50,p99", "first,last", "stddev", "increase,delta,rate,last",
		"integral,duration")
	now := metric.Timestamp(w.time())
	if strings.Contains(names, "rate") { // Only shards look for series that are alive without a sample in the range.
		now = metric.TimestampMax
	}
	return aggregate.Request{
		Query: must(aggregate.NewQuery(spec)), Aggregations: must(aggregate.ParseAggregations(names)),
		Fill: pick(w, aggregate.FillNone, aggregate.FillPrevious),
		Now:  now, HoldLimit: pick(w, hourMicros, 24*hourMicros, aggregate.HoldForever),
	}
}

// search returns the values of a request by group, window and aggregation, or the code of its error.
func search(r aggregate.Request, partials func(aggregate.Query) (aggregate.Table, error)) (map[string]float64, string) {
	result, err := aggregatetest.Compute(
		r,
		func(q aggregate.Query) (aggregate.Table, error) { return must(partials(q)), nil },
	)
	if err != nil {
		return nil, fault.From(err).Code()
	}
	values := map[string]float64{}
	for r := result.Read(); r.NextGroup(); {
		for r.NextWindow() {
			for _, v := range r.Values {
				values[fmt.Sprintf("%q %d %v null=%v", r.Tags, r.Start, v.Aggregation, v.Null)] = v.Number
			}
		}
	}
	return values, ""
}

// partials reads the archive as gateways do: three or all days at a time, and the leads afterwards.
func (w *world) partials(ctx context.Context, q aggregate.Query, days int) (aggregate.Table, error) {
	j, view := aggregate.NewJoiner(q), w.view
	for view.Versions = range slices.Chunk(w.view.Versions, pick(w, 3, days)) {
		if err := j.Add(must(w.ArchivePartials(ctx, view, q.WithEdges().WithoutLead()))); err != nil {
			return aggregate.Table{}, err
		}
	}
	all := wholeArchive(func(q aggregate.Query) aggregate.Table { return must(w.ArchivePartials(ctx, w.view, q)) })
	err := j.FindLeads(all)
	if err == nil && q.HasNeighbours() {
		err = j.FindNeighbours(all)
	}
	if err != nil {
		return aggregate.Table{}, err
	}
	return j.Table()
}

// wholeArchive implements aggregate.Surroundings with one table for all days.
type wholeArchive func(aggregate.Query) aggregate.Table

func (wholeArchive) IsArchived(metric.Timestamp) bool { return true }

func (read wholeArchive) EachTable(q aggregate.Query, take func(aggregate.Table) error) error {
	return take(read(q))
}

func (read wholeArchive) SearchArchive(query func() (aggregate.Query, bool), take func(aggregate.Table) error) error {
	if q, needed := query(); needed {
		return take(read(q))
	}
	return nil
}

func (w *world) compareRequest(t *testing.T, r aggregate.Request, days int) {
	t.Helper()
	got, gotCode := search(r, func(q aggregate.Query) (aggregate.Table, error) {
		return w.partials(t.Context(), q, days)
	})
	want, wantCode := search(r, func(q aggregate.Query) (aggregate.Table, error) {
		return w.shards.Partials(t.Context(), worldShards, q)
	})
	// Compensated sums in another order may differ in their last bit. Products with times are rounded, and which
	// products there are depends on how the samples arrive.
	relative, absolute := 1e-15, 0.0
	if r.IsTimeWeighted() || slices.Contains(r.Aggregations, aggregate.Rate) {
		relative, absolute = 1e-12, 1e-9
	}
	near := func(a, b float64) bool { return math.Abs(a-b) <= relative*math.Abs(b)+absolute }
	if gotCode != wantCode || !maps.EqualFunc(got, want, near) {
		maps.DeleteFunc(got, func(key string, v float64) bool {
			other, ok := want[key]
			if ok = ok && near(v, other); ok {
				delete(want, key)
			}
			return ok
		})
		t.Fatalf("%+v\ngot  %v %s\nwant %v %s", r, got, gotCode, want, wantCode)
	}
}

func (w *world) compareSamples(t *testing.T) {
	t.Helper()
	s := rawdata.Selector{Metric: w.metric(), Matchers: w.matchers(), Range: w.timeRange(), Newest: w.IntN(4) == 0}
	if w.IntN(4) == 0 {
		s.Keys = []string{pick(w, w.keys...), pick(w, w.keys...)}
	}
	if w.IntN(4) == 0 && !s.Newest {
		s.Windows = rawdata.Windows{Start: w.time(), Step: 5 * hourMicros, Width: hourMicros}
	}
	// needed drops what a result may have or lack.
	needed := func(found []rawdata.Series) map[string][]sample {
		byKey := map[string][]sample{}
		for _, series := range found {
			key := series.Series.Key()
			all := slices.DeleteFunc(flatten(series), func(o sample) bool { return !s.Windows.Overlap(o.at, o.at) })
			if s.Newest {
				all = all[len(all)-1:]
			}
			if len(all) > 0 && (s.Keys == nil || slices.Contains(s.Keys, key)) {
				byKey[key] = append(byKey[key], all...)
			}
		}
		return byKey
	}
	q := must(rawdata.NewQuery(s))
	var got []rawdata.Series
	for _, series := range must(w.ArchiveSamples(t.Context(), w.view, q.Deferring(pick(w, 0, 50))))[0] {
		if !series.IsDeferred() {
			got = append(got, series)
			continue
		}
		later := s
		later.Keys, later.Range = []string{series.Series.Key()}, between(series.Deferred.First, series.Deferred.Last)
		got = append(got, must(w.ArchiveSamples(t.Context(), w.view, must(rawdata.NewQuery(later))))[0]...)
	}
	want := must(w.shards.ReadSamples(t.Context(), worldShards, q))[0]
	if !reflect.DeepEqual(needed(got), needed(want)) {
		t.Fatalf("%+v\ngot  %v\nwant %v", s, needed(got), needed(want))
	}
}

func (w *world) compareLatest(t *testing.T) {
	t.Helper()
	describe := func(s metric.Sample, found bool, err error) string {
		if !found {
			return fmt.Sprint(err)
		}
		return fmt.Sprint(s.Series().Key(), s.Timestamp(), s.Value())
	}
	name, matchers := w.metric(), w.matchers()
	got := describe(w.ArchiveLatest(t.Context(), w.view, name, matchers))
	newest := reads.Latest{Metric: name, Matchers: matchers}
	if want := describe(w.shards.Latest(t.Context(), worldShards, newest)); got != want {
		t.Fatalf("latest of %s %v: %s, want %s", name, matchers.List(), got, want)
	}
}

func (w *world) compareListing(t *testing.T) {
	t.Helper()
	spec := metric.ListingSpec{
		Kind: metric.ListingKind(1 + w.IntN(4)), Metric: pick(w, metric.Metric{}, w.metric()), Matchers: w.matchers(),
		Since: metric.Timestamp(pick(w, 0, w.time())), Before: metric.Timestamp(pick(w, 0, w.time())),
		Limit: pick(w, 1, 100),
	}
	if spec.Kind == metric.ListTagValues {
		spec.Key = "host"
	}
	l := must(metric.NewListing(spec))
	got, want := must(w.ArchiveSeries(t.Context(), w.view, l)), must(w.shards.ListSeries(t.Context(), worldShards, l))
	if !slices.Equal(got, want) {
		t.Fatalf("%+v\ngot  %q\nwant %q", spec, got, want)
	}
}
