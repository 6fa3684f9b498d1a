package catalog

import (
	"math/bits"
	"slices"
)

// pageLen is the number of items per page. With items of one cache line a page takes 32 KiB, the smallest size that
// Go's allocator does not round up for items with pointers.
const pageLen = 512

// StableList is an append-only list of numbered items. Growing it moves no items and wastes less than one page. A copy
// of the list is a snapshot that may be read while the original grows; only changes to an item itself are visible in
// both. Removing items (see without) frees their memory, but their numbers are not reused. The zero StableList is
// empty.
type StableList[T any] struct {
	pages []page[T]
	len   int
}

// page holds the items of pageLen consecutive numbers.
type page[T any] struct {
	dense  *[pageLen]T    // nil if the page is compacted
	sparse *sparsePage[T] // nil if no item was removed, or all were
}

func (p *page[T]) isEmpty() bool { return p.dense == nil && p.sparse == nil }

// sparsePage records which items of a page remain. It is immutable, except while a list is being restored.
type sparsePage[T any] struct {
	left   [pageLen / 64]uint64 // a bit for each item
	before [pageLen / 64]uint16 // remaining items before each word of left, if compacted
	items  []T                  // the remaining items, if compacted
}

func (s *sparsePage[T]) has(i uint32) bool { return s.left[i/64]&(1<<(i%64)) != 0 }

// rank returns the index of an item in a compacted page.
func (s *sparsePage[T]) rank(i uint32) int {
	return int(s.before[i/64]) + bits.OnesCount64(s.left[i/64]&(1<<(i%64)-1))
}

// Len returns the next item's number. That is the number of items if none was removed.
func (l *StableList[T]) Len() int { return l.len }

// Has reports whether there is an item i.
func (l *StableList[T]) Has(i uint32) bool {
	if int64(i) >= int64(l.len) {
		return false
	}
	p := &l.pages[i/pageLen]
	if p.sparse == nil {
		return p.dense != nil
	}
	return p.sparse.has(i % pageLen)
}

// At returns the address of item i, which must exist. It does not change until items are removed.
func (l *StableList[T]) At(i uint32) *T {
	p := &l.pages[i/pageLen]
	if p.dense != nil {
		return &p.dense[i%pageLen]
	}
	return &p.sparse.items[p.sparse.rank(i%pageLen)]
}

// Add appends an item.
func (l *StableList[T]) Add(item T) {
	if l.len%pageLen == 0 {
		l.pages = append(l.pages, page[T]{dense: new([pageLen]T)})
	}
	l.pages[l.len/pageLen].dense[l.len%pageLen] = item
	l.len++
}

// addSlice appends up to pageLen items to a single page, so that slice can return them, and returns the index of the
// first. A page with too little space left is padded with zero items.
func (l *StableList[T]) addSlice(items []T) (first uint32) {
	if used := l.len % pageLen; used+len(items) > pageLen {
		l.len += pageLen - used
	}
	first = uint32(l.len)
	for _, item := range items {
		l.Add(item)
	}
	return first
}

// slice returns count items from first on, which one addSlice or Add has added. Callers must not change them.
func (l *StableList[T]) slice(first uint32, count int) []T {
	i := int(first % pageLen)
	p := &l.pages[first/pageLen]
	if p.dense != nil {
		return p.dense[i : i+count : i+count]
	}
	i = p.sparse.rank(uint32(i))
	return p.sparse.items[i : i+count : i+count]
}

// All calls use with the address of every item, in order.
func (l *StableList[T]) All(use func(*T)) {
	l.Each(func(_ uint32, item *T) { use(item) })
}

// Each calls use with the number and address of every item, in order.
func (l *StableList[T]) Each(use func(i uint32, item *T)) { l.eachFrom(0, use) }

// eachFrom is Each for the items from a number on.
func (l *StableList[T]) eachFrom(from uint32, use func(i uint32, item *T)) {
	for n := int(from / pageLen); n < len(l.pages); n++ {
		p, first := &l.pages[n], n*pageLen
		if p.isEmpty() {
			continue
		}
		for i := range uint32(min(pageLen, l.len-first)) {
			if uint32(first)+i >= from && (p.sparse == nil || p.sparse.has(i)) {
				use(uint32(first)+i, l.At(uint32(first)+i))
			}
		}
	}
}

