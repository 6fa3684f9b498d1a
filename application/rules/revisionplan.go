package rules

import (
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/hold"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
)

const (
	// deliveryMax is how long after their timestamps a recording rule that is revised still counts samples.
	deliveryMax = time.Minute
	// totalRangeMax is the longest range of a sum or count that is revised, unless the interval is longer. Longer ones
	// cost more, and lack less than 2 % of their range.
	totalRangeMax = time.Hour
	// sourceLag is how much later a group is revised for each other group whose revised results it reads.
	sourceLag = 5 * time.Second
)

// revisionPlan says which rules of a group are revised, and when.
type revisionPlan struct {
	rules    []int           // ascending indexes
	delay    time.Duration   // after the timestamp of an evaluation
	lag      time.Duration   // the part of it that is for other groups
	of       *plan           // for which it was made
	outdated <-chan struct{} // closed once the groups have changed
}

// dueAfter returns when the evaluation at a time is to be revised, given that its rules last ran at another. It returns
// zero if they have seen all samples. Those that an outage has kept back arrive by its deadline.
func (p *revisionPlan) dueAfter(ran, at time.Time, o hold.Outage) time.Time {
	due, afterOutage := at.Add(p.delay), o.Deadline().Add(p.lag)
	switch {
	case ran.Before(due):
		return due
	case ran.Before(afterOutage) && due.After(o.From):
		return afterOutage
	}
	return time.Time{}
}

// window returns how much older than the last evaluation the pending revisions are, while the group keeps up.
func (p *revisionPlan) window() time.Duration { return max(0, p.delay) + revisionRetry }

// currentRevisionPlan returns the plan, and makes it again if any group has changed.
func (gr *groupRunner) currentRevisionPlan() *revisionPlan {
	p := &gr.revisionPlan
	select {
	case <-p.outdated:
		p.of = nil
	default:
	}
	if p.of != gr.plan && gr.config.Revisions != nil {
		*p = gr.planRevisions()
	}
	return p
}

// planRevisions selects the recording rules that depend on a rule that missesLateSamples. Those that read their own
// results are left alone, since they would count twice.
func (gr *groupRunner) planRevisions() revisionPlan {
	graph, own, changed := gr.newGraph()
	p := revisionPlan{of: gr.plan, outdated: changed}
	awaited := map[*rule.Group]bool{}
	for i, r := range own.Rules {
		if r.Record == "" || gr.plan.looksBack[i] {
			continue
		}
		ref := ruleRef{own, i}
		sources := graph.sourcesOf(ref)
		if slices.Contains(sources, ref) || !graph.dependsOnLateSamples(ref) {
			continue
		}
		p.rules = append(p.rules, i)
		for _, source := range sources {
			if source.group != own && graph.dependsOnLateSamples(source) {
				awaited[source.group] = true
			}
		}
	}
	p.lag = time.Duration(len(awaited)) * sourceLag
	p.delay = deliveryMax - own.QueryOffset + p.lag
	return p
}

func (g *graph) dependsOnLateSamples(ref ruleRef) bool {
	return g.missesLateSamples(ref) || slices.ContainsFunc(g.sourcesOf(ref), g.missesLateSamples)
}

// missesLateSamples reports whether a recording rule adds up samples that may not have arrived, or may see a sample in
// no evaluation at all.
func (g *graph) missesLateSamples(ref ruleRef) bool {
	return ref.group.Rules[ref.index].Record != "" && slices.ContainsFunc(g.inputsOf(ref), func(in rule.Input) bool {
		rangeMax := max(ref.group.Interval, deliveryMax)
		if in.IsTotal {
			rangeMax = max(rangeMax, totalRangeMax)
		}
		return in.Range > 0 && in.Range <= rangeMax && ref.group.QueryOffset+in.Offset < deliveryMax
	})
}
