package scrape

import (
	"bytes"
	"errors"
	"strings"
	"sync/atomic"
)

// What the parts of a scrape take of a node's memory, from the scrape's cache to the index of the storage.
const (
	seriesBytes  = 500 // a stored series, besides its text and labels
	labelCopies  = 3   // how often the labels of a stored series are held
	droppedBytes = 130 // a series that relabeling drops, besides its text
	familyBytes  = 150 // a metric's metadata, besides its texts
	valueBytes   = 100 // a float on its way to the storage; histograms and exemplars travel as several
)

const (
	// modestPart is the part of the budget up to which a target, or its growth in one scrape, is modest.
	modestPart = 64
	// overdraftPart is the part of the budget by which modest growth may exceed it.
	overdraftPart = 8
)

var errSeriesMemory = errors.New("the node's memory for scraped series is full; " +
	"drop series with metric_relabel_configs, or give the node more memory")

// budget is the memory that the series of all targets of a node share. A scrape that needs more than is left fails.
// So that it is the target with too many series that fails, modest targets never do, and modest growth may overdraw
// the budget.
type budget struct {
	bytesMax int64 // 0: no limit
	used     atomic.Int64
}

// reservation is one target's part of a budget. It is for one goroutine.
type reservation struct {
	of      *budget
	bytes   int64
	settled int64 // bytes after the last scrape
}

// fits reports whether the target may take so many bytes in total.
func (r *reservation) fits(bytes int64) bool {
	limit := r.of.bytesMax
	if limit == 0 || bytes <= max(r.bytes, limit/modestPart) {
		return true
	}
	if bytes-r.settled <= limit/modestPart {
		limit += limit / overdraftPart
	}
	return r.of.used.Load()-r.bytes+bytes <= limit
}

// grow reserves at least so many bytes in total during a scrape, if they fit.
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

func (k *known) bytes() int64 {
	if k.dropped {
		return droppedBytes + int64(len(k.name))
	}
	return seriesBytes + int64(len(k.name)) + labelCopies*int64(k.labels.ByteSize())
}

func (r *reading) bytes() int64 {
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

// parserBytes estimates what Prometheus' parser takes for the largest sample of a body, before that can be counted:
// eight bytes for each byte of a protobuf message, and four offsets for each label of a line.
func parserBytes(body []byte, contentType string) int64 {
	if strings.Contains(contentType, "protobuf") {
		return 8 * int64(len(body))
	}
	const labelBytes, textCopies = 128, 8 // with the garbage of slices that grow, and of errors that quote the line
	var longest []byte
	for line := range bytes.Lines(body) {
		if len(line) > len(longest) {
			longest = line
		}
	}
	return textCopies*int64(len(longest)) + labelBytes*int64(bytes.Count(longest, []byte(`="`)))
}
