package memory

import (
	"encoding/binary"
	"io"
	"iter"
	"math"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
	"github.com/raftmetrics/raftmetrics/adapters/storage/memtable"
	"github.com/raftmetrics/raftmetrics/domain/decbuf"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// The versions of an encoded image, which is the data of a snapshot. The first one is written while no series was ever
// removed, as release 03c388b does.
//
//	version  1 byte
//	index, term, log time in ns  8 bytes each
//	membership, machine, cut-offs  each 4 bytes of length and as many bytes
//	number of pages  4 bytes, then each: number  8 bytes, 4 bytes of length, the data
//	from version 4 on: next series, next metric  4 bytes each
//	  number of metrics  4 bytes, then each: number  4 bytes, 4 bytes of length, the name
//	number of series  4 bytes, then in the order of their ids: id  4 bytes from version 4 on, 4 bytes of length, the key
//	from version 5 on: number of ended series  4 bytes, then each id  4 bytes
//	then every series that has samples: id  4 bytes, samples  4 bytes, then by time, ties in the
//	  order of the log, each: timestamp, value  8 bytes each
//
// All numbers are big-endian; memtable.Retention encodes the cut-offs. The manifest has the length of the data and its
// checksum.
const (
	imageVersionDense  = 3
	imageVersionSparse = 4
	imageVersion       = 5 // written only with ended series
)

const pointBytes = 16

// parts yields the encoded image in pieces. A piece is valid until the next one.
func (i image) parts() iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		b := i.encodeHead()
		if !yield(b) {
			return
		}
		_ = memtable.EachSeries(i.generations, func(id catalog.SeriesID, points []memtable.Point) error {
			b = binary.BigEndian.AppendUint32(b[:0], uint32(id))
			b = binary.BigEndian.AppendUint32(b, uint32(len(points)))
			for _, p := range points {
				b = binary.BigEndian.AppendUint64(b, uint64(p.At))
				b = binary.BigEndian.AppendUint64(b, math.Float64bits(p.Value))
			}
			if !yield(b) {
				return io.ErrClosedPipe // Only stops the iteration.
			}
			return nil
		})
	}
}

// samples returns the number of samples.
func (i image) samples() (n int64) {
	_ = memtable.EachSeries(i.generations, func(_ catalog.SeriesID, points []memtable.Point) error {
		n += int64(len(points))
		return nil
	})
	return n
}

func (i image) encodeHead() []byte {
	b := []byte{imageVersionDense}
	switch {
	case len(i.ended) > 0:
		b[0] = imageVersion
	case int(i.nextSeries()) > i.series.Stored():
		b[0] = imageVersionSparse
	}
	sparse := b[0] >= imageVersionSparse
	for _, n := range []uint64{i.state.Index, i.state.Term, uint64(i.state.LogTime)} {
		b = binary.BigEndian.AppendUint64(b, n)
	}
	for _, blob := range [][]byte{i.state.Membership, i.state.Machine, i.retention.Encode()} {
		b = binary.BigEndian.AppendUint32(b, uint32(len(blob)))
		b = append(b, blob...)
	}
	b = binary.BigEndian.AppendUint32(b, uint32(len(i.state.Pages)))
	for _, p := range i.state.Pages {
		b = binary.BigEndian.AppendUint64(b, p.Number)
		b = binary.BigEndian.AppendUint32(b, uint32(len(p.Data)))
		b = append(b, p.Data...)
	}
	if sparse {
		b = i.appendMetrics(b)
	}
	b = binary.BigEndian.AppendUint32(b, uint32(i.series.Stored()))
	i.series.Each(func(id catalog.SeriesID) {
		if sparse {
			b = binary.BigEndian.AppendUint32(b, uint32(id))
		}
		at := len(b)
		b = i.series.AppendKey(append(b, 0, 0, 0, 0), id)
		binary.BigEndian.PutUint32(b[at:], uint32(len(b)-at-4))
	})
	if len(i.ended) > 0 {
		b = binary.BigEndian.AppendUint32(b, uint32(len(i.ended)))
		for _, id := range i.ended {
			b = binary.BigEndian.AppendUint32(b, uint32(id))
		}
	}
	return b
}

func (i image) nextSeries() catalog.SeriesID {
	next, _ := i.series.Next()
	return next
}

// appendMetrics appends the next numbers and the metrics.
func (i image) appendMetrics(b []byte) []byte {
	nextSeries, nextMetric := i.series.Next()
	b = binary.BigEndian.AppendUint32(b, uint32(nextSeries))
	b = binary.BigEndian.AppendUint32(b, uint32(nextMetric))
	count := len(b)
	b = append(b, 0, 0, 0, 0)
	i.series.EachMetric(func(id catalog.MetricID, name metric.Metric) {
		b = binary.BigEndian.AppendUint32(b, uint32(id))
		b = binary.BigEndian.AppendUint32(b, uint32(len(name.String())))
		b = append(b, name.String()...)
		binary.BigEndian.PutUint32(b[count:], binary.BigEndian.Uint32(b[count:])+1)
	})
	return b
}

