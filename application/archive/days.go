package archive

import (
	"context"
	"fmt"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// closeDays closes the days that are due: first on the gateways, which reject single samples, then on the shards.
func (a *Archiver) closeDays(ctx context.Context, s archive.State, now metric.Timestamp) (bool, error) {
	if s.Reopening != nil {
		return false, nil
	}
	if s.Closed < s.Closing {
		if err := a.bind(ctx, s.Boundary()); err != nil {
			return false, err
		}
		return true, a.step(ctx, s, archive.Step{Closed: &s.Closing})
	}
	due := olderThan(s.After, now)
	if _, held := s.HeldUntil(now); held || due <= s.Closing {
		return false, nil
	}
	if err := a.probeNodes(ctx, s); err != nil {
		return false, err
	}
	return true, a.step(ctx, s, archive.Step{Closing: &due})
}

// write archives the next closed day that has samples.
func (a *Archiver) write(ctx context.Context, s archive.State, _ metric.Timestamp) (bool, error) {
	if s.Written == s.Closed {
		return false, nil
	}
	day, err := a.Shards.First(ctx, s.Written, s.Closed)
	if err != nil {
		return false, err
	}
	for _, skipped := range s.WithFormer().Between(s.Written, day) { // reopened days that are empty now
		if err := a.checkReplaceable(ctx, s, skipped.Day); err != nil {
			return false, err
		}
	}
	if day == s.Closed {
		return false, a.step(ctx, s, archive.Step{Written: &day})
	}
	return true, a.writeDay(ctx, s, day)
}

// repair writes a damaged day again while the shards have it.
func (a *Archiver) repair(ctx context.Context, s archive.State, _ metric.Timestamp) (bool, error) {
	i, _ := slices.BinarySearch(s.Damaged, s.Dropped)
	if i == len(s.Damaged) {
		return false, nil
	}
	return true, a.writeDay(ctx, s, s.Damaged[i])
}

// writeDay makes what the shards have of a day its version, unless that would lose archived samples.
func (a *Archiver) writeDay(ctx context.Context, s archive.State, day archive.Day) error {
	if _, replaces := s.Version(day); !replaces && len(s.Versions) >= archive.DaysMax {
		return archive.ErrFull
	}
	if err := a.checkReplaceable(ctx, s, day); err != nil {
		return err
	}
	v, found, err := a.Files.WriteDay(ctx, s.URL, day, a.attempt(s), a.Shards.Read(day))
	if err != nil {
		return fmt.Errorf("write %s: %w", day, err)
	}
	if _, had := s.Version(day); !found && !had {
		next := day + 1
		return a.step(ctx, s, archive.Step{Written: &next})
	}
	if !found {
		return a.commit(ctx, s, archive.Step{Remove: &day})
	}
	return a.replace(ctx, s, v)
}

func (a *Archiver) attempt(s archive.State) string {
	return fmt.Sprintf(attemptName, s.Generation, s.Step, a.Entropy.Uint64())
}

// replace reads a new version back and commits it.
func (a *Archiver) replace(ctx context.Context, s archive.State, v archive.Version) error {
	if err := a.Files.Verify(ctx, s.URL, v); err != nil {
		return err
	}
	return a.commit(ctx, s, archive.Step{Commit: &v})
}

// drop moves the next day that is due from the shards to the archive.
func (a *Archiver) drop(ctx context.Context, s archive.State, now metric.Timestamp) (bool, error) {
	if err := a.bind(ctx, s.Boundary()); err != nil {
		return false, err
	}
	end := a.dropEnd(s, now)
	if end <= s.Dropped || s.Reopening != nil {
		return false, nil
	}
	if due := s.Between(s.Dropped, end); len(due) > 0 {
		if due[0].Day == s.Dropped {
			return a.dropDay(ctx, s, due[0], now)
		}
		end = due[0].Day
	}
	day, err := a.Shards.First(ctx, s.Dropped, end)
	switch {
	case err != nil:
		return false, err
	case day < end: // the shards of a restored cluster may have what its state lacks
		return false, a.writeAgain(ctx, s, day)
	}
	return true, a.commit(ctx, s, archive.Step{Dropped: &end})
}

// dropEnd returns the first day that is not due to be dropped.
func (a *Archiver) dropEnd(s archive.State, now metric.Timestamp) archive.Day {
	early := archive.DayOf(a.Cluster.State().Retention().Trimmed.DropBefore())
	return min(s.Written, max(olderThan(s.KeepLocal, now), early, s.Takeover.End()))
}

func (a *Archiver) dropDay(
	ctx context.Context, s archive.State, v archive.Version, now metric.Timestamp,
) (bool, error) {
	// Until it is rewritten, the version has more samples than the shards.
	if a.awaitsPurge(s, v) {
		return false, nil
	}
	if err := a.check(ctx, s, v); err != nil {
		return false, err
	}
	surplus, err := a.surplusOf(ctx, s, v)
	if err != nil {
		return false, err
	}
	if len(surplus) > 0 {
		return false, a.writeAgain(ctx, s, v.Day)
	}
	if err := a.Nodes.ReadManifest(ctx, s.URL, v); err != nil {
		return false, err
	}
	if listed, _ := a.published.Version(v.Day); listed != v {
		if _, err := a.publish(ctx, s, now); err != nil {
			return false, err
		}
	}
	next := v.Day + 1
	return true, a.commit(ctx, s, archive.Step{Dropped: &next})
}

// writeAgain replaces a day that differs from the shards. It returns an error in any case, so that a difference which
// persists is reported and does not fill the store.
func (a *Archiver) writeAgain(ctx context.Context, s archive.State, day archive.Day) error {
	if err := a.writeDay(ctx, s, day); err != nil {
		return err
	}
	return fault.Newf(fault.Unavailable, archive.CodeDiffers,
		"the archived day %s differed from the shards, and was written again", day)
}
