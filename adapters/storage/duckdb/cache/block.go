package cache

import (
	"slices"
	"unsafe"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
)

// Content is the data of one series in a block: Hours or Chunks.
type Content interface {
	Hours | Chunks
	Bytes() int64
}

// Version identifies the samples in a block: those of generations up to Generation, as of when the file's count of
// changes to earlier samples was Changes.
type Version struct {
	Generation uint64
	Changes    uint64
	Sparse     uint64 // for Hours: identifies the runs without rollups, see shardfile.Extent.SparseIn
}

// Validity says whether a reader can use a block.
type Validity uint8

const (
	// Outdated blocks can no longer be used by any query.
	Outdated Validity = iota
	// Newer blocks can be used only by later queries.
	Newer
	// Valid blocks hold exactly the samples that the reader needs.
	Valid
)

// Block has one metric's stored data in one window of time, mostly a day, for some series or all. It is immutable.
type Block[T Content] struct {
	version Version
	ids     []catalog.SeriesID // ascending
	items   []T                // by index in ids; zero for a series without samples
	all     bool               // series that are not in ids have no samples
	bytes   int64
}

// NewBlock returns a block; ids are ascending. With all, a series not among ids has no samples.
func NewBlock[T Content](version Version, ids []catalog.SeriesID, items []T, all bool) *Block[T] {
	b := &Block[T]{version: version, ids: ids, items: items, all: all}
	b.bytes = int64(unsafe.Sizeof(*b)) + blockBytes + int64(cap(ids))*int64(unsafe.Sizeof(ids[0])) +
		int64(cap(items))*int64(unsafe.Sizeof(items[0]))
	for i := range items {
		b.bytes += items[i].Bytes()
	}
	return b
}

// blockBytes estimates the memory that the cache itself uses per block.
const blockBytes = 256

// Version returns the version of the block.
func (b *Block[T]) Version() Version { return b.version }

// Bytes returns the memory in use.
func (b *Block[T]) Bytes() int64 { return b.bytes }

// Cursor finds series in a block. It is fast for ascending series.
type Cursor[T Content] struct {
	block *Block[T]
	next  int
}

// Cursor returns a cursor at the beginning.
func (b *Block[T]) Cursor() Cursor[T] { return Cursor[T]{block: b} }

// Find returns a series' content, nil if it has no samples. known is false if the block has no data about the series.
func (c *Cursor[T]) Find(id catalog.SeriesID) (item *T, known bool) {
	b := c.block
	i := c.next
	if i >= len(b.ids) || b.ids[i] != id {
		var found bool
		i, found = slices.BinarySearch(b.ids, id)
		if !found {
			return nil, b.all
		}
	}
	c.next = i + 1
	return &b.items[i], true
}

// Covers reports whether the block has data about each of ids, which must be sorted.
func (b *Block[T]) Covers(ids []catalog.SeriesID) bool {
	if b.all {
		return true
	}
	c := b.Cursor()
	for _, id := range ids {
		if _, known := c.Find(id); !known {
			return false
		}
	}
	return true
}

// union returns a block with the series of a and b. Where both have a series they are equal.
func union[T Content](a, b *Block[T]) *Block[T] {
	switch {
	case b.all || len(a.ids) == 0:
		return b
	case a.all:
		return a
	}
	ids := make([]catalog.SeriesID, 0, len(a.ids)+len(b.ids))
	items := make([]T, 0, cap(ids))
	i := 0
	for j, id := range b.ids {
		for ; i < len(a.ids) && a.ids[i] <= id; i++ {
			if a.ids[i] != id {
				ids, items = append(ids, a.ids[i]), append(items, a.items[i])
			}
		}
		ids, items = append(ids, id), append(items, b.items[j])
	}
	ids, items = append(ids, a.ids[i:]...), append(items, a.items[i:]...)
	return NewBlock(b.version, ids, items, false)
}
