package chunk

import (
	"encoding/binary"
	"math"
	"math/bits"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/intmath"
)

// sequence describes integers, each of which is its predecessor + step + factor × its residual. All arithmetic wraps
// around. Regular timestamps and constant values have factor 0 and no residuals. Otherwise the residuals are stored in
// groups:
//
//	form        1 byte: the width of a residual in bits, + hasMask, + hasBase
//	mask        4 bytes: which residuals are stored; the others are 0
//	base        varint that is added to each stored residual
//	residuals   lowest bits first
type sequence struct{ step, factor int64 }

const (
	groupSize = 32

	hasBase = 0x80
	hasMask = 0x40
	// widthMax is the largest width that fits into 8 bytes at any bit offset. widthMax+1 encodes a width of 64.
	widthMax = 56
)

// sequenceOf returns the sequence for numbers, which must not be empty, and the residuals of all but the first. It
// reuses the given buffer.
func sequenceOf(numbers, residuals []int64) (sequence, []int64) {
	residuals = slices.Grow(residuals[:0], len(numbers))[:len(numbers)-1]
	if len(residuals) == 0 {
		return sequence{}, residuals
	}
	// Where most differences are equal, the median of three is likely one of them.
	difference := func(i int) int64 { return numbers[i+1] - numbers[i] }
	a, b, c := difference(0), difference(len(residuals)/2), difference(len(residuals)-1)
	s := sequence{step: max(min(a, b), min(max(a, b), c))}
	factor := uint64(0)
	for i := range residuals {
		rest := numbers[i+1] - numbers[i] - s.step
		residuals[i] = rest
		if factor != 1 && rest != 0 {
			factor = intmath.GCD(uint64(max(rest, -rest)), factor)
		}
	}
	s.factor = int64(factor)
	if factor > 1 {
		for i := range residuals {
			residuals[i] /= s.factor
		}
	}
	return s, residuals
}

// appendGroup appends 1 to groupSize residuals.
func appendGroup(b []byte, residuals []int64) []byte {
	least, most, mask := int64(math.MaxInt64), int64(math.MinInt64), uint32(0)
	for i, rest := range residuals {
		least, most = min(least, rest), max(most, rest)
		mask |= uint32(uint64(rest|-rest)>>63) << (i % groupSize)
	}
	width, form := min(bits.Len64(uint64(most-least)), widthMax+1), len(b)
	b = append(b, byte(width))
	if zeros := len(residuals) - bits.OnesCount32(mask); zeros*width > 2*groupSize { // The mask pays for itself.
		var stored [groupSize]int64
		residuals = slices.DeleteFunc(stored[:copy(stored[:], residuals)], func(rest int64) bool { return rest == 0 })
		b[form] |= hasMask
		b = binary.LittleEndian.AppendUint32(b, mask)
	}
	if least != 0 {
		b[form] |= hasBase
		b = binary.AppendVarint(b, least)
	}
	return appendBits(b, residuals, least, uint(width))
}

// appendBits bit-packs the residuals relative to base.
func appendBits(b []byte, residuals []int64, base int64, width uint) []byte {
	if width > widthMax {
		for _, rest := range residuals {
			b = binary.LittleEndian.AppendUint64(b, uint64(rest-base))
		}
		return b
	}
	at, end := uint(len(b)), len(b)+(len(residuals)*int(width)+7)/8
	b = slices.Grow(b, end+8-len(b))[:end+8]
	word, used := uint64(0), uint(0)
	for _, rest := range residuals {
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
	case s.factor == 0 || digits == asBits || !r.hasFastGroup():
		last = s.read(r, last, scratch)
		setValues(values, scratch, digits)
		return last
	}
	// The common case is a single loop, in which the CPU decodes the next number while it divides the previous one.
	base, width := r.layout(r.Byte())
	if r.Err() != nil {
		return last
	}
	data, mask, at := r.Rest[:len(r.Rest)+r.slack], uint64(1)<<width-1, uint(0)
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

// hasFastGroup reports whether the next group has no mask and is followed by enough bytes to be read 8 at a time.
func (r *reader) hasFastGroup() bool {
	if len(r.Rest) == 0 {
		return false
	}
	width := int(r.Rest[0] &^ hasBase) // more than widthMax with a mask
	return width <= widthMax && len(r.Rest)+r.slack >= 1+binary.MaxVarintLen64+width*groupSize/8+8
}

// advance is read for a group whose numbers are not needed. It overwrites scratch, which has the size of the group.
func (s sequence) advance(r *reader, last int64, scratch []int64) int64 {
	residuals := int64(0)
	if s.factor != 0 {
		r.group(scratch)
		for _, rest := range scratch {
			residuals += rest
		}
	}
	return last + s.step*int64(len(scratch)) + s.factor*residuals
}

// skip moves past the next group of size numbers without decoding it.
func (s sequence) skip(r *reader, size int) {
	if s.factor == 0 {
		return
	}
	form := r.Byte()
	if form&hasMask != 0 {
		size = bits.OnesCount32(binary.LittleEndian.Uint32(r.bytes(4)))
	}
	_, width := r.layout(form)
	r.bytes((size*int(width) + 7) / 8)
}

// group decodes the residuals of a group.
func (r *reader) group(residuals []int64) {
	form := r.Byte()
	if form&hasMask == 0 {
		r.bits(form, residuals)
		return
	}
	mask := binary.LittleEndian.Uint32(r.bytes(4))
	if bits.Len32(mask) > len(residuals) {
		r.fail()
		return
	}
	var stored [groupSize]int64
	r.bits(form, stored[:bits.OnesCount32(mask)])
	clear(residuals)
	for i := 0; mask != 0; i, mask = i+1, mask&(mask-1) {
		residuals[bits.TrailingZeros32(mask)] = stored[i]
	}
}

// layout returns the base and the width of a group's stored residuals.
func (r *reader) layout(form byte) (base int64, width uint) {
	if form&hasBase != 0 {
		base = r.Varint()
	}
	width = uint(form &^ (hasBase | hasMask))
	if width > widthMax {
		width = 64
	}
	return base, width
}

// bits decodes a group's stored residuals.
func (r *reader) bits(form byte, residuals []int64) {
	base, width := r.layout(form)
	data := r.Rest
	if own := r.bytes((len(residuals)*int(width) + 7) / 8); len(r.Rest) < 8 { // Reading takes 8 bytes at a time.
		var padded [8*groupSize + 8]byte
		copy(padded[:], own)
		data = padded[:]
	}
	mask, at := uint64(1)<<width-1, uint(0)
	for i := range residuals {
		residuals[i] = base + int64(binary.LittleEndian.Uint64(data[at/8:at/8+8])>>(at%8)&mask)
		at += width
	}
}
