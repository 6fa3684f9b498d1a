package payload

import (
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
)

// Position is a cursor at the next stored sample of a series.
type Position struct {
	Columns []rawdata.Column // not read yet; the first one from Index on
	Index   int
}

// Peek returns the next stored sample without moving.
func (p *Position) Peek() (at int64, value float64, ok bool) {
	for len(p.Columns) > 0 && p.Index >= p.Columns[0].Len() {
		p.Columns, p.Index = p.Columns[1:], 0
	}
	if len(p.Columns) == 0 {
		return 0, 0, false
	}
	c := &p.Columns[0]
	return c.At(p.Index), c.Values()[p.Index], true
}

// Read appends to data the payload whose first value has just been read and which lies in the millisecond in. It
// returns false if a part is missing because other samples have replaced it.
func (p *Position) Read(data []byte, first float64, in int64) (_ []byte, whole bool) {
	length := metric.PayloadLen(first)
	for len(data) < length {
		at, value, ok := p.Peek()
		if part, first := metric.IsPayload(value); !ok || !part || first || metric.Timestamp(at).UnixMilli() != in {
			return data, false
		}
		data = metric.AppendPayloadPart(data, value, length)
		p.Index++
	}
	return data, true
}

// SkipTo moves to the first stored sample at or after a time.
func (p *Position) SkipTo(at int64) {
	for len(p.Columns) > 0 {
		c := &p.Columns[0]
		p.Index = c.From(p.Index, at)
		if p.Index < c.Len() {
			return
		}
		p.Columns, p.Index = p.Columns[1:], 0
	}
}
