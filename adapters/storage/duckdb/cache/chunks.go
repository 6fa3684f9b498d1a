package cache

import (
	"iter"
	"unsafe"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// Chunks has the chunks of one series in one window of time, still compressed. It is immutable.
type Chunks struct {
	entries []chunkEntry
	data    []byte
}

// chunkEntry is a chunk without pointers, which the garbage collector would have to follow.
type chunkEntry struct {
	metric.Interval
	gen, row    int64
	size, count int32
}

// NewChunks copies chunks.
func NewChunks(chunks []shardfile.Chunk) Chunks {
	size := 0
	for i := range chunks {
		size += len(chunks[i].Data)
	}
	kept := Chunks{entries: make([]chunkEntry, len(chunks)), data: make([]byte, 0, size)}
	for i := range chunks {
		p := &chunks[i]
		kept.entries[i] = chunkEntry{
			Interval: p.Interval, gen: p.Gen, row: p.Row, size: int32(len(p.Data)), count: int32(p.Count),
		}
		kept.data = append(kept.data, p.Data...)
	}
	return kept
}

// All yields the chunks in the order in which they were given.
func (p Chunks) All() iter.Seq[shardfile.Chunk] {
	return func(yield func(shardfile.Chunk) bool) {
		data := p.data
		for i := range p.entries {
			e := &p.entries[i]
			one := shardfile.Chunk{
				Interval: e.Interval, Gen: e.gen, Row: e.row, Count: int(e.count), Data: data[:e.size],
			}
			if !yield(one) {
				return
			}
			data = data[e.size:]
		}
	}
}

// Bytes returns the memory in use, without the struct.
func (p Chunks) Bytes() int64 {
	return int64(cap(p.data) + cap(p.entries)*int(unsafe.Sizeof(chunkEntry{})))
}
