package archive

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// purge removes from all days what some deletions and former retention policies hide, so that they can be retired.
// Those that come meanwhile wait for the next one.
type purge struct {
	deletions  []archive.Deletion
	cutoffs    []archive.Cutoffs
	clean      map[string]bool // by attempt
	rewinds    uint64          // of the state; reopened days are no longer covered
	generation uint64          // of the state
	earlier    bool            // see earlierPurge
}

// newPurge returns nil if there is nothing to purge. The cut-offs of the current policy still rise; see expire.
func newPurge(s archive.State, policy uint64) *purge {
	if p := earlierPurge(s); len(p.deletions)+len(p.cutoffs) > 0 {
		return p
	}
	former := slices.DeleteFunc(slices.Clone(s.Cutoffs), func(c archive.Cutoffs) bool { return c.Epoch == policy })
	if len(former) == 0 && len(s.Deletions) == 0 {
		return nil
	}
	return &purge{
		deletions: s.Deletions, cutoffs: former, clean: map[string]bool{}, rewinds: s.Rewinds, generation: s.Generation,
	}
}

// earlierPurge has what is left of Takeover.Earlier. It is retired before the days that it covers are taken over.
func earlierPurge(s archive.State) *purge {
	earlier := s.Takeover.Earlier
	return &purge{
		deletions: slices.DeleteFunc(slices.Clone(s.Deletions), func(d archive.Deletion) bool {
			return d.Revision > earlier.Deletions
		}),
		cutoffs: slices.DeleteFunc(slices.Clone(s.Cutoffs), func(c archive.Cutoffs) bool {
			return !slices.ContainsFunc(earlier.Cutoffs, c.Equal)
		}),
		clean: map[string]bool{}, rewinds: s.Rewinds, generation: s.Generation, earlier: true,
	}
}

func (p *purge) hiddenIn(day archive.Day) (h archive.Hidden) {
	for _, d := range p.deletions {
		if d.Overlaps(day) {
			h.Tombstones = append(h.Tombstones, d.Tombstones()...)
		}
	}
	for _, c := range p.cutoffs {
		if c.Reaches(day) {
			h.Cutoffs = append(h.Cutoffs, c)
		}
	}
	return h
}

// hasCleaned reports whether a version has no samples that a deletion of the state hides.
func (p *purge) hasCleaned(s archive.State, v archive.Version) bool {
	return p != nil && p.clean[v.Attempt] && !slices.ContainsFunc(s.Deletions, func(d archive.Deletion) bool {
		return d.Revision > p.retire().Deletions && d.Overlaps(v.Day)
	})
}

// awaitsPurge reports whether a version may still have deleted samples.
func (a *Archiver) awaitsPurge(s archive.State, v archive.Version) bool {
	return slices.ContainsFunc(s.Deletions, func(d archive.Deletion) bool { return d.Overlaps(v.Day) }) &&
		!a.purge.hasCleaned(s, v)
}

func (p *purge) retire() *archive.Retire {
	r := &archive.Retire{Cutoffs: p.cutoffs}
	if n := len(p.deletions); n > 0 {
		r.Deletions = p.deletions[n-1].Revision
	}
	return r
}

// rewrite takes the next day of the purge, and at its end retires what it has removed.
func (a *Archiver) rewrite(ctx context.Context, s archive.State, _ metric.Timestamp) (bool, error) {
	if a.purge == nil || a.purge.rewinds != s.Rewinds || a.purge.generation != s.Generation {
		if a.purge = newPurge(s, a.Cluster.State().Retention().Epoch); a.purge == nil {
			return false, nil
		}
	}
	p, blocked := a.purge, s.Takeover.Pending() && !a.purge.earlier
	for _, v := range s.Versions {
		if p.clean[v.Attempt] {
			continue
		}
		hidden := p.hiddenIn(v.Day)
		switch {
		case len(hidden.Tombstones)+len(hidden.Cutoffs) == 0:
			p.clean[v.Attempt] = true
		case slices.Contains(s.Damaged, v.Day):
			blocked = blocked || !s.Takeover.Has(v.Day)
		default:
			attempt, err := a.rewriteDay(ctx, s, v, hidden)
			p.clean[attempt] = err == nil
			return true, err
		}
	}
	if blocked { // by a damaged day, or one to be taken over; later deletions need not wait for it
		if next := newPurge(s, a.Cluster.State().Retention().Epoch); next == nil ||
			next.retire().Deletions != p.retire().Deletions {
			a.purge = next
			return true, nil
		}
		return false, nil
	}
	err := a.step(ctx, s, archive.Step{Retire: p.retire()})
	if err == nil {
		a.purge = nil
	}
	return true, err
}

// expire rewrites the next day that has a metric which has expired for the whole day. So a day is rewritten once for
// each rule of the policy, and not every hour.
func (a *Archiver) expire(ctx context.Context, s archive.State, _ metric.Timestamp) (bool, error) {
	epoch := a.Cluster.State().Retention().Epoch
	i := slices.IndexFunc(s.Cutoffs, func(c archive.Cutoffs) bool { return c.Epoch == epoch })
	if i < 0 {
		return false, nil
	}
	for _, v := range s.Between(s.Cutoffs[i].First(), archive.DayOf(s.Cutoffs[i].Newest())) {
		end := (v.Day + 1).Start()
		whole := s.Cutoffs[i].Map(func(before metric.Timestamp) metric.Timestamp {
			if before < end {
				return metric.TimestampMin
			}
			return end
		}).Cutoffs
		key := fmt.Sprint(whole)
		if a.expired[v.Attempt] == key {
			continue
		}
		if whole.Default == end && !slices.ContainsFunc(whole.Rules, func(r metric.CutoffRule) bool {
			return r.Before < end
		}) {
			delete(a.expired, v.Attempt)
			return true, a.commit(ctx, s, archive.Step{Remove: &v.Day})
		}
		if slices.Contains(s.Damaged, v.Day) {
			continue
		}
		attempt, err := a.rewriteDay(ctx, s, v, expiredBy(whole))
		if err == nil {
			delete(a.expired, v.Attempt)
			a.expired[attempt] = key
		}
		return true, err
	}
	return false, nil
}

// rewriteDay replaces a version by one without the hidden samples, and returns its attempt, or "" if none is left.
func (a *Archiver) rewriteDay(
	ctx context.Context, s archive.State, old archive.Version, hidden archive.Hidden,
) (string, error) {
	v, left, err := a.Files.Rewrite(ctx, s.URL, old, a.attempt(s), hidden)
	switch {
	case err != nil:
	case !left:
		return "", a.commit(ctx, s, archive.Step{Remove: &old.Day})
	case v != old:
		err = a.replace(ctx, s, v)
	}
	if isDamage(err) { // of an old object, or of a new one
		err = errors.Join(err, a.check(ctx, s, old))
	}
	return v.Attempt, err
}
