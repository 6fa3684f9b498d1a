package scrape

import (
	"bytes"
	"encoding/binary"
	"hash/maphash"
	"math"
	"strconv"

	"github.com/prometheus/prometheus/model/value"
)

// Most answers are the last one with other values. To see that is quicker than Prometheus' parser, which reads all others,
// and every aboutEvery-th one.

var formSeed = maphash.MakeSeed()

// skim appends the values of an answer that has a line for each series from first on, with nothing but a value behind it, and any comments.
// form is a hash of all that is neither a series nor a value, or 0 if the answer is not like that.
func skim(values []float64, body []byte, contentType string, first *known) (_ []float64, form uint64) {
	var h maphash.Hash
	h.SetSeed(formSeed)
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
		if k == nil || k.name == "" || len(body) <= len(k.name) || body[len(k.name)] != ' ' || string(body[:len(k.name)]) != k.name {
			return values, 0
		}
		text, rest, ended := bytes.Cut(body[len(k.name)+1:], []byte{'\n'})
		v, ok := valueOf(text)
		if !ok || !ended {
			return values, 0
		}
		values, body, k = append(values, v), rest, k.next
	}
	note([]byte(contentType))
	return values, h.Sum64()
}

// wholeDigitsMax is the most digits with which each whole number is a float64.
const wholeDigitsMax = 15

// valueOf reads a value as Prometheus does, which takes no digits with separators and no binary exponents.
func valueOf(text []byte) (v float64, ok bool) {
	whole, digits := uint64(0), 0
	for ; digits < len(text) && text[digits]-'0' <= 9; digits++ {
		whole = 10*whole + uint64(text[digits]-'0')
	}
	if digits == len(text) && digits <= wholeDigitsMax {
		return float64(whole), digits > 0
	}
	v, err := strconv.ParseFloat(string(text), 64)
	if v != v {
		v = math.Float64frombits(value.NormalNaN)
	}
	return v, err == nil && !bytes.ContainsAny(text, "pP_")
}
