package memtable

import (
	"math/bits"

	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
)

const (
	// A bit of a slotSieve stands for 2^sieveShift microseconds, so a slot sets one or two.
	sieveShift = 10
	// sieveWordsPerSlot lets about one in a hundred other timestamps pass.
	sieveWordsPerSlot = 2
)

// slotSieve is a hash bitmap of the times in some slots. It rejects a sample in a tenth of the time of a binary search,
// which matters because every sample of an unordered column has to be tested.
type slotSieve struct {
	words []uint64
	shift int // of a hash, to the number of its bit
}

// set makes the sieve pass the times in slots, of which there must be at least one.
func (s *slotSieve) set(slots rawdata.SlotTimes) {
	size := bits.Len(uint(sieveWordsPerSlot*len(slots) - 1))
	s.words = append(s.words[:0], make([]uint64, 1<<size)...)
	s.shift = 64 - size - 6
	for _, from := range slots {
		for _, at := range [...]int64{from, from + int64(metric.Millisecond) - 1} {
			bit := s.bitOf(at)
			s.words[bit/64] |= 1 << (bit % 64)
		}
	}
}

// mayHave reports false only for a time that is in no slot.
func (s *slotSieve) mayHave(at int64) bool {
	bit := s.bitOf(at)
	return s.words[bit/64]&(1<<(bit%64)) != 0
}

func (s *slotSieve) bitOf(at int64) uint64 {
	const goldenRatio = 0x9E3779B97F4A7C15
	return uint64(at>>sieveShift) * goldenRatio >> (s.shift & 63)
}
