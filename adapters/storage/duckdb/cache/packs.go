package cache

import (
	"iter"
	"unsafe"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
)

// Packs has the packs of one series in one window of time, still compressed. It is immutable.
type Packs struct {
	entries []packEntry
	data    []byte
}

// packEntry is a pack without pointers, which the garbage collector would have to follow.
type packEntry struct {
	shardfile.Span
	gen, row    int64
	size, count int32
}

// NewPacks copies packs.
func NewPacks(packs []shardfile.Pack) Packs {
	size := 0
	for i := range packs {
		size += len(packs[i].Data)
	}
	kept := Packs{entries: make([]packEntry, len(packs)), data: make([]byte, 0, size)}
	for i := range packs {
		p := &packs[i]
		kept.entries[i] = packEntry{Span: p.Span, gen: p.Gen, row: p.Row, size: int32(len(p.Data)), count: int32(p.Count)}
		kept.data = append(kept.data, p.Data...)
	}
	return kept
}

// All yields the packs in the order in which they were given.
func (p *Packs) All() iter.Seq[shardfile.Pack] {
	return func(yield func(shardfile.Pack) bool) {
		data := p.data
		for i := range p.entries {
			e := &p.entries[i]
			if !yield(shardfile.Pack{Span: e.Span, Gen: e.gen, Row: e.row, Count: int(e.count), Data: data[:e.size]}) {
				return
			}
			data = data[e.size:]
		}
	}
}

// Bytes returns the memory in use, without the struct.
func (p *Packs) Bytes() int64 {
	return int64(cap(p.data) + cap(p.entries)*int(unsafe.Sizeof(packEntry{})))
}
