package memtable_test

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
	"github.com/raftmetrics/raftmetrics/adapters/storage/memtable"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

const hourMicros = 3_600_000_000

// replacedPods is a table whose series are all evicted. It is their index too, and a cache for one lookup of each kind.
type replacedPods struct {
	memtable.EndedIndex
	table *memtable.Table
	rows  []catalog.Row

	beforeScan func() // or nil
	bytesMax   int64  // of the lookup of the metric

	mu                   sync.Mutex
	scans, keysRead      int
	reserved             int64
	ofMetric, ofSelector *memtable.EvictedLookup
}

// newReplacedPods returns series 0 from time 10 to 19, series 1 from 20 to 29, and series 2 from 30 to 39.
func newReplacedPods(t *testing.T) *replacedPods {
	t.Helper()
	p := &replacedPods{table: memtable.New(0, 0)}
	p.add(t, metric.Interval{From: 10, To: 19}, metric.Interval{From: 20, To: 29}, metric.Interval{From: 30, To: 39})
	return p
}

// newHourlyPods returns a series for the middle of each hour from time 0 on, and a cache with room for all.
func newHourlyPods(t *testing.T, hours int64) *replacedPods {
	t.Helper()
	p := &replacedPods{table: memtable.New(0, 0), bytesMax: 1 << 30}
	var lifetimes []metric.Interval
	for hour := range hours {
		lifetimes = append(lifetimes, middleOf(hour))
	}
	p.add(t, lifetimes...)
	return p
}

func middleOf(hour int64) metric.Interval {
	return metric.Interval{From: hour*hourMicros + hourMicros/4, To: hour*hourMicros + hourMicros/2}
}

// add adds a series for each lifetime, and evicts them.
func (p *replacedPods) add(t *testing.T, lifetimes ...metric.Interval) {
	t.Helper()
	for _, times := range lifetimes {
		id := len(p.rows)
		key := fmt.Sprintf(`m{pod="p%d"}`, id)
		p.rows = append(p.rows, catalog.Row{ID: catalog.SeriesID(id), Key: key, First: times.From, Last: times.To})
		mustAppend(t, p.table, one(key, memtable.Point{At: times.From}, memtable.Point{At: times.To}))
	}
	p.table.End(outbound.Ending{Before: metric.TimestampMax, Limit: len(p.rows)})
	p.table.Freeze()
	p.table.Drop(p.table.Durable() + 1)
	p.table.UseIndex(p)
	p.table.End(outbound.Ending{}) // Any write evicts them.
}

func (p *replacedPods) Scan(_ context.Context, filter memtable.EndedFilter, use func(catalog.Row) error) error {
	if p.beforeScan != nil {
		p.beforeScan()
	}
	p.locked(func() { p.scans++ })
	for _, row := range p.rows {
		isInTimes := row.Last >= filter.LastFrom && row.Last <= filter.LastTo && row.First <= filter.FirstTo
		if !isInTimes || row.ID < filter.IDFrom || row.ID > filter.IDTo {
			continue
		}
		if filter.WithKeys {
			p.locked(func() { p.keysRead++ })
		} else {
			row.Key = ""
		}
		if err := use(row); err != nil {
			return err
		}
	}
	return nil
}

func (p *replacedPods) locked(use func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	use()
}

func (p *replacedPods) OfMetric(catalog.MetricID) memtable.EvictedPlace {
	return p.place(&p.ofMetric, p.bytesMax)
}

func (p *replacedPods) OfSelector(catalog.MetricID, string, int64) memtable.EvictedPlace {
	return p.place(&p.ofSelector, 0)
}

func (p *replacedPods) place(lookup **memtable.EvictedLookup, bytesMax int64) memtable.EvictedPlace {
	p.mu.Lock()
	defer p.mu.Unlock()
	return memtable.EvictedPlace{Known: *lookup, BytesMax: bytesMax, Keep: func(found *memtable.EvictedLookup) bool {
		p.locked(func() { *lookup = found })
		return false
	}}
}

