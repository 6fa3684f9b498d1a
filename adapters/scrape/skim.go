package scrape

import (
	"bytes"
	"encoding/binary"
	"hash/maphash"
	"math"
	"strconv"

	"github.com/prometheus/prometheus/model/value"
)

// Most responses differ from the previous one only in their values. Detecting that is faster than Prometheus' parser,
// which handles all other responses and every metadataEvery-th one.

var shapeSeed = maphash.MakeSeed()

// skim appends the values of a response that has one line for each series from first on, each followed only by a value,
// and any comments. shape is a hash of everything that is neither a series nor a value, or 0 if the response does not
// match.
func skim(values []float64, body []byte, contentType string, first *cacheEntry) (_ []float64, shape uint64) {
	var h maphash.Hash
	h.SetSeed(shapeSeed)
	note := func(text []byte) {
		var place [8]byte
		binary.LittleEndian.PutUint64(place[:], uint64(len(values)))
		_, _ = h.Write(place[:]) // never fails
		_, _ = h.Write(text)
	}
	for k := first; len(body) > 0; {
		if body[0] == '#' {
			line, rest, ended := bytes.Cut(body, []byte{'\n'})
			if ended {
				line = body[:len(line)+1]
			}
			note(line)
			body = rest
			continue
		}
		if k == nil || k.name == "" || len(body) <= len(k.name) || body[len(k.name)] != ' ' ||
			string(body[:len(k.name)]) != k.name {
			return values, 0
		}
		text, rest, ended := bytes.Cut(body[len(k.name)+1:], []byte{'\n'})
		v, ok := parseValue(text)
		if !ok || !ended {
			return values, 0
		}
		values, body, k = append(values, v), rest, k.next
	}
	note([]byte(contentType))
	return values, h.Sum64()
}

// intDigitsMax is the number of digits up to which every integer is exact as a float64.
const intDigitsMax = 15

// parseValue parses a value as Prometheus does, which accepts neither digit separators nor binary exponents.
func parseValue(text []byte) (v float64, ok bool) {
	whole, digits := uint64(0), 0
	for ; digits < len(text) && text[digits]-'0' <= 9; digits++ {
		whole = 10*whole + uint64(text[digits]-'0')
	}
	if digits == len(text) && digits <= intDigitsMax {
		return float64(whole), digits > 0
	}
	v, err := strconv.ParseFloat(string(text), 64)
	if v != v {
		v = math.Float64frombits(value.NormalNaN)
	}
	return v, err == nil && !bytes.ContainsAny(text, "pP_")
}
