package join

import (
	"slices"
	"strings"

	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// mergeGuide makes one cluster of several, with the samples of all.
const mergeGuide = "docs/operations/membership.md#merging-separate-clusters"

// describeOutsider returns why the host at address serves apart from this cluster, or "" if it is not known to. The
// address of another member is left to Rivals and to the check for unreachable nodes.
func (r *Recruiter) describeOutsider(address string, who outbound.Introduction) string {
	state := r.View.State()
	isMember := func(n cluster.Node) bool { return n.ID() != r.Self && n.Address() == address }
	switch {
	case slices.ContainsFunc(state.Nodes(), isMember):
		return ""
	case who.IsCopy:
		return address + " runs on a copy of this node's data directory"
	case who.IsForeign:
		return address + " belongs to another cluster, with another secret or without NODE_ROLE"
	case who.ClusterID != "" && who.ClusterID != state.Blueprint().ClusterID:
		return address + " is " + who.Node.String() + " of another cluster"
	}
	return ""
}

// Outsiders describes the configured hosts that responded in the last round as part of another cluster, or as a copy of
// this node. It does not block, and is safe for concurrent use.
func (r *Recruiter) Outsiders() []string {
	if found := r.outsiders.Load(); found != nil {
		return *found
	}
	return nil
}

// FindOutsiders returns the message of the problem, or "" if there are no Outsiders.
func (r *Recruiter) FindOutsiders() string {
	found := r.Outsiders()
	if len(found) == 0 {
		return ""
	}
	return "configured hosts are not in this cluster: " + strings.Join(found, "; ") +
		"; if they are meant to be members, queries here lack their samples, so delete no data and follow " +
		mergeGuide + "; otherwise remove them from CONTROL_HOSTS and WORKER_HOSTS, and restart this node"
}
