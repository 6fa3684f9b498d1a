package contract

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
)

// end ends series, of which there must be want.
func (s *subject) end(id shard.ID, e outbound.Ending, want int) {
	s.Helper()
	if ended, err := s.store.EndSeries(s.ctx, id, e); err != nil || ended != want {
		s.Fatalf("EndSeries(%d, %+v)=%d, %v, want %d", id, e, ended, err, want)
	}
}

// evict is a write that changes nothing. An adapter may wait for one before it frees the memory of ended series.
func (s *subject) evict(id shard.ID) {
	s.Helper()
	s.end(id, outbound.Ending{}, 0)
}

// endBefore returns the operation that ends all series without a sample from a time on.
func endBefore(at int64) operation {
	return operation{end: &outbound.Ending{Before: metric.Timestamp(at), Limit: math.MaxInt32}}
}

// testEnded ends series, and has them return, lose samples and expire.
func testEnded(t env) {
	const hour = 3600 * second
	a, b, n := seriesOf(t, `m{h="a"}`), seriesOf(t, `m{h="b"}`), seriesOf(t, "n")
	erase := func(from, to int64) operation {
		return operation{delete: &outbound.Deletion{Metric: a.Name(), Range: rangeOf(t, from, to)}}
	}
	cutoffs := func(epoch uint64, at int64) operation {
		return operation{retain: &metric.Cutoffs{Epoch: epoch, Default: metric.Timestamp(at)}}
	}
	runScript(t, func(step func(operation)) {
		t.Helper()
		write := func(samples ...sample) { step(operation{samples: samples}) }
		write(sample{a, 1, 1}, sample{a, 30 * hour, 2}, sample{b, 29 * hour, 3}, sample{n, 3, 4})
		step(endBefore(40 * hour))
		step(operation{samples: []sample{{a, 30 * hour, 5}}, replace: true}) // All have ended, and a returns.
		step(endBefore(40 * hour))
		step(erase(25*hour, 30*hour)) // a keeps an older sample, b is removed.
		write(sample{b, 50 * hour, 6})
		step(cutoffs(1, hour)) // a and n are removed.
		step(cutoffs(2, 0))
		write(sample{n, 2, 7}, sample{a, 2, 8})
		step(endBefore(60 * hour))
		step(erase(0, 60*hour)) // m has no series left.
		step(erase(0, 60*hour))
		write(sample{n, 1, 9}, sample{a, 1, 10})
	})
}

// testEndedLimits checks that only active series count, and that ended ones have a limit of their own.
func testEndedLimits(t env) {
	s := start(t, Options{}, 1)
	write := func(limits outbound.SeriesLimits, wantRejected []uint32, keys ...string) {
		t.Helper()
		var samples []sample
		for _, key := range keys {
			samples = append(samples, sample{seriesOf(t, key), 1, 1})
		}
		c := columnsOf(samples)
		c.Limits = limits
		err := s.store.Append(s.ctx, 0, c)
		rejected := &outbound.RejectedSeriesError{}
		if err != nil && !errors.As(err, &rejected) || !slices.Equal(rejected.Keys, wantRejected) {
			t.Fatalf("Append(%q): %v, rejected %d, want %d", keys, err, rejected.Keys, wantRejected)
		}
	}
	count := func(want outbound.SeriesCount) {
		t.Helper()
		if got := s.store.CountSeries(0); got != want {
			t.Fatalf("CountSeries=%+v, want %+v", got, want)
		}
	}
	limits := outbound.SeriesLimits{Shard: 3, Metric: 2}
	write(limits, nil, `m{h="1"}`, `m{h="2"}`, "n")
	write(limits, []uint32{0}, "o")
	epoch := s.store.SeriesEpoch(0)
	s.end(0, outbound.Ending{Before: 1, Limit: 2}, 0)
	if idle := s.store.CountIdle(0, 2); idle != 3 || s.store.SeriesEpoch(0) != epoch {
		t.Fatalf("%d series are idle, want 3; epoch %d, want %d", idle, s.store.SeriesEpoch(0), epoch)
	}
	s.end(0, outbound.Ending{Before: 2, Limit: 2}, 2)
	if s.store.SeriesEpoch(0) == epoch {
		t.Fatal("the numbers of ended series are still valid")
	}
	write(limits, nil, `m{h="3"}`)
	for round := range uint64(2) { // before and after a restart
		s.end(0, outbound.Ending{Before: 2, Limit: 2}, 0)
		err := s.store.Append(s.ctx, 0, outbound.Columns{
			Keys: []string{""}, Numbers: []uint32{1}, Series: []uint32{0}, Timestamps: []int64{1}, Values: []float64{1},
		})
		if !errors.Is(err, fault.New(fault.Conflict, "series_removed", "")) {
			t.Fatalf("Append to the number of an ended series: %v, want series_removed", err)
		}
		write(limits, []uint32{0}, "o", `m{h="1"}`) // A returning series comes first.
		// Returning series may take twice the limits, but no more.
		write(outbound.SeriesLimits{Shard: 9, Metric: 1}, []uint32{1}, `m{h="2"}`, `m{h="1"}`)
		write(outbound.SeriesLimits{Shard: 1}, []uint32{0}, `m{h="2"}`)
		write(outbound.SeriesLimits{Shard: 2}, []uint32{0}, "o", `m{h="2"}`, `m{h="1"}`)
		count(outbound.SeriesCount{Stored: 2, Ended: 2})
		s.cut(0, round+1)
		s.flush(0, round+1)
		s.crash()
		s.begin(1)
	}
	write(limits, nil, `m{h="2"}`)
	count(outbound.SeriesCount{Stored: 3, Ended: 1})
	if name, series := s.store.LargestMetric(0); name.String() != "m" || series != 2 {
		t.Fatalf("LargestMetric=%q with %d series, want m with 2", name, series)
	}
}

