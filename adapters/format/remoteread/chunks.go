package remoteread

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"io"
	"slices"

	"github.com/prometheus/prometheus/model/histogram"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/prompb"
	"github.com/prometheus/prometheus/storage"
	"github.com/prometheus/prometheus/tsdb/chunkenc"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
)

// ContentTypeChunks is the type of a ChunkWriter's response.
const ContentTypeChunks = "application/x-streamed-protobuf; proto=prometheus.ChunkedReadResponse"

const (
	// FrameBytesMax bounds the samples of a frame, uncompressed. Prometheus rejects frames above 50 MB by default, and
	// takes each frame for a series of its own, so frames are as large as that allows.
	FrameBytesMax = 32 << 20
	// sampleBytes is the size of a float sample.
	sampleBytes = 16
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// ChunkWriter streams series as frames, and holds one frame at a time. A frame is:
//
//	uvarint  length of the message
//	uint32   CRC-32C of the message, big-endian
//	bytes    ChunkedReadResponse with chunks of one series
//
// The stream has no end marker. The last byte of each frame is therefore held back until the next frame or Close, so
// that a stream that fails is visibly truncated even if a proxy hides the aborted connection.
type ChunkWriter struct {
	to       io.Writer
	external labels.Labels
	frame    frame
	withheld []byte
}

// NewChunkWriter returns a writer whose frames hold up to frameBytes of uncompressed samples.
func NewChunkWriter(to io.Writer, external labels.Labels, frameBytes int, memory aggregate.MemoryBudget) *ChunkWriter {
	return &ChunkWriter{to: to, external: external, frame: frame{bytesMax: frameBytes, memory: newMeter(memory)}}
}

// Add writes a series of the result of a query.
func (w *ChunkWriter) Add(query int, s storage.Series) error {
	f := &w.frame
	f.Iterator = s.Iterator(f.Iterator)
	encoder := storage.NewSeriesToChunkEncoder(&storage.SeriesEntry{
		SampleIteratorFn: func(chunkenc.Iterator) chunkenc.Iterator { return f },
	})
	series := &prompb.ChunkedSeries{Labels: labelsOf(s.Labels(), w.external)}
	for f.ended = false; !f.ended; {
		f.bytes, series.Chunks = 0, nil
		chunks := encoder.Iterator(nil)
		for chunks.Next() {
			c := chunks.At()
			series.Chunks = append(series.Chunks, prompb.Chunk{
				MinTimeMs: c.MinTime, MaxTimeMs: c.MaxTime, Type: prompb.Chunk_Encoding(c.Chunk.Encoding()),
				Data: c.Chunk.Bytes(),
			})
		}
		if err := chunks.Err(); err != nil || len(series.Chunks) == 0 {
			return err
		}
		if err := w.write(query, series); err != nil {
			return err
		}
	}
	return nil
}

func (w *ChunkWriter) write(query int, s *prompb.ChunkedSeries) error {
	response := prompb.ChunkedReadResponse{ChunkedSeries: []*prompb.ChunkedSeries{s}, QueryIndex: int64(query)}
	message, err := response.Marshal()
	if err != nil {
		return fmt.Errorf("encode a series: %w", err)
	}
	header := binary.AppendUvarint(w.withheld, uint64(len(message)))
	if _, err := w.to.Write(binary.BigEndian.AppendUint32(header, crc32.Checksum(message, castagnoli))); err != nil {
		return err
	}
	last := len(message) - 1
	w.withheld = []byte{message[last]}
	for piece := range slices.Chunk(message[:last], pieceBytes) {
		if _, err := w.to.Write(piece); err != nil {
			return err
		}
	}
	return nil
}

// Close completes the stream. Call it only if all series were added.
func (w *ChunkWriter) Close() error {
	_, err := w.to.Write(w.withheld)
	return err
}

// frame iterates over the samples of a series until a frame is full. It continues after bytes is reset.
type frame struct {
	chunkenc.Iterator
	bytes, bytesMax int
	ended           bool // the series has no more samples
	memory          meter
	err             error
}

// Next implements chunkenc.Iterator.
func (f *frame) Next() chunkenc.ValueType {
	f.err = f.memory.reach(2 * f.bytes) // the chunks, and their copy in the message
	if f.err != nil || f.bytes >= f.bytesMax {
		return chunkenc.ValNone
	}
	kind := f.Iterator.Next()
	f.bytes, f.ended = f.bytes+sampleBytes, kind == chunkenc.ValNone
	return kind
}

// AtHistogram implements chunkenc.Iterator.
func (f *frame) AtHistogram(reuse *histogram.Histogram) (int64, *histogram.Histogram) {
	at, h := f.Iterator.AtHistogram(reuse)
	f.bytes += bucketsBytes(len(h.PositiveBuckets) + len(h.NegativeBuckets) + len(h.CustomValues))
	return at, h
}

// AtFloatHistogram implements chunkenc.Iterator.
func (f *frame) AtFloatHistogram(reuse *histogram.FloatHistogram) (int64, *histogram.FloatHistogram) {
	at, h := f.Iterator.AtFloatHistogram(reuse)
	f.bytes += bucketsBytes(len(h.PositiveBuckets) + len(h.NegativeBuckets) + len(h.CustomValues))
	return at, h
}

// bucketsBytes returns the size of a histogram: its buckets, count, zero count and sum.
func bucketsBytes(buckets int) int { return 8 * (buckets + 3) }

// AtST implements chunkenc.Iterator. Start timestamps would need chunk encodings that the protocol does not negotiate.
func (f *frame) AtST() int64 { return 0 }

// Err implements chunkenc.Iterator.
func (f *frame) Err() error {
	if f.err != nil {
		return f.err
	}
	return f.Iterator.Err()
}
