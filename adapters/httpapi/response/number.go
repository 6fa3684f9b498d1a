package response

import (
	"encoding/json/jsontext"
	"math"
	"strconv"
)

// AppendNumber appends a finite number with the fewest digits that read back as the same float64, in
// exponent form below 1e-6 and from 1e21 on as JavaScript does.
func AppendNumber(b []byte, v float64) []byte {
	const plainMin, plainMax = 1e-6, 1e21
	if abs := math.Abs(v); abs != 0 && (abs < plainMin || abs >= plainMax) {
		return jsontext.AppendFloat(b, v, 64)
	}
	return AppendPlain(b, v)
}

// AppendPlain appends the shortest decimal that reads back as the same float64, without an exponent. Most values have
// few fractional digits and take a fast path, which is exact because distinct decimals of up to 15 digits are distinct
// float64s.
func AppendPlain(b []byte, v float64) []byte {
	const scale, scaledMax = 1000, 1e15
	scaled := math.RoundToEven(v * scale)
	if math.Abs(scaled) >= scaledMax || scaled/scale != v {
		return strconv.AppendFloat(b, v, 'f', -1, 64)
	}
	if math.Signbit(v) {
		b = append(b, '-')
	}
	n := uint64(math.Abs(scaled))
	b = strconv.AppendUint(b, n/scale, 10)
	if rest := n % scale; rest != 0 {
		b = append(b, '.', byte('0'+rest/100), byte('0'+rest/10%10), byte('0'+rest%10))
		for b[len(b)-1] == '0' {
			b = b[:len(b)-1]
		}
	}
	return b
}
