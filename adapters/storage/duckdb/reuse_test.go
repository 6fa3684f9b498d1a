package duckdb_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"reflect"
	"sort"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/rangefunc"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
)

// The contract checks that repeated queries see every change. These tests check what is reused, and at which cost.

const monthHours = 30 * 24

// newMonth returns a pair with a flushed month of counters, and the source of their further values.
func newMonth(t *testing.T, o duckdb.Options) (p *pair, value func() float64) {
	t.Helper()
	r, total := rand.New(rand.NewPCG(1, 7)), 0
	value = func() float64 {
		total = (total + r.IntN(100)) % 500_000
		return float64(total)
	}
	p = newPairOf(t, o)
	p.append(minutely(0, monthHours, value))
	p.flush()
	return p, value
}

// panelAt returns the hourly rates of m0 in the hours up to a time.
func panelAt(t *testing.T, end, hours int64) rangefunc.Query {
	t.Helper()
	part := rangefunc.Part{Function: rangefunc.Rate, Range: 61 * time.Minute, First: (end - hours*hour) / 1000}
	return queryOfEach(t, part, int(hours)+1)
}

// monthAt returns a function of m0 in the month up to a time.
func monthAt(t *testing.T, f rangefunc.Function, end int64) rangefunc.Query {
	t.Helper()
	return queryOfEach(t, rangefunc.Part{Function: f, Range: monthHours * time.Hour, First: end / 1000}, 1)
}

func queryOfEach(t *testing.T, part rangefunc.Part, steps int) rangefunc.Query {
	t.Helper()
	part.Metric, _ = metric.New("m0")
	part.Aggregation, part.Without = rangefunc.Max, true
	q, err := rangefunc.NewQuery(hour/1000, steps, part)
	must(t, err)
	return q
}

// appendOne appends a sample to one of the series of minutely.
func (p *pair) appendOne(at int64) {
	p.t.Helper()
	p.append(outbound.Columns{
		Keys: []string{`m0{a="1"}`}, Series: []uint32{0}, Timestamps: []int64{at}, Values: []float64{1},
	})
}

func (p *pair) pushdown(s outbound.ShardReader, q rangefunc.Query) rangefunc.Table {
	p.t.Helper()
	result, err := s.Pushdown(p.t.Context(), []shard.ID{0}, q)
	must(p.t, err)
	return result[0]
}

// shareRead compares the results of both stores, and returns the share of the samples that DuckDB's has read.
func (p *pair) shareRead(q rangefunc.Query) float64 {
	p.t.Helper()
	got, want := p.pushdown(p.duck, q), p.pushdown(p.memory, q)
	if len(got.Groups) == 0 || !reflect.DeepEqual(got.Groups, want.Groups) {
		p.t.Fatalf("the results of %d steps of %+v differ", q.Steps(), q.Parts()[0])
	}
	return float64(got.SamplesRead) / float64(want.SamplesRead)
}

// TestRefreshesReadLittle runs past midnight, with late samples, flushes, compactions, seals and a moving cut-off.
func TestRefreshesReadLittle(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	const first, hours, perHour = monthHours + 18, 10, 10
	p, value := newMonth(t, duckdb.Options{SealBytes: 64 << 10})
	p.append(minutely(monthHours, first, value))
	shares := map[string]float64{}
	for h := int64(first); h < first+hours; h++ {
		p.flush()
		compactFully(t, p.duck, false)
		for _, s := range []outbound.ShardWriter{p.duck, p.memory} {
			must(t, s.Retain(t.Context(), 0, metric.Cutoffs{Epoch: 1, Default: metric.Timestamp(h*hour - 28*day)}))
		}
		p.append(minutely(h, h+1, value))
		p.appendOne(h*hour - hour/7)
		for i := range int64(perHour) {
			shares["panel"] += p.shareRead(panelAt(t, h*hour, monthHours))
			shares["panel with an offset"] += p.shareRead(panelAt(t, h*hour-7*day, monthHours))
			shares["month"] += p.shareRead(monthAt(t, rangefunc.Increase, h*hour+i*hour/perHour))
		}
	}
	for name, most := range map[string]float64{"panel": 0.02, "panel with an offset": 0.02, "month": 0.1} {
		if mean := shares[name] / (hours * perHour); mean > most {
			t.Errorf("%s: a run has read %.3f of the samples on average, want at most %v", name, mean, most)
		}
	}
}

