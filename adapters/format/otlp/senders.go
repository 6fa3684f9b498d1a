package otlp

import (
	"cmp"
	"sync"
	"time"
)

const (
	// sendersMax bounds the series that Senders remembers, and so its memory to about 13 MiB.
	sendersMax = 50_000 * probesPerResource
	// A sender counts as replaced by another one that writes its series after idleIntervals of its exports, and at the
	// latest after senderIdleMax.
	idleIntervals = 3
	senderIdleMax = 10 * time.Minute
)

// Senders finds senders that take turns in one series. One that succeeds another, as after a restart, is no collision.
// Only the times of data points count, so late requests change nothing. The zero value is ready, and it is safe for
// concurrent use.
type Senders struct {
	mu struct {
		sync.Mutex
		bySeries map[uint64]sender
	}
}

// sender is the first one of a series. Times are those of data points, in milliseconds.
type sender struct {
	id          uint64
	since, at   int64 // of its first and its newest data point
	otherAt     int64 // of a data point of another sender that it has yet to follow, or 0
	replacedAt  int64 // after which another sender takes its place
	sharedUntil int64 // its next export if it has just taken turns with another sender, or 0
}

// isShared notes a data point, and reports whether its sender takes turns with another one.
func (s *Senders) isShared(series, id uint64, at int64) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.mu.bySeries == nil || len(s.mu.bySeries) >= sendersMax {
		s.mu.bySeries = map[uint64]sender{}
	}
	first, known := s.mu.bySeries[series]
	isFirst := first.id == id
	next := sender{id: id, since: at, at: at, replacedAt: at + senderIdleMax.Milliseconds()}
	switch {
	case !known || (!isFirst && at > first.replacedAt):
		s.mu.bySeries[series] = next
	case isFirst && at > first.at:
		next.since = first.since
		interval := at - first.at
		next.replacedAt = min(next.replacedAt, at+idleIntervals*interval)
		tookTurns := first.otherAt != 0 && at >= first.otherAt
		if tookTurns {
			next.sharedUntil = at + interval
		} else {
			next.otherAt = first.otherAt
		}
		s.mu.bySeries[series] = next
		return tookTurns
	case !isFirst && at >= first.since:
		first.otherAt = cmp.Or(first.otherAt, at)
		s.mu.bySeries[series] = first
		return at < max(first.at, first.sharedUntil)
	}
	return false
}
