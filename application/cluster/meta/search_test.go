package meta_test

import (
	"context"
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/application/cluster/meta"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/support/states"
)

func TestSearchBeginsAtTheKnownLeader(t *testing.T) {
	state := states.New(t, "a", "b", "c", "d")
	replica := new(states.MetaReplica)
	search := meta.NewSearch(replica)
	f := func(leader, silent, want string, extra ...cluster.NodeID) {
		t.Helper()
		var called strings.Builder
		found, err := search.Round(state, func(node cluster.NodeID) error {
			called.WriteString(node.String())
			switch node.String() {
			case leader:
				return nil
			case silent:
				return outbound.FaultOf(context.DeadlineExceeded)
			}
			return outbound.ErrNotProposed
		}, func(error) bool { return false }, extra...)
		if called.String() != want || found.String() != leader || (err == nil) != (leader != "") {
			t.Errorf("called %s and found %q (%v), want %s and %q", &called, found, err, want, leader)
		}
	}
	f("b", "", "ab")
	f("b", "", "b")
	f("", "b", "bac") // The leader falls silent,
	f("", "b", "acb") // and no longer delays the calls of the others.
	f("c", "b", "ac")
	f("d", "", "cabd", states.ID(t, "d"))
	f("d", "", "d")

	own, _ := state.Meta().On(states.ID(t, "b"))
	*replica = states.MetaReplica(own.ID)
	f("b", "d", "b") // The local replica knows of an election before any call fails.
}
