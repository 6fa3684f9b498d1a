package join

import (
	"context"
	"fmt"
	"strings"

	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// ErrMemberTooOld matches the errors of MembersTooOld.
var ErrMemberTooOld = fault.New(fault.Conflict, "version_behind", "")

// MembersTooOld returns the error with which a node exits beside members that cannot read cluster.LevelMin. Each
// element of members describes one.
func MembersTooOld(members []string) error {
	return ErrMemberTooOld.WithKindAndMessage(fault.Conflict, fmt.Sprintf(
		"this version needs format level %d, but %s; stop all nodes, copy their data directories to keep a way back, "+
			"then start all with this version", cluster.LevelMin, strings.Join(members, ", and ")))
}

// CheckMembers returns ErrMemberTooOld if the cluster is below cluster.LevelMin, and another member responds that
// cannot read that level. It needs none of the node's data, so a node that calls it first can return to its previous
// version.
func CheckMembers(ctx context.Context, self cluster.NodeID, state *cluster.State, contact outbound.Recruiter) error {
	if state.FormatLevel() >= cluster.LevelMin {
		return nil
	}
	var addresses, old []string
	for _, n := range state.Nodes() {
		if n.ID() != self {
			addresses = append(addresses, n.Address())
		}
	}
	for _, r := range introduce(ctx, contact, addresses) {
		level := cluster.CommonFormatLevel(cluster.LevelMin, []cluster.Settings{r.who.Settings})
		switch {
		case r.err != nil && fault.From(r.err).Code() == "wrong_version":
			old = append(old, "the node at "+r.address+" speaks the protocol of another release")
		case r.err == nil && r.who.ClusterID == state.Blueprint().ClusterID && level < cluster.LevelMin:
			old = append(old, fmt.Sprintf("node %s at %s reads only up to level %d", r.who.Node, r.address, level))
		}
	}
	if len(old) > 0 {
		return MembersTooOld(old)
	}
	return nil
}
