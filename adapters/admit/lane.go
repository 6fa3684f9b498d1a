package admit

import (
	"math/bits"
	"slices"
	"sort"
)

// lane is a weighted semaphore for tickets of similar weight. Its queue is fair between powers of two: each gets the
// same bytes in turn, so a lighter ticket passes a backlog of heavier ones, and none starves.
type lane struct {
	capacity int64
	held     int64
	holders  []*Ticket
	queue    []*Ticket // sorted by turn
	turn     int64     // of the ticket that was admitted last
	lastTurn [64]int64 // that was given out, by the bit length of the weight
}

// enqueue adds a ticket behind those of its weight.
func (l *lane) enqueue(t *Ticket) {
	if len(l.queue) == 0 {
		l.turn = 0
		clear(l.lastTurn[:])
	}
	last := &l.lastTurn[bits.Len64(uint64(t.weight))]
	*last = max(*last, l.turn) + t.weight
	l.insert(t, *last)
}

// resume adds a ticket whose turn has come already.
func (l *lane) resume(t *Ticket) { l.insert(t, l.turn-1) }

func (l *lane) insert(t *Ticket, turn int64) {
	t.lane = l
	t.turn = turn
	at := sort.Search(len(l.queue), func(i int) bool { return l.queue[i].turn > turn })
	l.queue = slices.Insert(l.queue, at, t)
}

// admitNext returns the head of the queue as a new holder, or nil if it does not fit. Any ticket fits an empty lane.
func (l *lane) admitNext() *Ticket {
	t := l.queue[0]
	if len(l.holders) > 0 && l.held+t.weight > l.capacity {
		return nil
	}
	l.queue = slices.Delete(l.queue, 0, 1)
	l.turn = max(l.turn, t.turn)
	l.holders = append(l.holders, t)
	l.held += t.weight
	t.isHolder = true
	return t
}

func (l *lane) remove(t *Ticket) {
	if t.isHolder {
		l.holders = without(l.holders, t)
		l.held -= t.weight
	} else {
		l.queue = without(l.queue, t)
	}
	t.lane = nil
	t.isHolder = false
}
