package read

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/cache"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/shard"
)

const (
	// fewColumns and fewSamples bound what one statement of cacheFew reads: columns, one per series and window, and
	// samples.
	fewColumns = 256
	fewSamples = 1 << 17
)

// cacheFew sets the cached chunks of selections, which admitFirst applies to. It reads those that the cache lacks if
// they are few, with one statement for several metrics and shards, since its overhead exceeds the cost of the rows.
func (s *Reader) cacheFew(ctx context.Context, selections []selection) error {
	w := newLookup[cache.Chunks](s, selections)
	missing, of := w.missingSelections(selections)
	next := fewRead{}
	for len(missing) > 0 {
		n := 1
		for n < len(missing) && missing[n].query.Metric() == missing[0].query.Metric() {
			n++
		}
		columns, samples := columnsMax(missing[:n]), estimateSamples(missing[:n])
		if columns <= fewColumns && samples <= fewSamples {
			if next.columns+columns > fewColumns || next.samples+samples > fewSamples {
				if err := s.readFew(ctx, w, next); err != nil {
					return err
				}
				next = fewRead{}
			}
			next.gaps, next.of = append(next.gaps, missing[:n]...), append(next.of, of[:n]...)
			next.columns, next.samples = next.columns+columns, next.samples+samples
		}
		missing, of = missing[n:], of[n:]
	}
	if err := s.readFew(ctx, w, next); err != nil {
		return err
	}
	for i, blocks := range w.blocks {
		if !slices.Contains(blocks, nil) {
			selections[i].cached = blocks
		}
	}
	return nil
}

// fewRead describes what one statement reads.
type fewRead struct {
	gaps             []selection
	of               []int // their indexes in the query's selections
	columns, samples int64
}

// fewBatches are kept apart from the workspaces, so that small queries never wait for large ones.
var fewBatches = sync.Pool{New: func() any { return new(batch) }}

// readFew fills gaps of w. They remain if they are far larger than estimated.
func (s *Reader) readFew(ctx context.Context, w *lookup[cache.Chunks], what fewRead) error {
	if len(what.gaps) == 0 {
		return nil
	}
	bytesMax := s.firstBytesMax()
	release, ok := s.cache.Reserve(bytesMax)
	if !ok {
		return nil
	}
	defer release()
	files := gather(what.gaps)
	joined := make([]selection, len(files))
	for i := range files {
		joined[i] = files[i].selection
	}
	b, _ := fewBatches.Get().(*batch)
	defer fewBatches.Put(b)
	if err := s.loadBatch(ctx, b, joined, int(bytesMax)); errors.Is(err, errBatchFull) {
		return nil
	} else if err != nil {
		return err
	}
	first := 0 // the batch's index of the file's first series
	for i := range files {
		for _, n := range files[i].of {
			gap := &what.gaps[n]
			blocks := b.blocks(gap, func(k int) int {
				at, _ := slices.BinarySearch(files[i].ids, gap.ids[k])
				return first + at
			})
			if err := w.fill(s, gap, what.of[n], gap.windows(), blocks); err != nil {
				return err
			}
		}
		first += len(files[i].ids)
	}
	return nil
}

// fileRead is what a statement reads from one file in one time range, on behalf of several selections.
type fileRead struct {
	selection
	of []int // indexes of the selections
}

// gather joins selections of the same files and times, each of which has one span, ascending by shard.
func gather(selections []selection) (files []fileRead) {
	type part struct {
		of      shard.ID
		span    metric.Interval
		durable uint64
	}
	known := map[part]int{}
	for i := range selections {
		p := &selections[i]
		key := part{of: p.shard.ID(), span: p.spans[0], durable: p.durable}
		at, joins := known[key]
		isMasked := p.extent.Masks(p.metric)
		if !joins || isMasked || len(files[at].metrics.ids) == fewMax || files[at].isRecent(key.span) {
			// Chunks in memory are found by metric, and so are masks.
			if !isMasked {
				known[key] = len(files)
			}
			at, files = len(files), append(files, fileRead{selection: *p})
			files[at].ids, files[at].metrics.all = nil, true
		}
		file, id := &files[at], p.metric
		file.metrics.all = file.metrics.all && p.all()
		if !slices.Contains(file.metrics.ids, id) {
			file.metrics.ids = append(file.metrics.ids, id)
		}
		file.ids, file.of = append(file.ids, p.ids...), append(file.of, i)
	}
	slices.SortStableFunc(files, func(a, b fileRead) int { return cmp.Compare(a.shard.ID(), b.shard.ID()) })
	for i := range files {
		slices.Sort(files[i].ids)
		files[i].ids = slices.Compact(files[i].ids)
		slices.Sort(files[i].metrics.ids)
	}
	return files
}
