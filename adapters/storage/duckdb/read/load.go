package read

import (
	"cmp"
	"context"
	"slices"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/cache"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/engine"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
)

// finder finds the series of selections that rows belong to, by their seriesNumber.
type finder struct {
	selections []selection
	number     int64 // of the last row
	selection  int
	index      int        // in the selection's ids
	file       *fileParts // from which rollups are being read
}

// find moves to the series with this number. It returns false for a series that is not selected.
func (f *finder) find(number int64) bool {
	if number == f.number && f.index >= 0 {
		return true
	}
	f.number, f.selection = number, int(number>>32)
	var found bool
	f.index, found = slices.BinarySearch(f.selections[f.selection].ids, catalog.SeriesID(uint32(number)))
	if !found {
		f.index = -1
	}
	return found
}

// findRollup is find for a row of readRollups. It also returns false for one that a mask removes.
func (f *finder) findRollup(rows rollupKeys, row int) bool {
	if !f.find(rows.numbers[row]) {
		return false
	}
	p := &f.selections[f.selection]
	return !f.file.hides(p, p.ids[f.index], rows.gens[row], rows.starts[row])
}

// rollupKeys are the first columns of readRollups.
type rollupKeys struct{ numbers, gens, starts []int64 }

func rollupKeysOf(chunk engine.DataChunk) rollupKeys {
	return rollupKeys{numbers: chunk.Int64s(0), gens: chunk.Int64s(1), starts: chunk.Int64s(2)}
}

// eachBucket calls use for the rollups in a table that have finite samples, of selected series. The finder is at the
// row's series during the call.
func (f *finder) eachBucket(
	ctx context.Context, files Files, t table, use func(start int64, part aggregate.Partial) error,
) error {
	return f.readRollups(ctx, files, t, "count, sum, comp, min, max", func(chunk engine.DataChunk) error {
		return f.eachBucketIn(chunk, use)
	})
}

func (f *finder) eachBucketIn(chunk engine.DataChunk, use func(start int64, part aggregate.Partial) error) error {
	keys, counts := rollupKeysOf(chunk), chunk.Int64s(3)
	sums, compensations, least, greatest := chunk.Float64s(4), chunk.Float64s(5), chunk.Float64s(6), chunk.Float64s(7)
	for row := range counts {
		if counts[row] == 0 || !f.findRollup(keys, row) {
			continue
		}
		part, err := aggregate.RestorePartial(aggregate.Parts{
			Count: uint64(counts[row]), Sum: sums[row], Compensation: compensations[row], Min: least[row],
			Max: greatest[row],
		})
		if err == nil {
			err = use(keys.starts[row], part)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func newFinder(selections []selection) finder { return finder{selections: selections, index: -1} }

// perSeries returns a zero value for every series, by selection.
func perSeries[T any](selections []selection) [][]T {
	lists := make([][]T, len(selections))
	for i := range selections {
		lists[i] = make([]T, len(selections[i].ids))
	}
	return lists
}

// seriesNumber identifies a series in a statement: the selection's index in the upper half, the series' id in the
// lower.
func seriesNumber(selection int, id int64) int64 { return int64(selection)<<32 | id }

// hoursLoad is the statement that reads hours for the cache.
type hoursLoad struct {
	finder
	hours [][]cache.Hours // by selection and series, unordered
}

func newHoursLoad(selections []selection) *hoursLoad {
	return &hoursLoad{finder: newFinder(selections), hours: perSeries[cache.Hours](selections)}
}

func (l *hoursLoad) run(ctx context.Context, files Files) error {
	return l.eachBucket(ctx, files, hoursTable, func(start int64, part aggregate.Partial) error {
		into := &l.hours[l.selection][l.index]
		*into = append(*into, cache.Hour{Start: start, Partial: part})
		return nil
	})
}

// blocks returns the hours that were read for the i-th selection, by window.
func (l *hoursLoad) blocks(i int, windows []shardfile.Window) []*cache.Block[cache.Hours] {
	p := &l.selections[i]
	items := byWindow[cache.Hours](p, windows)
	for k, hours := range l.hours[i] {
		hours = mergeHours(hours)
		for w, window := range windows {
			items[w][k] = slices.Clone(hours.Between(window.Span().From, window.Span().To))
		}
	}
	return blocksOf(p, windows, items)
}

// mergeHours sorts hours and merges those that several runs have.
func mergeHours(hours cache.Hours) cache.Hours {
	byStart := func(a, b cache.Hour) int { return cmp.Compare(a.Start, b.Start) }
	if !slices.IsSortedFunc(hours, byStart) {
		slices.SortStableFunc(hours, byStart)
	}
	merged := hours[:0]
	for _, h := range hours {
		if n := len(merged); n > 0 && merged[n-1].Start == h.Start {
			merged[n-1].Partial.Merge(h.Partial)
			continue
		}
		merged = append(merged, h)
	}
	return merged
}

// byWindow returns a zero value for each window and series.
func byWindow[T cache.Content](p *selection, windows []shardfile.Window) [][]T {
	items := make([][]T, len(windows))
	for w := range items {
		items[w] = make([]T, len(p.ids))
	}
	return items
}

// blocksOf returns a block for each window.
func blocksOf[T cache.Content](p *selection, windows []shardfile.Window, items [][]T) []*cache.Block[T] {
	blocks := make([]*cache.Block[T], len(windows))
	for w := range windows {
		blocks[w] = cache.NewBlock(versionIn[T](&p.source, windows[w]), p.ids, items[w],
			p.all() && p.view.HasAllSince(windows[w].Span().From))
	}
	return blocks
}