// testEndedSnapshot installs a snapshot of a shard with ended series, which then return on both replicas.
func testEndedSnapshot(t env) {
	from, to := &script{subject: start(t, Options{}, 1)}, &script{subject: start(t, Options{}, 1)}
	a, b, n := seriesOf(t, `m{h="a"}`), seriesOf(t, `m{h="b"}`), seriesOf(t, "n")
	from.step(operation{samples: []sample{{a, 1, 1}, {n, 1, 2}, {b, 5, 3}}})
	from.step(endBefore(2))
	from.flushAll()
	to.install(0, from.transfer(0, from.index, to.subject), from.index)
	to.log, to.index = from.log, from.index
	to.checkAll()
	for _, s := range []*script{from, to} {
		s.step(operation{samples: []sample{{a, 2, 4}, {seriesOf(t, "o"), 1, 5}}})
		s.checkAll()
	}
}

// testEndedHistory runs a long random log on few series and times, so that series end, return, lose samples and expire
// in every order, between flushes and crashes. After a crash the log is replayed, and must give the same results.
func testEndedHistory(t env) {
	seed := testseed.Get(t)
	h := &endedHistory{script: &script{subject: start(t, Options{}, 1)}, random: rand.New(rand.NewPCG(seed, 0))}
	for _, name := range []string{"m", "n"} {
		for _, tags := range []string{"", `{h="a"}`, `{h="b"}`, `{h="a",z="x"}`, `{h="\"h=\"a\""}`} {
			h.series = append(h.series, seriesOf(t, name+tags))
		}
	}
	steps := 250
	if testing.Short() {
		steps = 30
	}
	for range steps {
		h.step(h.anyOperation())
		h.maybeSettle()
		h.checkSome()
	}
	h.checkAll()
}

// endedHistory is the state of testEndedHistory.
type endedHistory struct {
	*script
	random             *rand.Rand
	series             []metric.Series
	cutAt, durableAt   int // lengths of the log
	cutIndex, durIndex uint64
}

// anyTime returns one of a few times on three days.
func (h *endedHistory) anyTime() int64 { return (1 + h.random.Int64N(9)) * 7 * 3600 * second }

func (h *endedHistory) anySeries() metric.Series { return h.series[h.random.IntN(len(h.series))] }

func (h *endedHistory) anyRange() calendar.TimeRange {
	a, b := h.anyTime(), h.anyTime()
	return rangeOf(h, min(a, b), max(a, b))
}

func (h *endedHistory) anyDeletion() *outbound.Deletion {
	d := &outbound.Deletion{Metric: h.anySeries().Name(), Range: h.anyRange()}
	if other := h.anySeries().Name(); other != d.Metric {
		d.Others = []metric.Metric{other}
	}
	if tags := h.anySeries().Tags().All(); h.random.IntN(4) > 0 {
		d.Matchers = matchersOf(h, tags...)
	}
	if !d.Matchers.IsZero() && h.random.IntN(4) == 0 {
		d.Range = calendar.AllTime()
	}
	if h.random.IntN(4) == 0 {
		a, b := h.anySeries(), h.anySeries()
		d = &outbound.Deletion{Metric: a.Name(), Range: d.Range, Keys: []string{a.Key()}}
		if b.Name() == a.Name() && b.Key() != a.Key() {
			d.Keys = append(d.Keys, b.Key())
		}
	}
	return d
}

