package member_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/application/cluster/member"
	"github.com/raftmetrics/raftmetrics/application/cluster/meta"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/tests/mocks/outboundmock"
	"github.com/raftmetrics/raftmetrics/tests/support/states"
)

var errDisk = errors.New("the disk is full")

// TestReplicaSyncRetriesWhatFailed fails the store first, then one of two replicas, and then nothing.
func TestReplicaSyncRetriesWhatFailed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctrl := gomock.NewController(t)
		replicas, store := outboundmock.NewMockReplicaManager(ctrl), outboundmock.NewMockStateStore(ctrl)
		view := meta.NewView(states.New(t, "a"))
		shard, stranger := cluster.ShardGroup(0), cluster.ShardGroup(7)
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		gomock.InOrder(
			// nothing else happens on a state that is not stored
			store.EXPECT().SaveState(gomock.Any()).Return(errDisk),
			store.EXPECT().SaveState(gomock.Any()),
			replicas.EXPECT().Replicas().Return(map[cluster.RaftGroup]cluster.ReplicaID{stranger: 9}),
			replicas.EXPECT().Destroy(gomock.Any(), stranger).Return(errDisk),
			replicas.EXPECT().Start(gomock.Any(), cluster.MetaGroup(), gomock.Any(), gomock.Any()).Return(errDisk),
			replicas.EXPECT().Start(gomock.Any(), shard, gomock.Any(), gomock.Any()),
			replicas.EXPECT().Replicas().Return(map[cluster.RaftGroup]cluster.ReplicaID{}),
			replicas.EXPECT().Start(gomock.Any(), cluster.MetaGroup(), gomock.Any(), gomock.Any()),
			replicas.EXPECT().Start(gomock.Any(), shard, gomock.Any(), gomock.Any()).
				DoAndReturn(func(context.Context, cluster.RaftGroup, cluster.ReplicaID, []cluster.ReplicaID) error {
					cancel()
					return nil
				}),
		)
		var failures []error
		began := time.Now()
		s := member.NewReplicaSync(states.ID(t, "a"), view, replicas, store, states.Clock{},
			states.Failures(func(_ string, err error) { failures = append(failures, err) }))
		if err := s.Run(ctx); err != nil || len(failures) != 2 || time.Since(began) != 2*time.Second {
			t.Errorf("Run=%v after %v with failures %v, want two, a second apart", err, time.Since(began), failures)
		}
	})
}
