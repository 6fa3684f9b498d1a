package cluster_test

import (
	"context"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmetrics/raftmetrics/application/cluster/admin"
	"github.com/raftmetrics/raftmetrics/application/cluster/lead"
	"github.com/raftmetrics/raftmetrics/application/cluster/member"
	"github.com/raftmetrics/raftmetrics/application/cluster/meta"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/support/states"
)

func wantCode(t *testing.T, err error, code string) {
	t.Helper()
	if f := fault.From(err); f == nil || f.Code() != code {
		t.Errorf("err=%v, want %s", err, code)
	}
}

func (n *simNode) overview() inbound.ClusterOverview {
	n.w.t.Helper()
	o, err := n.admin.Overview(context.Background())
	if err != nil {
		n.w.t.Fatal(err)
	}
	return o
}

func statesOf(o inbound.ClusterOverview) []inbound.NodeState {
	var states []inbound.NodeState
	for _, n := range o.Nodes {
		states = append(states, n.State)
	}
	return states
}

func TestEveryNodeShowsTheWholeCluster(t *testing.T) {
	w := trio(t)
	for _, name := range w.order {
		o := w.nodes[name].overview()
		if o.ClusterID != "cluster-of-"+control || o.Meta.Leader != mustID(t, "control") || len(o.Meta.Members) != 3 ||
			len(o.Shards) != 8 {
			t.Fatalf("%s shows %+v", name, o)
		}
		if got := statesOf(o); !slices.Equal(got, []inbound.NodeState{"alive", "alive", "alive"}) {
			t.Errorf("%s shows nodes as %v", name, got)
		}
		for _, s := range o.Shards {
			leader := w.holder(cluster.ShardGroup(s.Shard), w.groups[cluster.ShardGroup(s.Shard)].leader)
			if s.Leader != leader.node().ID() || !s.Settled || len(s.Replicas) != 3 {
				t.Errorf("%s shows shard %v as %+v", name, s.Shard, s)
			}
			for _, r := range s.Replicas {
				if !r.Reported || r.Role != inbound.ReplicaVoter || r.Applied != 10 || r.Lag != 0 ||
					r.Leader != (r.Replica.Node == s.Leader) {
					t.Errorf("%s shows replica %+v of shard %v", name, r, s.Shard)
				}
			}
		}
	}
}

func TestOverviewShowsChangesUnderWay(t *testing.T) {
	w := trio(t)
	w.start(worker3, cluster.Worker)
	if _, err := w.nodes[worker1].admin.AddNode(t.Context(), worker3); err != nil {
		t.Fatal(err)
	}
	roles := map[inbound.ReplicaRole]uint64{} // with the greatest lag seen
	for range 30 {
		w.turn()
		for _, s := range w.nodes[worker2].overview().Shards {
			for _, r := range s.Replicas {
				roles[r.Role] = max(roles[r.Role], r.Lag)
			}
		}
	}
	if len(roles) != 3 || roles[inbound.ReplicaLearner] != 6 {
		t.Fatalf("roles with their lag: %v, want all three and a learner that lags 6 entries", roles)
	}
}

func TestOverviewShowsUnreachableNodes(t *testing.T) {
	w := trio(t)
	w.nodes[worker2].alive = false
	w.turns(5)
	o := w.nodes[worker1].overview()
	if got := statesOf(o); !slices.Equal(got, []inbound.NodeState{"alive", "alive", "silent"}) ||
		o.Nodes[2].LastHeard <= 0 {
		t.Fatalf("nodes are shown as %v, %+v", got, o.Nodes[2])
	}
}

// TestOverviewShowsTheDiskOfEachNode queries a node that does not lead the meta group. The free space of a simulated
// node is the length of its address.
func TestOverviewShowsTheDiskOfEachNode(t *testing.T) {
	for _, n := range trio(t).nodes[worker1].overview().Nodes {
		if want := int64(len(n.Node.Address())); n.DiskFree == nil || *n.DiskFree != want {
			t.Errorf("%v is shown as %+v, want %d bytes free", n.Node.ID(), n, want)
		}
		if want := len(n.Node.Address()); n.Upkeep.SealedFiles != want {
			t.Errorf("%v is shown as %+v, want %d sealed files", n.Node.ID(), n, want)
		}
	}
}

func TestOverviewShowsWhichClockIsWrong(t *testing.T) {
	w := trio(t)
	w.nodes[worker1].skew = -time.Hour
	w.turns(2)
	for _, n := range w.nodes[worker2].overview().Nodes {
		want := time.Duration(0)
		if n.Node.ID().String() == "worker-1" {
			want = -time.Hour
		}
		if n.ClockOffset == nil || (*n.ClockOffset-want).Abs() > 3*time.Second {
			t.Errorf("%v is shown with the offset %v, want %v", n.Node.ID(), n.ClockOffset, want)
		}
	}
}

func TestOverviewWithoutAMetaLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := trio(t)
		w.nodes[control].alive, w.nodes[worker2].alive = false, false
		w.turns(2)
		o := w.nodes[worker1].overview()
		if got := statesOf(o); !slices.Equal(got, []inbound.NodeState{"silent", "alive", "silent"}) ||
			!o.Meta.Leader.IsZero() {
			t.Errorf("nodes are shown as %v, meta leader %q", got, o.Meta.Leader)
		}
		late, cancel := context.WithTimeout(t.Context(), 0)
		defer cancel()
		_, err := w.nodes[worker1].admin.Overview(late)
		wantCode(t, err, "no_leader")
		_, err = w.nodes[worker1].admin.Rebalance(t.Context())
		wantCode(t, err, "no_leader")
		_, err = w.nodes[worker1].admin.RemoveNode(t.Context(), mustID(t, "control"))
		wantCode(t, err, "no_leader")
	})
}

func TestANodeIsAddedThroughAnyNode(t *testing.T) {
	for _, through := range []string{control, worker1} {
		t.Run(through, func(t *testing.T) {
			w := trio(t)
			w.start(worker3, cluster.Worker)
			for i := range 2 {
				added, err := w.nodes[through].admin.AddNode(t.Context(), worker3)
				if err != nil || added.New != (i == 0) || added.Node.ID() != mustID(t, "worker-3") ||
					added.Node.Address() != worker3 {
					t.Fatalf("call %d: %+v, %v", i, added, err)
				}
			}
			w.quiet()
			if got := len(w.nodes[worker3].replicas); got < 8 {
				t.Fatalf("worker 3 holds %d replicas, want 8 shards", got)
			}
		})
	}
}

func TestNodesThatCannotBeAdded(t *testing.T) {
	w := trio(t)
	stranger := w.start(worker3, cluster.Worker)
	stranger.clusterID = "foreign"
	impostor := w.start("elsewhere:1", cluster.Worker)
	impostor.name = worker1
	a := *w.nodes[worker2].admin
	a.Timer = soon{}
	for address, code := range map[string]string{
		"nowhere": "invalid_argument", "nobody:1": "no_node", worker3: "other_cluster", "elsewhere:1": "node_exists",
	} {
		_, err := a.AddNode(t.Context(), address)
		wantCode(t, err, code)
	}
	stranger.wantRejections(t, 1, worker2+": node worker-3 at worker-3:1 belongs to cluster foreign")
	impostor.wantRejections(t, 1, worker2+": NODE_ID worker-1")
}

func TestANodeIsDrainedAndGoes(t *testing.T) {
	w := trio(t)
	w.start(worker3, cluster.Worker)
	a := w.nodes[worker1].admin
	if _, err := a.AddNode(t.Context(), worker3); err != nil {
		t.Fatal(err)
	}
	w.quiet()
	id := mustID(t, "worker-2")
	removal, err := a.RemoveNode(t.Context(), id)
	if err != nil || removal.Gone || removal.Replicas < 5 {
		t.Fatalf("first %+v, %v, want replicas to move", removal, err)
	}
	w.turn()
	if got := statesOf(w.nodes[worker1].overview()); got[2] != inbound.NodeDraining {
		t.Errorf("nodes are shown as %v", got)
	}
	if removal, err = a.RemoveNode(t.Context(), id); err != nil || removal.Gone {
		t.Fatalf("second %+v, %v, want draining", removal, err)
	}
	for range 100 {
		w.turn()
	}
	if removal, err = a.RemoveNode(t.Context(), id); err != nil || !removal.Gone {
		t.Fatalf("last %+v, %v, want it gone", removal, err)
	}
	if _, member := w.newest().Node(id); member {
		t.Fatal("the node is a member still")
	}
	if got := w.nodes[worker2].heartbeat.Rejection(); !strings.Contains(got, "worker-2") {
		t.Errorf("the node that is gone knows %q", got)
	}
	// It can come back, by its own record a member.
	added, err := a.AddNode(t.Context(), worker2)
	if err != nil || !added.New {
		t.Fatalf("added again: %+v, %v", added, err)
	}
	w.quiet()
	if got := w.nodes[worker2].heartbeat.Rejection(); got != "" {
		t.Errorf("the node that is back knows %q", got)
	}
}

func TestTheLastNodeStays(t *testing.T) {
	w := newWorld(t)
	w.start(control, cluster.Control, worker1)
	w.start(worker1, cluster.Worker)
	w.quiet()
	a := w.nodes[control].admin
	if _, err := a.RemoveNode(t.Context(), mustID(t, "worker-1")); err != nil {
		t.Fatal(err)
	}
	_, err := a.RemoveNode(t.Context(), mustID(t, "control"))
	wantCode(t, err, "last_node")
}

