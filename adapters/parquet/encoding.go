package parquet

import (
	"math"
	"slices"

	pq "github.com/apache/arrow-go/v18/parquet"
)

// trialValuesMin is the number of values below which another encoding saves too little to try it.
const trialValuesMin = 1024

// candidates returns the encodings that keep the bits of the buffered values, and that the documented readers support.
func (c *numbers[T]) candidates() []pq.Encoding {
	values, areFloats := any(c.values).([]float64)
	switch {
	case len(c.values) < trialValuesMin, c.encoding == pq.Encodings.DeltaBinaryPacked:
		return nil
	case !areFloats && !c.repeats():
		return nil
	case !areFloats:
		return []pq.Encoding{pq.Encodings.Plain, pq.Encodings.RLEDict}
	case !c.repeats(), slices.ContainsFunc(values, isAmbiguous):
		return []pq.Encoding{pq.Encodings.Plain, pq.Encodings.ByteStreamSplit}
	}
	return []pq.Encoding{pq.Encodings.Plain, pq.Encodings.ByteStreamSplit, pq.Encodings.RLEDict}
}

// repeats reports whether evenly spaced values have duplicates. Otherwise a dictionary is slow to build, and useless.
func (c *numbers[T]) repeats() bool {
	probes := make([]T, trialValuesMin)
	for i := range probes {
		probes[i] = c.values[i*len(c.values)/len(probes)]
	}
	slices.Sort(probes)
	return len(slices.Compact(probes)) < trialValuesMin*15/16
}

// isAmbiguous reports whether a dictionary could take a value for one with other bits.
func isAmbiguous(v float64) bool { return math.IsNaN(v) || (v == 0 && math.Signbit(v)) }

// chooseEncoding writes the buffered values with each candidate, and keeps the smallest.
func (c *numbers[T]) chooseEncoding() error {
	if c.encoding == pq.Encodings.RLEDict { // It may not suit the next values.
		c.encoding = pq.Encodings.Plain
	}
	least := math.MaxInt
	for _, encoding := range c.candidates() {
		trial := *c
		trial.encoding = encoding
		t := newTable(&trial)
		if err := t.writeGroup(); err != nil {
			return err
		}
		if t.content.Len() < least {
			least = t.content.Len()
			c.encoding = encoding
		}
	}
	return nil
}

func (*texts) chooseEncoding() error { return nil }
