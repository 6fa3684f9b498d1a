package notify

import (
	"strings"

	"github.com/raftmetrics/raftmetrics/application/rules"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/ownership"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/domain/target"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

var _ outbound.AlertingGroups = Groups{}

// Owners says which node does which monitoring task. Its methods return at once.
type Owners interface {
	// Owns is that of outbound.Ownership.
	Owns(t ownership.Task) bool
	// View returns what all nodes have reported.
	View() *ownership.View
}

// Configuration is the state of the monitoring configuration. Its methods return at once.
type Configuration interface {
	// IsLoaded reports whether all of this node's files and stored rules have loaded.
	IsLoaded() bool
	// ClusterFailures returns the parts that fail on each live node.
	ClusterFailures() []target.NodeFailures
}

// Groups implements outbound.AlertingGroups.
type Groups struct {
	Registry      *rules.Registry
	Owners        Owners
	Shards        shard.Map
	Configuration Configuration
}

// Owns implements outbound.AlertingGroups.
func (g Groups) Owns(key rule.Key) bool {
	task, ok := rules.AlertingTask(g.Shards, key)
	return ok && g.Owners.Owns(task)
}

// Owned implements outbound.AlertingGroups.
func (g Groups) Owned() (keys []rule.Key) {
	groups, _ := g.Registry.Groups()
	for i := range groups {
		if key := groups[i].Key(); groups[i].HasAlerts() && g.Owns(key) {
			keys = append(keys, key)
		}
	}
	return keys
}

// Removed implements outbound.AlertingGroups.
func (g Groups) Removed(keys []rule.Key) (removed []rule.Key) {
	if !g.Configuration.IsLoaded() {
		return nil
	}
	groups, _ := g.Registry.Groups()
	alerting := map[rule.Key]bool{}
	for _, group := range groups {
		alerting[group.Key()] = alerting[group.Key()] || group.HasAlerts()
	}
	view := g.Owners.View()
	for _, key := range keys {
		task, _ := rules.AlertingTask(g.Shards, key)
		// Files that are set over the API are the same on all nodes, including those that are down.
		if !alerting[key] && (strings.HasPrefix(key.File, rule.FileOfAPI("")) || view.Removed(task)) {
			removed = append(removed, key)
		}
	}
	return removed
}
