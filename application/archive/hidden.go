package archive

import (
	"context"
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// purgeCountMax is how long a preview counts purged samples. Further days are listed without counts.
const purgeCountMax = time.Minute

// expired returns what the current retention hides, also in days that the cluster has not closed yet.
func (p *adoption) expired() archive.Hidden {
	now, known := p.Replies.Times().Earliest()
	if !known {
		return archive.Hidden{}
	}
	return expiredBy(p.Cluster.State().Retention().Cutoffs(now))
}

// expiredBy hides what is before the cut-offs, in all days.
func expiredBy(c metric.Cutoffs) archive.Hidden {
	return archive.Hidden{Cutoffs: []archive.Cutoffs{{Cutoffs: c}}}
}

// ownHidden returns what the cluster hides in the versions that it knows.
func (p *adoption) ownHidden() archive.Hidden {
	return p.own.WithFormer().View().Hidden.With(p.expired())
}

// storeHidesMore reports whether the former writer has deleted or expired samples of a version that both have.
func (p *adoption) storeHidesMore(ctx context.Context, v archive.Version) (bool, error) {
	own, stored := p.ownHidden(), p.takeover.Hidden()
	more, err := p.mayHideMore(ctx, v, own, stored)
	if more && p.command.Keep == "" {
		var before, after int64
		before, after, err = p.countHiding(ctx, v, own, stored)
		more = after < before
	}
	if isDamage(err) {
		return false, nil
	}
	return more, err
}

// previewPurges lists the days from which the cluster will remove samples that count in the store.
func (p *adoption) previewPurges(ctx context.Context) (days []inbound.AffectedDay) {
	if p.isOwnPast() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, purgeCountMax)
	defer cancel()
	offered, known := p.index.Offered(), p.own.WithFormer()
	remembered := p.index.WithFormer().WithUnpurged(p.own).Offered()
	stored, inOwn, inOthers := offered.Hidden(), p.ownHidden(), remembered.Hidden().With(p.expired())
	for _, v := range offered.Versions {
		hidden := inOthers
		switch own, _ := known.Version(v.Day); {
		case !remembered.Has(v.Day):
			hidden = wholeDay(v.Day)
		case p.takeover.Has(v.Day):
		case own == v:
			hidden = inOwn
		case p.isAbandoned(v), p.command.Keep != "": // The version will not count.
			continue
		}
		if more, err := p.mayHideMore(ctx, v, stored, hidden); err == nil && !more {
			continue
		}
		day := inbound.AffectedDay{Day: v.Day, Effect: inbound.DayPurged}
		if before, after, err := p.countHiding(ctx, v, stored, hidden); err == nil {
			if before == after {
				continue
			}
			day.StoreSamples, day.ClusterSamples = &before, &after
		}
		days = append(days, day)
	}
	return days
}

// wholeDay hides all samples of a day's version.
func wholeDay(day archive.Day) archive.Hidden {
	return expiredBy(metric.Cutoffs{Default: (day + 1).Start()})
}

// mayHideMore reports whether added may hide samples of a version that base does not. It reads at most the manifest.
func (p *adoption) mayHideMore(ctx context.Context, v archive.Version, base, added archive.Hidden) (bool, error) {
	if added = added.In(v.Day); len(added.Tombstones)+len(added.Cutoffs) == 0 {
		return false, nil
	}
	manifest, err := p.Files.Manifest(ctx, p.own.URL, v)
	if err != nil {
		return false, err
	}
	return slices.ContainsFunc(manifest.Metrics, func(m archive.MetricSummary) bool {
		name, err := metric.New(m.Name)
		return err != nil || !base.Includes(added, name, v.Day)
	}), nil
}

// countHiding counts the samples of a version that base leaves, and those that added leaves of them.
func (p *adoption) countHiding(
	ctx context.Context, v archive.Version, base, added archive.Hidden,
) (before, after int64, err error) {
	if before, err = p.countVisible(ctx, v, base); err == nil {
		after, err = p.countVisible(ctx, v, base.With(added))
	}
	return before, after, err
}

func (p *adoption) countVisible(ctx context.Context, v archive.Version, hidden archive.Hidden) (n int64, _ error) {
	if some, err := p.mayHideMore(ctx, v, archive.Hidden{}, hidden); err != nil {
		return 0, err
	} else if !some {
		all, err := p.countStored(ctx, p.own.URL, v)
		if err != nil {
			return 0, err
		}
		return *all, nil
	}
	err := p.Files.ReadDay(ctx, p.own.URL, v, hidden, func(_ metric.Series, times []int64, _ []float64) error {
		n += int64(len(times))
		return nil
	})
	return n, err
}

// emptied returns empty versions for those of the cluster's days that the former writer had too, and has removed.
func (p *adoption) emptied(ctx context.Context, offered archive.Takeover) (list []archive.Version, _ error) {
	published := []uint64{p.published.Generation, p.published.Step}
	hidden, end := p.ownHidden(), p.published.WithFormer().Written
	for _, v := range p.own.Between(archive.DayMin, end) {
		if offered.Has(v.Day) || slices.Compare(orderOf(v.Attempt), published) > 0 ||
			slices.Contains(p.own.Damaged, v.Day) {
			continue
		}
		if visible, err := p.mayHideMore(ctx, v, hidden, wholeDay(v.Day)); err != nil {
			return nil, err
		} else if visible {
			list = append(list, archive.Version{Day: v.Day})
		}
	}
	if p.own.RestoredStep == 0 || slices.Compare(published, []uint64{p.own.Generation, p.own.RestoredStep}) <= 0 {
		return list, nil
	}
	if end <= p.own.WithFormer().Written {
		end = p.published.Written // Its reopened days may have been open since the backup.
	}
	for day := p.own.Written; day < end; day++ { // written after the backup
		var err error
		if day, err = p.Shards.First(ctx, day, end); err != nil {
			return nil, err
		}
		if day < end && !offered.Has(day) {
			list = append(list, archive.Version{Day: day})
		}
	}
	return list, nil
}
