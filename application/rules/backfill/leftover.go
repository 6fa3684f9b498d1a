package backfill

import (
	"context"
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

// findLeftovers notes the stored results of the slice [at, end) that no job has reproduced. If it fails, it notes none.
func (r *run) findLeftovers(ctx context.Context, at, end metric.Timestamp) error {
	found := maps.Clone(r.leftover)
	for _, j := range r.jobs {
		name := j.rule.Record
		isOwn := func(g *rule.Group) bool { return g.Key() == j.group.Key() }
		siblings := slices.DeleteFunc(slices.Clone(r.jobs), func(other *job) bool {
			return other.rule.Record != name || !isOwn(other.group)
		})
		first, last := j.group.Next((max(at, j.from) - 1).Time()), j.group.Slot((end - 1).Time())
		if j.fillsOnly || siblings[0] != j || last.Before(first) {
			continue
		}
		others := slices.DeleteFunc(r.groupsRecording(name), isOwn)
		check := func(series metric.Series, at metric.Timestamp) {
			if slices.ContainsFunc(siblings, func(s *job) bool { return s.accountsFor(series, at) }) {
				return
			}
			explains := func(g *rule.Group) bool { return g.WritesAt(at) && mayRecord(g, series) }
			if j.group.WritesAt(at) && !slices.ContainsFunc(others, explains) {
				found.add(series, at)
			}
		}
		if err := r.eachStored(ctx, name, j.sampleTime(first), j.sampleTime(last), check); err != nil {
			return err
		}
	}
	r.leftover = found
	return nil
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
