package join

import (
	"strings"

	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// checkVersion returns an error if a node cannot read what the cluster writes. It would be a member that never starts.
func checkVersion(state *cluster.State, who outbound.Introduction, address string) error {
	level := cluster.CommonFormatLevel(state.FormatLevel(), []cluster.Settings{who.Settings})
	if level == state.FormatLevel() {
		return nil
	}
	return fault.Newf(fault.Conflict, "version_behind",
		"node %s at %s runs a version that reads formats up to level %d, and this cluster writes those of level %d; "+
			"start a newer version",
		who.Node, address, level, state.FormatLevel())
}

// checkSettings returns an error if a node's settings differ from those of the cluster. Such a node would exit as soon
// as it was a member.
func checkSettings(b cluster.Blueprint, storage string, who outbound.Introduction, address string) error {
	d, differs := b.Differs(who.Settings, storage)
	if !differs {
		return nil
	}
	option := strings.ToUpper(d.Setting)
	return fault.Newf(fault.Conflict, "cluster_mismatch",
		"%s is %s on node %s at %s, but %s in this cluster; start the node with %s=%s",
		option, d.Node, who.Node, address, d.Cluster, option, d.Cluster)
}
