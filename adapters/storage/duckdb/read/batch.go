package read

import (
	"context"
	"errors"
	"sync"
	"unsafe"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/cache"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
)

// A file stores chunks by day, but PromQL needs them by series. A scan therefore loads the still compressed chunks of
// as many series as fit into a batch, and then decodes one series at a time.

const (
	// batchBytesMin and batchBytesMax bound the size of a batch. DuckDB reads the neighbours of every chunk, so each
	// further batch costs about as much as the first. A single series may need more, which is charged to the query.
	batchBytesMin, batchBytesMax = 6 << 20, 32 << 20
	// batchChunkBytes is the memory of a chunk in a batch, without its data.
	batchChunkBytes = int(unsafe.Sizeof(linkedChunk{}))
	// typicalSampleBytes is the size of a typical sample in a batch.
	typicalSampleBytes = 2
)

// batchBytes returns the size of a batch, such that all concurrent batches together take a quarter of the cache size.
func (s *Reader) batchBytes() int {
	return min(max(int(s.cacheBytesMax)/4/cap(s.uncached), batchBytesMin), batchBytesMax)
}

// errBatchFull aborts a load that has too many series.
var errBatchFull = errors.New("the batch is full")

// batch has the chunks of some series of one file.
type batch struct {
	series []batchSeries
	chunks []linkedChunk
	data   []byte
	taken  int // bytes beyond the size of a batch
}

// batchSeries is a list of chunks in the order in which they were read.
type batchSeries struct {
	rawdata.Summary
	first, last int32 // indexes of chunks, if there are samples
}

// linkedChunk is a chunk without pointers, which the garbage collector would have to follow.
type linkedChunk struct {
	metric.Interval
	gen, row   int64
	start, end int // of the data
	count      int32
	next       int32 // of the same series
}

// reset empties the batch and prepares it for the given number of series.
func (b *batch) reset(series int) {
	b.series, b.chunks, b.data = append(b.series[:0], make([]batchSeries, series)...), b.chunks[:0], b.data[:0]
}

func (b *batch) bytes() int { return len(b.data) + len(b.chunks)*batchChunkBytes }

// add appends a chunk to the list of its series. The series' summary must not include the chunk yet.
func (b *batch) add(s *batchSeries, f *foundChunk) {
	index := int32(len(b.chunks))
	if s.Samples == 0 {
		s.first = index
	} else {
		b.chunks[s.last].next = index
	}
	s.last = index
	b.chunks = append(b.chunks, linkedChunk{
		Interval: f.Interval, gen: f.Gen, row: f.Row, count: int32(f.Count),
		start: len(b.data), end: len(b.data) + len(f.Data),
	})
	b.data = append(b.data, f.Data...)
}

// appendChunks appends the chunks of a series, all of which must have been added.
func (b *batch) appendChunks(chunks []shardfile.Chunk, s *batchSeries) []shardfile.Chunk {
	for i, more := s.first, s.Samples > 0; more; i, more = b.chunks[i].next, i != s.last {
		p := &b.chunks[i]
		chunks = append(chunks, shardfile.Chunk{
			Interval: p.Interval, Gen: p.gen, Row: p.row, Count: int(p.count), Data: b.data[p.start:p.end],
		})
	}
	return chunks
}

// skipFunc reports whether the samples of a series in a span are not needed.
type skipFunc func(id catalog.SeriesID, s metric.Interval) bool

