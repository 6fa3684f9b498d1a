package wire

import (
	"bufio"
	"encoding/gob"
	"io"
	"unsafe"

	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
)

// frame is a part of a Response: either one of its series, whose numbers follow in their in-memory layout, or its end.
type frame struct {
	Tags     []string
	Columns  []column
	Measures int
	End      *Trailer
}

// column describes the samples of a rawdata.Column.
type column struct {
	Count       int
	Regular     bool // the times are First, First+Step and so on; otherwise they are sent
	First, Step int64
}

// Writer sends the messages of the node. It is not safe for concurrent use.
type Writer struct {
	buffer  *bufio.Writer
	encoder *gob.Encoder
}

const bufferBytes = 64 << 10

// NewWriter returns a writer to w.
func NewWriter(w io.Writer) *Writer {
	b := bufio.NewWriterSize(w, bufferBytes)
	return &Writer{buffer: b, encoder: gob.NewEncoder(b)}
}

// Send sends a message and flushes it.
func (w *Writer) Send(message any) error {
	if err := w.encoder.Encode(message); err != nil {
		return err
	}
	return w.buffer.Flush()
}

// SendSeries sends one series of a response, which End completes.
func (w *Writer) SendSeries(s *Series) error {
	f := frame{Tags: s.Tags, Columns: make([]column, len(s.Columns)), Measures: len(s.Measures)}
	var numbers [][]byte
	for i := range s.Columns {
		c := &s.Columns[i]
		step, regular := c.Step()
		f.Columns[i] = column{Count: c.Len(), Regular: regular, First: c.At(0), Step: step}
		if !regular {
			numbers = append(numbers, bytesOf(c.Times(0, c.Len(), nil)))
		}
		numbers = append(numbers, bytesOf(c.Values()))
	}
	for _, measure := range s.Measures {
		numbers = append(numbers, bytesOf(measure))
	}
	if err := w.encoder.Encode(&f); err != nil {
		return err
	}
	for _, some := range numbers {
		if _, err := w.buffer.Write(some); err != nil {
			return err
		}
	}
	return nil
}

// End completes a response whose series were sent already.
func (w *Writer) End(t Trailer) error { return w.Send(&frame{End: &t}) }

// Reader receives the messages of the node. It is not safe for concurrent use.
type Reader struct {
	buffer  *bufio.Reader
	decoder *gob.Decoder
}

// NewReader returns a reader from r.
func NewReader(r io.Reader) *Reader {
	b := bufio.NewReaderSize(r, bufferBytes) // gob does not read ahead from a bufio.Reader
	return &Reader{buffer: b, decoder: gob.NewDecoder(b)}
}

// Receive reads a message.
func (r *Reader) Receive(message any) error { return r.decoder.Decode(message) }

// ReceiveResponse reads a response with all of its series.
func (r *Reader) ReceiveResponse() (Response, error) {
	var all []Series
	for {
		var f frame
		if err := r.Receive(&f); err != nil {
			return Response{}, err
		}
		if f.End != nil {
			return Response{Series: all, Trailer: *f.End}, nil
		}
		s, err := r.receiveSeries(&f)
		if err != nil {
			return Response{}, err
		}
		all = append(all, s)
	}
}

// receiveSeries reads the numbers that a frame has announced.
func (r *Reader) receiveSeries(f *frame) (Series, error) {
	s := Series{Tags: f.Tags, Columns: make([]rawdata.Column, len(f.Columns)), Measures: make([][]uint64, f.Measures)}
	for i, c := range f.Columns {
		var times []int64
		if !c.Regular {
			times = make([]int64, c.Count)
			if _, err := io.ReadFull(r.buffer, bytesOf(times)); err != nil {
				return s, err
			}
		}
		values := make([]float64, c.Count)
		if _, err := io.ReadFull(r.buffer, bytesOf(values)); err != nil {
			return s, err
		}
		if c.Regular {
			s.Columns[i] = rawdata.NewRegularColumn(c.First, c.Step, values)
		} else {
			s.Columns[i] = rawdata.ColumnOf(times, values)
		}
	}
	for i := range s.Measures {
		s.Measures[i] = make([]uint64, s.Columns[0].Len())
		if _, err := io.ReadFull(r.buffer, bytesOf(s.Measures[i])); err != nil {
			return s, err
		}
	}
	return s, nil
}

// bytesOf returns the raw memory of numbers, which is portable enough because both processes run on one machine.
func bytesOf[N int64 | uint64 | float64](numbers []N) []byte {
	if len(numbers) == 0 {
		return nil
	}
	//nolint:gosec // read while numbers is alive
	first := unsafe.Pointer(unsafe.SliceData(numbers))
	//nolint:gosec // as long as numbers
	return unsafe.Slice((*byte)(first), len(numbers)*int(unsafe.Sizeof(numbers[0])))
}
