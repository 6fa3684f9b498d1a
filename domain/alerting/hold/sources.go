package hold

import (
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/target"
)

// Sources are the targets whose series an input selects.
type Sources struct {
	jobs, instances []string // ascending
	// gaps has the start of the earliest gap that distorts the input, by target. An empty job or instance matches any.
	gaps map[target.Identity]time.Time
}

// NewSources takes the jobs and instances that an input selects, in ascending order, and the start of the earliest gap
// of each target that would distort it.
func NewSources(jobs, instances []string, distorting map[target.Identity]time.Time) Sources {
	s := Sources{jobs: jobs, instances: instances}
	s.gaps = map[target.Identity]time.Time{}
	for id, began := range distorting {
		if !has(s.jobs, id.Job) || !has(s.instances, id.Instance) {
			continue
		}
		for _, key := range []target.Identity{id, {Job: id.Job}, {Instance: id.Instance}, {}} {
			if known, ok := s.gaps[key]; !ok || began.Before(known) {
				s.gaps[key] = began
			}
		}
	}
	return s
}

// gapOf returns the start of the earliest gap on which an alert depends. Labels that name one source exclude the
// others.
func (s Sources) gapOf(labels map[string]string) (began time.Time, affected bool) {
	var id target.Identity
	if job := labels[target.JobTag]; has(s.jobs, job) {
		id.Job = job
	}
	if instance := labels[target.InstanceTag]; has(s.instances, instance) {
		id.Instance = instance
	}
	began, affected = s.gaps[id]
	return began, affected
}

func has(ascending []string, value string) bool {
	_, found := slices.BinarySearch(ascending, value)
	return found
}
