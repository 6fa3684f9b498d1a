package ledger

// A record is a run of samples of the series __notifications__{__kind__, __key__}, one microsecond apart:
//
//	word 0 … word n-1    6 bytes each of the DEFLATE-compressed value, little-endian
//	trailer              length of the compressed value << 32 | its CRC-32
//
// All are integers below 2^53, which every release stores exactly. The trailer is the newest sample of the series, and
// its timestamp is the record's version. A trailer of 0 deletes the record.

import (
	"bytes"
	"compress/flate"
	"context"
	"encoding/binary"
	"hash/crc32"
	"io"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

const (
	kindTag   = "__kind__"
	keyTag    = "__key__"
	wordBytes = 6
	// recordBytesMax bounds a compressed value, so that it fits into one write. valueBytesMax bounds what it expands
	// to.
	recordBytesMax = 256 << 10
	valueBytesMax  = 64 << 20
	// recordsPerQuery keeps a query of the largest records below rawdata.SamplesMax.
	recordsPerQuery = 250
)

var errRecordTooLarge = fault.New(fault.TooLarge, "record_too_large",
	"the state of a notification takes more than 256 KiB after compression, and is not stored")

// trailer is the last sample of a record.
type trailer struct {
	key      string
	series   string // the key of the series
	version  metric.Timestamp
	length   int
	checksum uint32
}

// trailerOf returns the length and the checksum in a sample.
func trailerOf(value float64) trailer {
	return trailer{length: int(int64(value) >> 32), checksum: uint32(int64(value))}
}

// words returns the number of samples before the trailer.
func (t trailer) words() int { return (t.length + wordBytes - 1) / wordBytes }

func valuesOf(series rawdata.Series) []float64 {
	values := make([]float64, 0, series.Len())
	for _, column := range series.Columns {
		values = append(values, column.Values()...)
	}
	return values
}

func recordTags(kind, key string) []metric.Tag {
	return []metric.Tag{{Key: kindTag, Value: kind}, {Key: keyTag, Value: key}}
}

// Load implements outbound.NotificationStore.
func (l *Ledger) Load(ctx context.Context, kind string, keys ...string) ([]outbound.NotificationRecord, error) {
	trailers, err := l.trailers(ctx, kind, keys)
	if err != nil {
		return nil, err
	}
	var records []outbound.NotificationRecord
	for part := range slices.Chunk(trailers, recordsPerQuery) {
		selectors := make([]rawdata.Selector, len(part))
		for i, t := range part {
			selectors[i], err = t.selectWords(kind)
			if err != nil {
				return nil, err
			}
		}
		values := make([][]byte, len(part))
		err = l.query(ctx, selectors, func(i int, series rawdata.Series) {
			values[i] = part[i].decode(valuesOf(series))
		})
		if err != nil {
			return nil, err
		}
		for i, t := range part {
			record := outbound.NotificationRecord{Key: t.key, Value: values[i], Version: t.version}
			if record.Value == nil {
				l.ReportDamaged(kind, record)
				continue
			}
			records = append(records, record)
		}
	}
	return records, nil
}

// trailers returns the trailers of the records that Load is asked for.
func (l *Ledger) trailers(ctx context.Context, kind string, keys []string) (trailers []trailer, err error) {
	tags := []metric.Tag{{Key: kindTag, Value: kind}}
	if len(keys) == 1 {
		tags = recordTags(kind, keys[0])
	}
	selector, err := selectNewest(metric.NotificationStoreName, tags)
	if err != nil {
		return nil, err
	}
	wanted := make(map[string]bool, len(keys))
	for _, key := range keys {
		wanted[key] = true
	}
	err = l.query(ctx, []rawdata.Selector{selector}, func(_ int, series rawdata.Series) {
		key, _ := series.Series.Tags().Get(keyTag)
		at, value := lastSample(series)
		t := trailerOf(value)
		t.key = key
		t.series = series.Series.Key()
		t.version = at
		switch {
		case value == 0, len(keys) > 0 && !wanted[key]:
		case t.length <= 0, t.length > recordBytesMax:
			l.ReportDamaged(kind, outbound.NotificationRecord{Key: key, Version: at})
		default:
			trailers = append(trailers, t)
		}
	})
	return trailers, err
}

func (t trailer) selectWords(kind string) (rawdata.Selector, error) {
	selector, err := selectNewest(metric.NotificationStoreName, recordTags(kind, t.key))
	if err != nil {
		return selector, err
	}
	words := metric.Timestamp(t.words())
	selector.Newest, selector.Keys = false, []string{t.series}
	selector.Range, err = calendar.NewTimeRange(new(t.version-words), new(t.version-1))
	return selector, err
}

// decode returns the value in the words before the trailer, or nil if they do not match it.
func (t trailer) decode(words []float64) []byte {
	var data []byte
	for _, word := range words {
		data = binary.LittleEndian.AppendUint64(data, uint64(word))[:len(data)+wordBytes]
	}
	if len(data) < t.length || crc32.ChecksumIEEE(data[:t.length]) != t.checksum {
		return nil
	}
	value, err := io.ReadAll(io.LimitReader(flate.NewReader(bytes.NewReader(data[:t.length])), valueBytesMax))
	if err != nil {
		return nil
	}
	return value
}

// Save implements outbound.NotificationStore. No record is split over two writes.
func (l *Ledger) Save(ctx context.Context, kind string, records []outbound.NotificationRecord) error {
	compressor, err := flate.NewWriter(nil, flate.DefaultCompression)
	if err != nil {
		return err
	}
	var batch []metric.Observation
	var skipped error
	for i := range records {
		r := &records[i]
		values, ok := encode(compressor, r.Value)
		if !ok {
			skipped = errRecordTooLarge
			continue
		}
		if len(batch)+len(values) > metric.BatchSamplesMax {
			if err := l.record(ctx, batch); err != nil {
				return err
			}
			batch = nil
		}
		first := l.after(r.Version)
		if r.AsOf != 0 {
			first = max(r.AsOf, r.Version+1)
		}
		r.Version = first + metric.Timestamp(len(values)-1)
		batch, err = appendSamples(batch, metric.NotificationStoreName, recordTags(kind, r.Key), first, values...)
		if err != nil {
			return err
		}
	}
	if err := l.record(ctx, batch); err != nil {
		return err
	}
	return skipped
}

// encode returns the words and the trailer of a value, or false if it is too large.
func encode(compressor *flate.Writer, value []byte) (values []float64, ok bool) {
	if len(value) == 0 {
		return []float64{0}, true
	}
	var data bytes.Buffer
	compressor.Reset(&data)
	_, _ = compressor.Write(value) // A bytes.Buffer never fails.
	_ = compressor.Close()
	if data.Len() > recordBytesMax || len(value) > valueBytesMax {
		return nil, false
	}
	for part := range slices.Chunk(data.Bytes(), wordBytes) {
		var word [8]byte
		copy(word[:], part)
		values = append(values, float64(binary.LittleEndian.Uint64(word[:])))
	}
	return append(values, float64(uint64(data.Len())<<32|uint64(crc32.ChecksumIEEE(data.Bytes())))), true
}
