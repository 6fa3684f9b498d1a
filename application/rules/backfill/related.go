package backfill

import (
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/fault"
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

// tolerates reports whether j goes on after an error. A related rule that cannot be evaluated records nothing, as it
// would have at the time.
func (j *job) tolerates(err error) bool {
	kind := fault.KindOf(err)
	return j.fillsOnly && (kind == fault.Invalid || kind == fault.Unprocessable) && !isTooLarge(err)
}
