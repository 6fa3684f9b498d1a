package read

import (
	"context"
	"math"
	"unsafe"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/cache"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
)

// sampleBytes bounds the memory of a sample while it is read: its chunk, the list of its series, and the column.
const sampleBytes = 3 * 16

// lookup is the result of looking selections up in the cache.
type lookup[T cache.Content] struct {
	windows [][]shardfile.Window // by selection
	blocks  [][]*cache.Block[T]  // by selection and window; nil where missing
	missing int
}

// newLookup looks up all windows of selections.
func newLookup[T cache.Content](s *Reader, selections []selection) *lookup[T] {
	w := &lookup[T]{
		windows: make([][]shardfile.Window, len(selections)), blocks: make([][]*cache.Block[T], len(selections)),
	}
	for i := range selections {
		p := &selections[i]
		w.windows[i] = p.windows()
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

// missingSelections returns the selections with missing blocks, each with one span from its first missing window to its
// last, and their indexes in selections.
func (w *lookup[T]) missingSelections(selections []selection) (missing []selection, of []int) {
	for i := range selections {
		first, last := -1, -1
		for k, b := range w.blocks[i] {
			if b == nil {
				if first < 0 {
					first = k
				}
				last = k
			}
		}
		if first < 0 {
			continue
		}
		gap := selections[i]
		gap.spans = metric.Intervals{{From: w.windows[i][first].Span().From, To: w.windows[i][last].Span().To}}
		missing, of = append(missing, gap), append(of, i)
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

// samples returns the samples of selections, by selection and window. It returns nil if they have not been queried
// before or are too many for the cache.
func (s *Reader) samples(ctx context.Context, selections []selection) ([][]*cache.Block[rawdata.Column], error) {
	if blocks, err := s.fewRecent(ctx, selections); blocks != nil || err != nil || areBatch(selections) {
		return blocks, err
	}
	w := newLookup[rawdata.Column](s, selections)
	if w.missing == 0 {
		return w.blocks, nil
	}
	if s.cacheBytesMax == 0 || areRecent(selections) && !needsMostOfWindows(selections) {
		return nil, nil
	}
	if err := s.fetchFew(ctx, w, selections); err != nil {
		return nil, err
	}
	missing, of := w.missingSelections(selections)
	if len(missing) == 0 {
		return w.blocks, nil
	}
	if !s.queriedBefore(missing) || s.knownTooLarge(missing) {
		return nil, nil
	}
	counts, err := s.count(ctx, missing)
	if err != nil {
		return nil, err
	}
	bytes := columnsMax(missing) * int64(unsafe.Sizeof(rawdata.Column{}))
	for i := range missing {
		bytes += total(counts[i]) * 16
	}
	if bytes > s.cacheBytesMax/4*3 { // The last blocks would evict the first ones.
		s.rememberTooLarge(missing)
		return nil, nil
	}
	fetched := make([]bool, len(missing))
	fetch := func(ctx context.Context, i int) (err error) {
		fetched[i], err = s.fetch(ctx, w, &missing[i], of[i], total(counts[i]))
		return err
	}
	workers := s.workers(bytes/16, len(missing))
	err = inParallel(ctx, workers, func(ctx context.Context, n int) error {
		for i := n; i < len(missing); i += workers {
			if err := fetch(ctx, i); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	for i := range missing {
		if fetched[i] {
			continue
		}
		// It did not fit while the others were being read.
		if err := fetch(ctx, i); err != nil || !fetched[i] {
			return nil, err
		}
	}
	return w.blocks, nil
}

// decodedMax is roughly how many samples a query decodes each time instead of caching them, in about 0.1 ms.
// decodedPerColumn is the extra allowance for each cache lookup that this saves.
const decodedMax, decodedPerColumn = 1 << 15, 256

// fewRecent returns the samples in the spans of selections, in one block each, if they are in memory and few enough to
// decode for every query. Otherwise it returns nil.
func (s *Reader) fewRecent(ctx context.Context, selections []selection) ([][]*cache.Block[rawdata.Column], error) {
	if !areFewRecent(selections) {
		return nil, nil
	}
	return s.loadSamples(ctx, selections, fewSamples, (*selection).hull)
}

// areFewRecent reports whether fewRecent is likely to return samples.
func areFewRecent(selections []selection) bool {
	return areRecent(selections) &&
		estimateSamples(selections) <= min(fewSamples, decodedMax+decodedPerColumn*columnsMax(selections))
}

// needsMostOfWindows reports whether selections need most samples of their windows, which are cached whole.
func needsMostOfWindows(selections []selection) bool {
	var needed, all float64
	for i := range selections {
		p := &selections[i]
		for _, s := range p.spans {
			needed += p.extent.EstimateRows(s)
		}
		for _, w := range p.windows() {
			all += float64(p.extent.RowsIn(w))
		}
	}
	return 2*needed > all
}

// queriedBefore reports whether an earlier query needed all missing windows, and records that this one does.
func (s *Reader) queriedBefore(missing []selection) bool {
	again := true
	for i := range missing {
		for _, w := range missing[i].windows() {
			again = s.cache.Touched(missing[i].key(w)) && again
		}
	}
	return again
}

// columnsMax bounds the number of columns, one per series and window, of missing.
func columnsMax(missing []selection) (n int64) {
	for i := range missing {
		n += int64(len(missing[i].ids) * len(missing[i].windows()))
	}
	return n
}

// knownTooLarge reports whether every missing window was part of an earlier query with as many columns or fewer that
// was too large for the cache. This saves such queries from counting their samples again.
func (s *Reader) knownTooLarge(missing []selection) bool {
	columns := columnsMax(missing)
	for i := range missing {
		for _, w := range missing[i].windows() {
			if !s.cache.TooLarge(missing[i].key(w), missing[i].since.Removals, columns) {
				return false
			}
		}
	}
	return true
}

func (s *Reader) rememberTooLarge(missing []selection) {
	columns := columnsMax(missing)
	for i := range missing {
		for _, w := range missing[i].windows() {
			s.cache.RememberTooLarge(missing[i].key(w), missing[i].since.Removals, columns)
		}
	}
}

// fetch reads the samples of gap, as many windows at a time as fit into the cache. ok is false if not even one window
// fits.
func (s *Reader) fetch(
	ctx context.Context, w *lookup[rawdata.Column], gap *selection, i int, count int64,
) (ok bool, err error) {
	windows := gap.windows()
	for step := len(windows); len(windows) > 0; {
		step = min(step, len(windows))
		bytes := count * sampleBytes * int64(step) / int64(len(gap.windows()))
		release, ok := s.cache.Reserve(bytes)
		if !ok {
			if step == 1 {
				return false, nil
			}
			step = (step + 1) / 2
			continue
		}
		part := *gap
		part.spans = metric.Intervals{{From: windows[0].Span().From, To: windows[step-1].Span().To}}
		err := func() error {
			defer release()
			blocks, err := s.loadSamples(ctx, []selection{part}, math.MaxInt64, (*selection).windows)
			if err != nil {
				return err
			}
			return w.fill(s, &part, i, windows[:step], blocks[0])
		}()
		if err != nil {
			return false, err
		}
		windows = windows[step:]
	}
	return true, nil
}

// count returns the number of samples in the hours or chunks that overlap selections, by selection and series.
func (s *Reader) count(ctx context.Context, selections []selection) ([][]int64, error) {
	if !areRecent(selections) {
		if c := newCountStatement(selections); c != nil {
			return c.counts, c.run(ctx, s.files)
		}
	}
	counts := perSeries[int64](selections)
	return counts, s.eachChunk(ctx, selections, func(f *foundChunk) error {
		counts[f.selection][f.index] += int64(f.Count)
		return nil
	})
}

func total(counts []int64) (sum int64) {
	for _, n := range counts {
		sum += n
	}
	return sum
}