// without returns the list without the items that keep rejects. Other numbers and copies of the list do not change.
// moved is called for each item that got another address; it may change the item.
func (l *StableList[T]) without(keep func(i uint32, item *T) bool, moved func(*T)) StableList[T] {
	kept := StableList[T]{pages: make([]page[T], len(l.pages)), len: l.len}
	for n := range l.pages {
		first := uint32(n * pageLen)
		p := l.pages[n]
		if p.isEmpty() {
			continue
		}
		next, removed := &sparsePage[T]{}, false
		for i := range uint32(pageLen) {
			switch {
			case int(first+i) >= l.len:
				next.left[i/64] |= 1 << (i % 64) // Reserved for future items.
			case p.sparse != nil && !p.sparse.has(i):
			case keep(first+i, l.At(first+i)):
				next.left[i/64] |= 1 << (i % 64)
			default:
				removed = true
			}
		}
		switch last := int(first)+pageLen > l.len; {
		case removed && last:
			p.sparse = next
		case removed || p.sparse != nil && p.dense != nil && !last:
			p = next.compact(&p)
			for i := 0; !p.isEmpty() && i < len(p.sparse.items); i++ {
				moved(&p.sparse.items[i])
			}
		}
		kept.pages[n] = p
	}
	return kept
}

// with returns the list with items under numbers that were removed, ascending. It copies their pages, so that copies of
// the list do not change.
func (l *StableList[T]) with(numbers []uint32, item func(i int) T) StableList[T] {
	grown := StableList[T]{pages: slices.Clone(l.pages), len: l.len}
	var dense *[pageLen]T
	for i := 0; i < len(numbers); {
		n := numbers[i] / pageLen
		if dense == nil {
			dense = new([pageLen]T)
		}
		p := page[T]{dense: dense, sparse: &sparsePage[T]{}}
		for k := range uint32(pageLen) {
			number := n*pageLen + k
			switch {
			case i < len(numbers) && numbers[i] == number:
				dense[k] = item(i)
				i++
			case l.Has(number):
				dense[k] = *l.At(number)
			case int64(number) < int64(l.len):
				continue
			}
			p.sparse.left[k/64] |= 1 << (k % 64) // Future items are reserved too.
		}
		if int(n+1)*pageLen <= l.len {
			p = p.sparse.compact(&p)
		}
		grown.pages[n] = p // A page that stays dense is the last one, so dense is not used again.
	}
	return grown
}

// compact returns a page with only the remaining items of from.
func (s *sparsePage[T]) compact(from *page[T]) page[T] {
	count := 0
	for w, word := range s.left {
		s.before[w] = uint16(count)
		count += bits.OnesCount64(word)
	}
	if count == 0 {
		return page[T]{}
	}
	s.items = make([]T, 0, count)
	for i := range uint32(pageLen) {
		switch {
		case !s.has(i):
		case from.dense != nil:
			s.items = append(s.items, from.dense[i])
		default:
			s.items = append(s.items, from.sparse.items[from.sparse.rank(i)])
		}
	}
	return page[T]{sparse: s}
}

// skip makes next the next item's number, as if the items before it had been removed. The list must have no copies in
// use.
func (l *StableList[T]) skip(next int) {
	for l.len < next {
		if l.len%pageLen == 0 {
			if next-l.len >= pageLen {
				l.pages = append(l.pages, page[T]{})
				l.len += pageLen
				continue
			}
			l.pages = append(l.pages, page[T]{dense: new([pageLen]T)})
		}
		p, i := &l.pages[l.len/pageLen], l.len%pageLen
		if p.sparse == nil {
			p.sparse = &sparsePage[T]{}
			for w := range p.sparse.left {
				p.sparse.left[w] = ^uint64(0)
			}
		}
		p.sparse.left[i/64] &^= 1 << (i % 64)
		l.len++
		if l.len%pageLen == 0 {
			*p = p.sparse.compact(p)
		}
	}
}
