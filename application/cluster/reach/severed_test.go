package reach_test

import (
	"cmp"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/mocks/outboundmock"
	"github.com/raftmetrics/raftmetrics/tests/support/states"
)

// TestSeveredIsWhatOthersReach makes node b unreachable from a, while c says which node it follows.
func TestSeveredIsWhatOthersReach(t *testing.T) {
	b := states.ID(t, "b")
	for name, c := range map[string]struct {
		says   outbound.ShardStatus
		leader string // of the replica that c follows
		from   string // the node that says it, if not c
		err    error
		want   bool
	}{
		"c follows b":  {says: outbound.ShardStatus{Serving: true}, leader: "b", want: true},
		"a hears b":    {says: outbound.ShardStatus{Serving: true}, from: "a", leader: "b", want: true},
		"c leads":      {says: outbound.ShardStatus{Serving: true, Leader: true}, leader: "c"},
		"nobody leads": {says: outbound.ShardStatus{}},
		"c is a learner, which forgets no leader": {
			says: outbound.ShardStatus{Serving: true, Learner: true}, leader: "b",
		},
		"a shard that the state does not have": {says: outbound.ShardStatus{Shard: 9, Serving: true}, leader: "b"},
		"c does not say it":                    {err: errUnreachable},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := newRig(t, false)
				if c.leader != "" {
					replica, _ := r.view.State().Shard(0).On(states.ID(t, c.leader))
					c.says.LeaderReplica = uint64(replica.ID)
				}
				third := outboundmock.NewMockNode(gomock.NewController(t))
				third.EXPECT().Shards(gomock.Any()).Return([]outbound.ShardStatus{c.says}, c.err).MinTimes(1)
				r.peers.Nodes = map[cluster.NodeID]outbound.Node{states.ID(t, cmp.Or(c.from, "c")): third}
				probes := r.prober.EXPECT().Probe(gomock.Any(), b, "b:1").Return(errUnreachable).Times(3)
				r.prober.EXPECT().Probe(gomock.Any(), b, "b:1").Return(nil).After(probes)
				r.Suspect(b)
				for round := range 4 {
					r.Round(t.Context())
					// An election may take until the third round; in the fourth b responds.
					want := map[shard.ID]cluster.NodeID{}
					if round == 2 && c.want {
						want[0] = b
					}
					if got := r.Severed(); len(got) != len(want) || got[0] != want[0] {
						t.Errorf("round %d: severed %v, want %v", round, got, want)
					}
					time.Sleep(3 * time.Second) // virtual
				}
			})
		})
	}
}
