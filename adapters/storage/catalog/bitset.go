package catalog

import "math/bits"

// bitset is a set of positions in a metric's series list.
type bitset []uint64

func newSet(size int, full bool) bitset {
	s := make(bitset, (size+63)/64)
	if full {
		for i := range s {
			s[i] = ^uint64(0)
		}
	}
	return s
}

func (s bitset) has(place uint32) bool { return s[place/64]&(1<<(place%64)) != 0 }

func (s bitset) addOne(place uint32) { s[place/64] |= 1 << (place % 64) }

func (s bitset) add(places []uint32) {
	for _, p := range places {
		s[p/64] |= 1 << (p % 64)
	}
}

func (s bitset) remove(places []uint32) {
	for _, p := range places {
		s[p/64] &^= 1 << (p % 64)
	}
}

func (s bitset) intersect(o bitset) {
	for i := range s {
		s[i] &= o[i]
	}
}

// pick returns those of ids at the positions in s that list has.
func (s bitset) pick(list List, ids []SeriesID) []SeriesID {
	n := 0
	for _, word := range s {
		n += bits.OnesCount64(word)
	}
	picked := make([]SeriesID, 0, n)
	for i, word := range s {
		for ; word != 0; word &= word - 1 {
			if place := i*64 + bits.TrailingZeros64(word); place < len(ids) && list.Has(ids[place]) {
				picked = append(picked, ids[place])
			}
		}
	}
	return picked
}
