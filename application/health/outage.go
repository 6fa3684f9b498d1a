package health

import (
	"fmt"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/shard"
)

// Repair says whether and when missing replicas are replaced.
type Repair struct {
	HasLeader bool          // of the meta group
	Possible  bool          // the shards have their quorum, and nodes for new replicas
	After     time.Duration // for which a node must be unreachable
}

// UnderReplicated checks for shards with too few live replicas.
func UnderReplicated(ids []shard.ID, repair Repair) string {
	if len(ids) == 0 {
		return ""
	}
	problem := "there are too few live replicas of " + NameShards(ids)
	switch {
	case !repair.HasLeader:
		return problem + ", and none are made while the cluster has no leader"
	case !repair.Possible:
		return problem + ", and the remaining nodes cannot replace them; start the missing node again, or add another"
	}
	return fmt.Sprintf("%s; new ones are made on the other nodes once a node has been unreachable for %v",
		problem, repair.After)
}

// Outage is the unreachable nodes, and what the cluster lacks without them.
type Outage struct {
	Nodes      []cluster.Node // at least one
	HasLeader  bool           // of the meta group
	Impeded    []shard.ID     // that cannot be read or written
	Unassigned bool           // some monitoring work has no owner
}

// NodesUnreachable says which nodes are down, what still works, and what to do. If all have moved, no node leads, and
// none finds another until an operator supplies the addresses.
func NodesUnreachable(o Outage) string {
	names, places := make([]string, len(o.Nodes)), make([]string, len(o.Nodes))
	for i, n := range o.Nodes {
		names[i], places[i] = n.ID().String(), n.ID().String()+" at "+n.Address()
	}
	if !o.HasLeader {
		return "this node knows no leader, and gets no response from " + strings.Join(places, ", ") + "; " +
			o.effect() + "; start those nodes again; if they have new addresses, name all of these in WORKER_HOSTS " +
			"of a control node and start it again, or each with raftmetrics node add HOST:PORT"
	}
	down, pronoun := names[0]+" is down", "it"
	if len(names) > 1 {
		down, pronoun = strings.Join(names, ", ")+" are down", "them"
	}
	return fmt.Sprintf("%s; %s; start %s again, or remove %[3]s: raftmetrics node rm %s",
		down, o.effect(), pronoun, names[0])
}

func (o Outage) effect() string {
	switch {
	case len(o.Impeded) > 0:
		return NameShards(o.Impeded) + " cannot be read or written"
	case o.Unassigned:
		return "reads and writes continue on the other nodes, but some scrapes or alerts do not"
	}
	return "reads, writes, scrapes and alerts continue on the other nodes"
}