func (p *replacedPods) Reserve(bytes int64) (release func(), ok bool) {
	p.locked(func() { p.reserved += bytes })
	return func() { p.locked(func() { p.reserved -= bytes }) }, true
}

func (p *replacedPods) view(t *testing.T, from, to metric.Timestamp, needs memtable.Needs) *memtable.View {
	t.Helper()
	needs.Cache, needs.EvictedBytes = p, cmp.Or(needs.EvictedBytes, 1<<20)
	q := mustQuery(t, aggregate.QuerySpec{Metric: mustName(t, "m"), Range: calendar.Between(from, to)})
	v, err := p.table.View(t.Context(), q, needs)
	if err != nil {
		t.Errorf("View: %v", err)
	}
	return v
}

// keysFor queries whole hours as a new selector would, checks its series, and returns how many keys that has read.
func (p *replacedPods) keysFor(t *testing.T, first, last int64) int {
	t.Helper()
	before := p.keysRead
	p.ofSelector = nil
	v := p.view(t, metric.Timestamp(first*hourMicros), metric.Timestamp((last+1)*hourMicros-1), memtable.Needs{})
	var got, want []string
	for _, id := range v.Selected() {
		got = append(got, v.Series().Series(id).Key())
	}
	for _, row := range p.rows[first:min(last+1, int64(len(p.rows)))] {
		want = append(want, row.Key)
	}
	if !slices.Equal(got, want) {
		t.Errorf("hours %d to %d: series %q, want %q", first, last, got, want)
	}
	if p.reserved != 0 {
		t.Errorf("%d bytes are still reserved", p.reserved)
	}
	return p.keysRead - before
}

func (p *replacedPods) wantKeys(t *testing.T, what string, first, last int64, want int) {
	t.Helper()
	if got := p.keysFor(t, first, last); got != want {
		t.Errorf("%s has read %d keys, want %d", what, got, want)
	}
}

func wantSeries(t *testing.T, what string, got []catalog.SeriesID, want ...catalog.SeriesID) {
	t.Helper()
	if !slices.Equal(got, want) {
		t.Errorf("%s: series %v, want %v", what, got, want)
	}
}

func TestWiderLookupAddsNoSeries(t *testing.T) {
	pods := newReplacedPods(t)
	whole := pods.view(t, 10, 39, memtable.Needs{})
	wantSeries(t, "the whole range", whole.Selected(), 0, 1, 2)
	wantSeries(t, "its end", whole.SelectedIn(metric.Interval{From: 25, To: 39}), 1, 2)
	wantSeries(t, "a range within it", pods.view(t, 22, 27, memtable.Needs{}).Selected(), 1)
	if pods.scans != 1 {
		t.Errorf("the index was scanned %d times, want once", pods.scans)
	}
}

func TestSeriesWithKnownNewestSampleAreNotSelectedAgain(t *testing.T) {
	v := newReplacedPods(t).view(t, 10, 35, memtable.Needs{Newest: true})
	if known := v.Newest(); len(known) != 2 {
		t.Fatalf("%d series have a known newest sample, want the two that end in the range", len(known))
	}
	wantSeries(t, "the whole range", v.SelectedIn(metric.AllTime), 2)
}

func TestYesterdayCostsOnlyYesterday(t *testing.T) {
	pods := newHourlyPods(t, 2400)
	pods.wantKeys(t, "the first query", 2376, 2500, 24)
	pods.wantKeys(t, "the second query", 2376, 2500, 24)
	pods.wantKeys(t, "the third query", 2380, 2500, 0)
	pods.add(t, middleOf(2400))
	pods.wantKeys(t, "a query after an eviction", 2380, 2500, 1)
	pods.wantKeys(t, "one query of all times", 0, 2500, 2401)
	pods.wantKeys(t, "yesterday again", 2380, 2500, 0)
}

