package owners_test

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/application/cluster/meta"
	"github.com/raftmetrics/raftmetrics/application/cluster/owners"
	"github.com/raftmetrics/raftmetrics/domain/ownership"
	"github.com/raftmetrics/raftmetrics/tests/mocks/outboundmock"
	"github.com/raftmetrics/raftmetrics/tests/support/states"
)

type idle struct{}

func (idle) Status() ownership.Status { return ownership.Status{} }

// TestAHangingPeerGetsOnePollAtATime checks that polls time out, and do not pile up meanwhile.
func TestAHangingPeerGetsOnePollAtATime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctrl := gomock.NewController(t)
		peer, replicas := outboundmock.NewMockNode(ctrl), outboundmock.NewMockReplication(ctrl)
		replicas.EXPECT().Shards().AnyTimes()
		replicas.EXPECT().Shard(gomock.Any()).AnyTimes()
		var polls atomic.Int32
		peer.EXPECT().Ownership(gomock.Any(), gomock.Any(), uint64(0)).MinTimes(3).
			DoAndReturn(func(ctx context.Context, _ []uint64, _ uint64) ([]ownership.Relayed, error) {
				defer polls.Add(-1)
				if polls.Add(1) > 1 {
					t.Error("two polls of one peer at a time")
				}
				<-ctx.Done()
				return nil, ctx.Err()
			})
		tracker := owners.New(owners.Config{
			Self: states.ID(t, "a"), Cluster: meta.NewView(states.New(t, "a", "b")), Peers: &states.Members{Any: peer},
			Replicas: replicas, Clock: states.Clock{}, Timer: states.Clock{},
		})
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		if err := tracker.Run(ctx, idle{}); err != nil {
			t.Error(err)
		}
	})
}
