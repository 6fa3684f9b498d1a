package rules

import (
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
)

const (
	// deliveryMax is how long after their timestamps a recording rule still counts samples that it sees only once.
	deliveryMax = time.Minute
	// sourceLag is how much later a group is revised for each other group whose revised results it reads.
	sourceLag = 5 * time.Second
)

// revisionPlan says which rules of a group are revised, and when.
type revisionPlan struct {
	rules    []int           // ascending indexes
	delay    time.Duration   // after the timestamp of an evaluation
	of       *plan           // for which it was made
	outdated <-chan struct{} // closed once the groups have changed
}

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
	p.delay = deliveryMax - own.QueryOffset + time.Duration(len(awaited))*sourceLag
	return p
}

func (g *graph) dependsOnLateSamples(ref ruleRef) bool {
	return g.missesLateSamples(ref) || slices.ContainsFunc(g.sourcesOf(ref), g.missesLateSamples)
}

// missesLateSamples reports whether a recording rule sees each sample in one evaluation at most, and possibly before
// the sample has arrived.
func (g *graph) missesLateSamples(ref ruleRef) bool {
	return ref.group.Rules[ref.index].Record != "" && slices.ContainsFunc(g.inputsOf(ref), func(in rule.Input) bool {
		return in.Range > 0 && in.Range <= ref.group.Interval && ref.group.QueryOffset+in.Offset < deliveryMax
	})
}
