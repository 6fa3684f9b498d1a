package command

import (
	"encoding/binary"
	"math"
)

// codingRaw is the encoding of values as IEEE 754 numbers.
const codingRaw = 7

// decimalsMax is the greatest number of decimal places in the decimal encodings.
const decimalsMax = 4

// scales are the powers of ten that turn decimals into whole numbers.
var scales = [decimalsMax + 1]float64{1, 10, 100, 1_000, 10_000}

// appendValues appends a run's values and returns their encoding.
//
// Measured values mostly have few decimal places, so they are small whole numbers divided by a power of ten. That
// division rounds to the nearest double, as parsers of decimals do, so decoding returns the same bits. Each value is
// checked for that, which also excludes -0. If one fails, all values of the run are written as IEEE 754 numbers.
// decimals is the number of decimal places of the previous run, where the search starts.
//
//	decimal: the whole number - the previous one, which starts at 0   varint each
//	raw: IEEE 754, little endian    8 bytes each
//
// From format level 2 on, values may be infinite or a NaN. Versions of level 1 reject those.
func appendValues(d []byte, values []float64, decimals *int) ([]byte, byte) {
	start := len(d)
	for digits := digitsOf(values[0], *decimals); digits <= decimalsMax; digits++ {
		var whole bool
		d, whole = appendDecimals(d[:start], values, scales[digits])
		if whole {
			*decimals = digits
			return d, byte(digits)
		}
	}
	d = d[:start]
	for _, v := range values {
		d = binary.LittleEndian.AppendUint64(d, math.Float64bits(v))
	}
	return d, codingRaw
}

// digitsOf guesses the number of decimal places of a run that starts with v: fewer than before if they are enough for
// v, else before.
func digitsOf(v float64, before int) int {
	for digits := range min(before, 2) {
		if _, ok := wholeOf(v, scales[digits]); ok {
			return digits
		}
	}
	return before
}

// wholeOf returns v*scale if that is a whole number from which v can be restored exactly.
func wholeOf(v, scale float64) (int64, bool) {
	x := float64(v * scale) // not fused with the sums below, so that all architectures encode alike
	var n int64
	// The bounds keep the conversion defined; doubles this large have no digits behind the point.
	switch {
	case x >= 0 && x < 1<<52:
		n = int64(x + 0.5)
	case x < 0 && x > -1<<52:
		n = int64(x - 0.5)
	default:
		return 0, false
	}
	return n, math.Float64bits(float64(n)/scale) == math.Float64bits(v)
}

func appendDecimals(d []byte, values []float64, scale float64) ([]byte, bool) {
	last := int64(0)
	for _, v := range values {
		n, ok := wholeOf(v, scale)
		if !ok {
			return d, false
		}
		d = appendVarint(d, n-last)
		last = n
	}
	return d, true
}

// values reads what appendValues wrote into values.
func (r *reader) values(values []float64, coding byte) {
	switch {
	case coding == codingRaw:
		r.raw(values)
	case coding <= decimalsMax:
		r.decimals(values, scales[coding])
	default:
		r.fail()
	}
}

func (r *reader) raw(values []float64) {
	block := r.Take(8 * len(values))
	if r.failed() {
		return
	}
	for i := range values {
		values[i] = math.Float64frombits(binary.LittleEndian.Uint64(block[8*i:]))
	}
}

func (r *reader) decimals(values []float64, scale float64) {
	if r.failed() {
		return
	}
	rest, last := r.Rest, int64(0)
	for i := range values {
		var z uint64
		switch {
		case len(rest) > 0 && rest[0] < 0x80:
			z = uint64(rest[0])
			rest = rest[1:]
		case len(rest) > 1 && rest[1] < 0x80:
			z = uint64(rest[0]&0x7f) | uint64(rest[1])<<7
			rest = rest[2:]
		default:
			v, n := binary.Uvarint(rest)
			if n <= 0 {
				r.fail()
				return
			}
			z, rest = v, rest[n:]
		}
		last += int64(z>>1) ^ -int64(z&1)
		values[i] = float64(last) / scale
	}
	r.Rest = rest
}
