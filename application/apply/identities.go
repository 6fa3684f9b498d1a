package apply

import (
	"cmp"
	"encoding/binary"
	"maps"
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/application/command"
	"github.com/raftmetrics/raftmetrics/domain/shard"
)

const (
	// spansMax is about the number of spans into which IdentityAgeMax is divided.
	spansMax = 16
	// blockNumbers is how many neighbouring numbers of a home shard a block is for.
	blockNumbers = 4096
	// fewMax is how many of them are listed; more take a bit for each of the block.
	fewMax = blockNumbers / 16
)

// identities are the writes of release 301cb36 that a shard has applied under idempotency keys. A home shard counts its
// keys, so that one takes between a bit and some bytes here. They expire by spans of log time.
type identities struct {
	spans []*span // ascending
	count int
}

// span holds the identities that were applied in one interval of log time.
type span struct {
	page          page // when it has ended and is large, else zero
	begun, newest time.Duration
	count         int
	blocks        map[blockID]*block
}

type blockID struct {
	home shard.ID
	at   uint64 // number / blockNumbers
}

// block is a set of numbers below blockNumbers.
type block struct {
	few  []uint16 // ascending, while many is nil
	many *[blockNumbers / 64]uint64
}

func placeOf(i command.Identity) (blockID, uint16) {
	return blockID{home: i.Home, at: i.Number / blockNumbers}, uint16(i.Number % blockNumbers)
}

func (s *identities) has(i command.Identity) bool {
	id, n := placeOf(i)
	for _, x := range s.spans {
		if b := x.blocks[id]; b != nil && b.has(n) {
			return true
		}
	}
	return false
}

// add adds an identity that is not there; a span takes what comes within width. It returns the span that
// ended by that, nil for none.
func (s *identities) add(i command.Identity, now, width time.Duration) (ended *span) {
	n := len(s.spans)
	if n == 0 || now-s.spans[n-1].begun >= width {
		if n > 0 {
			ended = s.spans[n-1]
		}
		s.spans = append(s.spans, &span{begun: now, blocks: map[blockID]*block{}})
		n++
	}
	s.spans[n-1].add(i)
	s.spans[n-1].newest = now
	s.count++
	return ended
}

// expire forgets the spans whose last identity was applied at or before limit, and notes in forgotten the
// greatest number of each home shard.
func (s *identities) expire(limit time.Duration, forgotten map[shard.ID]uint64) {
	for len(s.spans) > 0 && s.spans[0].newest <= limit {
		for id, b := range s.spans[0].blocks {
			forgotten[id.home] = max(forgotten[id.home], id.at*blockNumbers+uint64(b.last()))
		}
		s.count -= s.spans[0].count
		s.spans[0] = nil
		s.spans = s.spans[1:]
	}
}

func (x *span) add(i command.Identity) {
	id, n := placeOf(i)
	b := x.blocks[id]
	if b == nil {
		b = &block{}
		x.blocks[id] = b
	}
	b.add(n)
	x.count++
}

func (b *block) has(n uint16) bool {
	if b.many != nil {
		return b.many[n/64]&(1<<(n%64)) != 0
	}
	_, found := slices.BinarySearch(b.few, n)
	return found
}

func (b *block) add(n uint16) {
	if b.many == nil && len(b.few) < fewMax {
		at, _ := slices.BinarySearch(b.few, n)
		b.few = slices.Insert(b.few, at, n)
		return
	}
	if b.many == nil {
		b.many = new([blockNumbers / 64]uint64)
		for _, m := range b.few {
			b.many[m/64] |= 1 << (m % 64)
		}
		b.few = nil
	}
	b.many[n/64] |= 1 << (n % 64)
}

// each calls use with the numbers in ascending order.
func (b *block) each(use func(uint16)) {
	for _, n := range b.few {
		use(n)
	}
	if b.many == nil {
		return
	}
	for n := range uint16(blockNumbers) {
		if b.has(n) {
			use(n)
		}
	}
}

func (b *block) last() (last uint16) {
	b.each(func(n uint16) { last = n })
	return last
}

// encode appends the identities of the span:
//
//	blocks  uvarint count, each: home, at, uvarint count of numbers; up to fewMax as uvarints, each the
//	        difference from the one before; more as a bit for each number of the block, in words of 8
//	        bytes, little endian
func (x *span) encode(b []byte) []byte {
	b = binary.AppendUvarint(b, uint64(len(x.blocks)))
	ids := slices.SortedFunc(maps.Keys(x.blocks), func(a, b blockID) int {
		return cmp.Or(cmp.Compare(a.home, b.home), cmp.Compare(a.at, b.at))
	})
	for _, id := range ids {
		block := x.blocks[id]
		b = appendUvarints(b, uint64(id.home), id.at)
		if block.many != nil {
			b = binary.AppendUvarint(b, fewMax+1)
			for _, word := range block.many {
				b = binary.LittleEndian.AppendUint64(b, word)
			}
			continue
		}
		b = binary.AppendUvarint(b, uint64(len(block.few)))
		before := uint16(0)
		for _, n := range block.few {
			b = binary.AppendUvarint(b, uint64(n-before))
			before = n
		}
	}
	return b
}

// decode reads what encode wrote.
func (x *span) decode(r *stateReader) {
	x.blocks = map[blockID]*block{}
	for range r.count() {
		id := blockID{home: r.home(), at: r.Uvarint()}
		listed := r.Uvarint()
		if x.blocks[id] != nil || listed == 0 || id.at > 1<<52 {
			r.fail("blocks out of order")
			return
		}
		b := &block{}
		x.blocks[id] = b
		if listed > fewMax {
			b.many = new([blockNumbers / 64]uint64)
			words := make([]byte, blockNumbers/8)
			r.bytes(words)
			for i := range b.many {
				b.many[i] = binary.LittleEndian.Uint64(words[8*i:])
			}
			b.each(func(uint16) { x.count++ })
			continue
		}
		n := uint64(0)
		for i := range listed {
			step := r.Uvarint()
			n += step
			if i > 0 && step == 0 || n >= blockNumbers || step >= blockNumbers {
				r.fail("numbers out of order")
				return
			}
			b.few = append(b.few, uint16(n))
			x.count++
		}
	}
}
