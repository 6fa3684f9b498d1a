package cluster_test

import (
	"fmt"
	"testing"

	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/tests/support/states"
)

func TestShortage(t *testing.T) {
	f := func(members, full []string, want string) {
		t.Helper()
		var ids []cluster.NodeID
		for _, name := range full {
			ids = append(ids, states.ID(t, name))
		}
		got := ""
		if s := states.New(t, members...).Shortage(ids); s.Exists() {
			got = fmt.Sprint(s.Shards, " ", s)
		}
		if got != want {
			t.Errorf("%v of %v are full: %q, want %q", full, members, got, want)
		}
	}
	three := []string{"a", "b", "c"}
	f(three, nil, "")
	f(three, []string{"b"}, "")
	f(three, []string{"b", "stranger"}, "")
	f(three, []string{"c", "stranger", "a"}, "[0] the disk is full on a, c")
	f(three, three, "[0] the disk is full on a, b, c")
	f([]string{"a", "b"}, []string{"b"}, "[0] the disk is full on b")
	f([]string{"a"}, []string{"a"}, "[0] the disk is full on a")
}

func TestShortageWhileAReplicaDeparts(t *testing.T) {
	s := mustFound(t, 1, 1, mustNode(t, "a", cluster.Worker, 1))
	if err := s.AddNode(mustNode(t, "b", cluster.Worker, 2)); err != nil {
		t.Fatal(err)
	}
	a := mustID(t, "a")
	if err := s.Apply(cluster.Move{Group: cluster.ShardGroup(0), From: a, To: mustID(t, "b"), Epoch: 1}); err != nil {
		t.Fatal(err)
	}
	if got := s.Shortage([]cluster.NodeID{a}); !got.Exists() || got.String() != "the disk is full on a" {
		t.Errorf("the only voter is full: shards %v, %q", got.Shards, got)
	}
	s, _ = moved(t)
	for _, name := range []string{"a", "c", "d"} {
		if s.Shortage([]cluster.NodeID{mustID(t, name)}).Exists() {
			t.Errorf("one full disk, on %s, stops the writes to three replicas", name)
		}
	}
}
