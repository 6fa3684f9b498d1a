package memtable

import (
	"cmp"
	"iter"
	"math"
	"slices"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// Pinned is the whole content of a table in memory as of one moment. It keeps samples in memory, so drop it after use.
type Pinned struct {
	list      catalog.List
	columns   []pinnedColumn // those of one series in log order
	durable   uint64
	cutoffs   []int64 // by metric
	deletions []deletion
	evicted   bool
	sorted    bool // columns are by series id
	work      seriesBuffer
}

type pinnedColumn struct {
	column
	last uint64 // of the generation
}

// Durable returns the number of the newest durable generation, as View.Durable does.
func (p *Pinned) Durable() uint64 { return p.durable }

// HasEvicted reports whether the shard had further series, in its EndedIndex.
func (p *Pinned) HasEvicted() bool { return p.evicted }

// Series returns the catalog's series as of the pin.
func (p *Pinned) Series() catalog.List { return p.list }

// Hides reports whether a row of the file, of a generation up to Durable, must be ignored because it lies before the
// metric's cut-off or in the range of a deletion that is not yet applied to the file.
func (p *Pinned) Hides(id catalog.MetricID, series catalog.SeriesID, at int64) bool {
	if int(id) >= len(p.cutoffs) || at < p.cutoffs[id] {
		return true
	}
	for i := range p.deletions {
		if d, ok := p.deletions[i].of(id); ok && at >= d.From && at <= d.To && d.appliesTo(series) {
			return true
		}
	}
	return false
}

// Resolved returns one series' samples in memory, as Resolve returns them. They are valid until the next call. One
// goroutine at a time may call it, and not during Walk.
func (p *Pinned) Resolved(id catalog.SeriesID) ([]Point, []Effect) {
	p.sortByID()
	at, _ := slices.BinarySearchFunc(p.columns, id, func(c pinnedColumn, id catalog.SeriesID) int {
		return cmp.Compare(c.series, id)
	})
	n := at
	for n < len(p.columns) && p.columns[n].series == id {
		n++
	}
	return p.resolve(p.columns[at:n])
}

func (p *Pinned) sortByID() {
	if !p.sorted {
		slices.SortStableFunc(p.columns, func(a, b pinnedColumn) int { return cmp.Compare(a.series, b.series) })
		p.sorted = true
	}
}

// InMemory yields the series that may have samples in memory, ascending, under the conditions of Resolved.
func (p *Pinned) InMemory() iter.Seq[catalog.SeriesID] {
	return func(yield func(catalog.SeriesID) bool) {
		p.sortByID()
		for i := range p.columns {
			if id := p.columns[i].series; (i == 0 || id != p.columns[i-1].series) && !yield(id) {
				return
			}
		}
	}
}

// Cutoffs returns the cut-offs by metric. The caller must not change them.
func (p *Pinned) Cutoffs() []int64 { return p.cutoffs }

// Cutoff returns the time before which the rows of a metric are ignored.
func (p *Pinned) Cutoff(id catalog.MetricID) int64 {
	if int(id) >= len(p.cutoffs) {
		return math.MaxInt64
	}
	return p.cutoffs[id]
}

// UnflushedDays returns by metric the whole days in which samples or deletions in memory may change what the file has,
// under the conditions of Resolved.
func (p *Pinned) UnflushedDays() map[catalog.MetricID]metric.Intervals {
	days := map[catalog.MetricID]map[archive.Day]bool{}
	for id := range p.InMemory() {
		of := p.list.MetricOf(id)
		if days[of] == nil {
			days[of] = map[archive.Day]bool{}
		}
		points, _ := p.Resolved(id)
		end := int64(math.MinInt64)
		for _, point := range points {
			if point.At >= end {
				day := archive.DayOf(metric.Timestamp(point.At))
				days[of][day] = true
				end = int64((day + 1).Start())
			}
		}
	}
	all := map[catalog.MetricID]metric.Intervals{}
	for id := range catalog.MetricID(len(p.cutoffs)) {
		var spans []metric.Interval
		for day := range days[id] {
			spans = append(spans, metric.Between(day.Start(), (day+1).Start()-1))
		}
		for _, t := range tombstonesOf(p.deletions, id) {
			spans = append(spans, metric.Interval{From: t.From, To: t.To})
		}
		if len(spans) > 0 {
			all[id] = metric.Coalesce(spans, 1)
		}
	}
	return all
}

// resolve returns the resolved samples of one series' columns.
func (p *Pinned) resolve(columns []pinnedColumn) ([]Point, []Effect) {
	p.work.reset()
	if len(columns) == 0 {
		return nil, nil
	}
	m := p.list.MetricOf(columns[0].series)
	dead := tombstonesOf(p.deletions, m)
	_, to := allTime()
	for i := range columns {
		c := &columns[i]
		p.work.add(&c.column, p.cutoffs[m], to, tombstonesFrom(dead, c.last))
	}
	return p.work.resolve(false)
}

// Walk calls use for every series with samples in memory, in the order of their keys. The samples are sorted by time,
// ties in log order, and valid until use returns. An error from use stops the iteration. One goroutine at a time may
// call it.
func (p *Pinned) Walk(use func(id catalog.SeriesID, points []Point) error) error {
	p.sorted = false
	slices.SortStableFunc(p.columns, func(a, b pinnedColumn) int {
		if a.series == b.series {
			return 0
		}
		return p.list.CompareKeys(a.series, b.series)
	})
	for rest := p.columns; len(rest) > 0; {
		id, n := rest[0].series, 1
		for n < len(rest) && rest[n].series == id {
			n++
		}
		points, _ := p.resolve(rest[:n])
		rest = rest[n:]
		if len(points) == 0 {
			continue
		}
		if err := use(id, points); err != nil {
			return err
		}
	}
	return nil
}

// Walk is Pinned.Walk for the current content, with series instead of numbers.
func (t *Table) Walk(use func(series metric.Series, points []Point) error) error {
	p := t.Pin()
	return p.Walk(func(id catalog.SeriesID, points []Point) error {
		series, _ := p.list.At(id)
		return use(series, points)
	})
}

// Pin returns the current content of the table. Later changes of the table do not affect it.
func (t *Table) Pin() *Pinned {
	t.mu.RLock()
	defer t.mu.RUnlock()
	p := &Pinned{
		list: t.mu.catalog.Series(), durable: t.mu.durable, deletions: t.mu.deletions, cutoffs: t.mu.catalog.Cutoffs(),
		evicted: t.mu.catalog.CountEvicted() > 0,
	}
	for _, g := range append(slices.Clip(t.mu.sealed), t.mu.active) {
		g.columns.All(func(c *column) {
			if p.list.Has(c.series) { // A removed one has no samples left.
				p.columns = append(p.columns, pinnedColumn{column: *c, last: g.last})
			}
		})
	}
	return p
}
