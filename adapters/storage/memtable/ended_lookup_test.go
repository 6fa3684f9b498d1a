package memtable_test

import (
	"context"
	"slices"
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
	"github.com/raftmetrics/raftmetrics/adapters/storage/memtable"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// replacedPods is a table whose series are all evicted. It is their index too, and a cache for one lookup.
type replacedPods struct {
	memtable.EndedIndex
	table  *memtable.Table
	rows   []catalog.Row
	scans  int
	lookup *memtable.EvictedLookup
}

// newReplacedPods returns series 0 from time 10 to 19, series 1 from 20 to 29, and series 2 from 30 to 39.
func newReplacedPods(t *testing.T) *replacedPods {
	t.Helper()
	p := &replacedPods{table: memtable.New(0, 0), rows: []catalog.Row{
		{ID: 0, Key: `m{pod="a"}`, First: 10, Last: 19},
		{ID: 1, Key: `m{pod="b"}`, First: 20, Last: 29},
		{ID: 2, Key: `m{pod="c"}`, First: 30, Last: 39},
	}}
	for _, row := range p.rows {
		mustAppend(t, p.table, one(row.Key, memtable.Point{At: row.First}, memtable.Point{At: row.Last}))
	}
	p.table.End(outbound.Ending{Before: 40, Limit: len(p.rows)})
	p.table.Freeze()
	p.table.Drop(1)
	p.table.UseIndex(p)
	p.table.End(outbound.Ending{}) // Any write evicts them.
	return p
}

func (p *replacedPods) Scan(_ context.Context, filter memtable.EndedFilter, use func(catalog.Row) error) error {
	p.scans++
	for _, row := range p.rows {
		if row.Last < filter.LastFrom || row.First > filter.FirstTo {
			continue
		}
		if err := use(row); err != nil {
			return err
		}
	}
	return nil
}

func (p *replacedPods) Get(catalog.MetricID, string, int64) (*memtable.EvictedLookup, func(*memtable.EvictedLookup)) {
	return p.lookup, func(found *memtable.EvictedLookup) { p.lookup = found }
}

func (p *replacedPods) view(t *testing.T, from, to metric.Timestamp, needs memtable.Needs) *memtable.View {
	t.Helper()
	times, err := calendar.NewTimeRange(&from, &to)
	if err != nil {
		t.Fatal(err)
	}
	needs.Cache, needs.EvictedBytes = p, 1<<20
	q := mustQuery(t, aggregate.QuerySpec{Metric: mustName(t, "m"), Range: times})
	v, err := p.table.View(t.Context(), q, needs)
	if err != nil {
		t.Fatalf("View: %v", err)
	}
	return v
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
