package senders

import (
	"context"
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/sender"
)

const (
	// A write waits at most renewalMax to store that remnants are in use, and only one does in each renewalPause.
	renewalMax   = time.Second
	renewalPause = time.Minute
)

// EntriesOf implements inbound.Senders.
func (s *Service) EntriesOf(key sender.Key) []sender.Entry {
	entries := s.list().Of(key)
	if !slices.ContainsFunc(entries, sender.Entry.IsRemnant) {
		return entries
	}
	now := s.now()
	return slices.DeleteFunc(slices.Clone(entries), func(e sender.Entry) bool { return e.IsExpired(now) })
}

// NoteApplied implements inbound.Senders.
func (s *Service) NoteApplied(ctx context.Context, entries []sender.Entry) {
	now := s.now()
	needsRenewal := slices.ContainsFunc(entries, func(e sender.Entry) bool { return e.NeedsRenewal(now) })
	shouldRenew := s.noteApplied(entries, needsRenewal)
	if !shouldRenew {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, renewalMax)
	defer cancel()
	// If this fails, a later write tries again, and the remnant has 30 days for that.
	_ = s.update(ctx, func(l *sender.List) (sender.List, bool) { return l.Renewed(s.wasApplied, now) })
}

// noteApplied notes the time at which entries were applied, and reports whether the caller should renew the remnants.
func (s *Service) noteApplied(entries []sender.Entry, needsRenewal bool) (shouldRenew bool) {
	uptime := s.config.Clock.Monotonic()
	s.applied.Lock()
	defer s.applied.Unlock()
	for _, e := range entries {
		s.applied.at[e.Identity()] = uptime
	}
	if !needsRenewal || uptime < s.applied.nextRenewal {
		return false
	}
	s.applied.nextRenewal = uptime + renewalPause
	return true
}

// wasApplied reports whether this node has applied an entry in the last appliedFor.
func (s *Service) wasApplied(e sender.Entry) bool {
	s.applied.Lock()
	defer s.applied.Unlock()
	at, found := s.applied.at[e.Identity()]
	return found && s.config.Clock.Monotonic()-at <= appliedFor
}
