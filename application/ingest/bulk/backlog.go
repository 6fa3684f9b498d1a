package bulk

import (
	"math/bits"
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

const (
	// An overload begins at overloadLosses lost writes, each within lossGapMax of the one before. A single client that
	// leaves, as at a restart, shows none.
	overloadLosses = 3
	lossGapMax     = 10 * time.Second
	// overloadDuration is how long the order of an overload applies before the order of arrival is tried again.
	overloadDuration = time.Minute
	// patientAfter is the wait that shows a client's timeout to be longer than Telegraf's default of 5 s.
	patientAfter = 5500 * time.Millisecond

	// patientClass has the writes that have waited for patientAfter. The others are in the sizeClasses after it, of
	// which each begins at twice the samples of the one before.
	patientClass = 0
	sizeClasses  = 4
)

// backlog holds the writes that wait, and decides which is next. Its times are monotonic. It is not safe for concurrent
// use.
//
// Writes go in the order of their arrival, which keeps the longest wait as short as possible. In an overload, that
// order would admit each write just as its client gives up. So then the newest write of a size class goes first, and
// the classes get equal shares of the samples: imports and agents cannot starve each other.
type backlog struct {
	writes          []*write // oldest first
	losses          int
	lastLoss        time.Duration
	overloadedUntil time.Duration
	// ahead has the samples by which each class has exceeded its share.
	ahead [1 + sizeClasses]int
}

func (b *backlog) isEmpty() bool { return len(b.writes) == 0 }

func (b *backlog) add(w *write) { b.writes = append(b.writes, w) }

// remove reports whether the write was waiting.
func (b *backlog) remove(w *write) bool {
	i := slices.Index(b.writes, w)
	if i >= 0 {
		b.writes = slices.Delete(b.writes, i, i+1)
	}
	return i >= 0
}

// noteLoss records that a write was rejected, or that its client has given up. It does not prolong an overload, whose
// order can itself make an old write wait too long.
func (b *backlog) noteLoss(now time.Duration) {
	if now-b.lastLoss > lossGapMax {
		b.losses = 0
	}
	b.losses++
	b.lastLoss = now
	if b.losses >= overloadLosses && now >= b.overloadedUntil {
		b.overloadedUntil = now + overloadDuration
	}
}

// takeNext removes and returns the write to admit. The backlog must not be empty.
func (b *backlog) takeNext(now time.Duration) *write {
	next := b.writes[0]
	if now < b.overloadedUntil {
		next = b.nextInOverload(now)
		b.charge(next.class(now), next.samples)
	}
	b.remove(next)
	return next
}

// nextInOverload returns a write of the class that is least ahead: the oldest of patientClass, or else the newest.
func (b *backlog) nextInOverload(now time.Duration) *write {
	var candidates [len(b.ahead)]*write
	for _, w := range b.writes {
		if class := w.class(now); class != patientClass || candidates[class] == nil {
			candidates[class] = w
		}
	}
	var next *write
	for class, w := range candidates {
		if w != nil && (next == nil || b.ahead[class] < b.ahead[next.class(now)]) {
			next = w
		}
	}
	return next
}

// charge counts admitted samples against a class. A class without writes saves up no share for later.
func (b *backlog) charge(class, samples int) {
	least := b.ahead[class]
	for i := range b.ahead {
		b.ahead[i] = max(b.ahead[i]-least, 0)
	}
	b.ahead[class] = samples
}

func (w *write) class(now time.Duration) int {
	if now-w.arrived >= patientAfter {
		return patientClass
	}
	return min(bits.Len(uint(w.samples/inbound.LargeWriteSamples)), sizeClasses)
}
