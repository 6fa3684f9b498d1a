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