// imageReader reads an encoded image. It encodes one piece at a time.
type imageReader struct {
	next func() ([]byte, bool)
	stop func()
	rest []byte
}

func newImageReader(i image) *imageReader {
	r := &imageReader{}
	r.next, r.stop = iter.Pull(i.parts())
	return r
}

// Read implements io.Reader.
func (r *imageReader) Read(b []byte) (int, error) {
	for len(r.rest) == 0 {
		more, ok := r.next()
		if !ok {
			return 0, io.EOF
		}
		r.rest = more
	}
	n := copy(b, r.rest)
	r.rest = r.rest[n:]
	return n, nil
}

// Close implements io.Closer.
func (r *imageReader) Close() error {
	r.stop()
	return nil
}

var errImage = fault.New(fault.Corrupt, "snapshot_damaged", "the snapshot's data is inconsistent")

// decodeImage reverses parts. seriesMax is the store's limit of series per shard.
func decodeImage(b []byte, seriesMax int) (image, error) {
	d := decoder{decbuf.Reader{Rest: b}}
	version := d.Byte()
	if version < imageVersionDense || version > imageVersion {
		return image{}, errImage
	}
	i := image{state: outbound.AppliedState{Index: d.Uint64(), Term: d.Uint64(), LogTime: time.Duration(d.Uint64())}}
	i.state.Membership, i.state.Machine = d.blob(), d.blob()
	var err error
	if i.retention, err = memtable.DecodeRetention(d.blob()); err != nil {
		return image{}, err
	}
	for n := d.Uint32(); n > 0 && d.Err() == nil; n-- {
		i.state.Pages = append(i.state.Pages, outbound.Page{Number: d.Uint64(), Data: d.blob()})
	}
	table := memtable.New(0, seriesMax)
	if err := d.catalog(version, table); err != nil {
		return image{}, err
	}
	if version > imageVersionSparse {
		for n := d.Uint32(); n > 0 && d.Err() == nil; n-- {
			i.ended = append(i.ended, catalog.SeriesID(d.Uint32()))
		}
	}
	table.RestoreRetention(i.retention)
	for len(d.Rest) > 0 && d.Err() == nil {
		if err := d.series(table); err != nil {
			return image{}, err
		}
	}
	if d.Err() != nil || !table.RestoreEnded(i.ended) {
		return image{}, errImage
	}
	table.Freeze()
	i.series, i.generations = table.Series(), table.Frozen()
	return i, nil
}

// decoder reads an encoded image.
type decoder struct{ decbuf.Reader }

// catalog restores metrics and series in table.
func (d *decoder) catalog(version byte, table *memtable.Table) error {
	var nextSeries, nextMetric uint32
	if version > imageVersionDense {
		nextSeries, nextMetric = d.Uint32(), d.Uint32()
		for n := d.Uint32(); n > 0 && d.Err() == nil; n-- {
			id := d.Uint32()
			name, err := metric.New(string(d.blob()))
			if err != nil || id >= nextMetric {
				return errImage.WithCause(err)
			}
			if err := table.RestoreMetrics([]catalog.MetricID{catalog.MetricID(id)},
				[]metric.Metric{name}); err != nil {
				return errImage.WithCause(err)
			}
		}
	}
	count := d.Uint32()
	for id := uint32(0); id < count && d.Err() == nil; id++ {
		number := id
		if version > imageVersionDense {
			number = d.Uint32()
			if number >= nextSeries {
				return errImage
			}
		}
		if err := table.RestoreSeries([]catalog.SeriesID{catalog.SeriesID(number)},
			[]string{string(d.blob())}); err != nil {
			return errImage.WithCause(err)
		}
	}
	if d.Err() != nil {
		return errImage
	}
	table.Restored(catalog.SeriesID(nextSeries), catalog.MetricID(nextMetric))
	return nil
}

// blob returns a copy of the next length-prefixed bytes, nil if they are empty.
func (d *decoder) blob() []byte {
	return append([]byte(nil), d.Take(int(d.Uint32()))...)
}

// series adds the next series' samples to table.
func (d *decoder) series(table *memtable.Table) error {
	id, samples := d.Uint32(), int(d.Uint32())
	if d.Err() != nil || !table.Series().Has(catalog.SeriesID(id)) || len(d.Rest)/pointBytes < samples {
		return errImage
	}
	c := outbound.Columns{
		Keys: []string{""}, Numbers: []uint32{id + 1}, Series: make([]uint32, samples),
		Timestamps: make([]int64, samples), Values: make([]float64, samples),
	}
	for i := range samples {
		c.Timestamps[i], c.Values[i] = int64(d.Uint64()), math.Float64frombits(d.Uint64())
	}
	return table.Append(c)
}