func TestRebalanceBeginsTheNextMoves(t *testing.T) {
	w := trio(t)
	w.start(worker3, cluster.Worker)
	a := w.nodes[worker1].admin
	if r, err := a.Rebalance(t.Context()); err != nil || len(r.Moves) != 0 || r.UnderWay != 0 {
		t.Fatalf("a balanced cluster: %+v, %v", r, err)
	}
	if _, err := a.AddNode(t.Context(), worker3); err != nil {
		t.Fatal(err)
	}
	r, err := a.Rebalance(t.Context())
	if err != nil || len(r.Moves) == 0 || r.UnderWay == 0 {
		t.Fatalf("with an empty worker: %+v, %v, want moves", r, err)
	}
	if again, err := a.Rebalance(t.Context()); err != nil || again.UnderWay < r.UnderWay {
		t.Fatalf("again: %+v, %v", again, err)
	}
}

func TestANodeOutsideAnyClusterSaysSo(t *testing.T) {
	view := meta.NewView(nil)
	a := admin.New(admin.Config{View: view})
	_, err := a.Overview(t.Context())
	wantCode(t, err, "not_adopted")
	_, err = a.AddNode(t.Context(), worker1)
	wantCode(t, err, "not_adopted")
	_, err = a.RemoveNode(t.Context(), mustID(t, "worker-1"))
	wantCode(t, err, "not_adopted")
	_, err = a.Rebalance(t.Context())
	wantCode(t, err, "not_adopted")
	aware := member.NewHeartbeat(member.HeartbeatConfig{View: view})
	if aware.Cluster() != "" || len(aware.Impeded(nil)) != 0 || len(aware.UnderReplicated()) != 0 {
		t.Error("a node outside any cluster knows of shards")
	}
}

func TestANodeKnowsHowTheShardsAre(t *testing.T) {
	w := newWorld(t)
	names := []string{control, worker1, worker2, worker3}
	w.start(control, cluster.Control, worker1, worker2, worker3)
	for _, name := range names[1:] {
		w.start(name, cluster.Worker)
	}
	w.quiet()
	c := w.nodes[control] // holds no shard
	check := func(when string, impeded, under int) {
		t.Helper()
		if got := c.heartbeat.Impeded(c.Shards()); len(got) != impeded {
			t.Errorf("%s: %v are impeded, want %d", when, got, impeded)
		}
		if got := c.heartbeat.UnderReplicated(); len(got) != under {
			t.Errorf("%s: %v are under-replicated, want %d", when, got, under)
		}
	}
	check("all well", 0, 0)
	if got := c.heartbeat.Cluster(); got != c.clusterID {
		t.Errorf("cluster %q, want %q", got, c.clusterID)
	}
	w.nodes[worker1].alive = false
	w.turns(6)
	check("one worker gone", 0, 8)
	w.nodes[worker2].alive = false // like worker 1 a member of the meta group, whose leader now is nobody
	w.turns(6)
	check("no other member of the meta group answers", 8, 8)
	w.nodes[worker1].alive, w.nodes[worker2].alive = true, true
	w.turns(6)
	check("back", 0, 0)
	w.nodes[worker2].alive, w.nodes[worker3].alive = false, false
	w.turns(6)
	check("a majority of every shard is silent", 8, 8)
}

// TestASurvivorKnowsWhoIsGone kills two of three nodes at once: no leader is left. The third knows who is gone, also
// after it has started again.
func TestASurvivorKnowsWhoIsGone(t *testing.T) {
	w := trio(t)
	n := w.nodes[worker1]
	check := func(when string, silent, under int) {
		t.Helper()
		if got := n.heartbeat.SilentNodes(); len(got) != silent || slices.Contains(got, n.node().ID()) {
			t.Errorf("%s: %v are silent, want %d nodes", when, got, silent)
		}
		if got := n.heartbeat.UnderReplicated(); len(got) != under {
			t.Errorf("%s: %v are under-replicated, want %d shards", when, got, under)
		}
	}
	w.nodes[control].alive, w.nodes[worker2].alive = false, false
	w.turns(6)
	check("two are gone", 2, 8)
	n.begin(n.founding, n.view.State())
	w.turns(6)
	check("after its restart", 2, 8)
	w.nodes[worker2].alive = true
	w.turns(6)
	check("one is back", 1, 8)
	w.nodes[control].alive = true
	w.turns(6)
	check("both are back", 0, 0)
}

