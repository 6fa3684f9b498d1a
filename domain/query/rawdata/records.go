package rawdata

import (
	"math"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// Record is one data point. It has at least one of a number, a payload and an ID. DESIGN.md shows how it is stored.
type Record struct {
	At      metric.Timestamp
	Number  float64 // may also be infinite, NaN or a stale marker
	Payload []byte  // begins with its type
	ID      metric.DeltaID

	HasNumber, HasID bool
}

// IsHistogram reports whether the payload is a native histogram.
func (r *Record) IsHistogram() bool {
	return len(r.Payload) > 0 && r.Payload[0] == metric.PayloadHistogram
}

// RecordTime returns the time of the record to which a stored value belongs. It is in the value's millisecond.
func RecordTime(at int64, value float64) int64 {
	if isMark(value) {
		return int64(metric.Timestamp(at).MillisecondStart())
	}
	return at
}

func isMark(value float64) bool {
	part, _ := metric.IsPayload(value)
	return part
}

// Records iterates over the records of a series, millisecond by millisecond. It skips incomplete payloads, which a
// replacement leaves behind, and event IDs. The zero Records has none.
type Records struct {
	Record // the current one; Next reuses the memory of its payload

	numbers position
	// The numbers and marks of a millisecond interleave, so its marks are read at a position of their own.
	marks        position
	last         int64 // microsecond of that millisecond
	readsMarks   bool  // marks has not left it yet
	passedNumber bool  // marks has skipped a number in it
}

// RecordsOf returns an iterator that is before the first record of columns.
func RecordsOf(columns []Column) *Records {
	r := &Records{}
	r.Reset(columns)
	return r
}

// Reset moves before the first record of other columns.
func (r *Records) Reset(columns []Column) {
	r.numbers = position{columns: columns}
	r.numbers.moveTo(0)
	r.last = math.MinInt64
	r.readsMarks = false
}

// SkipTo skips the records before the millisecond that begins at start, which must be after the current record.
func (r *Records) SkipTo(start metric.Timestamp) {
	r.readsMarks = false
	for p := &r.numbers; len(p.columns) > 0 && p.at < int64(start); {
		p.moveTo(p.columns[0].From(p.index, int64(start)))
	}
}

// Next moves to the next record, and reports whether there is one.
func (r *Records) Next() bool {
	r.Payload = r.Payload[:0]
	r.HasID = false
	for p := &r.numbers; !r.readsMarks || !r.nextMarked(); {
		switch at := p.at; {
		case len(p.columns) == 0:
			return false
		case metric.IsEventIDPart(p.value):
			p.advance()
		case !isMark(p.value):
			r.readNumber()
			if p.at <= at+tailOffset && at > r.last && r.At%metric.Millisecond == 0 {
				r.beginMarks(at)
				if r.findMarks() && r.marks.at < r.last {
					r.readMarks()
				}
			}
			return true
		case at > r.last:
			r.beginMarks(RecordTime(at, p.value))
		default:
			p.advance()
		}
	}
	return true
}

func (r *Records) readNumber() {
	r.At = metric.Timestamp(r.numbers.at)
	r.Number = r.numbers.value
	r.HasNumber = true
	r.numbers.advance()
}

func (r *Records) beginMarks(start int64) {
	r.marks.set(&r.numbers)
	r.last = start + tailOffset
	r.readsMarks = true
	r.passedNumber = false
}

// nextMarked reads the millisecond's next record that has marks. A further delta takes the next of the tied numbers.
func (r *Records) nextMarked() bool {
	for r.marks.at <= r.last && r.findMarks() {
		r.At, r.Number, r.HasNumber = metric.Timestamp(r.last-tailOffset), 0, false
		isFurther := r.marks.at == r.last
		if !r.readMarks() {
			continue
		}
		for isFurther && !r.IsHistogram() && !r.HasNumber && r.numbers.at == int64(r.At) {
			if isMark(r.numbers.value) || metric.IsEventIDPart(r.numbers.value) {
				r.numbers.advance()
			} else {
				r.readNumber()
			}
		}
		return true
	}
	r.readsMarks = false
	if !r.passedNumber {
		r.numbers.set(&r.marks)
	}
	return false
}

// findMarks moves to the millisecond's next payload or ID, and reports whether there is one.
func (r *Records) findMarks() bool {
	for p := &r.marks; p.at <= r.last; p.advance() {
		part, first := metric.IsPayload(p.value)
		if first {
			return true
		}
		r.passedNumber = r.passedNumber || !part
	}
	return false
}

// readMarks reads the payload and ID that findMarks has found, and reports whether either is complete.
func (r *Records) readMarks() bool {
	p := &r.marks
	length := -1
	for end := p.at; p.at <= end && !r.HasID; p.advance() {
		part, first := metric.IsPayload(p.value)
		if !part {
			r.passedNumber = true
			continue
		}
		if !first {
			r.Payload = metric.AppendPayloadPart(r.Payload, p.value, length)
		} else if id, isID := metric.DeltaIDOf(p.value); isID {
			r.ID, r.HasID = id, true
		} else if length < 0 {
			length = metric.PayloadLen(p.value)
			r.Payload = slices.Grow(r.Payload, min(length, metric.PayloadBytesMax))
		} else {
			break
		}
		end = min(p.at+1, r.last)
	}
	if len(r.Payload) < length {
		r.Payload = r.Payload[:0]
	}
	return len(r.Payload) > 0 || r.HasID
}

// position is a stored value of a series. After the last one it has no columns, and the greatest time.
type position struct {
	columns []Column
	index   int // in the first column
	at      int64
	value   float64
}

// set copies field by field, which is faster than *p = *o for fields that have just been written.
func (p *position) set(o *position) {
	p.columns, p.index, p.at, p.value = o.columns, o.index, o.at, o.value
}

func (p *position) advance() { p.moveTo(p.index + 1) }

// moveTo moves to an index of the first column or, if that is its length, to the next column.
func (p *position) moveTo(index int) {
	for ; len(p.columns) > 0; p.columns = p.columns[1:] {
		if c := &p.columns[0]; index < len(c.values) {
			p.index, p.at, p.value = index, c.At(index), c.values[index]
			return
		}
		index = 0
	}
	p.at = math.MaxInt64
}
