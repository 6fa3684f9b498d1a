package data

import (
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// windowHeads encodes the start and end of each window of a result. They take longer to format than most values, and
// groups usually have the same windows, so each window is formatted once and then copied.
type windowHeads struct {
	width  metric.Timestamp
	slots  []windowHead // indexed by window number modulo len(slots)
	next   int          // the slot after the last used one, usually needed next
	last   *windowHead  // the previous window, or nil
	single windowHead   // used if there are no slots
}

// headBytes is the length of a window head with microseconds. Longer heads are not cached.
const headBytes = len(`{"start":"2006-01-02T15:04:05.000000Z","end":"2006-01-02T15:04:05.000000Z"`)

// windowHead is the formatted start and end of a window. The end starts at endFrom.
type windowHead struct {
	start, end    metric.Timestamp
	endFrom, size int // size is 0 in an empty slot
	text          [headBytes]byte
}

// headsOf returns the windowHeads for a. It caches as many windows as the longest group has, so that groups with the
// same windows cause no evictions.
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
	h.last = nil
	if len(b)-from > headBytes {
		slot.size = 0
		return b
	}
	slot.start, slot.end, slot.endFrom = start, end, endFrom
	slot.size = copy(slot.text[:], b[from:])
	h.last = slot
	return b
}

// slot returns the cache slot of the window that begins at start.
func (h *windowHeads) slot(start metric.Timestamp) *windowHead {
	n := len(h.slots)
	if n == 0 {
		return &h.single
	}
	at := h.next
	if s := &h.slots[at]; s.size == 0 || s.start != start {
		at = int(start / h.width % metric.Timestamp(n))
		if at < 0 { // before 1970
			at += n
		}
	}
	h.next = at + 1
	if h.next == n {
		h.next = 0
	}
	return &h.slots[at]
}