func (h *endedHistory) anyOperation() operation {
	switch n := h.random.IntN(20); {
	case n < 9:
		o := operation{replace: n < 3, drop: n%2 == 0}
		for range 1 + h.random.IntN(5) {
			value := []float64{1, 2, 7, metric.StaleMarker}[h.random.IntN(4)]
			o.samples = append(o.samples, sample{h.anySeries(), h.anyTime(), value})
		}
		return o
	case n < 14:
		return operation{end: &outbound.Ending{Before: metric.Timestamp(2 * h.anyTime()), Limit: 3 + h.random.IntN(12)}}
	case n < 17:
		return operation{delete: h.anyDeletion()}
	case n < 19:
		cutoffs := metric.Cutoffs{Epoch: uint64(len(h.log))}
		if h.random.IntN(2) == 0 {
			cutoffs.Rules = []metric.CutoffRule{
				{Pattern: h.anySeries().Name().String(), Before: metric.Timestamp(h.anyTime())},
			}
		}
		return operation{retain: &cutoffs}
	}
	return operation{remove: true}
}

// maybeSettle does some of what replicas do at different times.
func (h *endedHistory) maybeSettle() {
	if h.random.IntN(3) == 0 && h.cutIndex > h.durIndex { // an earlier cut
		h.flush(0, h.cutIndex)
		h.durableAt, h.durIndex = h.cutAt, h.cutIndex
	}
	if h.random.IntN(2) == 0 {
		h.cutAll()
		h.cutAt, h.cutIndex = len(h.log), h.index
	}
	switch h.random.IntN(16) {
	case 0:
		h.crash()
		h.begin(1)
		replay := slices.Clone(h.log[h.durableAt:])
		h.log, h.cutIndex = h.log[:h.durableAt], h.durIndex
		for _, o := range replay {
			h.step(o)
		}
	case 1:
		h.merge(0, true)
	case 2, 3, 4, 5, 6, 7:
		h.evict(0)
	}
}

// checkSome compares the series, the digest and a query of each kind with the reference.
func (h *endedHistory) checkSome() {
	content := contentOf(h.log)
	samples, name, span := content.samples, h.anySeries().Name(), h.anyRange()
	h.checkSeries(0, content)
	h.checkContent(0, samples)
	var matchers metric.Matchers
	if h.random.IntN(3) == 0 {
		matchers = matchersOf(h, metric.Tag{Key: "h", Value: []string{"a", `"h="a"`}[h.random.IntN(2)]})
	}
	h.checkLatest(name, matchers, samples, 0)
	spec := aggregate.QuerySpec{Metric: name, Matchers: matchers, Range: span, GroupBy: []string{"h"}}
	h.check(spec, samples, 0)
	h.checkResult(spec, functionsOf(h, []string{"increase,delta", "first,last", "last"}[h.random.IntN(3)]), samples, 0)
	var keys []string
	for _, s := range h.series {
		keys = append(keys, s.Key())
	}
	h.checkSamples([]rawdata.Selector{
		{Metric: name, Matchers: matchers, Range: h.anyRange()}, {Metric: name}, {
			Metric: name, Matchers: matchers, Keys: keys,
		},
	}, samples, 0)
	h.checkInstant(rawdata.Selector{Metric: name, Range: h.anyRange(), Newest: true}, samples)
	listing := metric.ListingSpec{Kind: metric.ListingKind(1 + h.random.IntN(4)), Matchers: matchers}
	if listing.Kind == metric.ListTagValues {
		listing.Key = "h"
	}
	if h.random.IntN(2) == 0 {
		listing.Since = span.From()
	}
	h.checkList(listing, samples, 0)
	if h.random.IntN(4) == 0 {
		h.checkNewest(content, h.anyTime())
	}
}

// checkInstant compares the time of each series' newest sample in a range with the reference.
func (h *endedHistory) checkInstant(selector rawdata.Selector, samples []sample) {
	want, got := map[string]int64{}, map[string]int64{}
	for _, s := range samples {
		if s.series.Name() == selector.Metric && selector.Range.Contains(metric.Timestamp(s.at)) {
			want[s.series.Key()] = max(want[s.series.Key()], s.at)
		}
	}
	q, err := rawdata.NewQuery(selector)
	if err != nil {
		h.Fatalf("NewQuery: %v", err)
	}
	result, err := h.store.ReadSamples(h.ctx, []shard.ID{0}, q)
	if err != nil {
		h.Fatalf("ReadSamples: %v", err)
	}
	for _, s := range result[0] {
		got[s.Series.Key()] = s.Summary().Last
	}
	if !maps.Equal(got, want) {
		h.Fatalf("the newest samples in %v are at %v, want %v", selector.Range, got, want)
	}
}