// TestMiddlesOfRollups has a cache so small that the full evaluations read rollups.
func TestMiddlesOfRollups(t *testing.T) {
	t.Parallel()
	p, _ := newMonth(t, duckdb.Options{CacheBytesMax: 64 << 10})
	for _, f := range []rangefunc.Function{
		rangefunc.CountOverTime, rangefunc.MinOverTime, rangefunc.MaxOverTime, rangefunc.PresentOverTime,
	} {
		for run := range int64(4) {
			if share := p.shareRead(monthAt(t, f, (monthHours-3)*hour+run*hour/7)); (share < 0.1) != (run > 1) {
				t.Errorf("run %d of function %d has read %.3f of the samples", run, f, share)
			}
		}
	}
}

func TestShortAndUnalignedQueriesKeepLittle(t *testing.T) {
	t.Parallel()
	const cacheBytes = 16 << 20
	p, _ := newMonth(t, duckdb.Options{CacheBytesMax: cacheBytes})
	p.shareRead(monthAt(t, rangefunc.Deriv, monthHours*hour))
	chunks := p.duck.ReclaimableBytes()
	rule := rangefunc.Part{Function: rangefunc.Increase, Range: 6 * time.Hour, First: monthHours * hour / 1000}
	for i := range int64(3) {
		p.shareRead(queryOfEach(t, rule, 1))
		p.shareRead(panelAt(t, monthHours*hour+i*1000, 6))
	}
	if more := p.duck.ReclaimableBytes() - chunks; more != 0 {
		t.Errorf("short rules, and short panels that never repeat, have added %d bytes to the cache", more)
	}
	for i := range int64(30) {
		p.shareRead(panelAt(t, monthHours*hour+i*1000, monthHours))
	}
	if more := p.duck.ReclaimableBytes() - chunks; more > cacheBytes/64 || p.duck.CacheReuses() > 0 {
		t.Errorf("unaligned panels have added %d bytes, and reused %d results", more, p.duck.CacheReuses())
	}
}

// TestShortPanelsAreReused has two with the expression and the step of a long one.
func TestShortPanelsAreReused(t *testing.T) {
	t.Parallel()
	p, _ := newMonth(t, duckdb.Options{})
	for run := range 4 {
		long := p.shareRead(panelAt(t, monthHours*hour, 14))
		short := p.shareRead(panelAt(t, monthHours*hour, 8))
		earlier := p.shareRead(panelAt(t, (monthHours-3)*hour, 8))
		if (long < 0.3) != (run > 0) || (short < 0.3) != (run > 1) || (earlier < 0.3) != (run > 1) {
			t.Errorf("run %d has read %.2f, %.2f and %.2f of the samples", run, long, short, earlier)
		}
	}
	p.appendOne((monthHours-2)*hour + 1000)
	p.shareRead(panelAt(t, monthHours*hour, 8))
}

// budgetFunc is a memory budget that calls a function.
type budgetFunc func(bytes int64) error

func (f budgetFunc) Take(bytes int64) error { return f(bytes) }

// TestReuseNeedsTheSameMemory finds the least memory with which a query succeeds without a cache. Neither recording nor
// reuse may change it, or what stays charged for the result.
func TestReuseNeedsTheSameMemory(t *testing.T) {
	t.Parallel()
	plain, _ := newMonth(t, duckdb.Options{CacheBytesMax: -1})
	p, _ := newMonth(t, duckdb.Options{})
	for _, q := range []rangefunc.Query{
		panelAt(t, monthHours*hour, monthHours), monthAt(t, rangefunc.Increase, monthHours*hour),
	} {
		var held, peak int64
		succeeds := func(p *pair, limit int) bool {
			held = 0
			budget := budgetFunc(func(bytes int64) error {
				if held+bytes > int64(limit) {
					return errors.New("too much memory")
				}
				held += bytes
				peak = max(peak, held)
				return nil
			})
			_, err := p.duck.Pushdown(t.Context(), []shard.ID{0}, q.WithMemoryBudget(budget))
			return err == nil
		}
		least := sort.Search(1<<16, func(limit int) bool { return succeeds(plain, limit) })
		for run, limit := range []int{least, least + 200, 1 << 20, least} {
			if succeeds(p, least-1) || held != 0 || !succeeds(p, limit) || held != int64(least) {
				t.Errorf("%d steps, run %d: %d bytes are held, want a need of %d", q.Steps(), run, held, least)
			}
		}
		if share := p.shareRead(q); share > 0.1 || peak <= int64(least)+200 {
			t.Errorf("%d steps: %.3f of the samples were read, and at most %d bytes charged", q.Steps(), share, peak)
		}
	}
}

