package phase

import (
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
)

// Source is a rule of another group whose results a group reads.
type Source struct {
	Group *rule.Group
	// Last is the newest evaluation whose results are stored, or zero if there is none.
	Last time.Time
	// IsPushed is set if the rule may have to wait for clients.
	IsPushed bool

	// marked is Last as of markedAt, when the source was first found behind, or had last gained on the clock.
	marked, markedAt time.Time
}

// IsBehind reports whether the source lacks results that the evaluation at a time reads. Only earlier evaluations
// count, so groups that read each other take turns. A source that is on schedule is not behind, unless it may be
// waiting for clients.
func (s *Source) IsBehind(at, now time.Time) bool {
	return !s.Last.IsZero() && s.Group.Next(s.Last).Before(at) && (s.IsPushed || s.IsOverdue(now))
}

// IsOverdue reports whether the next evaluation of the source is late.
func (s *Source) IsOverdue(now time.Time) bool {
	return !s.Last.IsZero() && IsLate(s.Group, s.Group.Next(s.Last), now)
}

func (s *Source) mark(now time.Time) {
	s.marked = s.Last
	s.markedAt = now
}

func (s *Source) isStuck(now time.Time) bool { return now.Sub(s.markedAt) >= SettleMax }

// Awaited returns a source for which the evaluation at a time must wait, or nil. A source is awaited for as long as it
// gains on the clock. Advancing is not enough, since a group that is slower than its interval would be awaited forever.
// deadline is that of the clients.
func Awaited(sources []*Source, at, now, deadline time.Time) *Source {
	var awaited *Source
	for _, s := range sources {
		if s.markedAt.IsZero() {
			if s.IsBehind(at, now) {
				s.mark(now)
			}
		} else if s.Last.Sub(s.marked) > now.Sub(s.markedAt) || (s.IsPushed && now.Before(deadline)) {
			s.mark(now)
			if s.IsBehind(at, now) {
				awaited = s
			}
		}
	}
	isExcused := awaited != nil // The others may be waiting for that source.
	for _, s := range sources {
		if !s.IsBehind(at, now) || s.isStuck(now) {
			continue
		}
		if !isExcused {
			return s
		}
		s.mark(now)
	}
	return awaited
}