func TestAReplicaThatKnowsNoLeaderIsImpeded(t *testing.T) {
	w := trio(t)
	n := w.nodes[worker1]
	own := n.Shards()
	own[3].Serving = false
	if got := n.heartbeat.Impeded(own); !slices.Equal(got, []shard.ID{3}) {
		t.Fatalf("%v are impeded, want shard 3", got)
	}
}

func TestASingleNodeStaysOne(t *testing.T) {
	m, err := shard.NewMap(2, 2)
	if err != nil {
		t.Fatal(err)
	}
	node, err := cluster.NewNode(mustID(t, "alone"), cluster.Embedded, "alone:1", 1)
	if err != nil {
		t.Fatal(err)
	}
	state, err := cluster.NewState(cluster.Blueprint{ClusterID: "c", Shards: m, ReplicationFactor: 1},
		[]cluster.Node{node}, 1)
	if err != nil {
		t.Fatal(err)
	}
	solo := admin.New(admin.Config{Self: node.ID(), View: meta.NewView(state), Membership: &member.Heartbeat{}})
	_, err = solo.AddNode(t.Context(), worker1)
	wantCode(t, err, "single_node")
	_, err = solo.RemoveNode(t.Context(), node.ID())
	wantCode(t, err, "single_node")
	if r, err := solo.RemoveNode(t.Context(), mustID(t, "other")); err != nil || !r.Gone {
		t.Errorf("removing a stranger: %+v, %v", r, err)
	}
	if r, err := solo.Rebalance(t.Context()); err != nil || len(r.Moves) != 0 {
		t.Errorf("rebalance: %+v, %v", r, err)
	}
}

// contested is a node whose proposals get an outcome that its view did not predict.
type contested struct {
	*simNode
	result error
}

func (c contested) At(id cluster.NodeID) outbound.Node {
	return rejecting{c.simNode.At(id), c.result}
}

// rejecting is a node that fails every proposal.
type rejecting struct {
	outbound.Node
	result error
}

func (r rejecting) ProposeMeta(context.Context, []byte) ([]byte, error) { return nil, r.result }

func (c contested) admin() *admin.Service { return c.adminThrough(c) }

// adminThrough returns a Service of this node that calls these peers.
func (n *simNode) adminThrough(peers outbound.Peers) *admin.Service {
	return admin.New(admin.Config{
		Health: states.Healthy{},
		Self:   n.node().ID(), View: n.view, Peers: peers, Replicas: n, Recruiter: n.recruiter,
		RepairAfter: lead.RepairAfterDefault, Timer: n, SecretOfNodes: true,
		Search: meta.NewSearch(states.MetaReplica(0)),
	})
}

func TestWhatTheViewDidNotKnow(t *testing.T) {
	w := trio(t)
	w.start(worker3, cluster.Worker)
	n := w.nodes[worker1]
	rejected := contested{n, fault.New(fault.Conflict, "placement_changed", "another was first")}
	if r, err := rejected.admin().RemoveNode(t.Context(), mustID(t, "worker-2")); err != nil || r.Gone {
		t.Errorf("a node that holds replicas: %+v, %v", r, err)
	}
	_, err := rejected.admin().AddNode(t.Context(), worker3)
	wantCode(t, err, "placement_changed")
	doubtful := contested{n, outbound.ErrAmbiguous}
	_, err = doubtful.admin().AddNode(t.Context(), worker3)
	wantCode(t, err, "outcome_unknown")
	_, err = doubtful.admin().RemoveNode(t.Context(), mustID(t, "worker-2"))
	wantCode(t, err, "outcome_unknown")
	if _, err := n.admin.AddNode(t.Context(), worker3); err != nil {
		t.Fatal(err)
	}
	if r, err := rejected.admin().Rebalance(t.Context()); err != nil || len(r.Moves) != 0 {
		t.Errorf("moves that another began: %+v, %v", r, err)
	}
	_, err = doubtful.admin().Rebalance(t.Context())
	wantCode(t, err, "outcome_unknown")
}

// slow is a node that does not learn of what it has proposed.
type slow struct{ *simNode }

func (s slow) At(id cluster.NodeID) outbound.Node {
	return slowMeta{Node: s.simNode.At(id), meta: s.w.byID(id)}
}

type slowMeta struct {
	outbound.Node
	meta outbound.MetaGroup
}

func (s slowMeta) ProposeMeta(ctx context.Context, command []byte) ([]byte, error) {
	return s.meta.ProposeMeta(ctx, command)
}

func TestAMemberThatIsNotSeenYet(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := trio(t)
		w.start(worker3, cluster.Worker)
		n := w.nodes[worker1]
		_, err := n.adminThrough(slow{n}).AddNode(t.Context(), worker3)
		wantCode(t, err, "join_unseen")
	})
}
