package appender

import (
	"cmp"
	"maps"
	"sync"

	"github.com/prometheus/prometheus/storage"

	"github.com/raftmetrics/raftmetrics/domain/target"
)

// sharedSamplesMax bounds a write that appenders share. Larger ones save nothing more.
const sharedSamplesMax = 20_000

// CommitAll commits appenders that Appender has returned for one context, and returns the error of each. Those with the same slot
// share their writes. What one of them has costs the others nothing.
func (a *Appendable) CommitAll(appenders []storage.AppenderV2) []error {
	type group struct {
		members []*appender
		errs    []*error
		samples int
	}
	var groups []*group
	errs, open := make([]error, len(appenders)), map[target.Slot]*group{}
	for i := range appenders {
		p, _ := appenders[i].(*appender)
		g := open[p.slot]
		if g == nil || g.samples+p.samples() > sharedSamplesMax {
			g = &group{}
			open[p.slot], groups = g, append(groups, g)
		}
		g.members, g.errs, g.samples = append(g.members, p), append(g.errs, &errs[i]), g.samples+p.samples()
	}
	atOnce(len(groups), func(n int) {
		g := groups[n]
		if len(g.members) > 1 {
			results, err := a.share(g.members)
			if err == nil || isPassing(err) { // any other reason may be in one of them
				for k, p := range g.members {
					*g.errs[k] = cmp.Or(err, results[k])
					_ = p.Rollback() // never fails
				}
				return
			}
		}
		atOnce(len(g.members), func(k int) { *g.errs[k] = g.members[k].Commit() })
	})
	return errs
}

// atOnce calls do for the numbers below count, and returns when all calls have.
func atOnce(count int, do func(int)) {
	var others sync.WaitGroup
	for n := 1; n < count; n++ {
		others.Go(func() { do(n) })
	}
	if count > 0 {
		do(0)
	}
	others.Wait()
}

// share stores the readings of several appenders with one write, and leaves them as they are. rejected has, for each,
// a *target.RejectedError or nil.
func (a *Appendable) share(members []*appender) (rejected []error, err error) {
	all := a.appender(members[0].record)
	defer all.Rollback() //nolint:errcheck // never fails
	for k, p := range members {
		all.batch.addAll(p.batch, int32(k+1))
	}
	err = all.batch.Flush()
	rejected = make([]error, len(members))
	for unit, samples := range all.batch.lost {
		rejected[unit-1] = &target.RejectedError{Samples: samples, Reason: all.batch.rejection}
	}
	return rejected, err
}

// addAll adds the readings of another batch, for which there must be room, as one unit.
func (b *Batch) addAll(other *Batch, unit int32) {
	for _, owner := range other.owners {
		b.owners = append(b.owners, int32(len(b.kinds))+owner)
	}
	b.observations, b.kinds = append(b.observations, other.observations...), append(b.kinds, other.kinds...)
	for range other.units {
		b.units = append(b.units, unit)
	}
	b.special = b.special || other.special
	if b.announced == nil && other.announced != nil {
		b.announced = map[string]struct{}{}
	}
	maps.Copy(b.announced, other.announced)
}
