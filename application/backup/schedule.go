package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"sync"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

const (
	// checkInterval is how often a Schedule compares the clock, which may jump, with the time of the next backup.
	checkInterval = time.Minute
	// firstWait is the pause between the start of a node and its first backup.
	firstWait = time.Minute
	// retryWait is the pause after a failure.
	retryWait = 10 * time.Minute
)

// Source writes the backups of a Schedule: a Maker.
type Source interface {
	// WriteScheduled writes the backup that is stored as of at, and pins what it needs of the archive.
	WriteScheduled(ctx context.Context, at time.Time, to io.Writer) error
	// ReleasePins removes the pins of the backups that were pruned. It fails if the last backup will never have one.
	ReleasePins(ctx context.Context, kept Kept) error
}

// ScheduleConfig is what a Schedule needs.
type ScheduleConfig struct {
	Source   Source
	Store    outbound.BackupStore
	Every    time.Duration // between the beginnings of two backups
	Keep     int           // how many are kept
	Clock    outbound.Clock
	Timer    outbound.Timer
	Observer outbound.Observer
}

// Schedule makes backups at intervals. Run does its work. The other methods are safe for concurrent use.
type Schedule struct {
	c  ScheduleConfig
	mu struct {
		sync.Mutex
		newest  time.Time
		problem string
	}
}

// NewSchedule returns a Schedule.
func NewSchedule(c ScheduleConfig) *Schedule { return &Schedule{c: c} }

// Newest returns, at once, when the newest backup was made, or the zero time without one.
func (s *Schedule) Newest() time.Time {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.mu.newest
}

// Problem returns, at once, a message that says why the last backup failed, or "".
func (s *Schedule) Problem() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.mu.problem
}

// Run makes a backup whenever the newest one is old enough, until ctx ends.
func (s *Schedule) Run(ctx context.Context) error {
	next := s.c.Clock.Now().Add(firstWait)
	stored, err := s.c.Store.List(ctx)
	switch {
	case ctx.Err() != nil:
		return nil //nolint:nilerr // the end of ctx is the regular way to stop
	case err != nil:
		s.ended(next, err)
	case len(stored) > 0:
		newest := stored[len(stored)-1]
		s.mu.Lock()
		s.mu.newest = newest
		s.mu.Unlock()
		if due := newest.Add(s.c.Every); due.After(next) {
			next = due
		}
	}
	for {
		now := s.c.Clock.Now()
		if latest := now.Add(s.c.Every); next.After(latest) {
			next = latest // the clock was ahead and was set back
		}
		wait := next.Sub(now)
		if wait <= 0 {
			next = s.make(ctx)
			continue
		}
		select {
		case <-ctx.Done():
			return nil
		case <-s.c.Timer.After(min(wait, checkInterval)):
		}
	}
}

// make makes a backup, and returns when the next one is due.
func (s *Schedule) make(ctx context.Context) time.Time {
	at := s.c.Clock.Now()
	err := s.c.Store.Add(ctx, at, func(to io.Writer) error { return s.c.Source.WriteScheduled(ctx, at, to) })
	switch {
	case ctx.Err() != nil:
		return at.Add(s.c.Every) // the node stops
	case err != nil:
		s.ended(at, err)
		return s.c.Clock.Now().Add(min(retryWait, s.c.Every))
	}
	s.mu.Lock()
	s.mu.newest = at
	s.mu.Unlock()
	if err = s.prune(ctx, at); err != nil {
		err = fmt.Errorf("remove old backups: %w", err)
	}
	s.ended(at, err)
	return at.Add(s.c.Every)
}

// prune removes all backups but the newest ones, of which last is the latest, and then their pins.
func (s *Schedule) prune(ctx context.Context, last time.Time) error {
	stored, err := s.c.Store.List(ctx)
	if err != nil {
		return err
	}
	kept := Kept{Times: slices.Clone(stored), Last: last, Count: s.c.Keep}
	for _, at := range surplus(stored, last, s.c.Keep) {
		failed := s.c.Store.Remove(ctx, at)
		if failed == nil {
			kept.Times = slices.DeleteFunc(kept.Times, at.Equal)
		}
		err = errors.Join(err, failed)
	}
	return errors.Join(err, s.c.Source.ReleasePins(ctx, kept))
}

// surplus returns all ascending times but the newest count. last is the newest: later times are from before it, by a
// clock that was wrong.
func surplus(times []time.Time, last time.Time, count int) []time.Time {
	if later := slices.IndexFunc(times, last.Before); later > 0 {
		times = slices.Concat(times[later:], times[:later])
	}
	return times[:max(0, len(times)-count)]
}

// ended records how a backup ended.
func (s *Schedule) ended(at time.Time, err error) {
	problem := ""
	if err != nil {
		reason := "its log has the reason"
		if file, ok := errors.AsType[*fs.PathError](err); ok {
			reason = file.Error()
		} else if f := outbound.FaultOf(err); f.Kind() != fault.Internal {
			reason = f.Message()
		}
		problem = "the last scheduled backup failed: " + reason
		if fault.From(err).Code() == codeUnpinned {
			problem = reason
		}
	}
	s.mu.Lock()
	s.mu.problem = problem
	s.mu.Unlock()
	s.c.Observer.BackupEnded(at, err)
}
