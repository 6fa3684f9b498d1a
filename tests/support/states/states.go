// Package states builds cluster states, and a clock in virtual time, for unit tests.
package states

import (
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/ownership"
	"github.com/raftmetrics/raftmetrics/domain/shard"
)

// ID returns the id of a node.
func ID(t *testing.T, name string) cluster.NodeID {
	t.Helper()
	id, err := cluster.NewNodeID(name)
	if err != nil {
		t.Fatal(err)
	}
	return id
}

// New returns the state of a new cluster of workers with one shard. Node name has the address name:1 and incarnation 1.
func New(t *testing.T, names ...string) *cluster.State {
	t.Helper()
	nodes := make([]cluster.Node, len(names))
	for i, name := range names {
		var err error
		if nodes[i], err = cluster.NewNode(ID(t, name), cluster.Worker, name+":1", 1); err != nil {
			t.Fatal(err)
		}
	}
	shards, err := shard.NewMap(1, 1)
	if err != nil {
		t.Fatal(err)
	}
	s, err := cluster.NewState(cluster.Blueprint{ClusterID: "c1", Shards: shards, ReplicationFactor: 3}, nodes, 1)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// Clock is an outbound.Clock and Timer for tests in a synctest bubble, where time is virtual.
type Clock struct{}

// Now implements outbound.Clock.
func (Clock) Now() time.Time { return time.Now() }

// Monotonic implements outbound.Clock.
func (Clock) Monotonic() time.Duration { return time.Duration(time.Now().UnixNano()) }

// IsSynchronized implements outbound.ClusterClock.
func (Clock) IsSynchronized() bool { return true }

// After implements outbound.Timer.
func (Clock) After(d time.Duration) <-chan time.Time { return time.After(d) }

// Cuts has the number of cut links of each node, by name.
type Cuts map[string]int

// Cuts implements member.Nodes.
func (c Cuts) Cuts(id cluster.NodeID) int { return c[id.String()] }

// DiskState implements member.Nodes.
func (Cuts) DiskState(cluster.NodeID) ownership.DiskState { return ownership.DiskHealthy }

// IsFlushBlocked implements member.Nodes.
func (Cuts) IsFlushBlocked(cluster.NodeID) bool { return false }

// IsDiskFull implements member.Nodes.
func (Cuts) IsDiskFull(cluster.NodeID) bool { return false }

// IsCorrupt implements member.Nodes.
func (Cuts) IsCorrupt(cluster.NodeID, shard.ID) bool { return false }
