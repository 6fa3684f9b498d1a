// Package admit bounds the memory that reads take for their parsed parameters and compiled patterns. A read opens a
// Ticket at a Gate, and adds the weight of each step before it takes it. DESIGN.md explains why that cannot deadlock,
// and who waits for whom.
package admit

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/fault"
)

const (
	// FreeBytes is the weight up to which a read is not counted, and so never waits.
	FreeBytes = 64 << 10
	// smallBytesMax and mediumBytesMax are the greatest weights in the two lighter lanes.
	smallBytesMax, mediumBytesMax = 1 << 20, 16 << 20
	// ParkedMax bounds the reads that wait at a gate. It leaves a part of the requests in flight to others.
	ParkedMax = 768
	// SlowAfter is how long a read may wait for its client in total before it gives way to other reads.
	SlowAfter = time.Second
)

// The errors of reads that are not admitted.
var (
	ErrBusy = fault.New(fault.Exhausted, "question_memory",
		"other queries with long parameters or costly patterns use the memory for those; "+
			"try again shortly or use another node").WithRetryAfter(time.Second)
	ErrTooHeavy = fault.New(fault.Unprocessable, "question_too_large",
		"the patterns of the request need more memory together than this node has for them; split the request")
)

// Limits configure a Gate. They are weights, in bytes.
type Limits struct {
	// Lane bounds the reads of each lane together, unless there is only one. The lightest lane gets half of it.
	Lane int64
	// Parked bounds what the reads that wait keep in memory.
	Parked int64
	// Read bounds one read. Zero is no bound.
	Read int64
}

// Stats say how a Gate has treated reads.
type Stats struct {
	Waiting           int   // now
	Delayed, Rejected int64 // since its start
}

// Gate admits reads by their weight. It is safe for concurrent use, and owns no goroutine. A nil Gate admits all.
type Gate struct {
	limits Limits
	mu     struct {
		sync.Mutex
		small, medium, heavy lane
		parked               []*Ticket // those that hold memory outside the lanes, the oldest first
		delayed, rejected    int64
	}
}

// NewGate returns an empty gate.
func NewGate(limits Limits) *Gate {
	g := &Gate{limits: limits}
	g.mu.small.capacity = limits.Lane / 2
	g.mu.medium.capacity = limits.Lane
	g.mu.heavy.capacity = limits.Lane
	return g
}

// Stats returns the current statistics.
func (g *Gate) Stats() Stats {
	g.mu.Lock()
	defer g.mu.Unlock()
	return Stats{
		Waiting: len(g.mu.small.queue) + len(g.mu.medium.queue) + len(g.mu.heavy.queue),
		Delayed: g.mu.delayed, Rejected: g.mu.rejected,
	}
}

// The callers of the following methods hold the lock.

func (g *Gate) laneOf(weight int64) *lane {
	switch {
	case weight <= smallBytesMax:
		return &g.mu.small
	case weight <= mediumBytesMax:
		return &g.mu.medium
	}
	return &g.mu.heavy
}

// park counts a ticket that is in no lane, or only in the queue of one, with the bytes that it holds meanwhile.
func (g *Gate) park(t *Ticket, bytes int64) {
	t.parkedBytes = bytes
	g.mu.parked = append(g.mu.parked, t)
}

// remove takes a ticket out of everything that counts it.
func (g *Gate) remove(t *Ticket) {
	g.unpark(t)
	if t.lane != nil {
		t.lane.remove(t)
	}
}

func (g *Gate) unpark(t *Ticket) { g.mu.parked = without(g.mu.parked, t) }

// advance follows every change. It admits the tickets that fit, and rejects those for which there is no room to wait.
func (g *Gate) advance() {
	for {
		g.fill(&g.mu.small)
		g.fill(&g.mu.medium)
		g.fill(&g.mu.heavy)
		t := g.surplus()
		if t == nil {
			return
		}
		g.remove(t)
		g.mu.rejected++
		t.cancel(ErrBusy)
		if t.isSlow && t.interrupt != nil {
			t.interrupt()
		}
	}
}

// fill admits tickets from the head of a lane's queue. Slow clients make room for them.
func (g *Gate) fill(l *lane) {
	for len(l.queue) > 0 {
		if t := l.admitNext(); t != nil {
			g.unpark(t)
			close(t.admitted)
			continue
		}
		i := slices.IndexFunc(l.holders, func(t *Ticket) bool { return t.isSlow })
		if i < 0 {
			return
		}
		slow := l.holders[i]
		l.remove(slow)
		g.park(slow, slow.weight)
	}
}

// surplus returns the parked ticket that must go for the others to be within the limits, or nil. That is the one which
// costs most, and the newest of equals.
func (g *Gate) surplus() (costliest *Ticket) {
	var bytes int64
	for _, t := range g.mu.parked {
		bytes += t.parkedBytes
	}
	var compare func(a, b *Ticket) int
	switch {
	case bytes > g.limits.Parked:
		compare = func(a, b *Ticket) int { return cmp.Compare(a.parkedBytes, b.parkedBytes) }
	case len(g.mu.parked) > ParkedMax:
		compare = func(a, b *Ticket) int { return cmp.Compare(a.weight, b.weight) }
	default:
		return nil
	}
	for _, t := range g.mu.parked {
		if costliest == nil || compare(t, costliest) >= 0 {
			costliest = t
		}
	}
	return costliest
}

func without(list []*Ticket, t *Ticket) []*Ticket {
	if i := slices.Index(list, t); i >= 0 {
		return slices.Delete(list, i, i+1)
	}
	return list
}
