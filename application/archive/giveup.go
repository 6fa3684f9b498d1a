package archive

import (
	"cmp"
	"context"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

var errSizeLimited = fault.New(fault.Conflict, "archive_size_limited",
	"without an archive, the retention size deletes days; remove it first with raftmetrics retention set --size 0, "+
		"and set it again afterwards, which shows what it would delete")

// Forget implements inbound.Archive.
func (a *Admin) Forget(ctx context.Context, c inbound.ArchiveCommand) (inbound.ArchiveOutcome, error) {
	return a.command(ctx, func(s archive.State) ([]inbound.AffectedDay, error) {
		if c.DryRun {
			days := a.previewLoss(ctx, s, c.Days)
			for i, d := range days {
				if _, stays := s.Version(d.Day); stays && s.Takeover.Has(d.Day) {
					days[i].Effect = inbound.DayUnreadable
				}
			}
			return days, nil
		}
		return nil, a.step(ctx, s, archive.Step{Forget: &c.Days})
	})
}

// Detach implements inbound.Archive.
func (a *Admin) Detach(ctx context.Context, c inbound.ArchiveCommand) (inbound.ArchiveOutcome, error) {
	var evicted []string
	outcome, err := a.command(ctx, func(s archive.State) ([]inbound.AffectedDay, error) {
		if a.Cluster.State().Retention().Size != 0 {
			return nil, errSizeLimited
		}
		evicted = s.EvictedByDetach()
		if c.DryRun {
			return a.previewLoss(ctx, s, archive.Days{First: archive.DayMin, Last: s.Closing}), nil
		}
		// No shard may keep a part of a day that is given up, because it lags or is loading that day.
		s, err := a.rewind(ctx, s, archive.Rewind{Phase: archive.Canceled})
		if err != nil {
			return nil, err
		}
		if err := a.Shards.Bound(ctx, s.Boundary()); err != nil {
			return nil, err
		}
		if err := a.step(ctx, s, archive.Step{Detach: true}); err != nil {
			return nil, err
		}
		return nil, a.Shards.Bound(ctx, a.state().Boundary())
	})
	outcome.Evicted = evicted
	return outcome, err
}

// previewLoss lists those of some days that only the archive has.
func (a *Admin) previewLoss(ctx context.Context, s archive.State, days archive.Days) []inbound.AffectedDay {
	lost := slices.Concat(s.Takeover.Versions, s.Between(archive.DayMin, s.Dropped))
	lost = slices.DeleteFunc(lost, func(v archive.Version) bool { return !days.Contains(v.Day) })
	slices.SortStableFunc(lost, func(a, b archive.Version) int { return cmp.Compare(a.Day, b.Day) })
	lost = slices.CompactFunc(lost, func(a, b archive.Version) bool { return a.Day == b.Day })
	return a.preview(ctx, s.URL, lost, inbound.DayLost)
}
