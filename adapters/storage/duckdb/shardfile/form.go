package shardfile

import (
	"cmp"
	"encoding/binary"
	"fmt"

	"github.com/raftmetrics/raftmetrics/adapters/storage/chunk"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/engine"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/ports/workload"
)

// Form is the storage layout of a run's samples. Readers get Chunks in either form.
type Form uint8

const (
	// AsPoints stores one row per sample, as all runs did before FormatChunks; see pointWriter.
	AsPoints Form = iota
	// AsChunks stores one row per chunk.
	AsChunks
)

// Forms are all forms.
var Forms = [...]Form{AsPoints, AsChunks}

// Table returns the table of a file that has such runs. Conditions may use its columns metric_id, series_id, gen, since
// and until. The last two are the first and the last instant of the run's window.
func (f Form) Table(database string) string { return database + "." + f.tableName() }

func (f Form) tableName() string { return [...]string{AsPoints: "points", AsChunks: "packs"}[f] }

// Columns returns the columns that a Scanner needs after the first one, which is Chunk.Of.
func (f Form) Columns() string {
	return "gen, since, rowid, " + [...]string{AsPoints: TimeSQL + ", value", AsChunks: "data"}[f]
}

// TimeSQL is the time of a row of AsPoints.
const TimeSQL = "since + unit * (t + shift)"

// countSQL is the number of samples in a group of rows.
func (f Form) countSQL() string {
	return [...]string{AsPoints: "count(*)", AsChunks: "sum(count)::BIGINT"}[f]
}

// Chunk holds samples of one series and run, sorted by time, with ties in log order.
type Chunk struct {
	Of              int64 // identifies the series; the statement defines how
	Gen, Row        int64 // the order of the log
	Since           int64 // start of the run's window
	metric.Interval       // the times of the samples; a reader may narrow it to those that it wants
	Count           int   // of all samples
	Data            []byte
	file            *Sealed // set by a Source
}

// SetData sets the data and the fields derived from it.
func (p *Chunk) SetData(data []byte) error {
	h, err := chunk.HeadOf(data)
	if err != nil {
		return fmt.Errorf("row %d: %w", p.Row, err)
	}
	p.Interval, p.Count, p.Data = metric.Interval{From: h.First, To: h.Last}, h.Count, data
	return nil
}

// AppendWithOrder appends the chunk's generation and row, as uvarints, and its data.
func (p *Chunk) AppendWithOrder(to []byte) []byte {
	return append(binary.AppendUvarint(binary.AppendUvarint(to, uint64(p.Gen)), uint64(p.Row)), p.Data...)
}

// SetWithOrder sets p to a chunk of a series that AppendWithOrder has written.
func (p *Chunk) SetWithOrder(of int64, encoded []byte) error {
	gen, n := binary.Uvarint(encoded)
	row, m := binary.Uvarint(encoded[n:])
	*p = Chunk{Of: of, Gen: int64(gen), Row: int64(row)}
	return p.SetData(encoded[n+m:])
}

// WithoutOrder returns the data of a chunk that AppendWithOrder has written.
func WithoutOrder(encoded []byte) []byte {
	_, n := binary.Uvarint(encoded)
	_, m := binary.Uvarint(encoded[n:])
	return encoded[n+m:]
}

// Samples returns the samples in the chunk's span, in the memory of scratch.
func (p *Chunk) Samples(scratch *chunk.Samples) (chunk.Samples, error) {
	workload.Yield(p.Count)
	if err := scratch.Decode(p.Data); err != nil {
		return chunk.Samples{}, fmt.Errorf("row %d: %w", p.Row, err)
	}
	return scratch.Between(p.From, p.To), nil
}

// appendTo appends the samples in the chunk's span. It may skip samples between windows.
func (p *Chunk) appendTo(samples *chunk.Samples, windows rawdata.Windows) error {
	workload.Yield(p.Count)
	n := samples.Len()
	if err := samples.AppendChunk(p.Data, windows); err != nil {
		return fmt.Errorf("row %d: %w", p.Row, err)
	}
	added := samples.Slice(n, samples.Len())
	if inside := added.Between(p.From, p.To); inside.Len() < added.Len() {
		*samples = samples.Slice(0, n)
		samples.Append(inside)
	}
	return nil
}

func (p *Chunk) run() runKey { return runKey{p.Gen, p.Since, sumOf(p.file)} }

// compareLog orders chunks by the log order of their samples with equal timestamps.
func compareLog(a, b *Chunk) int { return cmp.Or(cmp.Compare(a.Gen, b.Gen), cmp.Compare(a.Row, b.Row)) }

// Scanner returns a receiver for rows with Columns, in any order. It calls use with chunks that are valid until it
// returns.
func (f Form) Scanner(use func(*Chunk) error) func(engine.DataChunk) error {
	s := &scanner{use: use}
	if f == AsPoints {
		return s.points
	}
	return s.chunks
}

type scanner struct {
	use     func(*Chunk) error
	current Chunk
	encoder chunk.Encoder
}

func (s *scanner) emit(p Chunk, data []byte) error {
	s.current = p
	if err := s.current.SetData(data); err != nil {
		return err
	}
	return s.use(&s.current)
}

func (s *scanner) chunks(chunk engine.DataChunk) error {
	gens, since, rows, data := chunk.Int64s(1), chunk.Int64s(2), chunk.Int64s(3), chunk.Blobs(4)
	for i, of := range chunk.Int64s(0) {
		if err := s.emit(Chunk{Of: of, Gen: gens[i], Since: since[i], Row: rows[i]}, data[i].Bytes()); err != nil {
			return err
		}
	}
	return nil
}

// points encodes consecutive rows of a run as chunks.
func (s *scanner) points(chunk engine.DataChunk) error {
	of, gens, since, rows, times, values := chunk.Int64s(0), chunk.Int64s(1), chunk.Int64s(2), chunk.Int64s(3),
		chunk.Int64s(4), chunk.Float64s(5)
	for from, to := 0, 0; from < len(of); from = to {
		p := Chunk{Of: of[from], Gen: gens[from], Since: since[from], Row: rows[from]}
		for to++; to < len(of) && of[to] == p.Of && gens[to] == p.Gen && since[to] == p.Since &&
			rows[to] == rows[to-1]+1 && times[to] >= times[to-1]; {
			to++
		}
		for h, data := range s.encoder.Chunks(times[from:to], values[from:to]) {
			if err := s.emit(p, data); err != nil {
				return err
			}
			p.Row += int64(h.Count)
		}
	}
	return nil
}
