package chunk

import (
	"encoding/binary"
	"math"
	"math/bits"
	"slices"
)

// sequence describes whole numbers each of which is the one before + step + factor × its rest. All arithmetic wraps around.
// Regular times and constant values have the factor 0, and no rests. The others are stored in groups:
//
//	form    1 byte: the width of a rest in bits, + hasMask, + hasBase
//	mask    4 bytes: which rests are stored; the others are 0
//	base    varint that is added to each stored rest
//	rests   lowest bits first
type sequence struct{ step, factor int64 }

const (
	groupSize = 32

	hasBase = 0x80
	hasMask = 0x40
	// widthMax is the greatest width that 8 bytes have at any offset. The next one stands for 64.
	widthMax = 56
)

// sequenceOf returns the sequence of numbers, at least one, and the rests of all but the first, in the memory of rests.
func sequenceOf(numbers, rests []int64) (sequence, []int64) {
	rests = slices.Grow(rests[:0], len(numbers))[:len(numbers)-1]
	if len(rests) == 0 {
		return sequence{}, rests
	}
	// Where most differences are equal, the median of three is likely one of them.
	difference := func(i int) int64 { return numbers[i+1] - numbers[i] }
	a, b, c := difference(0), difference(len(rests)/2), difference(len(rests)-1)
	s := sequence{step: max(min(a, b), min(max(a, b), c))}
	factor := uint64(0)
	for i := range rests {
		rest := numbers[i+1] - numbers[i] - s.step
		if rests[i] = rest; factor != 1 && rest != 0 {
			factor = divisor(uint64(max(rest, -rest)), factor)
		}
	}
	if s.factor = int64(factor); factor > 1 {
		for i := range rests {
			rests[i] /= s.factor
		}
	}
	return s, rests
}

// divisor returns the greatest common divisor (Euclid).
func divisor(a, b uint64) uint64 {
	for b != 0 {
		a, b = b, a%b
	}
	return a
}

// appendGroup appends 1 to groupSize rests.
func appendGroup(b []byte, rests []int64) []byte {
	least, most, mask := int64(math.MaxInt64), int64(math.MinInt64), uint32(0)
	for i, rest := range rests {
		least, most = min(least, rest), max(most, rest)
		mask |= uint32(uint64(rest|-rest)>>63) << (i % groupSize)
	}
	width, form := min(bits.Len64(uint64(most-least)), widthMax+1), len(b)
	b = append(b, byte(width))
	if zeros := len(rests) - bits.OnesCount32(mask); zeros*width > 2*groupSize { // A mask saves at least what it takes.
		var stored [groupSize]int64
		rests = slices.DeleteFunc(stored[:copy(stored[:], rests)], func(rest int64) bool { return rest == 0 })
		b[form] |= hasMask
		b = binary.LittleEndian.AppendUint32(b, mask)
	}
	if least != 0 {
		b[form] |= hasBase
		b = binary.AppendVarint(b, least)
	}
	return appendBits(b, rests, least, uint(width))
}

// appendBits appends the distances of rests from base.
func appendBits(b []byte, rests []int64, base int64, width uint) []byte {
	if width > widthMax {
		for _, rest := range rests {
			b = binary.LittleEndian.AppendUint64(b, uint64(rest-base))
		}
		return b
	}
	at, end := uint(len(b)), len(b)+(len(rests)*int(width)+7)/8
	b = slices.Grow(b, end+8-len(b))[:end+8]
	word, used := uint64(0), uint(0)
	for _, rest := range rests {
		word |= uint64(rest-base) << (used & 7)
		used = used&7 + width
		binary.LittleEndian.PutUint64(b[at:], word)
		at += used / 8
		word >>= used & 56
	}
	return b[:end]
}

// read sets the numbers of the next group, which follow last, and returns the last of them.
func (s sequence) read(r *reader, last int64, numbers []int64) int64 {
	if s.factor == 0 {
		for i := range numbers {
			last += s.step
			numbers[i] = last
		}
		return last
	}
	r.group(numbers)
	for i, rest := range numbers {
		last += s.step + s.factor*rest
		numbers[i] = last
	}
	return last
}

