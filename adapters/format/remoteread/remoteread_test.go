package remoteread

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/golang/snappy"
	"github.com/prometheus/prometheus/model/histogram"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/model/value"
	"github.com/prometheus/prometheus/prompb"
	"github.com/prometheus/prometheus/storage"
	"github.com/prometheus/prometheus/tsdb/chunkenc"
	"github.com/prometheus/prometheus/tsdb/chunks"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
)

var (
	external  = labels.FromStrings("host", "any", "region", "eu")
	errMemory = errors.New("no memory")
)

type budget struct{ left int64 }

func (b *budget) Take(bytes int64) error {
	if b.left -= bytes; b.left < 0 {
		return errMemory
	}
	return nil
}

// point is a sample with a start timestamp. The methods that it lacks are not called.
type point struct {
	chunks.Sample
	t  int64
	f  float64
	h  *histogram.Histogram
	fh *histogram.FloatHistogram
}

func (p point) T() int64                      { return p.t }
func (p point) ST() int64                     { return 1 }
func (p point) F() float64                    { return p.f }
func (p point) H() *histogram.Histogram       { return p.h }
func (p point) FH() *histogram.FloatHistogram { return p.fh }

func (p point) Type() chunkenc.ValueType {
	switch {
	case p.h != nil:
		return chunkenc.ValHistogram
	case p.fh != nil:
		return chunkenc.ValFloatHistogram
	}
	return chunkenc.ValFloat
}

func (p point) String() string {
	return fmt.Sprintf("%d %x %v %v", p.t, math.Float64bits(p.f), p.h, p.fh)
}

// randomSeries returns a series with runs of all kinds of samples, and these as strings.
func randomSeries(random *rand.Rand, host string, count int) (storage.Series, []string) {
	samples, texts, kind := make([]chunks.Sample, count), make([]string, count), 0
	for i := range samples {
		if random.IntN(50) == 0 {
			kind = random.IntN(10)
		}
		p, n := point{t: int64(i)*1000 - 5000}, 1+random.Int64N(9)
		h := &histogram.Histogram{
			Count: uint64(n), Sum: 2, PositiveSpans: []histogram.Span{{Length: 1}}, PositiveBuckets: []int64{n},
		}
		switch kind {
		case 1:
			p.h = h
		case 2:
			p.fh = h.ToFloat(nil)
		case 3:
			p.f = math.Float64frombits(value.StaleNaN)
		default:
			p.f = random.NormFloat64()
		}
		samples[i], texts[i] = p, p.String()
	}
	return storage.NewListSeries(labels.FromStrings("__name__", "m", "host", host), samples), texts
}

// results maps a query and the labels of a series to its samples.
type results map[string][]string

func (r results) add(query int, ls []prompb.Label, p point) {
	parts := []string{strconv.Itoa(query)}
	for _, l := range ls {
		parts = append(parts, l.Name+"="+l.Value)
	}
	key := strings.Join(parts, " ")
	r[key] = append(r[key], p.String())
}

func readSamples(t *testing.T, body []byte, queries int) results {
	t.Helper()
	var response prompb.ReadResponse
	plain, err := snappy.Decode(nil, body)
	if err = errors.Join(err, response.Unmarshal(plain)); err != nil || len(response.Results) != queries {
		t.Fatalf("%d results, %v, want %d", len(response.Results), err, queries)
	}
	found := results{}
	for query, result := range response.Results {
		for _, s := range result.Timeseries {
			var points []point
			for _, sample := range s.Samples {
				points = append(points, point{t: sample.Timestamp, f: sample.Value})
			}
			for _, h := range s.Histograms {
				if h.IsFloatHistogram() {
					points = append(points, point{t: h.Timestamp, fh: h.ToFloatHistogram()})
				} else {
					points = append(points, point{t: h.Timestamp, h: h.ToIntHistogram()})
				}
			}
			slices.SortFunc(points, func(a, b point) int { return int(a.t - b.t) })
			for _, p := range points {
				found.add(query, s.Labels, p)
			}
		}
	}
	return found
}

