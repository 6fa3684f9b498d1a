package health_test

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/application/health"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/mocks/outboundmock"
)

// startingNode is a member that has just opened its replicas.
type startingNode struct {
	around
	t               *testing.T
	reporter        *health.Reporter
	own             []outbound.ShardStatus
	placed, impeded []shard.ID
	under           []shard.ID
}

func (n *startingNode) UnderReplicated() []shard.ID               { return n.under }
func (n *startingNode) Placed() []shard.ID                        { return n.placed }
func (n *startingNode) Impeded([]outbound.ShardStatus) []shard.ID { return n.impeded }

func newStartingNode(t *testing.T, placed ...shard.ID) *startingNode {
	t.Helper()
	n := &startingNode{t: t, placed: placed, reporter: health.New(health.Node{ID: "a"}, wall{began: time.Now()})}
	replicas := outboundmock.NewMockReplication(gomock.NewController(t))
	replicas.EXPECT().Shards().AnyTimes().DoAndReturn(func() []outbound.ShardStatus { return n.own })
	n.reporter.Attach(replicas)
	n.reporter.Joined(n)
	n.reporter.Opened()
	return n
}

// want checks the health, and the shards that the check catching_up names.
func (n *startingNode) want(status inbound.Status, ready bool, behind string) {
	n.t.Helper()
	h := n.reporter.Health(n.t.Context())
	if h.Status != status || h.Ready != ready || !ready && !strings.Contains(h.Message, behind) {
		n.t.Errorf("%s, ready: %v, %q; want %s, %v, %q", h.Status, h.Ready, h.Message, status, ready, behind)
	}
	if rejects := status == inbound.Starting || len(n.impeded) > 0; h.Rejects != rejects {
		n.t.Errorf("Rejects=%v, want %v", h.Rejects, rejects)
	}
	checks := (&health.Inspector{Reporter: n.reporter, Disk: &health.Disk{}}).Checks()
	found := checks[slices.IndexFunc(checks, func(c health.Check) bool { return c.Code == "catching_up" })].Find()
	if (found == "") != (behind == "") || !strings.Contains(found, behind) {
		n.t.Errorf("catching_up finds %q, want %q", found, behind)
	}
}

func TestReadyOnceCaughtUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newStartingNode(t, 0, 1, 2)
		n.own = shards(2) // The replica of shard 2 has not even started.
		n.want(inbound.Starting, false, "shards 0, 1, 2,")
		time.Sleep(10 * time.Second) // fake time
		n.own[0].CaughtUp = true
		n.want(inbound.Degraded, false, "shards 1, 2,")
		n.own[1].CaughtUp, n.placed = true, []shard.ID{0, 1} // Shard 2 has moved elsewhere.
		n.want(inbound.Healthy, true, "")

		n.placed = append(n.placed, 3)
		n.own = append(n.own, outbound.ShardStatus{Shard: 3, Serving: true, Learner: true})
		n.want(inbound.Healthy, true, "")
		n.own[1].CaughtUp = false
		n.want(inbound.Healthy, true, "shard 1,") // Watch makes it a problem.
	})
}

func TestShardWithoutLeaderIsNotAwaited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newStartingNode(t, 0, 1)
		n.own = shards(2)
		time.Sleep(time.Minute) // fake time
		n.own[0].CaughtUp = true
		n.want(inbound.Degraded, false, "shard 1,")
		n.own[1].Serving = false    // an election
		time.Sleep(2 * time.Second) // fake time
		n.want(inbound.Degraded, false, "shard 1,")
		n.impeded = []shard.ID{1}
		time.Sleep(time.Minute) // fake time
		n.want(inbound.Degraded, true, "")
		n.own[1].Serving, n.impeded = true, nil
		n.want(inbound.Degraded, false, "shard 1,")
	})
}

func TestOnlyANewNodeAwaitsItsFirstReplicas(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		added, empty := newStartingNode(t), newStartingNode(t)
		added.want(inbound.Healthy, true, "")
		time.Sleep(2 * time.Second) // fake time
		added.placed = []shard.ID{4}
		added.want(inbound.Degraded, false, "shard 4,")
		time.Sleep(time.Minute) // fake time
		empty.want(inbound.Healthy, true, "")
		empty.placed = []shard.ID{4}
		empty.want(inbound.Healthy, true, "")
	})
}

func TestReplacementAwaitsAllItsReplicas(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newStartingNode(t)
		n.under = []shard.ID{0, 1, 2}
		n.want(inbound.Starting, false, "shards 0, 1, 2,")
		for id := range shard.ID(3) {
			time.Sleep(6 * time.Second) // fake time
			n.placed = append(n.placed, id)
			n.own = append(n.own, outbound.ShardStatus{Shard: id, Serving: true, Learner: true})
			time.Sleep(time.Minute) // fake time
			n.want(inbound.Degraded, false, "2,")
			n.own[id].Learner, n.own[id].CaughtUp, n.under = false, true, n.under[1:]
			if id < 2 {
				n.want(inbound.Degraded, false, "2,")
			}
		}
		n.want(inbound.Healthy, true, "")
	})
}

func TestReplicasThatDoNotComeAreNotAwaited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		empty, restarted := newStartingNode(t), newStartingNode(t, 0)
		empty.under, restarted.under, restarted.own = []shard.ID{5}, []shard.ID{5}, shards(1)
		restarted.want(inbound.Starting, false, "shard 0,")
		restarted.own[0].CaughtUp = true
		restarted.want(inbound.Healthy, true, "")
		empty.want(inbound.Starting, false, "shard 5,")
		time.Sleep(11 * time.Second) // fake time
		empty.want(inbound.Healthy, true, "")
	})
}

func TestLearnerIsAwaitedUnlessItsShardIsImpeded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newStartingNode(t, 0)
		n.own = []outbound.ShardStatus{{Shard: 0, Learner: true}} // The leader has not contacted it yet.
		n.want(inbound.Starting, false, "shard 0,")
		time.Sleep(time.Minute) // fake time
		n.want(inbound.Degraded, false, "shard 0,")
		n.impeded = []shard.ID{0}
		time.Sleep(time.Minute) // fake time
		n.want(inbound.Degraded, true, "")
	})
}
