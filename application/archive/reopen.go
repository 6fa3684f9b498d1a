package archive

import (
	"context"
	"errors"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// Reopen implements inbound.Archive.
func (a *Admin) Reopen(ctx context.Context, c inbound.ArchiveCommand) (inbound.ArchiveOutcome, error) {
	return a.command(ctx, func(s archive.State) ([]inbound.AffectedDay, error) {
		first := min(max(c.Days.First, archive.DayMin+1), s.Closing)
		if s.Reopening != nil {
			first = min(first, *s.Reopening)
		}
		now, known := a.Replies.Times().Earliest()
		damaged := slices.IndexFunc(s.Damaged, archive.Days{First: first, Last: s.Dropped - 1}.Contains)
		switch {
		case s.Role == archive.Attaching:
			return nil, errAttaching
		case s.Role == archive.Writer && s.Takeover.Pending():
			return nil, fault.New(fault.Conflict, "archive_taking_over",
				"days of the former writer are still being taken over; try again when the archive's status shows none")
		case damaged >= 0:
			return nil, fault.Newf(fault.Conflict, "archive_damaged",
				"the archived day %s is damaged; %s", s.Damaged[damaged], damageAdvice(s, s.Damaged[damaged]))
		case c.DryRun:
			return a.preview(ctx, s.URL, s.Between(first, s.Dropped), inbound.DayLoaded), nil
		case !known:
			return nil, errTimeUnknown
		case s.Reopening == nil && c.Days.First >= max(s.Closing, olderThan(s.After, now)):
			return nil, nil // The day is open and not due, so it needs no hold.
		}
		s, err := a.rewind(ctx, s, archive.Rewind{Phase: archive.Requested, Day: first, Now: now})
		if err != nil || first < s.Dropped {
			return nil, err
		}
		return nil, a.openDays(ctx, s, now) // The archiver may be waiting for the store.
	})
}

// rewind begins a new epoch, and returns s after that step.
func (c *Config) rewind(ctx context.Context, s archive.State, r archive.Rewind) (archive.State, error) {
	step := archive.Step{After: s.Step, Rewind: &r}
	next, _, err := s.Apply(archive.Change{Step: &step})
	if err != nil {
		return s, err
	}
	return next, c.step(ctx, s, step)
}

// reopen returns the last dropped day to the shards, and opens the requested days once they have all. It only reads
// the store, so a cluster need not be the writer.
func (a *Archiver) reopen(ctx context.Context, s archive.State, now metric.Timestamp) (bool, error) {
	if s.Reopening == nil {
		return false, nil
	}
	first := *s.Reopening
	if first < s.Dropped {
		return true, a.undrop(ctx, s, first)
	}
	return false, a.openDays(ctx, s, now)
}

// openDays opens the requested days, which the shards have. If another step comes first, that wakes the archiver, which
// does what is left.
func (c *Config) openDays(ctx context.Context, s archive.State, now metric.Timestamp) error {
	first := *s.Reopening
	s, err := c.rewind(ctx, s, archive.Rewind{Phase: archive.Opening, Day: first})
	if err == nil {
		open := s.Ahead()
		open.Closed = first.Start()
		err = c.Shards.Bound(ctx, open)
	}
	if err == nil {
		_, err = c.rewind(ctx, s, archive.Rewind{Phase: archive.Opened, Day: first, Now: now})
	}
	if errors.Is(err, archive.ErrChanged) {
		return nil
	}
	return err
}

// undrop lowers Dropped towards first: by a day that has a version, or by all that have none.
func (a *Archiver) undrop(ctx context.Context, s archive.State, first archive.Day) error {
	policy := a.Cluster.State().Retention().Epoch
	if left := s.Between(first, s.Dropped); len(left) > 0 {
		first = min(left[len(left)-1].Day+1, s.Dropped-1)
	}
	v, found := s.Version(first)
	if found {
		if err := a.check(ctx, s, v); err != nil {
			return err
		}
	}
	s, err := a.rewind(ctx, s, archive.Rewind{Phase: archive.Loading})
	if err != nil {
		return err
	}
	if err := a.bind(ctx, s.Boundary()); err != nil { // deletes what earlier attempts have loaded
		return err
	}
	if found {
		if err := a.loadDay(ctx, s, v); err != nil {
			return err
		}
	}
	loaded := s.Ahead()
	loaded.Dropped = first.Start()
	if err := a.Shards.Bound(ctx, loaded); err != nil {
		return err
	}
	if a.Cluster.State().Retention().Epoch != policy { // A longer one may have admitted samples that had expired.
		return archive.ErrChanged
	}
	// The step Loading has raised the revision by one.
	_, err = a.rewind(ctx, s, archive.Rewind{Phase: archive.Loaded, Day: first, Revision: s.Revision - 1})
	return err
}
