// Package daysum computes the digest of a shard by day, so that days which have not changed need not be read again.
//
// The hash of a series and day is the xxHash64 of the key's length, the key, and that day's samples by time, ties in
// log order, each as timestamp and value bits. Numbers are little-endian in 8 bytes. A negative zero counts as zero,
// because the files of some replicas may have lost the sign. The sum of a day adds these hashes modulo 2^64, so its
// series can be hashed in any order and at different times. Sealed files store such sums, so this is a stored format.
package daysum

import (
	"crypto/sha256"
	"encoding/binary"
	"maps"
	"math"
	"slices"

	"github.com/cespare/xxhash/v2"

	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// bufferBytes is how much is hashed at once.
const bufferBytes = 4 << 10

// Hasher hashes one series after another.
type Hasher struct {
	use     func(day archive.Day, hash uint64)
	key     []byte
	day     archive.Day
	dayEnd  int64 // the start of the next day; math.MinInt64 while no day is open
	pending []byte
	hash    xxhash.Digest
}

// NewHasher returns a hasher that calls use for each series and day with samples.
func NewHasher(use func(day archive.Day, hash uint64)) *Hasher {
	return &Hasher{use: use, dayEnd: math.MinInt64}
}

// Begin ends the current series and begins the one with this key.
func (h *Hasher) Begin(key []byte) {
	h.End()
	h.key = append(h.key[:0], key...)
}

// Add adds the next sample of the series: by time, ties in log order.
func (h *Hasher) Add(at int64, value float64) {
	if at >= h.dayEnd {
		h.beginDay(archive.DayOf(metric.Timestamp(at)))
	}
	bits := math.Float64bits(value)
	if value == 0 {
		bits = 0
	}
	h.pending = binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint64(h.pending, uint64(at)), bits)
	if len(h.pending) >= bufferBytes {
		h.write()
	}
}

func (h *Hasher) beginDay(day archive.Day) {
	h.End()
	h.day = day
	h.dayEnd = int64((day + 1).Start())
	h.hash.Reset()
	h.pending = append(binary.LittleEndian.AppendUint64(h.pending, uint64(len(h.key))), h.key...)
}

func (h *Hasher) write() {
	_, _ = h.hash.Write(h.pending) // It never fails.
	h.pending = h.pending[:0]
}

// End reports the last day of the current series.
func (h *Hasher) End() {
	if h.dayEnd == math.MinInt64 {
		return
	}
	h.write()
	h.dayEnd = math.MinInt64
	h.use(h.day, h.hash.Sum64())
}

// Sums has the sum of each day with samples.
type Sums map[archive.Day]uint64

// Add adds a hash, or a sum of hashes, to a day.
func (s Sums) Add(day archive.Day, hash uint64) { s[day] += hash }

// digestVersion is part of the digest, so that two definitions never agree by chance.
const digestVersion = 3

// Digest returns the days in order, with the SHA-256 of a version byte and of each day and sum.
func (s Sums) Digest() outbound.ContentDigest {
	var digest outbound.ContentDigest
	encoded := []byte{digestVersion}
	for _, day := range slices.Sorted(maps.Keys(s)) {
		digest.Days = append(digest.Days, outbound.DayDigest{Day: day, Sum: s[day]})
		encoded = binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint64(encoded, uint64(day)), s[day])
	}
	sum := sha256.Sum256(encoded)
	digest.Sum = sum[:]
	return digest
}
