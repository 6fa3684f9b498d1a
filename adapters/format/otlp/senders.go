package otlp

import (
	"sync"
	"time"
)

const (
	// sendersMax bounds the series that Senders remembers, and so its memory to about 3 MiB.
	sendersMax = 50_000
	// senderIdleMax is the pause after which a resource counts as replaced by another one that writes its series.
	senderIdleMax = 10 * time.Minute
)

// Senders finds resources that take turns in one series, across requests. A resource that succeeds another, as after a
// restart, is no collision. The zero value is ready, and it is safe for concurrent use.
type Senders struct {
	mu struct {
		sync.Mutex
		bySeries map[uint64]sender
	}
}

// sender is the first resource of a series. Times are those of data points, in milliseconds.
type sender struct {
	attributes uint64
	at         int64
	otherAt    int64 // of the first data point of another resource since then, or 0
}

// alternates notes a data point, and reports whether another resource wrote its series since the previous one.
func (s *Senders) alternates(series, attributes uint64, at int64) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.mu.bySeries == nil || len(s.mu.bySeries) >= sendersMax {
		s.mu.bySeries = map[uint64]sender{}
	}
	first, known := s.mu.bySeries[series]
	isFirst := first.attributes == attributes
	switch {
	case !known || at-first.at > senderIdleMax.Milliseconds() || (isFirst && at > first.at):
		s.mu.bySeries[series] = sender{attributes: attributes, at: at}
		return isFirst && first.otherAt != 0 && at >= first.otherAt
	case !isFirst && first.otherAt == 0 && at >= first.at:
		first.otherAt = at
		s.mu.bySeries[series] = first
	}
	return false
}
