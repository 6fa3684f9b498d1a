package httpapi

import (
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// windowHeads writes the start and end of each window of an answer. Formatting them takes longer than formatting most
// values, and groups mostly have the same windows. So each window is formatted once and then copied.
type windowHeads struct {
	width metric.Timestamp
	slots []windowHead // at the window's number modulo len(slots)
	next  int          // the slot after the last used one, which is mostly the next one needed
	last  *windowHead  // of the window before, or nil
	lone  windowHead   // used if there are no slots
}

// headBytes is the length of a window's head with microseconds. A longer one is not remembered.
const headBytes = len(`{"start":"2006-01-02T15:04:05.000000Z","end":"2006-01-02T15:04:05.000000Z"`)

// windowHead is the formatted start and end of a window. The end starts at endFrom.
type windowHead struct {
	start, end    metric.Timestamp
	endFrom, size int // size is 0 in an empty slot
	text          [headBytes]byte
}

// headsOf returns the windowHeads of a. It remembers as many windows as the longest group has, so that groups with the
// same windows evict none.
func headsOf(a *aggregate.Result) *windowHeads {
	h := &windowHeads{width: metric.Timestamp(a.Query.Window().Width())}
	if a.CellCount > a.WindowsMost && h.width > 0 {
		h.slots = make([]windowHead, a.WindowsMost)
	}
	return h
}

// append appends the head of the window [start, end) to b.
func (h *windowHeads) append(b []byte, start, end metric.Timestamp) []byte {
	slot := h.slot(start)
	if slot.size > 0 && slot.start == start && slot.end == end {
		h.last = slot
		return append(b, slot.text[:slot.size]...)
	}
	from := len(b)
	b = append(b, `{"start":`...)
	if h.last != nil && h.last.end == start {
		b = append(b, h.last.text[h.last.endFrom:h.last.size]...)
	} else {
		b = appendTimestamp(b, start)
	}
	b = append(b, `,"end":`...)
	endFrom := len(b) - from
	b = appendTimestamp(b, end)
	if h.last = nil; len(b)-from > headBytes {
		slot.size = 0
		return b
	}
	slot.start, slot.end, slot.endFrom = start, end, endFrom
	slot.size = copy(slot.text[:], b[from:])
	h.last = slot
	return b
}

// slot returns where the head of the window that starts at start is remembered.
func (h *windowHeads) slot(start metric.Timestamp) *windowHead {
	n := len(h.slots)
	if n == 0 {
		return &h.lone
	}
	at := h.next
	if s := &h.slots[at]; s.size == 0 || s.start != start {
		if at = int(start / h.width % metric.Timestamp(n)); at < 0 { // before 1970
			at += n
		}
	}
	if h.next = at + 1; h.next == n {
		h.next = 0
	}
	return &h.slots[at]
}
