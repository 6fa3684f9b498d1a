package backfill

import (
	"maps"
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// spansOf returns the times from the first to the last of each run of consecutive results.
func spansOf(points []rule.Point, interval time.Duration) (spans metric.Intervals) {
	for i, p := range points {
		if i == 0 || int64(p.At-points[i-1].At) > interval.Microseconds() {
			spans = append(spans, metric.Instant(int64(p.At)))
		}
		spans[len(spans)-1].To = int64(p.At)
	}
	return spans
}

// accountsFor reports whether the job has just produced a sample of its group, or could not for expired input.
func (j *job) accountsFor(series metric.Series, at metric.Timestamp) bool {
	return j.produced[series.Key()].Contains(int64(at)) || at < j.sampleTime(j.from.Time())
}

// forgetReproduced reduces j.stored to the possible leftovers, so that a slice does not hold the results of all rules.
func (j *job) forgetReproduced() {
	rest := map[string]storedSeries{}
	for key, s := range j.stored {
		for _, result := range s.between(j.began, j.ended) {
			if metric.IsFinite(result.value) && !j.accountsFor(s.series, result.at) && j.group.WritesAt(result.at) {
				rest[key] = storedSeries{s.series, append(rest[key].results, result)}
			}
		}
	}
	j.stored = rest
}

// leftovers are indexed by the key of their series.
type leftovers map[string]inbound.Leftover

func (l leftovers) add(series metric.Series, at metric.Timestamp) {
	one, known := l[series.Key()]
	if !known {
		one = inbound.Leftover{Series: series, From: at, To: at}
	}
	one.Samples++
	one.From = min(one.From, at)
	one.To = max(one.To, at)
	if known || len(l) < inbound.LeftoversMax {
		l[series.Key()] = one
	}
}

func (l leftovers) sorted() (list []inbound.Leftover) {
	for _, key := range slices.Sorted(maps.Keys(l)) {
		list = append(list, l[key])
	}
	return list
}

// findLeftovers notes the stored results of j's metric and slice that no job has reproduced.
func (r *run) findLeftovers(j *job) {
	isOwn := func(g *rule.Group) bool { return g.Key() == j.group.Key() }
	siblings := slices.DeleteFunc(slices.Clone(r.jobs), func(other *job) bool {
		return other.rule.Record != j.rule.Record || !isOwn(other.group)
	})
	if j.fillsOnly || siblings[0] != j {
		return
	}
	others := slices.DeleteFunc(r.groupsRecording(j.rule.Record), isOwn)
	for _, key := range slices.Sorted(maps.Keys(j.stored)) {
		series := j.stored[key].series
		for _, result := range j.stored[key].results {
			at := result.at
			accounts := func(s *job) bool { return s.accountsFor(series, at) }
			explains := func(g *rule.Group) bool { return g.WritesAt(at) && mayRecord(g, series) }
			mayLackInput := func(s *job) bool {
				return at < s.intactFrom || (at-micros(s.lookback) < r.expiredBefore && !s.producedAt[at])
			}
			switch {
			case slices.ContainsFunc(siblings, accounts) || slices.ContainsFunc(others, explains):
			case slices.ContainsFunc(siblings, mayLackInput):
				j.kept++
			default:
				r.leftover.add(series, at)
			}
		}
	}
}

// mayRecord reports whether a series has the name and the labels of one of a group's rules.
func mayRecord(g *rule.Group, series metric.Series) bool {
	return slices.ContainsFunc(g.Rules, func(r rule.Rule) bool {
		for key, want := range r.Labels {
			if value, _ := series.Tags().Get(key); value != want {
				return false
			}
		}
		return r.Record == series.Name().String()
	})
}