func TestLookupOfMetricKeepsOnlyRequestedTimes(t *testing.T) {
	pods := newHourlyPods(t, 2400)
	pods.keysFor(t, 0, 2500)
	pods.keysFor(t, 0, 2500)
	whole := pods.ofMetric.Bytes()
	for hour := int64(2400); hour < 2402; hour++ {
		pods.add(t, middleOf(hour))
		pods.wantKeys(t, "yesterday after an eviction", 2380, 2500, 1)
	}
	if left := pods.ofMetric.Bytes(); left > whole/50 {
		t.Errorf("the lookup has %d bytes, of %d for all times", left, whole)
	}
}

// TestPagesReadEachKeyFewTimes has the queries of an export, each of which needs further times.
func TestPagesReadEachKeyFewTimes(t *testing.T) {
	pods := newHourlyPods(t, 2400)
	for first := int64(0); first < 2400; first += 10 {
		pods.keysFor(t, first, first+9)
	}
	if pods.keysRead > 2*2400 || pods.scans > 240+40 {
		t.Errorf("240 pages of 2400 series have read %d keys in %d scans", pods.keysRead, pods.scans)
	}
}

func TestMetricBeyondTheCacheIsRarelyTried(t *testing.T) {
	pods := newHourlyPods(t, 2400)
	pods.bytesMax = 100_000
	for range 20 {
		pods.keysFor(t, 0, 2500)
	}
	if pods.scans != 21 {
		t.Errorf("20 queries took %d scans, want one more for the attempt", pods.scans)
	}
	pods.keysFor(t, 2376, 2500)
	pods.keysFor(t, 2376, 2500)
	pods.wantKeys(t, "a range that fits", 2380, 2500, 0)
}

func TestConcurrentQueriesShareOneReading(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		pods := newHourlyPods(t, 100)
		pods.keysFor(t, 0, 100)
		release := make(chan struct{})
		pods.beforeScan = func() { <-release }
		var queries sync.WaitGroup
		for range 10 {
			queries.Go(func() {
				if got := len(pods.view(t, 0, 100*hourMicros, memtable.Needs{OnlyFolds: true}).Selected()); got != 100 {
					t.Errorf("%d series, want 100", got)
				}
			})
		}
		synctest.Wait()
		close(release)
		queries.Wait()
		if pods.scans != 2 {
			t.Errorf("%d scans, want one for the first query and one for all others", pods.scans)
		}
	})
}

func TestBatchesOfCachedSeriesNeedNoScan(t *testing.T) {
	pods := newHourlyPods(t, 100)
	pods.keysFor(t, 0, 100)
	pods.keysFor(t, 0, 100)
	v := pods.view(t, 0, 100*hourMicros, memtable.Needs{EvictedBytes: 100})
	series := len(v.Selected())
	if err := v.EachBatch(t.Context(), func(batch *memtable.View) error {
		series += len(batch.Selected())
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	if v.HasAllSelected() || series != 100 || pods.scans != 2 {
		t.Errorf("%d series after %d scans, want 100 in batches after 2", series, pods.scans)
	}
}

// countingBudget adds up what it is charged.
type countingBudget struct{ bytes int64 }

func (b *countingBudget) Take(bytes int64) error {
	b.bytes += bytes
	return nil
}

// The panels of a dashboard share one lookup, so each must not be charged as if it had a copy.
func TestCachedSeriesAreChargedOnlyForTheirIDs(t *testing.T) {
	const series, bytesPerSeriesMax = 100, 16
	pods := newHourlyPods(t, series)
	pods.keysFor(t, 0, series)
	pods.keysFor(t, 0, series)
	var budget countingBudget
	q := mustQuery(t, aggregate.QuerySpec{Metric: mustName(t, "m"), Range: calendar.Between(0, series*hourMicros)})
	q = q.WithMemoryBudget(&budget)
	v, err := pods.table.View(t.Context(), q, memtable.Needs{Cache: pods, EvictedBytes: 1 << 20})
	if err != nil {
		t.Fatal(err)
	}
	if len(v.Selected()) != series || budget.bytes <= 0 || budget.bytes > series*bytesPerSeriesMax {
		t.Errorf("%d series are charged %d bytes, want %d series and 1 to %d bytes for each",
			len(v.Selected()), budget.bytes, series, bytesPerSeriesMax)
	}
}
