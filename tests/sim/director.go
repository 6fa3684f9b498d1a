package sim

import (
	"fmt"
	"slices"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/raftmetrics/raftmetrics/adapters/raft/multiraft"
	"github.com/raftmetrics/raftmetrics/adapters/storage/memory"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/shard"
)

const (
	directInterval = 100 * time.Millisecond
	// replicasWanted is how many replicas a shard gets where there are that many nodes.
	replicasWanted = 3
)

// home is where messages for a replica go.
type home struct {
	shard   shard.ID
	replica uint64
}

// place founds the cluster's state; spare nodes join it with nothing.
func (w *world) place() error {
	w.homes = map[home]*node{}
	members := make([]cluster.Node, len(w.nodes))
	for i, n := range w.nodes {
		var err error
		if members[i], err = w.nextLife(n); err != nil {
			return err
		}
	}
	founders := members[:w.swarm.nodes]
	var err error
	w.state, err = cluster.NewState(cluster.Blueprint{
		ClusterID: "sim", Shards: w.shards, ReplicationFactor: replicasWanted,
	}, founders, 1)
	if err != nil {
		return err
	}
	for _, m := range members[w.swarm.nodes:] {
		if err := w.state.AddNode(m); err != nil {
			return err
		}
	}
	for s := range w.swarm.shards {
		var ids []uint64
		for _, r := range w.state.Shard(shard.ID(s)).Replicas {
			n := w.named(r.Node)
			n.shards[s].id = uint64(r.ID)
			w.homes[home{shard.ID(s), uint64(r.ID)}] = n
			ids = append(ids, uint64(r.ID))
		}
		membership, err := multiraft.Membership(ids...)
		if err != nil {
			return err
		}
		w.founding = append(w.founding, membership)
	}
	return nil
}

// nextLife returns the node as a member that begins with an empty disk.
func (w *world) nextLife(n *node) (cluster.Node, error) {
	id, err := cluster.NewNodeID(fmt.Sprint("n", n.id))
	if err != nil {
		return cluster.Node{}, err
	}
	n.name = id
	w.lives++
	return cluster.NewNode(id, cluster.Worker, id.String()+":1", w.lives)
}

// named returns the node of that name.
func (w *world) named(id cluster.NodeID) *node {
	return w.nodes[slices.IndexFunc(w.nodes, func(n *node) bool { return n.name == id })]
}

// replicas returns the replicas that a shard is to have, where each is up to date with its placement.
func (w *world) replicas(id int) []*replica {
	var list []*replica
	for _, r := range w.state.Shard(shard.ID(id)).Replicas {
		list = append(list, w.named(r.Node).shards[id])
	}
	return list
}

// whole reports whether every group consists of exactly the replicas that it is to have, as many as wanted,
// and none of them is on a node that is gone for good.
func (w *world) whole() bool {
	for s := range w.swarm.shards {
		p := w.state.Shard(shard.ID(s))
		lost := slices.ContainsFunc(p.Replicas, func(r cluster.Replica) bool {
			n := w.named(r.Node)
			return n.dead || n.shards[s].lacks()
		})
		if !p.Settled || lost || len(p.Replicas) < min(replicasWanted, w.swarm.nodes) {
			return false
		}
	}
	w.fragile = false
	return true
}

// wipe takes a node's disk away, log and data. Its replicas are replaced by empty ones under new ids.
// As one of three it may happen at any time, but not again before the replacement is done.
func (w *world) wipe() {
	n := w.anyNode()
	if !w.whole() || n.dead {
		return
	}
	w.counts.Wipes++
	w.fragile = true
	n.crash()
	n.format()
	if w.mutant != ReusedID {
		member, err := w.nextLife(n)
		n.must(err, "name")
		n.must(w.state.Readmit(member), "readmit")
	}
	var writes []multiraft.LogWrite
	for s, r := range n.shards {
		r.disk, r.fetched = memory.NewDisk(), nil
		replica, on := w.state.Shard(shard.ID(s)).On(n.name)
		r.id = uint64(replica.ID)
		if !on {
			continue
		}
		if w.mutant == ReusedID {
			writes = append(writes, multiraft.CreateFounder(r.group, r.id, w.founding[s]))
			continue
		}
		w.homes[home{r.shard, r.id}] = n
		writes = append(writes, multiraft.CreateJoiner(r.group, r.id))
	}
	if len(writes) > 0 {
		n.must(n.log.Write(writes), "join")
	}
	n.start()
}

// direct lets leaders take the next step towards their group's placement, as the control plane does.
func (w *world) direct() {
	if w.swarm.spares > 0 {
		w.move()
	}
	w.replaceRetired()
	for s := range w.swarm.shards {
		for _, n := range w.nodes {
			if p := w.state.Shard(shard.ID(s)); n.up && !p.Settled && n.shards[s].id != 0 && !n.shards[s].retired {
				w.directReplica(n.shards[s], p)
			}
		}
	}
	w.removeEmpty()
	w.after(directInterval, w.direct)
}

func (w *world) directReplica(r *replica, place cluster.Placement) {
	configuration, leads := r.core.Configuration()
	if !leads {
		return
	}
	step := cluster.NextStep(place, configuration)
	var changes []*raftpb.ConfChangeSingle
	change := func(kind raftpb.ConfChangeType, ids ...cluster.ReplicaID) {
		for _, id := range ids {
			changes = append(changes, &raftpb.ConfChangeSingle{Type: kind.Enum(), NodeId: new(uint64(id))})
		}
	}
	switch step.Kind {
	case cluster.StepSettled:
		r.must(w.state.Settle(cluster.ShardGroup(r.shard), place.Epoch), "settle")
	case cluster.StepAddLearner:
		change(raftpb.ConfChangeAddLearnerNode, step.Replica)
	case cluster.StepRemoveLearner:
		change(raftpb.ConfChangeRemoveNode, step.Replica)
	case cluster.StepTransfer:
		r.post(multiraft.TransferLeader{To: uint64(step.Replica)})
	case cluster.StepSwap:
		change(raftpb.ConfChangeAddNode, step.Promote...)
		change(raftpb.ConfChangeRemoveNode, step.Remove...)
	case cluster.StepWait:
	}
	if len(changes) > 0 {
		r.post(multiraft.ChangeMembership{Ticket: r.nextTicket(), Changes: changes})
	}
}
