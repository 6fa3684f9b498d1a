package backfill

import (
	"context"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

func (j *job) readsFrom(other *job) bool { return slices.Contains(j.reads, other.rule.Record) }

// withRelated adds the candidates that read the results of jobs, and then those whose results any of them reads.
func withRelated(jobs, candidates []*job) []*job {
	for _, isRelated := range []func(candidate, j *job) bool{
		(*job).readsFrom,
		func(candidate, j *job) bool { return j.readsFrom(candidate) },
	} {
		for i := 0; i < len(jobs); i++ {
			var rest []*job
			for _, candidate := range candidates {
				if isRelated(candidate, jobs[i]) {
					jobs = append(jobs, candidate)
				} else {
					rest = append(rest, candidate)
				}
			}
			candidates = rest
		}
	}
	return jobs
}

// inOrderOfReads puts each job after those whose results it reads, except in a cycle. A job whose input is unknown
// comes as late as it can.
func inOrderOfReads(jobs []*job) (ordered []*job) {
	visited := map[*job]bool{}
	var visit func(*job)
	visit = func(j *job) {
		if visited[j] {
			return
		}
		visited[j] = true
		for _, other := range jobs {
			if j.readsFrom(other) || (!j.known && other.known && !other.readsFrom(j)) {
				visit(other)
			}
		}
		ordered = append(ordered, j)
	}
	for _, j := range jobs {
		visit(j)
	}
	return ordered
}

// storedTimes has the ascending times of the stored samples of a metric, by series.
type storedTimes map[string][]metric.Timestamp

// hasNear reports whether a series has a sample less than an interval from a time.
func (s storedTimes) hasNear(series metric.Series, at, interval metric.Timestamp) bool {
	times := s[series.Key()]
	i, _ := slices.BinarySearch(times, at.MillisecondStart()-interval+1)
	return i < len(times) && times[i] < at.MillisecondStart()+interval
}

// fill is record for a rule that was not requested. It replaces nothing, since a stored result may be all that remains
// of its input. A rule that cannot be evaluated records nothing, as it would have at the time.
func (r *run) fill(ctx context.Context, j *job, at, end metric.Timestamp) (stored int, err error) {
	margin := metric.Timestamp((j.group.Interval + j.group.QueryOffset).Microseconds())
	j.existing = storedTimes{}
	if at < end {
		err = r.eachValue(ctx, j.rule.Record, max(at-margin, r.closed), end+margin,
			func(series metric.Series, at metric.Timestamp, value float64) {
				if !metric.IsStale(value) {
					j.existing[series.Key()] = append(j.existing[series.Key()], at.MillisecondStart())
				}
			})
	}
	if err != nil {
		return 0, err
	}
	stored, err = j.record(ctx, r.Backfiller, at, end)
	if kind := fault.KindOf(err); (kind == fault.Invalid || kind == fault.Unprocessable) && !isTooLarge(err) {
		return 0, nil
	}
	return stored, err
}