func readChunks(body []byte) (results, error) {
	found := results{}
	for len(body) > 0 {
		size, n := binary.Uvarint(body)
		if n <= 0 || len(body) < n+4+int(size) {
			return nil, io.ErrUnexpectedEOF
		}
		sum, message := binary.BigEndian.Uint32(body[n:]), body[n+4:][:size]
		body = body[n+4+int(size):]
		var frame prompb.ChunkedReadResponse
		if err := frame.Unmarshal(message); err != nil || sum != crc32.Checksum(message, castagnoli) {
			return nil, errors.New("a frame is corrupt")
		}
		for _, c := range frame.ChunkedSeries[0].Chunks {
			chunk, err := chunkenc.FromData(chunkenc.Encoding(c.Type), c.Data)
			if err != nil || c.Type > prompb.Chunk_FLOAT_HISTOGRAM {
				return nil, fmt.Errorf("a chunk has type %v", c.Type)
			}
			it := chunk.Iterator(nil)
			for kind := it.Next(); kind != chunkenc.ValNone; kind = it.Next() {
				var p point
				switch kind {
				case chunkenc.ValFloat:
					p.t, p.f = it.At()
				case chunkenc.ValHistogram:
					p.t, p.h = it.AtHistogram(nil)
				default:
					p.t, p.fh = it.AtFloatHistogram(nil)
				}
				found.add(int(frame.QueryIndex), frame.ChunkedSeries[0].Labels, p)
			}
		}
	}
	return found, nil
}

func TestBothResponsesHaveEverySample(t *testing.T) {
	for _, seed := range testseed.Range(t, 8) {
		random := rand.New(rand.NewPCG(seed, 0))
		var whole, stream bytes.Buffer
		queries, want := 1+random.IntN(3), results{}
		samples := NewSampleWriter(queries, external, nil)
		frames := NewChunkWriter(&stream, external, 16<<random.IntN(16), nil)
		for query := range queries {
			for i := range random.IntN(4) {
				s, texts := randomSeries(random, strconv.Itoa(i), random.IntN(3)*random.IntN(1500))
				if len(texts) > 0 {
					want[fmt.Sprintf("%d __name__=m host=%d region=eu", query, i)] = texts
				}
				if err := errors.Join(samples.Add(query, s), frames.Add(query, s)); err != nil {
					t.Fatalf("seed %d: %v", seed, err)
				}
			}
		}
		if _, err := readChunks(stream.Bytes()); err == nil && len(want) > 0 {
			t.Errorf("seed %d: a stream that was not closed looks complete", seed)
		}
		if err := errors.Join(samples.Send(&whole), frames.Close()); err != nil {
			t.Fatal(err)
		}
		if got := readSamples(t, whole.Bytes(), queries); fmt.Sprint(got) != fmt.Sprint(want) {
			t.Errorf("seed %d: the samples differ", seed)
		}
		if got, err := readChunks(stream.Bytes()); err != nil || fmt.Sprint(got) != fmt.Sprint(want) {
			t.Errorf("seed %d: the chunks differ: %v", seed, err)
		}
	}
}

func TestOnlyTheStreamExceedsItsMemory(t *testing.T) {
	s, _ := randomSeries(rand.New(rand.NewPCG(1, 0)), "a", 20_000)
	const memory = 3 * pieceBytes
	if err := NewSampleWriter(1, external, &budget{memory}).Add(0, s); !errors.Is(err, errMemory) {
		t.Errorf("samples: %v, want %v", err, errMemory)
	}
	err := NewChunkWriter(io.Discard, external, FrameBytesMax, &budget{memory}).Add(0, s)
	if !errors.Is(err, errMemory) {
		t.Errorf("one frame: %v, want %v", err, errMemory)
	}
	if err := NewChunkWriter(io.Discard, external, memory/16, &budget{memory}).Add(0, s); err != nil {
		t.Errorf("small frames: %v", err)
	}
}

func TestDecode(t *testing.T) {
	f := func(request prompb.ReadRequest, streamed bool, code string) {
		t.Helper()
		plain, err := request.Marshal()
		if err != nil {
			t.Fatal(err)
		}
		got, err := Decode(snappy.Encode(nil, plain))
		if got.Streamed != streamed || (err == nil) != (code == "") || err != nil && fault.From(err).Code() != code {
			t.Errorf("streamed=%v, %v, want %v, %q", got.Streamed, err, streamed, code)
		}
	}
	types := func(list ...prompb.ReadRequest_ResponseType) prompb.ReadRequest {
		return prompb.ReadRequest{AcceptedResponseTypes: list}
	}
	f(types(), false, "")
	f(types(0, 1), false, "")
	f(types(7, 1, 0), true, "")
	f(types(7), false, "invalid_argument")
	f(prompb.ReadRequest{Queries: slices.Repeat([]*prompb.Query{{}}, QueriesMax+1)}, false, "too_many_selectors")
	f(prompb.ReadRequest{Queries: slices.Repeat([]*prompb.Query{{}}, RequestBytesMax)}, false, "body_too_large")
	for _, body := range [][]byte{nil, []byte("{}"), snappy.Encode(nil, []byte("\x0a\x7f"))} {
		if _, err := Decode(body); fault.KindOf(err) != fault.Invalid {
			t.Errorf("Decode(%q) = %v, want an invalid request", body, err)
		}
	}
}
