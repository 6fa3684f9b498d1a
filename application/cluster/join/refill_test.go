package join_test

import (
	"testing"

	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/application/cluster/join"
	"github.com/raftmetrics/raftmetrics/application/cluster/meta"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/mocks/outboundmock"
	"github.com/raftmetrics/raftmetrics/tests/support/states"
)

// corruptOn is the node whose replicas are corrupt.
type corruptOn string

func (c corruptOn) IsCorrupt(node cluster.NodeID, _ shard.ID) bool { return node.String() == string(c) }

func TestRefillNeedsAnIntactQuorum(t *testing.T) {
	f := func(a, b outbound.ShardStatus, errB error, damage corruptOn, want bool) {
		t.Helper()
		ctrl := gomock.NewController(t)
		nodeA, nodeB := outboundmock.NewMockNode(ctrl), outboundmock.NewMockNode(ctrl)
		nodeA.EXPECT().Shards(gomock.Any()).Return([]outbound.ShardStatus{a}, nil)
		nodeB.EXPECT().Shards(gomock.Any()).Return([]outbound.ShardStatus{b}, errB)
		r := join.NewRecruiter(join.RecruiterConfig{
			View: meta.NewView(states.New(t, "a", "b", "c")), Damage: damage,
			Peers: &states.Members{Nodes: map[cluster.NodeID]outbound.Node{states.ID(t, "a"): nodeA}, Any: nodeB},
		})
		err := r.CheckRefill(t.Context(), states.ID(t, "c"))
		if (err == nil) != want || (err != nil && fault.From(err).Code() != "replicas_needed") {
			t.Errorf("CheckRefill=%v, want a refill: %v", err, want)
		}
	}
	leader, follower := outbound.ShardStatus{Serving: true, Leader: true}, outbound.ShardStatus{Serving: true}
	f(leader, follower, nil, "", true)
	f(leader, follower, nil, "b", true)
	f(leader, follower, nil, "a", false)
	f(leader, follower, errUnreachable, "", false)
	f(leader, outbound.ShardStatus{Serving: true, Learner: true}, nil, "", false)
	f(follower, follower, nil, "", false)
}
