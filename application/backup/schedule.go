package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/hang"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/ports/progress"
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
	// WriteScheduledIncrement is like WriteScheduled, for a store that has the base already.
	WriteScheduledIncrement(ctx context.Context, at time.Time, base shard.Base, to outbound.BackupWriter) error
	// CheckErased returns an error if the last of these backups may hold samples that users had deleted.
	CheckErased() error
	// ReleasePins removes the pins of the backups that were pruned. It fails if the last backup will never have one.
	ReleasePins(ctx context.Context, kept Kept) error
}

// ScheduleConfig is what a Schedule needs.
type ScheduleConfig struct {
	Source   Source
	Store    outbound.BackupStore
	Folder   outbound.BackupFolder
	Every    time.Duration // between the beginnings of two backups
	Keep     int           // how many are kept
	Clock    outbound.Clock
	Timer    outbound.Timer
	Observer outbound.Observer
	Watchdog progress.Watchdog // may be nil
	// Incremental makes backups in Folder instead of Store. Those in the other one stay, with their pins.
	Incremental bool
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
	stored, err := s.list(ctx)
	switch {
	case ctx.Err() != nil:
		return nil //nolint:nilerr // the end of ctx is the regular way to stop
	case err != nil:
		s.ended(next, err)
	case len(stored) > 0:
		newest := stored[len(stored)-1]
		s.setNewest(newest)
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
			progress.Run(ctx, s.c.Watchdog, hang.Backup, "", func(ctx context.Context) { next = s.make(ctx) })
			continue
		}
		select {
		case <-ctx.Done():
			return nil
		case <-s.c.Timer.After(min(wait, checkInterval)):
		}
	}
}

func (s *Schedule) list(ctx context.Context) ([]time.Time, error) {
	if s.c.Incremental {
		return s.c.Folder.List(ctx)
	}
	return s.c.Store.List(ctx)
}

// make makes a backup, and returns when the next one is due.
func (s *Schedule) make(ctx context.Context) time.Time {
	at := s.c.Clock.Now()
	add := s.addTar
	if s.c.Incremental {
		add = s.addIncremental
	}
	stored, err := add(ctx, at)
	if ctx.Err() != nil {
		return at.Add(s.c.Every) // the node stops
	}
	if err == nil {
		err = s.c.Source.CheckErased()
	}
	s.ended(at, err)
	if !stored {
		return s.c.Clock.Now().Add(min(retryWait, s.c.Every))
	}
	return at.Add(s.c.Every)
}

func (s *Schedule) setNewest(at time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mu.newest = at
}

// addTar stores a tar file and prunes. The backup may be stored in spite of an error.
func (s *Schedule) addTar(ctx context.Context, at time.Time) (stored bool, err error) {
	err = s.c.Store.Add(ctx, at, func(to io.Writer) error { return s.c.Source.WriteScheduled(ctx, at, to) })
	if err != nil {
		return false, err
	}
	s.setNewest(at)
	if err := s.prune(ctx, at); err != nil {
		return true, fmt.Errorf("remove old backups: %w", err)
	}
	return true, nil
}

// codeFolderProblem is the code of a complete incremental backup that has found damage, or could not prune.
const codeFolderProblem = "backup_folder_problem"

// addIncremental is like addTar, for the folder.
func (s *Schedule) addIncremental(ctx context.Context, at time.Time) (stored bool, err error) {
	added, err := s.c.Folder.Add(ctx, at, s.c.Keep, func(base shard.Base, to outbound.BackupWriter) error {
		return s.c.Source.WriteScheduledIncrement(ctx, at, base, to)
	})
	if err != nil {
		return false, err
	}
	s.setNewest(at)
	err = added.PruneErr
	if err == nil {
		err = s.releasePins(ctx, Kept{Times: added.Kept, Last: at, Count: s.c.Keep})
	}
	var problems []string
	if added.Damage != "" {
		problems = append(problems, added.Damage)
	}
	if err != nil {
		problems = append(problems, outbound.FaultOf(err).Message())
	}
	if len(problems) == 0 {
		return true, nil
	}
	return true, fault.New(fault.Unavailable, codeFolderProblem,
		"the last scheduled backup is complete; "+strings.Join(problems, "; ")).WithCause(err)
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
	return errors.Join(err, s.releasePins(ctx, kept))
}

// releasePins removes the pins of the backups that are gone. Those from before a change of Incremental are not.
func (s *Schedule) releasePins(ctx context.Context, kept Kept) error {
	listOthers := s.c.Folder.List
	if s.c.Incremental {
		listOthers = s.c.Store.List
	}
	others, err := listOthers(ctx)
	if err != nil {
		return err
	}
	kept.Times = slices.Concat(kept.Times, others)
	return s.c.Source.ReleasePins(ctx, kept)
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
		if code := fault.From(err).Code(); code == codeUnpinned || code == codeFolderProblem || code == codeUnerased {
			problem = reason
		}
	}
	s.mu.Lock()
	s.mu.problem = problem
	s.mu.Unlock()
	s.c.Observer.BackupEnded(at, err)
}
