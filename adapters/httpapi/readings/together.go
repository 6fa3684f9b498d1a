package readings

import (
	"maps"
	"sync"

	"github.com/prometheus/prometheus/storage"
)

// sharedSamplesMax bounds a write that appenders share. Larger ones save nothing more.
const sharedSamplesMax = 20_000

// CommitAll commits appenders that Appender has returned for one context, and returns the error of each. Those with the same slot
// share their writes. What one of them has costs the others nothing.
func (a *Appendable) CommitAll(appenders []storage.AppenderV2) []error {
	var groups [][]int
	samples := 0 // of the last group
	of := func(i int) *appender { p, _ := appenders[i].(*appender); return p }
	for i := range appenders {
		p := of(i)
		if samples += p.samples(); i == 0 || samples > sharedSamplesMax || p.slot != of(i-1).slot {
			groups, samples = append(groups, nil), p.samples()
		}
		groups[len(groups)-1] = append(groups[len(groups)-1], i)
	}
	errs := make([]error, len(appenders))
	commit := func(group []int) {
		members := make([]*appender, len(group))
		for k, i := range group {
			members[k] = of(i)
		}
		err := a.share(members)
		for k, i := range group {
			if errs[i] = err; err == nil {
				errs[i] = members[k].Commit()
			} else {
				_ = members[k].Rollback() // never fails
			}
		}
	}
	var others sync.WaitGroup
	for n, group := range groups {
		if n < len(groups)-1 {
			others.Go(func() { commit(group) })
		} else {
			commit(group)
		}
	}
	others.Wait()
	return errs
}

// share stores the readings of several appenders with one write, and leaves these empty. If that write is refused they stay as they
// are, since the reason may be in one of them. An error says that the cluster is unavailable.
func (a *Appendable) share(members []*appender) error {
	if len(members) < 2 {
		return nil
	}
	all := a.appender(members[0].record)
	for _, p := range members {
		all.batch.addAll(p.batch)
	}
	switch err := all.Commit(); {
	case isPassing(err):
		return err
	case err == nil:
		for _, p := range members {
			p.batch.empty()
		}
	}
	return nil
}

// addAll adds the readings of another batch, for which there must be room.
func (b *Batch) addAll(other *Batch) {
	for _, owner := range other.owners {
		b.owners = append(b.owners, int32(len(b.kinds))+owner)
	}
	b.observations, b.kinds, b.units = append(b.observations, other.observations...), append(b.kinds, other.kinds...), append(b.units, other.units...)
	b.special = b.special || other.special
	if b.announced == nil && other.announced != nil {
		b.announced = map[string]struct{}{}
	}
	maps.Copy(b.announced, other.announced)
}
