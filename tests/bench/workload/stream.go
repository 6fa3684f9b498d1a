package workload

import (
	"strconv"
)

// LinesABatch is how many lines of ten samples a batch has.
const LinesABatch = 1_000

// lineBytes is more than most lines take.
const lineBytes = 300

// Stream writes the part of a load that one connection sends: that of its own hosts, time after time, so
// that each series' samples stay in order. It is not safe for concurrent use.
type Stream struct {
	shape Shape
	first int // of the hosts
	walks []walk
	tags  []string
	now   int // the time that comes next
	next  int // the host of it, counted from first
}

// Stream returns the part of the number-th of so many connections.
func (s Shape) Stream(number, connections int) *Stream {
	first, after := s.Hosts*number/connections, s.Hosts*(number+1)/connections
	r := &Stream{shape: s, first: first}
	for host := first; host < after; host++ {
		r.tags = append(r.tags, tagText(host))
		for field := range Fields {
			r.walks = append(r.walks, s.walk(host, field))
		}
	}
	return r
}

// Batch returns the next batch, or what is left, and how many samples it has: 0 at the end.
func (r *Stream) Batch() (body string, samples int) {
	var b []byte
	for lines := 0; lines < LinesABatch && r.now < r.shape.Times && len(r.tags) > 0; lines++ {
		if b == nil {
			b = make([]byte, 0, LinesABatch*lineBytes)
		}
		b = r.appendLine(b)
		samples += len(Fields)
		r.advance()
	}
	return string(b), samples
}

// advance goes to the next host, after the last one to the next time.
func (r *Stream) advance() {
	r.next++
	if r.next == len(r.tags) {
		r.next = 0
		r.now++
	}
}

func (r *Stream) appendLine(b []byte) []byte {
	b = append(append(append(b, Measurement...), ','), r.tags[r.next]...)
	separator := byte(' ')
	for field := range Fields {
		b = append(append(append(b, separator), Fields[field]...), '=')
		b = appendValue(b, r.walks[r.next*len(Fields)+field].next())
		separator = ','
	}
	b = append(b, ' ')
	b = strconv.AppendInt(b, at(r.now).UnixNano(), 10)
	return append(b, '\n')
}

// appendValue writes hundredths with two decimals.
func appendValue(b []byte, hundredths int) []byte {
	b = strconv.AppendInt(b, int64(hundredths/100), 10)
	return append(b, '.', byte('0'+hundredths/10%10), byte('0'+hundredths%10))
}