// checkNewest compares NewestSince of all series with the reference.
func (h *endedHistory) checkNewest(c *content, from int64) {
	var columns outbound.Columns
	want := map[string]string{}
	for _, s := range h.series {
		columns.Keys = append(columns.Keys, s.Key())
		if newest, ok := c.newest(s.Key()); ok && newest.at >= from {
			want[s.Key()] = fmt.Sprint(newest.at, math.Float64bits(newest.value))
		}
	}
	found, err := h.store.NewestSince(h.ctx, 0, columns, metric.Timestamp(from))
	got := map[string]string{}
	for _, s := range found {
		got[s.Series.Key()] = fmt.Sprint(int64(s.At), math.Float64bits(s.Value))
	}
	if err != nil || !maps.Equal(got, want) {
		h.Fatalf("NewestSince(%d)=%v, %v, want %v", from, got, err, want)
	}
}

// testEndedListings lists ended series by the time at which they began.
func testEndedListings(t env) {
	const hour = 3600 * second
	s := start(t, Options{}, 1)
	var all []sample
	for i := range int64(6) {
		series := seriesOf(t, fmt.Sprintf(`m%d{h="%d",key%d="x"}`, i%3, i, i))
		all = append(all, sample{series, (1 + 9*i) * hour, 1}, sample{series, (20 + 9*i) * hour, 1})
	}
	s.append(0, all...)
	s.end(0, *endBefore(100 * hour).end, 6)
	s.cut(0, 1)
	s.flush(0, 1)
	s.evict(0)
	for _, before := range []int64{hour, hour + 1, 10 * hour, 12 * hour, 28 * hour, 30 * hour, 100 * hour} {
		for _, spec := range []metric.ListingSpec{
			{Kind: metric.ListSeries, Since: metric.Timestamp(21 * hour)},
			{Kind: metric.ListMetrics},
			{Kind: metric.ListTagKeys},
			{Kind: metric.ListTagValues, Key: "h", Metric: nameOf(t, "m1")},
		} {
			spec.Before = metric.Timestamp(before)
			s.checkList(spec, all, 0)
		}
	}
}

// testEndedConcurrency reads while series end, are flushed and return. Each read must see every series.
func testEndedConcurrency(t env) {
	const series, rounds = 200, 12
	s := start(t, Options{}, 1)
	all := make([]sample, series)
	for i := range all {
		all[i] = sample{seriesOf(t, fmt.Sprintf(`m{h="%d",z="x"}`, i)), second, 1}
	}
	s.append(0, all...)
	pattern, err := metric.NewSelection([]metric.Matcher{{Key: "z", Op: metric.MatchPattern, Values: []string{".+"}}})
	if err != nil {
		t.Fatal(err)
	}
	q := s.query(aggregate.QuerySpec{Metric: all[0].series.Name(), Matchers: pattern, GroupBy: []string{"h"}})
	l, err := metric.NewListing(metric.ListingSpec{Kind: metric.ListTagValues, Key: "h"})
	if err != nil {
		t.Fatal(err)
	}
	var done atomic.Bool
	var readers sync.WaitGroup
	defer readers.Wait()
	defer done.Store(true)
	for _, count := range []func() (int, error){
		func() (int, error) {
			table, err := s.store.Partials(s.ctx, []shard.ID{0}, q)
			return len(table.Groups), err
		},
		func() (int, error) {
			items, err := s.store.ListSeries(s.ctx, []shard.ID{0}, l)
			return len(items), err
		},
	} {
		readers.Go(func() {
			for !done.Load() {
				if n, err := count(); err != nil || n != series {
					t.Errorf("a read saw %d series, %v, want %d", n, err, series)
					return
				}
			}
		})
	}
	for round := range rounds {
		if _, err := s.store.EndSeries(s.ctx, 0, *endBefore(2 * second).end); err != nil {
			t.Fatal(err)
		}
		s.append(0, all[round*10:round*10+40]...)
		s.cut(0, uint64(round+1))
		s.flush(0, uint64(round+1))
		s.merge(0, false) // builds the index of the metric
	}
}
