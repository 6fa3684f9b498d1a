package parquet

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/raftmetrics/raftmetrics/adapters/storage/chunk"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
)

// batchFormat is a part of the name of each batch in the disk cache. Another encoding needs another one.
const batchFormat = "chunks 1"

var sampleBuffers = sync.Pool{New: func() any { return new(chunk.Samples) }}

// batchReader reads batches of one samples file. A decoded one is remembered as a list of chunks, in memory and on
// disk. These have all rows of the batch, also hidden ones, so they are as immutable as the file.
type batchReader struct {
	*reader
	file    object
	release func() // of the file, once it is needed

	// buffer has the rows of the batch from first on, and chunks the rest.
	buffer *chunk.Samples
	first  int
	chunks []byte
}

func (b *batchReader) close() {
	if b.release != nil {
		b.release()
	}
	if b.buffer != nil {
		sampleBuffers.Put(b.buffer)
	}
}

func batchKey(file object, batch rows) memoKey { return memoKey{checksum: file.Checksum, rows: batch} }

// batchName returns the name of a batch in the disk cache.
func batchName(file object, batch rows) string {
	return objectOf("", fmt.Append(nil, batchFormat, " ", file.Checksum, " ", batch.from, batch.to)).Checksum
}

// remembers reports whether the samples of targets can probably be read without their file.
func (r *reader) remembers(file object, targets []target) bool {
	all := true
	_ = eachBatch(targets, samplesOf, func(batch rows) error { // neither function fails
		all = all && (r.memo.get(batchKey(file, batch)) != nil || r.cache.has(batchName(file, batch)))
		return nil
	}, func(*target, int, int) error { return nil })
	return all
}

// load makes a batch the current one.
func (b *batchReader) load(ctx context.Context, batch rows) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	b.first, b.chunks = 0, nil
	if !b.singlePass {
		b.chunks = b.recall(ctx, batch)
	}
	if b.chunks != nil {
		b.resetBuffer()
		return nil
	}
	if b.release == nil { // A query takes no buffer while it waits for the store.
		b.release = b.cache.hold(b.file)
		if err := b.cache.load(ctx, b.file, b.fetch); err != nil {
			return err
		}
	}
	b.resetBuffer()
	if err := b.cache.use(ctx, b.file, b.fetch, func(path string) error {
		return decodeFile(b.file, path, func(f *columnFile) { b.decodeSamples(f, batch, b.buffer) })
	}); err != nil || b.singlePass {
		return err
	}
	if b.keepsResult && !b.memo.missesAgain(batchKey(b.file, batch)) {
		return nil
	}
	chunks := encodeBatch(b.buffer)
	b.memo.putBatch(batchKey(b.file, batch), chunks)
	b.cache.putDerived(ctx, batchName(b.file, batch), chunks)
	return nil
}

func (b *batchReader) resetBuffer() {
	if b.buffer == nil {
		b.buffer, _ = sampleBuffers.Get().(*chunk.Samples)
	}
	b.buffer.Reset()
}

// recall returns the chunks of a batch, or nil.
func (b *batchReader) recall(ctx context.Context, batch rows) []byte {
	key := batchKey(b.file, batch)
	chunks, inMemory := b.memo.get(key).([]byte)
	if inMemory {
		return chunks
	}
	if chunks = b.cache.derived(ctx, batchName(b.file, batch)); chunks != nil {
		b.memo.putBatch(key, chunks)
	}
	return chunks
}

// slice returns rows lo to hi, exclusive, of the batch, which are valid until the next call. The calls for a batch
// ascend, and chunks between their rows are not decoded.
func (b *batchReader) slice(lo, hi int) (chunk.Samples, error) {
	if end := b.first + b.buffer.Len(); end < hi { // Only the last chunk may have rows that are still needed.
		rest := b.buffer.Slice(min(lo, end)-b.first, b.buffer.Len())
		b.first = end - rest.Len()
		b.buffer.Reset()
		b.buffer.Append(rest)
	}
	for b.first+b.buffer.Len() < hi {
		var data []byte
		data, b.chunks = chunk.Cut(b.chunks)
		head, err := chunk.HeadOf(data)
		if err == nil && b.buffer.Len() == 0 && b.first+head.Count <= lo {
			b.first += head.Count
			continue
		}
		if err := b.buffer.AppendChunk(data, rawdata.Windows{}); err != nil {
			return chunk.Samples{}, b.file.failure(
				faultOfDisk(err),
				codeCache,
				"cannot be read from this node's cache",
				err,
			)
		}
	}
	return b.buffer.Slice(lo-b.first, hi-b.first), nil
}

// encodeBatch returns samples as a list of chunks. A chunk ends where the time goes back for the next series.
func encodeBatch(s *chunk.Samples) (list []byte) {
	var encoder chunk.Encoder
	for from, to := 0, 1; from < s.Len(); to++ {
		if to < s.Len() && s.Times[to] >= s.Times[to-1] {
			continue
		}
		for _, data := range encoder.Chunks(s.Times[from:to], s.Values[from:to]) {
			list = chunk.AppendTo(list, data)
		}
		from = to
	}
	return slices.Clone(list) // without spare capacity
}
