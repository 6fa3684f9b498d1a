package raftlog

import (
	"cmp"
	"slices"

	"github.com/raftmetrics/raftmetrics/adapters/raft/multiraft"
)

// markBytes is the distance between two marks of a sizeIndex, and so its precision.
const markBytes = 64 << 10

// sizeIndex is a sparse index of the offsets that the entries of one log would have in a file.
type sizeIndex struct {
	marks []mark // ascending
	end   uint64 // offset after the last entry
}

// mark is the offset at which an entry starts.
type mark struct{ index, offset uint64 }

// Bytes implements multiraft.Log. It counts keys and values before compression, to within markBytes and one entry.
func (s *Store) Bytes(group multiraft.GroupID, lo, hi uint64) uint64 {
	s.mu.RLock()
	defer s.mu.RUnlock()
	sizes := s.mu.sizes[group]
	return sizes.offset(hi) - sizes.offset(lo)
}

// search returns the position of the first mark at or after index.
func (x *sizeIndex) search(index uint64) int {
	i, _ := slices.BinarySearchFunc(x.marks, index, func(m mark, index uint64) int {
		return cmp.Compare(m.index, index)
	})
	return i
}

// offset returns the offset of the first mark at or after index.
func (x *sizeIndex) offset(index uint64) uint64 {
	if i := x.search(index); i < len(x.marks) {
		return x.marks[i].offset
	}
	return x.end
}

// add appends an entry whose value has valueBytes.
func (x *sizeIndex) add(index uint64, valueBytes int) {
	if len(x.marks) == 0 || x.end-x.marks[len(x.marks)-1].offset >= markBytes {
		x.marks = append(x.marks, mark{index: index, offset: x.end})
	}
	x.end += uint64(entryKeyBytes + valueBytes)
}

// apply follows a write that was committed.
func (x *sizeIndex) apply(w *multiraft.LogWrite) {
	if w.Destroy || w.Reset != nil {
		*x = sizeIndex{}
	}
	if len(w.Entries) > 0 {
		first := w.Entries[0].GetIndex()
		x.end = x.offset(first)
		x.marks = x.marks[:x.search(first)]
	}
	for _, e := range w.Entries {
		x.add(e.GetIndex(), entryHeaderBytes+len(e.GetData()))
	}
	if w.Truncate != nil {
		x.marks = slices.Delete(x.marks, 0, x.search(w.Truncate.Index+1))
	}
}
