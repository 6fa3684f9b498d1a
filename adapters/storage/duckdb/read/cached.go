package read

import (
	"context"
	"sort"
	"unsafe"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/cache"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// lookup is the result of looking selections up in the cache.
type lookup[T cache.Content] struct {
	windows [][]shardfile.Window // by selection
	blocks  [][]*cache.Block[T]  // by selection and window; nil where missing
	missing int
}

// newLookup looks up the windows of selections, except for chunks that are recent.
func newLookup[T cache.Content](s *Reader, selections []selection) *lookup[T] {
	w := &lookup[T]{
		windows: make([][]shardfile.Window, len(selections)), blocks: make([][]*cache.Block[T], len(selections)),
	}
	for i := range selections {
		p := &selections[i]
		if _, ofChunks := any(w).(*lookup[cache.Chunks]); ofChunks {
			w.windows[i] = p.olderWindows()
		} else {
			w.windows[i] = p.windows()
		}
		w.blocks[i] = make([]*cache.Block[T], len(w.windows[i]))
		for k, win := range w.windows[i] {
			w.blocks[i][k] = cache.Get[T](s.cache, p.key(win), p.ids, validityFor[T](&p.source, win))
			if w.blocks[i][k] == nil {
				w.missing++
			}
		}
	}
	return w
}

// windows returns the windows of the file that overlap the selection's spans, ascending.
func (p *selection) windows() []shardfile.Window {
	if len(p.spans) == 1 {
		return p.extent.Overlapping(p.spans[0])
	}
	var all []shardfile.Window
	for _, s := range p.spans {
		for _, w := range p.extent.Overlapping(s) {
			if n := len(all); n == 0 || all[n-1] != w {
				all = append(all, w)
			}
		}
	}
	return all
}

// olderWindows is windows without those that the recent chunks cover.
func (p *selection) olderWindows() []shardfile.Window {
	all := p.windows()
	return all[:sort.Search(len(all), func(i int) bool { return p.isRecent(all[i].Span()) })]
}

// missingSelections returns the parts of selections whose blocks are missing, and the indexes of their selections. Each
// has one span of whole windows, all of which its selection needs.
func (w *lookup[T]) missingSelections(selections []selection) (missing []selection, of []int) {
	for i := range selections {
		p := &selections[i]
		first := -1 // the window at which the last part begins
		for k, window := range w.windows[i] {
			if w.blocks[i][k] != nil {
				continue
			}
			if first >= 0 {
				span := &missing[len(missing)-1].spans[0]
				if longer := span.Hull(window.Span()); len(p.extent.Overlapping(longer)) == k-first+1 {
					*span = longer
					continue
				}
			}
			first = k
			gap := *p
			gap.spans = metric.Intervals{window.Span()}
			missing, of = append(missing, gap), append(of, i)
		}
	}
	return missing, of
}

// fill adds blocks that were read for windows of the i-th selection, and stores them in the cache.
func (w *lookup[T]) fill(s *Reader, p *selection, i int, windows []shardfile.Window, blocks []*cache.Block[T]) error {
	if !p.shard.Unchanged(p.since) {
		return ErrRewritten
	}
	for k, win := range windows {
		cache.Put(s.cache, p.key(win), blocks[k], validityFor[T](&p.source, win))
		s.cachedBytes.Add(blocks[k].Bytes())
		for j := range w.windows[i] {
			if w.windows[i][j] == win {
				w.blocks[i][j] = blocks[k]
			}
		}
	}
	return nil
}

// areBatch reports whether selections are of a batch of evicted series, which bypasses the cache.
func areBatch(selections []selection) bool {
	return len(selections) > 0 && selections[0].view.IsBatch()
}

// hours returns the hours of selections, by selection and window. It returns nil if they are too many for the cache.
func (s *Reader) hours(ctx context.Context, selections []selection) ([][]*cache.Block[cache.Hours], error) {
	if areBatch(selections) {
		return nil, nil
	}
	w := newLookup[cache.Hours](s, selections)
	if w.missing == 0 {
		return w.blocks, nil
	}
	missing, of := w.missingSelections(selections)
	bytes := int64(0)
	for i := range missing {
		bytes += missing[i].hoursMax() * (hourRowBytes + 2*cache.HourBytes)
	}
	release, ok := s.cache.Reserve(bytes)
	if !ok {
		return nil, nil
	}
	defer release()
	workers := s.workers(rowsMax(hoursTable, missing), len(missing))
	err := inParallel(ctx, workers, func(ctx context.Context, n int) error {
		return s.fetchHours(ctx, w, partition(missing, n, workers), partition(of, n, workers))
	})
	if err != nil {
		return nil, err
	}
	return w.blocks, nil
}

// fetchHours reads the hours of gaps, whose indexes in all selections are of.
func (s *Reader) fetchHours(ctx context.Context, w *lookup[cache.Hours], gaps []selection, of []int) error {
	load := newHoursLoad(gaps)
	if err := load.run(ctx, s.files); err != nil {
		return err
	}
	for i := range gaps {
		windows := gaps[i].windows()
		if err := w.fill(s, &gaps[i], of[i], windows, load.blocks(i, windows)); err != nil {
			return err
		}
	}
	return nil
}

// hourRowBytes is the size of a row of hoursLoad in DuckDB's result.
const hourRowBytes = 7 * 8

// hoursMax bounds the hours in the selection's windows, with the blocks' memory for series without any counted as
// hours.
func (p *selection) hoursMax() (n int64) {
	series := int64(len(p.ids))
	for _, w := range p.windows() {
		n += min(24*w.Days*series, p.extent.RowsIn(w)) + series*int64(unsafe.Sizeof(cache.Hours{}))/cache.HourBytes + 1
	}
	return n
}

func cursors[T cache.Content](blocks []*cache.Block[T]) []cache.Cursor[T] {
	all := make([]cache.Cursor[T], len(blocks))
	for i, b := range blocks {
		all[i] = b.Cursor()
	}
	return all
}
