package memtable

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
)

// Generation has the samples between two freezes, or, merged, those of several adjacent generations. Once frozen it
// is immutable.
type Generation struct {
	first, last uint64
	slots       slots                      // by series: index into columns plus one
	columns     catalog.StableList[column] // in order of first touch
	samples     int
	bytes       int64
	series      catalog.List       // all series as of the freeze
	retention   Retention          // as of the freeze
	ended       []catalog.Ended    // the ended series among series; only if Freeze has frozen it
	reopened    []catalog.SeriesID // ended series that returned or lost their newest sample in it
	deleted     *deletion          // the deletion that ended it, or nil
}

// firstGeneration is the number of a shard's first generation. There is nothing before it.
const firstGeneration = 1

func newGeneration(number uint64) *Generation {
	return &Generation{first: number, last: number}
}

// Last returns the number of the newest generation inside.
func (g *Generation) Last() uint64 { return g.last }

// Samples returns the number of samples.
func (g *Generation) Samples() int { return g.samples }

// Series returns all series of the shard as of the freeze, including those without samples here. It may lack series
// that have samples here, if they were removed since.
func (g *Generation) Series() catalog.List { return g.series }

// Ended returns the ended series among Series, in no particular order, of the last generation that a Freeze has frozen.
// Callers must not change them.
func (g *Generation) Ended() []catalog.Ended { return g.ended }

// Reopened returns the series that had ended, and then returned or lost their newest sample during generations. The
// rows that an EndedIndex has of them are outdated. They are ascending.
func Reopened(generations []*Generation) (ids []catalog.SeriesID) {
	for _, g := range generations {
		ids = append(ids, g.reopened...)
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}

// Retention returns the shard's cut-offs as of the freeze.
func (g *Generation) Retention() Retention { return g.retention }

// column returns the series' column, or nil.
func (g *Generation) column(id catalog.SeriesID) *column {
	slot := g.slots.get(id)
	if slot == 0 {
		return nil
	}
	return g.columns.At(slot - 1)
}

// slot returns the index of the series' column in columns. It creates a missing column.
func (g *Generation) slot(id catalog.SeriesID) uint32 {
	slot := g.slots.of(id)
	if *slot == 0 {
		g.columns.Add(column{series: id})
		*slot = uint32(g.columns.Len())
		g.bytes += columnBytes
	}
	return *slot - 1
}

// Merge returns one generation with the samples of generations, which are frozen, adjacent and ascending; at least
// one. Each series is sorted by time, ties in log order, and resolved, without samples hidden by deletions or by the
// cut-offs of the last generation. If there are deletions, generations must start with the shard's first one: deletions
// apply to all earlier generations, and the result does not keep them.
func Merge(generations []*Generation) *Generation {
	if generations[0].first > firstGeneration && len(deletionsOf(generations)) > 0 {
		panic(fmt.Sprintf("memtable: a merge from generation %d on would lose deletions", generations[0].first))
	}
	newest := generations[len(generations)-1]
	merged := &Generation{
		first: generations[0].first, last: newest.last, series: newest.series, retention: newest.retention,
	}
	_ = EachResolved(generations, func(id catalog.SeriesID, points []Point, effects []Effect) error {
		c := merged.columns.At(merged.slot(id))
		c.tail = make([]Point, 0, len(points))
		for i, p := range points {
			if effects != nil && effects[i] != Adds {
				c.mark(effects[i])
			}
			c.append(p)
		}
		merged.samples += len(points)
		merged.bytes += int64(cap(c.tail)) * pointBytes
		return nil
	})
	return merged
}

// EachSeries is EachResolved without effects.
func EachSeries(generations []*Generation, use func(id catalog.SeriesID, points []Point) error) error {
	return EachResolved(generations, func(id catalog.SeriesID, points []Point, _ []Effect) error {
		return use(id, points)
	})
}

// EachResolved calls use for every series with samples in generations, which are frozen, adjacent and ascending.
// Series are ordered by metric id and series id, their samples by time, ties in log order. Only samples that count are
// included (see Resolve), without those hidden by deletions or by the cut-offs of the last generation.
//
// effects is nil, or says which points replace samples stored before generations: the first of a timestamp may be
// Replaces. points and effects are valid until use returns. An error from use stops the iteration.
func EachResolved(
	generations []*Generation, use func(id catalog.SeriesID, points []Point, effects []Effect) error,
) error {
	if len(generations) == 0 {
		return nil
	}
	nothingBefore := generations[0].first <= firstGeneration
	deletions := deletionsOf(generations)
	newest := generations[len(generations)-1]
	var w seriesBuffer
	var dead []Tombstone
	from, to := allTime()
	of := catalog.MetricID(math.MaxUint32)
	for _, id := range seriesOf(generations) {
		if m := newest.series.MetricOf(id); m != of {
			of, dead = m, tombstonesOf(deletions, m)
			from = int64(newest.retention.Of(newest.series.Name(m)))
		}
		w.reset()
		for _, g := range generations {
			if c := g.column(id); c != nil {
				w.add(c, from, to, tombstonesFrom(dead, g.last))
			}
		}
		if len(w.points) == 0 {
			continue
		}
		points, effects := w.resolve(nothingBefore)
		if err := use(id, points, effects); err != nil {
			return err
		}
	}
	return nil
}

// seriesOf returns the series that have samples in generations, by metric id, then series id. Series that were removed
// by the end of the last generation have none: all were deleted or have expired.
func seriesOf(generations []*Generation) []catalog.SeriesID {
	if len(generations) == 0 {
		return nil
	}
	list := generations[len(generations)-1].series
	var ids []catalog.SeriesID
	for _, g := range generations {
		g.columns.All(func(c *column) {
			if list.Has(c.series) {
				ids = append(ids, c.series)
			}
		})
	}
	slices.SortFunc(ids, func(a, b catalog.SeriesID) int {
		return cmp.Or(cmp.Compare(list.MetricOf(a), list.MetricOf(b)), cmp.Compare(a, b))
	})
	return slices.Compact(ids)
}
