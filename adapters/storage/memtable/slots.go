package memtable

import (
	"math/bits"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
)

const (
	// slotGroupLen is the number of adjacent series that share an entry of the table.
	slotGroupLen = 16
	slotsMin     = 16
)

// slots is a hash table from series to small integers. Series IDs grow without bound while most series are removed, so
// a slice would keep growing. Adjacent series usually appear together and share a group, which makes the table as fast
// as a slice at 5 to 7 bytes per series.
type slots struct {
	// a power of two, at most three quarters taken: the group's number, and its index in groups plus one
	table  []uint64
	groups [][slotGroupLen]uint32
}

// get returns the number of a series, or 0.
func (s *slots) get(id catalog.SeriesID) uint32 {
	if len(s.table) == 0 {
		return 0
	}
	entry := s.table[s.find(uint32(id)/slotGroupLen)]
	if entry == 0 {
		return 0
	}
	return s.groups[uint32(entry)-1][id%slotGroupLen]
}

// of returns the address of the number of a series, which is 0 at first. It is valid until the next call.
func (s *slots) of(id catalog.SeriesID) *uint32 {
	if 4*(len(s.groups)+1) > 3*len(s.table) {
		s.grow()
	}
	group := uint32(id) / slotGroupLen
	entry := &s.table[s.find(group)]
	if *entry == 0 {
		s.groups = append(s.groups, [slotGroupLen]uint32{})
		*entry = uint64(group)<<32 | uint64(len(s.groups))
	}
	return &s.groups[uint32(*entry)-1][id%slotGroupLen]
}

// find returns the index in the table of a group, or of the free entry where it belongs.
func (s *slots) find(group uint32) int {
	const golden = 0x9E3779B1 // spreads adjacent groups
	mask := len(s.table) - 1
	i := int(group * golden >> (32 - bits.Len(uint(mask))))
	for s.table[i] != 0 && uint32(s.table[i]>>32) != group {
		i = (i + 1) & mask
	}
	return i
}

func (s *slots) grow() {
	old := s.table
	s.table = make([]uint64, max(slotsMin, 2*len(old)))
	for _, entry := range old {
		if entry != 0 {
			s.table[s.find(uint32(entry>>32))] = entry
		}
	}
}
