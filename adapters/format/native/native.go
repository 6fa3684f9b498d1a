// Package native reads and writes the export format that holds samples exactly as they are stored, including payloads.
//
//	file   = Magic {record} 0
//	record = length body checksum
//	body   = keyLength seriesKey {timeDelta value}
//
// Lengths are uvarints. A timeDelta is a varint of microseconds, since the Unix epoch for the first of a record. The 64
// bits of a value and the body's CRC-32C are little-endian. A record has whole milliseconds, so it splits no payload
// and no ties. Only events with IDs, each of which is imported by itself, may continue in further records. Files may be
// concatenated.
package native

import (
	"bufio"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"
	"math"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
)

const (
	// Magic begins a file. Its last byte is the version.
	Magic = "RaftMetrics\x00\x01"
	// End ends a file.
	End = "\x00"
	// ContentType is the media type.
	ContentType = "application/vnd.raftmetrics.samples"

	bodyBytesMax = 4 << 20
	valueBytes   = 8
)

var (
	castagnoli = crc32.MakeTable(crc32.Castagnoli)

	errDamaged   = fault.New(fault.Invalid, "invalid_file", "the input is not an intact native export")
	errTruncated = fault.New(fault.Invalid, "invalid_file", "the native export is incomplete")
)

// ErrTooManyTies has the kind and code of the error for a millisecond that does not fit into a record.
var ErrTooManyTies = fault.New(fault.Unprocessable, "too_many_ties", "a series has too many samples in one millisecond")

// Split returns a series as records.
func Split(s rawdata.Series) (records []rawdata.Run, _ error) {
	for rest := s.Run(); len(rest.Times) > 0; {
		if len(rest.Times) <= metric.BatchSamplesMax {
			return append(records, rest), nil
		}
		var record rawdata.Run
		record, rest = rest.Cut(metric.Timestamp(rest.Times[metric.BatchSamplesMax]).MillisecondStart())
		if len(record.Times) > 0 {
			records = append(records, record)
			continue
		}
		record, rest = rest.Cut(metric.Timestamp(rest.Times[0]).MillisecondEnd() + 1)
		parts, err := splitMillisecond(record)
		if err != nil {
			return nil, err
		}
		records = append(records, parts...)
	}
	return records, nil
}

// splitMillisecond divides a millisecond between its events. The values without IDs are compared as a whole by an
// import, so they share the first record.
func splitMillisecond(all rawdata.Run) ([]rawdata.Run, error) {
	records := []rawdata.Run{{Series: all.Series}}
	plain, first := 0, 0
	for i, value := range all.Values {
		if metric.IsEventIDPart(value) {
			continue
		}
		to := 0
		if first == i {
			plain++
		} else {
			if len(records[len(records)-1].Values)+i-first >= metric.BatchSamplesMax {
				records = append(records, rawdata.Run{Series: all.Series})
			}
			to = len(records) - 1
		}
		records[to].Times = append(records[to].Times, all.Times[first:i+1]...)
		records[to].Values = append(records[to].Values, all.Values[first:i+1]...)
		first = i + 1
	}
	if plain > metric.BatchSamplesMax {
		return nil, fault.Newf(fault.Unprocessable, ErrTooManyTies.Code(),
			"%.300s has more than %d samples without IDs in the millisecond at %s; export it as ndjson",
			all.Series.Key(), metric.BatchSamplesMax, metric.Timestamp(all.Times[0]))
	}
	return records, nil
}

// Append appends a record.
func Append(b []byte, r rawdata.Run) []byte {
	key := r.Series.Key()
	body := append(binary.AppendUvarint(nil, uint64(len(key))), key...)
	var last int64
	for i, at := range r.Times {
		body = binary.AppendVarint(body, at-last)
		body = binary.LittleEndian.AppendUint64(body, math.Float64bits(r.Values[i]))
		last = at
	}
	b = append(binary.AppendUvarint(b, uint64(len(body))), body...)
	return binary.LittleEndian.AppendUint32(b, crc32.Checksum(body, castagnoli))
}

// Each calls visit with each record, which has at least one value and may be kept.
func Each(from io.Reader, visit func(rawdata.Run) error) error {
	in := bufio.NewReader(from)
	for {
		if err := readFile(in, visit); err != nil {
			return err
		}
		if _, err := in.Peek(1); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
	}
}

func readFile(in *bufio.Reader, visit func(rawdata.Run) error) error {
	if magic, err := readBytes(in, len(Magic)); err != nil {
		return err
	} else if string(magic) != Magic {
		return errDamaged
	}
	for {
		length, err := binary.ReadUvarint(in)
		if err != nil || length == 0 {
			return readError(err)
		}
		if length > bodyBytesMax {
			return errDamaged
		}
		data, err := readBytes(in, int(length)+crc32.Size)
		if err != nil {
			return err
		}
		record, ok := decode(data[:length])
		if !ok || crc32.Checksum(data[:length], castagnoli) != binary.LittleEndian.Uint32(data[length:]) {
			return errDamaged
		}
		if err := visit(record); err != nil {
			return err
		}
	}
}

func readBytes(in io.Reader, n int) ([]byte, error) {
	data := make([]byte, n)
	_, err := io.ReadFull(in, data)
	return data, readError(err)
}

func readError(err error) error {
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return errTruncated
	}
	return err
}

func decode(body []byte) (r rawdata.Run, ok bool) {
	length, n := binary.Uvarint(body)
	if n <= 0 || length > uint64(len(body)-n) {
		return r, false
	}
	var err error
	if r.Series, err = metric.ParseSeriesKey(string(body[n:][:length])); err != nil {
		return r, false
	}
	var at int64
	for body = body[n:][length:]; len(body) > 0; body = body[n+valueBytes:] {
		var delta int64
		if delta, n = binary.Varint(body); n <= 0 || len(body) < n+valueBytes || delta < 0 && len(r.Times) > 0 {
			return r, false
		}
		at += delta
		value := math.Float64frombits(binary.LittleEndian.Uint64(body[n:]))
		if _, err := metric.NewTimestamp(at); err != nil {
			return r, false
		}
		r.Times = append(r.Times, at)
		r.Values = append(r.Values, value)
	}
	return r, len(r.Times) > 0 && !rawdata.HasPendingDeltas(r.Values...)
}
