package chunk

import (
	"encoding/binary"
	"math"
	"slices"
)

const (
	// digitsMax bounds the decimal places. asBits replaces the digit count when the numbers are raw float bits.
	digitsMax = 15
	asBits    = math.MaxUint8
	// numberMax bounds a number, so that it is exact as a float64.
	numberMax = 1 << 53
	// probes is roughly how many values are examined to choose the digit count.
	probes = 16
	// digitBits is the approximate cost per value of one more digit; exceptionBits is the cost of an exception.
	digitBits, exceptionBits = 3, 72
)

var tens = [digitsMax + 1]float64{1, 1e1, 1e2, 1e3, 1e4, 1e5, 1e6, 1e7, 1e8, 1e9, 1e10, 1e11, 1e12, 1e13, 1e14, 1e15}

// numbers holds values scaled to integers. Nearly all values are decimals with few digits. The others, such as stale
// markers, are stored as exceptions and repeat the previous number.
type numbers struct {
	digits     uint8
	all        []int64
	exceptions []int // indexes, ascending
	written    int   // of exceptions
}

// set replaces the numbers by those of values.
func (n *numbers) set(values []float64) {
	n.convert(values, digitsOf(values, len(values)/probes|1))
	if len(n.exceptions)*exceptionBits > len(values)*digitBits { // The probes may have missed values with more digits.
		if digits := digitsOf(values, 1); digits != n.digits {
			n.convert(values, digits)
		}
	}
}

func (n *numbers) convert(values []float64, digits uint8) {
	all := slices.Grow(n.all[:0], len(values))[:len(values)]
	*n = numbers{digits: digits, all: all, exceptions: n.exceptions[:0]}
	if digits == asBits {
		for i, v := range values {
			all[i] = int64(math.Float64bits(v))
		}
		return
	}
	last, scale := int64(0), tens[digits]
	for i, v := range values {
		if number, ok := numberOf(v, scale); ok {
			last = number
		} else {
			n.exceptions = append(n.exceptions, i)
		}
		all[i] = last
	}
}

// numberOf returns the integer that yields exactly v when divided by scale.
func numberOf(v, scale float64) (number int64, ok bool) {
	whole := math.RoundToEven(v * scale)
	number = int64(whole)
	return number, math.Abs(whole) <= numberMax && math.Float64bits(float64(number)/scale) == math.Float64bits(v)
}

// digitsOf returns the digit count with the smallest encoding, estimated from values sampled at a stride of every.
func digitsOf(values []float64, every int) uint8 {
	var needing [digitsMax + 1]int
	count := 0
	for i := 0; i < len(values); i += every {
		if v := values[i]; v-v != 0 {
			continue // It is an exception with any digits.
		}
		count++
		for digits := range tens {
			if _, ok := numberOf(values[i], tens[digits]); ok {
				needing[digits]++
				break
			}
		}
	}
	best, least, left := uint8(asBits), count*digitsMax*digitBits, count
	for digits := 0; digits <= digitsMax && left > 0; digits++ {
		left -= needing[digits]
		if takes := count*digits*digitBits + left*exceptionBits; takes < least {
			best, least = uint8(digits), takes
		}
	}
	return best
}

// appendExceptions appends the exceptions before index to that are not written yet, for a chunk that begins at from.
func (n *numbers) appendExceptions(b []byte, values []float64, from, to int) []byte {
	for ; n.written < len(n.exceptions) && n.exceptions[n.written] < to; n.written++ {
		i := n.exceptions[n.written]
		place, value := 2*uint64(i-from), math.Float64bits(values[i])
		if len(b) > 0 && value == math.Float64bits(values[n.exceptions[n.written-1]]) {
			b = binary.AppendUvarint(b, place+1)
		} else {
			b = binary.LittleEndian.AppendUint64(binary.AppendUvarint(b, place), value)
		}
	}
	return b
}

// exceptions sets those values of a chunk of count samples that are exceptions.
func (r *reader) exceptions(values []float64, count int, placed *placement) {
	for value := uint64(0); len(r.Rest) > 0; {
		place := r.Uvarint()
		if place%2 == 0 {
			value = binary.LittleEndian.Uint64(r.bytes(8))
		}
		if place/2 >= uint64(count) {
			r.fail()
			return
		}
		if i, ok := placed.of(int(place / 2)); ok {
			values[i] = math.Float64frombits(value)
		}
	}
}

// setValues converts numbers to values.
func setValues(values []float64, numbers []int64, digits uint8) {
	values = values[:len(numbers)]
	switch digits {
	case asBits:
		for i, number := range numbers {
			values[i] = math.Float64frombits(uint64(number))
		}
	case 0:
		for i, number := range numbers {
			values[i] = float64(number)
		}
	default:
		scale := tens[digits]
		for i, number := range numbers {
			values[i] = float64(number) / scale
		}
	}
}