// readValues is read for the numbers of values. It overwrites scratch, which has the size of the group.
func (s sequence) readValues(r *reader, last int64, digits uint8, values []float64, scratch []int64) int64 {
	switch {
	case s.factor == 0 && s.step == 0:
		scratch[0] = last
		setValues(values, scratch[:1], digits)
		for i := range values {
			values[i] = values[0]
		}
		return last
	case s.factor == 0 || digits == asBits || !r.atUsualGroup():
		last = s.read(r, last, scratch)
		setValues(values, scratch, digits)
		return last
	}
	// The usual group takes one loop, in which the processor unpacks the next number while it divides the last.
	base, width := r.layout(r.byte())
	data, mask, at := r.rest, uint64(1)<<width-1, uint(0)
	step, scale := s.step+s.factor*base, tens[digits]
	for i := range values {
		last += step + s.factor*int64(binary.LittleEndian.Uint64(data[at/8:at/8+8])>>(at%8)&mask)
		v := float64(last)
		if digits > 0 {
			v /= scale
		}
		values[i] = v
		at += width
	}
	r.bytes(int(at+7) / 8)
	return last
}

// atUsualGroup reports whether the next group has no mask, and enough bytes behind it to be read 8 at a time.
func (r *reader) atUsualGroup() bool {
	if len(r.rest) == 0 {
		return false
	}
	width := int(r.rest[0] &^ hasBase) // more than widthMax with a mask
	return width <= widthMax && len(r.rest) >= 1+binary.MaxVarintLen64+width*groupSize/8+8
}

// advance is read for a group whose numbers are not needed. It overwrites scratch, which has the size of the group.
func (s sequence) advance(r *reader, last int64, scratch []int64) int64 {
	rests := int64(0)
	if s.factor != 0 {
		r.group(scratch)
		for _, rest := range scratch {
			rests += rest
		}
	}
	return last + s.step*int64(len(scratch)) + s.factor*rests
}

// skip moves past the next group, of so many numbers, without decoding it.
func (s sequence) skip(r *reader, size int) {
	if s.factor == 0 {
		return
	}
	form := r.byte()
	if form&hasMask != 0 {
		size = bits.OnesCount32(binary.LittleEndian.Uint32(r.bytes(4)))
	}
	_, width := r.layout(form)
	r.bytes((size*int(width) + 7) / 8)
}

// group sets the rests of a group.
func (r *reader) group(rests []int64) {
	form := r.byte()
	if form&hasMask == 0 {
		r.bits(form, rests)
		return
	}
	mask := binary.LittleEndian.Uint32(r.bytes(4))
	if bits.Len32(mask) > len(rests) {
		r.fail()
		return
	}
	var stored [groupSize]int64
	r.bits(form, stored[:bits.OnesCount32(mask)])
	clear(rests)
	for i := 0; mask != 0; i, mask = i+1, mask&(mask-1) {
		rests[bits.TrailingZeros32(mask)] = stored[i]
	}
}

// layout returns the base and the width of the rests that a group stores.
func (r *reader) layout(form byte) (base int64, width uint) {
	if form&hasBase != 0 {
		base = r.varint()
	}
	width = uint(form &^ (hasBase | hasMask))
	if width > widthMax {
		width = 64
	}
	return base, width
}

// bits sets the rests that a group stores.
func (r *reader) bits(form byte, rests []int64) {
	base, width := r.layout(form)
	data := r.rest
	if own := r.bytes((len(rests)*int(width) + 7) / 8); len(r.rest) < 8 { // Reading takes 8 bytes at a time.
		var padded [8*groupSize + 8]byte
		copy(padded[:], own)
		data = padded[:]
	}
	mask, at := uint64(1)<<width-1, uint(0)
	for i := range rests {
		rests[i] = base + int64(binary.LittleEndian.Uint64(data[at/8:at/8+8])>>(at%8)&mask)
		at += width
	}
}
