package read

import (
	"context"
	"errors"
	"sync"
	"unsafe"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
)

// A file stores chunks by day, but many queries need them by series. A scan therefore loads the compressed chunks of
// as many series as fit into a batch, and then decodes one series at a time.

const (
	// batchBytesMin and batchBytesMax bound the size of a batch. DuckDB reads the neighbours of every chunk, so each
	// further batch costs about as much as the first. A single series may need more.
	batchBytesMin, batchBytesMax = 6 << 20, 32 << 20
	// batchChunkBytes is the memory of a chunk in a batch, without its data.
	batchChunkBytes = int(unsafe.Sizeof(linkedChunk{}))
)

// batchBytes returns the size of a batch, such that all concurrent batches together take a quarter of the cache size.
func (s *Reader) batchBytes() int {
	return min(max(int(s.cacheBytesMax)/4/cap(s.batches), batchBytesMin), batchBytesMax)
}

// errBatchFull aborts a load that has too many series.
var errBatchFull = errors.New("the batch is full")

// batch has the chunks of some series.
type batch struct {
	series  []batchSeries
	chunks  []linkedChunk
	data    []byte
	scratch []shardfile.Chunk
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

// loadBatch replaces the content of b with the series of selections, in their order. It returns errBatchFull if they
// take more than bytesMax.
func (s *Reader) loadBatch(ctx context.Context, b *batch, selections []selection, bytesMax int) error {
	firsts, count := make([]int, len(selections)), 0
	for i := range selections {
		firsts[i] = count
		count += len(selections[i].ids)
	}
	b.reset(count)
	return s.eachChunk(ctx, selections, func(f *foundChunk) error {
		series := &b.series[firsts[f.selection]+f.index]
		b.add(series, f)
		series.Add(f.summary())
		if b.bytes() > bytesMax {
			return errBatchFull
		}
		return nil
	})
}

// inBatches calls scan with consecutive parts of the series of a selection, each sized to fill most of a batch. If scan
// returns errBatchFull for several series, of which it must have added none, it gets fewer of them.
func (s *Reader) inBatches(ctx context.Context, all selection, scan func(*workspace, *selection) error) error {
	all.isBatch = true
	ids := all.ids
	size := s.seriesPerBatch(len(ids), int(float64(estimateSamples([]selection{all}))*s.sizes.of(&all)))
	for len(ids) > 0 {
		size = min(size, len(ids))
		bytes := 0
		err := s.inWorkspace(ctx, func(w *workspace) error {
			defer func() { bytes = w.batch.bytes() }()
			return scan(w, new(all.withSeries(ids[:size])))
		})
		switch {
		case errors.Is(err, errBatchFull) && size > 1:
			size = max(1, size/4)
		case err != nil:
			return err
		default:
			ids, size = ids[size:], min(4*size, s.seriesPerBatch(size, bytes))
		}
	}
	return nil
}

// seriesPerBatch returns how many series fill most of a batch, given that count of them take the given bytes.
func (s *Reader) seriesPerBatch(count, bytes int) int {
	return max(1, count*(s.batchBytes()/8*7)/max(1, bytes))
}

// isTooLong reports whether err means that the only series of p exceeds a batch.
func (p *selection) isTooLong(err error) bool { return errors.Is(err, errBatchFull) && len(p.ids) == 1 }

// workspace is the large memory of a scan.
type workspace struct {
	batch       batch
	decoder     decoder
	isOversized bool // a long series has made it grow
}

var workspaces = sync.Pool{New: func() any { return new(workspace) }}

// workspacesMax returns how many workspaces may be in use. Their memory is not charged to any query, so it scales with
// the cache size, and thus with the machine. With enough memory, one query cannot take all of them.
func workspacesMax(cacheBytesMax int64, threads int) int {
	const cacheBytesEach = 16 << 20
	return max(2, min(2*threads, int(cacheBytesMax/cacheBytesEach)))
}

// inWorkspace waits for a free workspace and calls scan, so that waiting scans hold no large buffers.
func (s *Reader) inWorkspace(ctx context.Context, scan func(*workspace) error) error {
	select {
	case s.batches <- struct{}{}:
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	defer func() { <-s.batches }()
	w, _ := workspaces.Get().(*workspace)
	err := scan(w)
	if !w.isOversized {
		workspaces.Put(w)
	}
	return err
}
