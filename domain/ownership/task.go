// Package ownership decides which node scrapes a target, evaluates a rule group and sends its notifications.
//
// Every node publishes a Report of what it is configured for and what it can reach. View.Owner is a pure function of
// these reports and of the leader of a task's shard, so all nodes compute the same owner without an election.
// Package application/cluster/owners exchanges the reports.
package ownership

import (
	"encoding/binary"
	"hash/fnv"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/shard"
)

// Kind is a kind of task. Nodes exchange its values, so new kinds are added at the end.
type Kind uint8

// The kinds of tasks.
const (
	Target         Kind = iota // scraping a target
	RecordingGroup             // evaluating a rule group without alerting rules
	AlertingGroup              // evaluating a rule group with alerting rules, and sending its notifications
	Heartbeat                  // calling the heartbeat URL
	// FailingTarget is a Target that the node knows and cannot scrape, so it can only store up 0. It is offered, and
	// then owned as a Target.
	FailingTarget
	Router      // routing the alerts of the whole cluster
	Destination // sending the samples of a shard to an entry of remote_write
	Kinds       // the number of kinds
)

// Task is a piece of monitoring work that one node does at a time.
type Task struct {
	Kind Kind
	// ID identifies the task among those of its kind, on every node.
	ID uint64
	// Shard is the shard whose leader is the preferred owner. It is not set for a target, whose ID selects the shard.
	Shard shard.ID
}

// Home returns the shard whose leader is the preferred owner of the task.
func (t Task) Home(shards shard.Map) shard.ID {
	if t.Kind == Target {
		return shards.OfKey(t.ID)
	}
	return t.Shard
}

// ID returns the ID of a task that has a name.
func ID(name string) uint64 {
	h := fnv.New64a()
	_, _ = h.Write([]byte(name)) // never fails
	return h.Sum64()
}

// Inventory is the set of tasks for which a node has the configuration. It is immutable; the zero value is empty.
type Inventory struct {
	// IDs has the IDs of each kind in ascending order.
	IDs [Kinds][]uint64
	// Digest is equal for equal inventories, so a node need not send one that its peer already has.
	Digest uint64
}

// With returns the inventory with the tasks of one kind replaced.
func (inv Inventory) With(kind Kind, ids []uint64) Inventory {
	inv.IDs[kind] = slices.Compact(slices.Sorted(slices.Values(ids)))
	h := fnv.New64a()
	var buf []byte
	for _, list := range inv.IDs {
		buf = binary.LittleEndian.AppendUint64(buf[:0], uint64(len(list)))
		for _, id := range list {
			buf = binary.LittleEndian.AppendUint64(buf, id)
		}
		_, _ = h.Write(buf) // never fails
	}
	inv.Digest = h.Sum64()
	return inv
}

// Has reports whether the task is in the inventory.
func (inv Inventory) Has(t Task) bool {
	_, found := slices.BinarySearch(inv.IDs[t.Kind], t.ID)
	return found
}

// without returns the tasks that are not in other.
func (inv Inventory) without(other Inventory) Inventory {
	for kind := range Kinds {
		shared := func(id uint64) bool {
			return other.Has(Task{Kind: kind, ID: id}) || kind == FailingTarget && other.Has(Task{Kind: Target, ID: id})
		}
		if slices.ContainsFunc(inv.IDs[kind], shared) {
			inv = inv.With(kind, slices.DeleteFunc(slices.Clone(inv.IDs[kind]), shared))
		}
	}
	return inv
}
