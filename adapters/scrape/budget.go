package scrape

import (
	"bytes"
	"errors"
	"strings"
	"sync/atomic"
)

// Estimated memory costs of a scrape on a node, from the scrape cache to the storage index.
const (
	seriesBytes  = 500 // a stored series, excluding its name and labels
	labelCopies  = 3   // number of copies of a stored series' labels
	droppedBytes = 130 // a series that relabeling drops, excluding its name
	familyBytes  = 150 // a metric's metadata, excluding its strings
	valueBytes   = 100 // a float in flight to storage; histograms and exemplars count as several
)

const (
	// A target, or its growth in one scrape, is small if it takes at most 1/smallDivisor of the budget.
	smallDivisor = 64
	// Small growth may exceed the budget by 1/overdraftDivisor.
	overdraftDivisor = 8
)

var errSeriesMemory = errors.New("the node's memory for scraped series is full; " +
	"drop series with metric_relabel_configs, or give the node more memory")

// budget is the memory that the series of all targets of a node share. A scrape that needs more than is left fails. To
// make the high-cardinality target the one that fails, small targets always fit, and small growth may overdraw the
// budget.
type budget struct {
	bytesMax int64 // 0: no limit
	used     atomic.Int64
}

// reservation is one target's part of a budget. It is not safe for concurrent use.
type reservation struct {
	of      *budget
	bytes   int64
	settled int64 // bytes after the last scrape
}

// fits reports whether the target may use this many bytes in total.
func (r *reservation) fits(bytes int64) bool {
	limit := r.of.bytesMax
	if limit == 0 || bytes <= max(r.bytes, limit/smallDivisor) {
		return true
	}
	if bytes-r.settled <= limit/smallDivisor {
		limit += limit / overdraftDivisor
	}
	return r.of.used.Load()-r.bytes+bytes <= limit
}

// grow raises the reservation to bytes during a scrape, if they fit.
func (r *reservation) grow(bytes int64) bool {
	if bytes <= r.bytes {
		return true
	}
	if !r.fits(bytes) {
		return false
	}
	r.of.used.Add(bytes - r.bytes)
	r.bytes = bytes
	return true
}

// resize sets the reservation to what the target keeps after a scrape.
func (r *reservation) resize(bytes int64) {
	r.of.used.Add(bytes - r.bytes)
	r.bytes, r.settled = bytes, bytes
}

func (k *cacheEntry) bytes() int64 {
	if k.dropped {
		return droppedBytes + int64(len(k.name))
	}
	return seriesBytes + int64(len(k.name)) + labelCopies*int64(k.labels.ByteSize())
}

func (r *sampleValue) bytes() int64 {
	const valuesPerExemplar = 10
	values := 1 + valuesPerExemplar*len(r.options.Exemplars)
	switch {
	case r.exact != nil: // Counts are small integers, of which several fit into a value.
		values += (len(r.exact.PositiveBuckets) + len(r.exact.NegativeBuckets)) / 4
	case r.float != nil:
		values += len(r.float.PositiveBuckets) + len(r.float.NegativeBuckets)
	}
	return valueBytes * int64(values)
}

// parserBytes estimates the memory that Prometheus' parser needs for the largest sample of a body, before that can be
// counted: eight bytes per byte of a protobuf message, and four offsets per label of a line.
func parserBytes(body []byte, contentType string) int64 {
	if strings.Contains(contentType, "protobuf") {
		return 8 * int64(len(body))
	}
	const labelBytes, textCopies = 128, 8 // includes the garbage of growing slices and of errors that quote the line
	var longest []byte
	for line := range bytes.Lines(body) {
		if len(line) > len(longest) {
			longest = line
		}
	}
	return textCopies*int64(len(longest)) + labelBytes*int64(bytes.Count(longest, []byte(`="`)))
}
