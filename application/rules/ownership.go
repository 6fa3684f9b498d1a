package rules

import (
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/ownership"
	"github.com/raftmetrics/raftmetrics/domain/shard"
)

// AlertingTask returns the task of a group that has or had alerting rules, or false if its name cannot be stored.
func AlertingTask(shards shard.Map, k rule.Key) (ownership.Task, bool) {
	journal, err := journalOf(k)
	if err != nil {
		return ownership.Task{}, false
	}
	return ownership.Task{Kind: ownership.AlertingGroup, ID: ownership.ID(k.String()), Shard: shards.Of(journal)}, true
}

func kindOf(g *rule.Group) ownership.Kind {
	if g.HasAlerts() {
		return ownership.AlertingGroup
	}
	return ownership.RecordingGroup
}

// offer publishes which groups this node can evaluate.
func (e *Evaluator) offer(groups []rule.Group) {
	var ids [ownership.Kinds][]uint64
	for i := range groups {
		kind := kindOf(&groups[i])
		ids[kind] = append(ids[kind], ownership.ID(groups[i].Key().String()))
	}
	for _, kind := range []ownership.Kind{ownership.RecordingGroup, ownership.AlertingGroup} {
		e.config.Ownership.Offer(kind, ids[kind])
	}
}

// owns reports whether this node is responsible for the group.
func (gr *groupRunner) owns() bool {
	task := ownership.Task{Kind: kindOf(&gr.plan.group), ID: ownership.ID(gr.key.String()), Shard: gr.shard}
	return gr.config.Ownership.Owns(task)
}
