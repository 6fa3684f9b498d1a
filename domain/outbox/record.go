package outbox

import (
	"encoding/binary"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/decbuf"
)

// NoPrevious is Sample.Previous for the first sample of a series.
const NoPrevious = math.MinInt64 / 2

// Range is the positions from From up to, but not including, Until.
type Range struct{ From, Until uint64 }

// Len returns the number of samples.
func (r Range) Len() uint64 { return r.Until - r.From }

// Sample is one float or histogram. Its times are Unix milliseconds.
type Sample struct {
	Key      []byte // of its series
	At       int64
	Previous int64 // the newest timestamp that the series had before
	Value    float64
	Payload  []byte // as in rawdata.Record
}

// Record is consecutive samples of one write. All replicas make equal records. Data has, for each sample:
//
//	key, payload     uvarint length and bytes each
//	at               varint
//	at - previous    varint
//	value            8 bytes, big endian
type Record struct {
	Range
	LogTime time.Duration // of the write
	Data    []byte
}

// Add appends a sample to the record.
func (r *Record) Add(s Sample) {
	d := append(binary.AppendUvarint(r.Data, uint64(len(s.Key))), s.Key...)
	d = append(binary.AppendUvarint(d, uint64(len(s.Payload))), s.Payload...)
	d = binary.AppendVarint(binary.AppendVarint(d, s.At), s.At-s.Previous)
	r.Data = binary.BigEndian.AppendUint64(d, math.Float64bits(s.Value))
	r.Until++
}

// Samples decodes records. The samples share their memory.
func Samples(records []Record) ([]Sample, error) {
	count := 0
	for _, record := range records {
		count += int(min(record.Len(), uint64(len(record.Data))))
	}
	samples := slices.Grow([]Sample(nil), count)
	for _, record := range records {
		r := decbuf.Reader{Rest: record.Data}
		for left := record.Len(); left > 0 && r.Err() == nil; left-- {
			s := Sample{Key: readBytes(&r), Payload: readBytes(&r), At: r.Varint()}
			s.Previous = s.At - r.Varint()
			s.Value = math.Float64frombits(r.Uint64())
			samples = append(samples, s)
		}
		if r.Err() != nil || len(r.Rest) > 0 {
			return nil, fmt.Errorf("the outbox record at position %d is malformed", record.From)
		}
	}
	return samples, nil
}

func readBytes(r *decbuf.Reader) []byte { return r.Take(int(min(r.Uvarint(), math.MaxInt32))) }

// Page is what one node knows of a shard's outbox.
type Page struct {
	// HasReplica says that State and LogTime are set. A node keeps its records when its replica moves away.
	HasReplica bool
	State      State
	LogTime    time.Duration
	Records    []Record // consecutive
}
