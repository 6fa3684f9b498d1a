package catalog

import "math/bits"

// pieceLen is how many items one piece of memory holds. With an item of a cache line a piece has 32 KiB, the
// smallest size that Go's allocator does not round up for items with pointers.
const pieceLen = 512

// StableList is a list of numbered items that only grows. Growing copies no items and wastes less than one piece of
// memory. A copy of the list stays as it was and may be read while the original grows; only changes to an item itself
// show in both. Removing items (see without) releases their memory, but not their numbers. The zero StableList is empty.
type StableList[T any] struct {
	pieces []piece[T]
	len    int
}

// piece holds the items of pieceLen numbers.
type piece[T any] struct {
	all  *[pieceLen]T // nil if the piece is packed
	some *some[T]     // nil if no item was removed
}

// some says which items of a piece are left. It is immutable, except while a list is restored.
type some[T any] struct {
	left   [pieceLen / 64]uint64 // a bit for each item
	before [pieceLen / 64]uint16 // number of items left before each word of left, if the piece is packed
	items  []T                   // those left, if the piece is packed
}

func (s *some[T]) has(i uint32) bool { return s.left[i/64]&(1<<(i%64)) != 0 }

// place returns the index of an item in a packed piece.
func (s *some[T]) place(i uint32) int {
	return int(s.before[i/64]) + bits.OnesCount64(s.left[i/64]&(1<<(i%64)-1))
}

// Len returns the next item's number. That is the number of items if none was removed.
func (l *StableList[T]) Len() int { return l.len }

// Has reports whether there is an item i.
func (l *StableList[T]) Has(i uint32) bool {
	if int64(i) >= int64(l.len) {
		return false
	}
	s := l.pieces[i/pieceLen].some
	return s == nil || s.has(i%pieceLen)
}

// At returns the address of item i, which must exist. It does not change until items are removed.
func (l *StableList[T]) At(i uint32) *T {
	p := &l.pieces[i/pieceLen]
	if p.all != nil {
		return &p.all[i%pieceLen]
	}
	return &p.some.items[p.some.place(i%pieceLen)]
}

// Add appends an item.
func (l *StableList[T]) Add(item T) {
	if l.len%pieceLen == 0 {
		l.pieces = append(l.pieces, piece[T]{all: new([pieceLen]T)})
	}
	l.pieces[l.len/pieceLen].all[l.len%pieceLen] = item
	l.len++
}

// addSlice appends up to pieceLen items to one piece, so that slice returns them, and returns the index of the
// first. Zero items pad a piece that has too little room left.
func (l *StableList[T]) addSlice(items []T) (first uint32) {
	if used := l.len % pieceLen; used+len(items) > pieceLen {
		l.len += pieceLen - used
	}
	first = uint32(l.len)
	for _, item := range items {
		l.Add(item)
	}
	return first
}

// slice returns count items from first on, which one addSlice or Add has added. Callers must not change them.
func (l *StableList[T]) slice(first uint32, count int) []T {
	i := int(first % pieceLen)
	p := &l.pieces[first/pieceLen]
	if p.all != nil {
		return p.all[i : i+count : i+count]
	}
	i = p.some.place(uint32(i))
	return p.some.items[i : i+count : i+count]
}

// All calls use with the address of every item, in order.
func (l *StableList[T]) All(use func(*T)) {
	l.Each(func(_ uint32, item *T) { use(item) })
}

// Each calls use with the number and address of every item, in order.
func (l *StableList[T]) Each(use func(i uint32, item *T)) {
	for n := range l.pieces {
		p, first := &l.pieces[n], n*pieceLen
		for i := range uint32(min(pieceLen, l.len-first)) {
			if p.some == nil || p.some.has(i) {
				use(uint32(first)+i, l.At(uint32(first)+i))
			}
		}
	}
}

// without returns the list without the items that keep rejects. Other numbers and copies of the list do not change.
// moved is called for each item that got another address; it may change the item.
func (l *StableList[T]) without(keep func(i uint32, item *T) bool, moved func(*T)) StableList[T] {
	kept := StableList[T]{pieces: make([]piece[T], len(l.pieces)), len: l.len}
	for n := range l.pieces {
		first := uint32(n * pieceLen)
		p := l.pieces[n]
		next, removed := &some[T]{}, false
		for i := range uint32(pieceLen) {
			switch {
			case int(first+i) >= l.len:
				next.left[i/64] |= 1 << (i % 64) // For items to come.
			case p.some != nil && !p.some.has(i):
			case keep(first+i, l.At(first+i)):
				next.left[i/64] |= 1 << (i % 64)
			default:
				removed = true
			}
		}
		switch last := int(first)+pieceLen > l.len; {
		case removed && last:
			p.some = next
		case removed || p.some != nil && p.all != nil && !last:
			p = next.pack(&p)
			for i := range p.some.items {
				moved(&p.some.items[i])
			}
		}
		kept.pieces[n] = p
	}
	return kept
}

// pack returns a piece with only the items of from that are left.
func (s *some[T]) pack(from *piece[T]) piece[T] {
	count := 0
	for w, word := range s.left {
		s.before[w] = uint16(count)
		count += bits.OnesCount64(word)
	}
	s.items = make([]T, 0, count)
	for i := range uint32(pieceLen) {
		switch {
		case !s.has(i):
		case from.all != nil:
			s.items = append(s.items, from.all[i])
		default:
			s.items = append(s.items, from.some.items[from.some.place(i)])
		}
	}
	return piece[T]{some: s}
}

// skip makes next the next item's number, as if the items before it had been removed. The list must have no copies in
// use.
func (l *StableList[T]) skip(next int) {
	for l.len < next {
		if l.len%pieceLen == 0 {
			if next-l.len >= pieceLen {
				l.pieces = append(l.pieces, piece[T]{some: &some[T]{}})
				l.len += pieceLen
				continue
			}
			l.pieces = append(l.pieces, piece[T]{all: new([pieceLen]T)})
		}
		p, i := &l.pieces[l.len/pieceLen], l.len%pieceLen
		if p.some == nil {
			p.some = &some[T]{}
			for w := range p.some.left {
				p.some.left[w] = ^uint64(0)
			}
		}
		p.some.left[i/64] &^= 1 << (i % 64)
		if l.len++; l.len%pieceLen == 0 {
			*p = p.some.pack(p)
		}
	}
}