// TestTooLongSeriesIsRejectedEveryTime repeats queries that have the memory for their results, but not for one series.
func TestTooLongSeriesIsRejectedEveryTime(t *testing.T) {
	t.Parallel()
	p, _ := newMonth(t, duckdb.Options{})
	dense := outbound.Columns{Keys: []string{`m0{a="dense"}`}}
	for at := int64(0); at < monthHours*hour; at += hour / 600 {
		dense.Series = append(dense.Series, 0)
		dense.Timestamps = append(dense.Timestamps, at)
		dense.Values = append(dense.Values, 1)
	}
	p.append(dense)
	p.flush()
	for _, q := range []rangefunc.Query{
		panelAt(t, monthHours*hour, monthHours), monthAt(t, rangefunc.Increase, monthHours*hour),
	} {
		for run := range 4 {
			budget := outbound.NewLimitedMemoryScope(budgetFunc(func(int64) error { return nil }), 1<<20)
			_, err := p.duck.Pushdown(t.Context(), []shard.ID{0}, q.WithMemoryBudget(budget))
			if !errors.Is(err, outbound.ErrMemoryScope) {
				t.Errorf("%d steps, run %d: %v, want a rejection", q.Steps(), run, err)
			}
		}
		if share := p.shareRead(q); share < 0.9 {
			t.Errorf("%d steps: only %.3f of the samples were read after the rejections", q.Steps(), share)
		}
	}
}

// TestOvertakenQueryKeepsItsView has a late sample flushed, and the same query cached, after a query has taken its
// view. The memory of the evicted series is charged at that moment.
func TestOvertakenQueryKeepsItsView(t *testing.T) {
	t.Parallel()
	p, value := newMonth(t, duckdb.Options{})
	p.evictAll()
	q := panelAt(t, monthHours*hour, monthHours)
	want := p.pushdown(p.memory, q)
	isOvertaken := false
	got := p.pushdown(p.duck, q.WithMemoryBudget(budgetFunc(func(int64) error {
		if !isOvertaken {
			isOvertaken = true
			late := minutely(100, 101, value)
			for i := range late.Keys {
				late.Keys[i] = fmt.Sprintf(`m0{late="%d"}`, i)
			}
			p.append(late)
			p.flush()
			p.shareRead(q)
		}
		return nil
	})))
	if !isOvertaken || !reflect.DeepEqual(got.Groups, want.Groups) {
		t.Errorf("%d series, want the %d of the query's view", len(got.Groups), len(want.Groups))
	}
}

// TestBackfillBeforeTheRangeChangesNothing flushes samples that are older than all that a panel shows.
func TestBackfillBeforeTheRangeChangesNothing(t *testing.T) {
	t.Parallel()
	p, value := newMonth(t, duckdb.Options{})
	week := panelAt(t, monthHours*hour, 7*24)
	p.shareRead(week)
	p.append(minutely(-2, -1, value))
	p.flush()
	if share := p.shareRead(week); share != 0 {
		t.Errorf("%.3f of the samples were read again", share)
	}
}

// TestReuseBesideLateSamples repeats queries while late samples are written, flushed and compacted. Each must count
// those that were written before it began, and none twice.
func TestReuseBesideLateSamples(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	const hours, rounds = 72, 12
	p := newPair(t)
	stored := minutely(0, hours, func() float64 { return 1 })
	p.append(stored)
	p.flush()
	var begun, written atomic.Int64
	var isOver atomic.Bool
	var readers sync.WaitGroup
	defer readers.Wait()
	defer isOver.Store(true)
	for _, steps := range []int{1, 1, hours, hours} {
		width := hours * time.Hour / time.Duration(steps)
		part := rangefunc.Part{Function: rangefunc.CountOverTime, Range: width, First: width.Milliseconds() - 1}
		q := queryOfEach(t, part, steps)
		readers.Go(func() {
			for !isOver.Load() {
				least := written.Load()
				result, err := p.duck.Pushdown(t.Context(), []shard.ID{0}, q)
				late := totalOf(result) - int64(len(stored.Values))
				if most := begun.Load(); err != nil || late < least || late > most {
					t.Errorf("%d steps: %d late samples, %v, want %d to %d", steps, late, err, least, most)
					return
				}
			}
		})
	}
	for round := range int64(rounds) {
		begun.Add(1)
		p.appendOne(round*29%hours*hour + hour/7)
		written.Add(1)
		p.flush()
		compactFully(t, p.duck, round%3 == 0)
	}
	if p.duck.CacheReuses() == 0 {
		t.Error("nothing was reused")
	}
}

// totalOf adds up all values of a result of queryOfEach.
func totalOf(result rangefunc.Result) (total int64) {
	for _, table := range result {
		for _, g := range table.Groups {
			for _, v := range g.Extremes {
				total += int64(v)
			}
		}
	}
	return total
}
