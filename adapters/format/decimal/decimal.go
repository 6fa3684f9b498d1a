// Package decimal parses decimal numbers for all ingest formats. For short numbers, which most metrics have, Scan takes
// a fraction of the time of strconv.
package decimal

import (
	"encoding/binary"
	"strconv"
)

// pow10 holds the powers of ten that float64 represents exactly.
var pow10 = [...]float64{
	1e0, 1e1, 1e2, 1e3, 1e4, 1e5, 1e6, 1e7, 1e8, 1e9, 1e10, 1e11, 1e12, 1e13, 1e14, 1e15, 1e16, 1e17,
	1e18, 1e19, 1e20, 1e21, 1e22,
}

const (
	mantissaExactMax  = 1 << 53        // float64 represents integers up to this one exactly
	mantissaDigitsMax = 19             // any number of this many digits fits uint64
	exponentDigitsMax = 9              // exponent digits that are evaluated
	exponentExactMax  = len(pow10) - 1 // scaling by a power up to this one rounds only once
)

// Outcome is the result of Scan.
type Outcome uint8

// The outcomes.
const (
	Finite     Outcome = iota // a number that float64 can hold
	OutOfRange                // a number, but too large for float64
	Malformed                 // not a number in this grammar
)

// Scan reads the number in JSON's grammar that starts at data[from]. It returns the nearest float64, and the index
// after the number, or for Malformed the index of the unexpected byte. Numbers whose digits and power of ten float64
// represents exactly need one operation (Clinger, How to Read Floating Point Numbers Accurately, PLDI 1990). The others
// go to strconv.
func Scan(data []byte, from int) (value float64, end int, outcome Outcome) {
	i := from
	negative := i < len(data) && data[i] == '-'
	if negative {
		i++
	}
	var mantissa uint64
	digitsFrom := i
	for ; i < len(data) && isDigit(data[i]); i++ {
		mantissa = mantissa*10 + uint64(data[i]-'0')
	}
	digits := i - digitsFrom
	switch {
	case i == digitsFrom:
		return 0, i, Malformed
	case data[digitsFrom] == '0' && i > digitsFrom+1:
		return 0, digitsFrom + 1, Malformed
	}
	exponent := 0
	if i < len(data) && data[i] == '.' {
		i++
		fractionFrom := i
		for ; i < len(data) && isDigit(data[i]); i++ {
			mantissa = mantissa*10 + uint64(data[i]-'0')
		}
		digits += i - fractionFrom
		if i == fractionFrom {
			return 0, i, Malformed
		}
		exponent = fractionFrom - i
	}
	if i < len(data) && data[i]|0x20 == 'e' {
		e, end := parseExponent(data, i+1)
		if end < 0 {
			return 0, i + 1, Malformed
		}
		i, exponent = end, exponent+e
	}
	if digits > mantissaDigitsMax || mantissa > mantissaExactMax || exponent > exponentExactMax ||
		exponent < -exponentExactMax {
		value, err := strconv.ParseFloat(string(data[from:i]), 64)
		if err != nil {
			return value, i, OutOfRange
		}
		return value, i, Finite
	}
	value = float64(mantissa)
	if exponent < 0 {
		value /= pow10[-exponent]
	} else {
		value *= pow10[exponent]
	}
	if negative {
		value = -value
	}
	return value, i, Finite
}

// parseExponent parses a sign and digits starting at i. It returns the exponent and the index after it, or a negative
// index if there are no digits. For a very long exponent it returns an arbitrary large value.
func parseExponent(data []byte, i int) (exponent, end int) {
	negative := false
	if i < len(data) && (data[i] == '+' || data[i] == '-') {
		negative = data[i] == '-'
		i++
	}
	from := i
	for ; i < len(data) && isDigit(data[i]); i++ {
		if i-from < exponentDigitsMax {
			exponent = exponent*10 + int(data[i]-'0')
		} else {
			exponent = max(exponent, exponentExactMax+len(data)+1)
		}
	}
	if i == from {
		return 0, -1
	}
	if negative {
		exponent = -exponent
	}
	return exponent, i
}

// ScanUint parses the digits that start at data[from] as an unsigned integer. It returns the index after them, which is
// from if there are none. For more than UintDigitsMax digits the value is meaningless.
func ScanUint(data []byte, from int) (value uint64, end int) {
	end = from
	for ; len(data)-end >= wordBytes; end += wordBytes {
		part := binary.LittleEndian.Uint64(data[end:])
		if !areDigits(part) {
			break
		}
		value = value*1e8 + eightDigits(part)
	}
	for ; end < len(data) && isDigit(data[end]); end++ {
		value = value*10 + uint64(data[end]-'0')
	}
	return value, end
}

// UintDigitsMax is the number of digits that ScanUint can parse.
const UintDigitsMax = mantissaDigitsMax

// wordBytes is the number of bytes read at once.
const wordBytes = 8

// areDigits reports whether all eight bytes are digits. The high nibble of a digit is 3, and stays 3 when 6 is added
// only if the low nibble is at most 9.
func areDigits(part uint64) bool {
	const upper, threes, sixes = 0xf0f0f0f0f0f0f0f0, 0x3030303030303030, 0x0606060606060606
	return part&upper == threes && (part+sixes)&upper == threes
}

// eightDigits returns the value of eight ASCII digits, the first in the lowest byte. It combines neighbours into
// numbers of two, then four, then eight digits.
func eightDigits(part uint64) uint64 {
	part -= 0x3030303030303030
	part = (part*10 + part>>8) & 0x00ff00ff00ff00ff
	part = (part*100 + part>>16) & 0x0000ffff0000ffff
	return (part*10000 + part>>32) & 0xffffffff
}

func isDigit(c byte) bool { return c-'0' < 10 }
