package retention_test

import (
	"strings"
	"testing"
	"time"

	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/application/retention"
	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/bytesize"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/tests/mocks/inboundmock"
	"github.com/raftmetrics/raftmetrics/tests/support/states"
)

// oneOfFour is a node that holds three of four shards, which is 30 MiB.
type oneOfFour struct {
	*sized
	t       *testing.T
	trimmer *retention.Trimmer
}

func newOneOfFour(t *testing.T, limit bytesize.Size) *oneOfFour {
	t.Helper()
	n := &oneOfFour{sized: newSized(t, limit), t: t}
	blueprint := n.state.Blueprint()
	var err error
	blueprint.Shards, err = shard.NewMap(4, 4)
	n.must(err)
	n.state, err = cluster.NewState(blueprint, states.New(t, "a", "b", "c", "d").Nodes(), cluster.LevelMin)
	n.must(err)
	n.must(n.state.SetRetention(metric.RetentionPolicy{Size: limit}))
	n.trimmer = n.newTrimmer()
	n.wantDays(10, "")
	return n
}

func (n *oneOfFour) must(err error) {
	n.t.Helper()
	if err != nil {
		n.t.Fatal(err)
	}
}

// rebalance carries out all moves, and lets the trimmer work during and after each.
func (n *oneOfFour) rebalance(lost string) {
	isLost := func(id cluster.NodeID) bool { return id.String() == lost }
	for range 10 {
		for _, m := range n.state.Plan(cluster.Liveness{Lost: isLost, Unreachable: isLost}, 1) {
			n.must(n.state.Apply(m))
			n.work()
			n.must(n.state.Settle(m.Group, m.Epoch+1))
			n.work()
		}
	}
}

func (n *oneOfFour) work() {
	for range 10 {
		_, err := n.trimmer.Step(n.t.Context())
		n.must(err)
	}
}

// grow adds as much to today as some days have.
func (n *oneOfFour) grow(days bytesize.Size) { n.usage[len(n.usage)-1].Bytes += days << 20 }

func (n *oneOfFour) wantDays(days int, problem string) {
	n.t.Helper()
	n.work()
	got := n.trimmer.FindExceeded()
	if len(n.usage) != days || !strings.Contains(got, problem) || (got == "") != (problem == "") {
		n.t.Fatalf("%d days with the problem %q, want %d with %q", len(n.usage), got, days, problem)
	}
}

func TestRepairExpiresNothing(t *testing.T) {
	n := newOneOfFour(t, 30<<20)
	n.rebalance("d")
	n.wantDays(10, "10.0 MiB of replicas that it has taken over")
	n.grow(1)
	n.wantDays(9, "taken over")
	n.trimmer = n.newTrimmer() // a restart
	n.wantDays(9, "taken over")
	n.rebalance("")
	n.wantDays(9, "")
	n.grow(1)
	n.wantDays(8, "")
}

func TestReplicasThatFitCountOnlyIfTheyStay(t *testing.T) {
	outage := newOneOfFour(t, 40<<20)
	outage.rebalance("d")
	outage.grow(1)
	outage.wantDays(10, "taken over")

	removal := newOneOfFour(t, 40<<20)
	removal.must(removal.state.SetDraining(states.ID(t, "d"), true))
	removal.rebalance("")
	removal.grow(1)
	removal.wantDays(9, "")
}

func TestRemovalExpiresOnlyWithConsent(t *testing.T) {
	f := func(consent func(*oneOfFour)) {
		t.Helper()
		n := newOneOfFour(t, 30<<20)
		n.must(n.state.SetDraining(states.ID(t, "d"), true))
		n.rebalance("")
		n.must(n.state.RemoveNode(states.ID(t, "d")))
		n.wantDays(10, "from "+(today-9).String()+" to "+(today-7).String())
		consent(n)
		n.wantDays(7, "")
	}
	confirm := func(n *oneOfFour) { n.state.ConfirmTime(today.Start()) }
	f(confirm)
	f(func(n *oneOfFour) {
		policy := n.state.Retention()
		policy.Size++
		n.must(n.state.SetRetention(policy))
		n.trimmer = n.newTrimmer()
	})
}

func TestPreviewOfARemoval(t *testing.T) {
	n, queries := newOneOfFour(t, 30<<20), inboundmock.NewMockQueries(gomock.NewController(t))
	queries.EXPECT().ListSeries(gomock.Any(), gomock.Any()).AnyTimes().Return(inbound.Listed{}, nil)
	const first archive.Day = today - 9
	n.must(n.state.Trim(cluster.Trim{Epoch: n.state.Retention().Epoch, To: metric.Trimmed{Before: first.Start()}}))
	for _, self := range []string{"a", "without-replicas"} {
		admin := retention.NewAdmin(retention.AdminConfig{
			Policy: &rig{policy: n.state.Retention()}, Heartbeat: n, Queries: queries, Self: states.ID(t, self),
			View: n, Files: n, Flusher: n,
		})
		want := inbound.ExpiringDays{First: first, Last: first + 2}
		if b, err := admin.Backlog(t.Context(), states.ID(t, "d")); b.OverSize == nil || *b.OverSize != want {
			t.Errorf("on %s: %v, %v, want %v", self, b.OverSize, err, want)
		}
		if _, err := admin.Backlog(t.Context(), states.ID(t, "e")); fault.KindOf(err) != fault.NotFound {
			t.Errorf("without a stranger: %v, want NotFound", err)
		}
	}
}

func TestReplicasStillCountAfterARestart(t *testing.T) {
	f := func(healed string) {
		t.Helper()
		n, node := newOneOfFour(t, 30<<20), states.ID(t, healed)
		for _, id := range n.state.ShardsOn(node) {
			n.must(n.state.Apply(cluster.Move{Group: cluster.ShardGroup(id), From: node, To: node, Epoch: 1}))
			n.must(n.state.Settle(cluster.ShardGroup(id), 2))
		}
		n.work()
		n.wantDays(10, "")
		n.trimmer = n.newTrimmer()
		n.grow(1)
		n.wantDays(9, "")
	}
	f("b")
	f("a")
}

func TestAnUnchangedLimitIsNoConsent(t *testing.T) {
	n := newOneOfFour(t, 30<<20)
	n.rebalance("d")
	policy := n.state.Retention()
	n.must(n.state.SetRetention(policy))
	n.wantDays(10, "taken over")
	policy.Default = 365 * 24 * time.Hour
	n.must(n.state.SetRetention(policy))
	n.wantDays(10, "taken over")
}