// scan adds the series of a selection from its file, or from cached chunks. skip may be nil.
func (c *sampleCollector) scan(ctx context.Context, all selection, skip skipFunc) error {
	if len(all.spans) == 0 {
		return c.addRecent(ctx, &all)
	}
	all.isBatch = true
	caching := false
	if c.cachesChunks {
		w := newLookup[cache.Chunks](c.reader, []selection{all})
		if w.missing == 0 {
			return c.inWorkspace(ctx, func() error { return c.addCachedChunks(ctx, &all, w.blocks[0], skip) })
		}
		missing, _ := w.missingSelections([]selection{all})
		caching = c.isMedium || w.missing < len(w.windows[0]) || c.reader.queriedBefore(missing)
	}
	ids := all.ids
	size := c.seriesPerBatch(len(ids), int(estimateSamples([]selection{all}))*typicalSampleBytes)
	for len(ids) > 0 && !c.to.isDone(c.selector) {
		size = min(size, len(ids))
		bytes := 0
		err := c.inWorkspace(ctx, func() error {
			defer func() { bytes = c.batch.bytes() }()
			return c.scanBatch(ctx, all.withSeries(ids[:size]), skip, caching)
		})
		switch {
		case errors.Is(err, errBatchFull):
			size, caching = max(1, size/4), caching && size > 1
		case err != nil:
			return err
		default:
			ids, size = ids[size:], min(4*size, c.seriesPerBatch(size, bytes))
		}
	}
	return nil
}

// workspace is the large memory of a scan.
type workspace struct {
	batch   batch
	decoder decoder
}

var workspaces = sync.Pool{New: func() any { return new(workspace) }}

// inWorkspace waits for a free workspace and calls scan, so that waiting scans hold no large buffers.
func (c *sampleCollector) inWorkspace(ctx context.Context, scan func() error) error {
	release, err := c.reader.awaitUncached(ctx)
	if err != nil {
		return err
	}
	defer release()
	w, _ := workspaces.Get().(*workspace)
	c.batch, c.decoder, w.decoder = &w.batch, w.decoder, c.decoder
	err = scan()
	c.batch, c.decoder, w.decoder = nil, w.decoder, c.decoder
	if w.batch.taken == 0 && c.longest == freeSamples {
		workspaces.Put(w)
	}
	_ = c.memory.Take(-int64(w.batch.taken)) // returning memory never fails
	return err
}

// seriesPerBatch returns how many series fill most of a batch, given that count of them take the given bytes.
func (c *sampleCollector) seriesPerBatch(count, bytes int) int {
	return max(1, count*(c.reader.batchBytes()/8*7)/max(1, bytes))
}

// scanBatch adds the series of a selection, or none of them if it returns errBatchFull.
func (c *sampleCollector) scanBatch(ctx context.Context, p selection, skip skipFunc, caching bool) error {
	if caching {
		blocks, err := c.cacheChunks(ctx, p)
		if err != nil {
			return err
		}
		return c.addCachedChunks(ctx, &p, blocks, skip)
	}
	if err := c.load(ctx, p, skip); err != nil {
		return err
	}
	for k := 0; k < len(p.ids) && !c.to.isDone(c.selector); k++ {
		s := &c.batch.series[k]
		c.chunks = c.batch.appendChunks(c.chunks[:0], s)
		if err := c.addChunks(ctx, &p, p.ids[k], s.Summary); err != nil {
			return err
		}
	}
	return nil
}

// needs reports whether the query needs samples of a series in a span.
func (c *sampleCollector) needs(id catalog.SeriesID, s metric.Interval, skip skipFunc) bool {
	return c.windows.Overlap(s.From, s.To) && (skip == nil || !skip(id, s))
}

// load replaces the batch with the needed chunks of a selection. For a series that the receiver defers, it keeps only
// some chunks.
func (c *sampleCollector) load(ctx context.Context, p selection, skip skipFunc) error {
	const growth = 1 << 20
	b, most := c.batch, c.reader.batchBytes()
	b.reset(len(p.ids))
	return c.reader.eachChunk(ctx, []selection{p}, func(f *foundChunk) error {
		if !c.needs(p.ids[f.index], f.Interval, skip) {
			return nil
		}
		s := &b.series[f.index]
		if s.Samples == 0 || !c.to.defers(s.Samples) {
			b.add(s, f)
		}
		s.Add(f.summary())
		switch excess := b.bytes() - most; {
		case excess <= 0:
		case len(p.ids) > 1:
			return errBatchFull
		case excess > b.taken:
			if err := c.memory.Take(growth); err != nil {
				return err
			}
			b.taken += growth
		}
		return nil
	})
}
