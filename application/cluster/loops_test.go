package cluster_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"github.com/raftmetrics/raftmetrics/application/cluster/join"
	"github.com/raftmetrics/raftmetrics/application/cluster/member"
	"github.com/raftmetrics/raftmetrics/application/cluster/meta"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/support/states"
)

// runRounds lets a loop of n take its first round and two more, then ends it and waits for it.
func runRounds(t *testing.T, n *simNode, run func(context.Context) error) {
	t.Helper()
	defer goleak.VerifyNone(t, goleak.IgnoreCurrent())
	n.wakeups = make(chan time.Time)
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error)
	go func() { done <- run(ctx) }()
	n.wakeups <- time.Time{}
	n.wakeups <- time.Time{}
	cancel()
	if err := <-done; err != nil {
		t.Fatal(err)
	}
	n.wakeups = nil
}

func TestLoopsWorkUntilTheyAreEnded(t *testing.T) {
	w := trio(t)
	n := w.nodes[control]
	n.problems = nil // of the time before there was a leader
	for name, run := range map[string]func(context.Context) error{
		"leadership": n.leadership.Run, "balancer": n.balancer.Run, "heartbeat": n.heartbeat.Run,
		"recruiter": n.recruiter.Run,
	} {
		t.Run(name, func(t *testing.T) { runRounds(t, n, run) })
	}
	if len(n.problems) > 0 {
		t.Fatalf("problems %q", n.problems)
	}
	if got, err := n.balancer.Reports(t.Context()); err != nil || len(got) != 3 {
		t.Fatalf("reports of %d nodes, %v, want 3", len(got), err)
	}
}

// TestARefreshedViewIsAsNewAsTheLeaders refreshes a node's view between two reports.
func TestARefreshedViewIsAsNewAsTheLeaders(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := trio(t)
		n := w.nodes[worker1]
		n.wakeups = make(chan time.Time)
		ctx, cancel := context.WithCancel(t.Context())
		done := make(chan error)
		go func() { done <- n.heartbeat.Run(ctx) }()
		synctest.Wait()
		if err := w.nodes[control].admin.ReplacePolicy(ctx, policy(t, "3h")); err != nil {
			t.Fatal(err)
		}
		requested := make(chan error)
		go func() { requested <- n.heartbeat.Refresh(ctx) }()
		synctest.Wait()
		if n.view.Retention().Default != 0 {
			t.Error("the node knows before it has called")
		}
		n.wakeups <- time.Time{}
		if err := <-requested; err != nil || n.view.Retention().Default != 3*time.Hour {
			t.Errorf("after a refresh, %v, the retention is %v, want 3h", err, n.view.Retention())
		}
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
		if err := n.heartbeat.Refresh(t.Context()); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("where nobody reports any more: %v, want the deadline", err)
		}
	})
}

func TestTheHostTriesAgainWhatFailed(t *testing.T) {
	w := trio(t)
	n := w.nodes[worker1]
	failing := &failingHost{simNode: n}
	host := member.NewReplicaSync(n.node().ID(), n.view, failing, n, n, states.Failures(func(action string, err error) {
		n.problems = append(n.problems, action+": "+err.Error())
	}))
	runRounds(t, n, host.Run)
	if problems := strings.Join(n.problems, "\n"); !strings.Contains(problems, "start replica of shard 3") {
		t.Fatalf("problems %q, want the failed replica named", problems)
	}
}

// failingHost cannot host anything.
type failingHost struct{ *simNode }

func (*failingHost) Start(context.Context, cluster.RaftGroup, cluster.ReplicaID, []cluster.ReplicaID) error {
	return fault.New(fault.DiskFull, "disk_full", "no room")
}

func TestAFounderSaysWhatItWaitsFor(t *testing.T) {
	w := newWorld(t)
	n := w.start(control, cluster.Control, worker1)
	runRounds(t, n, func(ctx context.Context) error {
		state, err := n.founder.Run(ctx)
		if state != nil || err == nil {
			t.Errorf("founded %v, error %v", state, err)
		}
		return nil
	})
	if got := n.founder.Waiting(); !strings.Contains(got, worker1+" (does not answer)") {
		t.Fatalf("waiting %q", got)
	}
	w.start(worker1, cluster.Worker)
	state, err := n.founder.Run(context.Background())
	if err != nil || len(state.Nodes()) != 2 {
		t.Fatalf("founded %v, error %v", state, err)
	}
}

func TestAMemberFarBehindInstallsASnapshot(t *testing.T) {
	w := trio(t)
	leader, behind := w.nodes[control], w.nodes[worker1]
	w.start(worker3, cluster.Worker)
	if err := leader.recruiter.Recruit(context.Background(), worker3); err != nil {
		t.Fatal(err)
	}
	changed := behind.view.Changed()
	if err := behind.meta.Install(context.Background(), leader.meta.Applied()); err != nil {
		t.Fatal(err)
	}
	<-changed
	if behind.view.Epoch() != leader.view.Epoch() || behind.saved.Index != leader.saved.Index {
		t.Fatalf("installed epoch %d index %d, want %d and %d", behind.view.Epoch(), behind.saved.Index,
			leader.view.Epoch(), leader.saved.Index)
	}
	if err := behind.meta.Install(context.Background(),
		outbound.AppliedState{Machine: []byte("junk")}); fault.KindOf(err) != fault.Corrupt {
		t.Fatalf("junk was installed: %v", err)
	}
}

func TestEveryCommandKeepsItsMeaningThroughTheLog(t *testing.T) {
	w := trio(t)
	leader := w.nodes[control]
	ctx := context.Background()
	w1, stranger := mustID(t, "worker-1"), mustID(t, "nobody")
	for _, tc := range []struct {
		name    string
		command meta.Command
		code    string
	}{
		{"drain", meta.Command{Drain: &meta.DrainCommand{Node: w1, Draining: true}}, ""},
		{"undrain", meta.Command{Drain: &meta.DrainCommand{Node: w1}}, ""},
		{"drain a stranger", meta.Command{Drain: &meta.DrainCommand{Node: stranger}}, "unknown_node"},
		{"remove a full node", meta.Command{Remove: w1}, "node_not_empty"},
		{"move on an old epoch", meta.Command{
			Move: &cluster.Move{Group: cluster.ShardGroup(1), From: w1, Epoch: 99},
		}, "placement_changed"},
		{"settle again", meta.Command{Settle: &meta.SettleCommand{Group: cluster.ShardGroup(1), Epoch: 1}}, ""},
		{"nothing", meta.Command{}, "empty_command"},
	} {
		err := leader.balancer.Propose(ctx, tc.command)
		if code := codeOf(err); code != tc.code {
			t.Errorf("%s: %v, want %q", tc.name, err, tc.code)
		}
	}
	outcomes, err := leader.meta.ApplyMeta(ctx,
		[]inbound.Entry{{Index: 1000, Term: 9, Membership: []byte{1}, Commands: [][]byte{[]byte("junk")}}})
	if err != nil || codeOf(meta.DecodeOutcome(outcomes[0])) != "unknown_format" {
		t.Fatalf("junk applied as %q, %v", outcomes, err)
	}
	if err := meta.DecodeOutcome([]byte("junk")); fault.KindOf(err) != fault.Corrupt {
		t.Fatalf("a junk outcome is %v", err)
	}
}

func codeOf(err error) string {
	if err == nil {
		return ""
	}
	return fault.From(err).Code()
}

func TestANodeThatMovedIsFoundAtItsNewAddress(t *testing.T) {
	w := trio(t)
	n := w.nodes[worker1]
	r := outbound.NodeReport{
		Node: n.node().ID(), Incarnation: n.incarnation, Address: "elsewhere:1", Epoch: n.view.Epoch(),
	}
	if _, err := w.nodes[control].balancer.Report(context.Background(), r); err != nil {
		t.Fatal(err)
	}
	if node, _ := w.newest().Node(n.node().ID()); node.Address() != "elsewhere:1" {
		t.Fatalf("the state has %s", node.Address())
	}
	r.Address, r.Epoch = "nowhere", n.w.newest().Epoch()
	if _, err := w.nodes[control].balancer.Report(context.Background(), r); fault.KindOf(err) != fault.Invalid {
		t.Fatalf("an address without a port was taken: %v", err)
	}
}

func TestClusterIDsAre128Bits(t *testing.T) {
	if got := join.NewClusterID(fixedEntropy(7)); got != "00000000000000070000000000000007" {
		t.Fatalf("id %q", got)
	}
}

type fixedEntropy uint64

func (e fixedEntropy) Uint64() uint64 { return uint64(e) }

// TestAStateIsStoredBeforeItIsActedUpon moves a replica off a node whose disk cannot store the state: as
// long as that lasts, the replica stays.
func TestAStateIsStoredBeforeItIsActedUpon(t *testing.T) {
	w := trio(t)
	n := w.nodes[control]
	forgetful := &forgetfulNode{simNode: n, err: fault.New(fault.DiskFull, "disk_full", "no room")}
	host := member.NewReplicaSync(n.node().ID(), n.view, n, forgetful, n, states.Failures(func(string, error) {}))
	state := n.view.State().Clone()
	for _, m := range []cluster.Move{{Group: cluster.ShardGroup(1), From: n.node().ID(), Epoch: 1}} {
		if err := state.Apply(m); err != nil {
			t.Fatal(err)
		}
		if err := state.Settle(m.Group, m.Epoch+1); err != nil {
			t.Fatal(err)
		}
	}
	n.view.Update(state)
	if err := host.Reconcile(t.Context()); fault.KindOf(err) != fault.DiskFull {
		t.Fatalf("Reconcile = %v, want the disk's error", err)
	}
	if _, hosted := n.replicas[cluster.ShardGroup(1)]; !hosted {
		t.Fatal("the replica was destroyed on a state that is not stored")
	}
	forgetful.err = nil
	if err := host.Reconcile(t.Context()); err != nil {
		t.Fatal(err)
	}
	if _, hosted := n.replicas[cluster.ShardGroup(1)]; hosted {
		t.Fatal("the replica is still there")
	}
}

// forgetfulNode cannot store states while it has an error.
type forgetfulNode struct {
	*simNode
	err error
}

func (f *forgetfulNode) SaveState([]byte) error { return f.err }

// handsOver has a worker lead a group and transfer the leadership. The first losses requests are lost.
func handsOver(t *testing.T, losses int) (*lossyTransfers, *simGroup, *member.Leadership) {
	t.Helper()
	w := trio(t)
	n := w.nodes[worker1]
	group := cluster.ShardGroup(0)
	c := w.groups[group]
	c.leader = n.replicas[group]
	w.elect(c)
	deaf := &lossyTransfers{simNode: n, group: group, losses: losses}
	leadership := member.NewLeadership(n.view, deaf, states.Cuts{}, deaf,
		states.Failures(func(action string, err error) { t.Errorf("%s: %v", action, err) }))
	leadership.TransferAll(t.Context())
	return deaf, c, leadership
}

// TestTransferAllTriesOthers loses transfer requests until each other replica was tried, and one of them again.
func TestTransferAllTriesOthers(t *testing.T) {
	deaf, c, _ := handsOver(t, 2)
	if a := deaf.requested; len(a) != 3 || a[0] == a[1] || a[2] != a[0] || c.leader != a[2] {
		t.Errorf("called %v, and %v leads; want two in turn, and the first leading", a, c.leader)
	}
}

// TestStoppingNodeTransfersNewLeaderships transfers a group back to a node that has handed it over: its leader does not
// know that the node is stopping.
func TestStoppingNodeTransfersNewLeaderships(t *testing.T) {
	deaf, c, leadership := handsOver(t, 0)
	if len(deaf.requested) != 1 || c.leader != deaf.requested[0] {
		t.Fatalf("called %v, and %v leads; want one, which leads", deaf.requested, c.leader)
	}
	c.leader = deaf.replicas[deaf.group]
	deaf.losses = 2
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	deaf.heard = cancel
	if err := leadership.Run(ctx); err != nil {
		t.Fatal(err)
	}
	if a := deaf.requested; len(a) != 3 || a[1] == a[2] || c.leader != a[2] {
		t.Errorf("called %v, and %v leads; want two more, the last of which leads", a, c.leader)
	}
}

// TestFailedTransferBacksOff loses the requests to the preferred leader: each attempt stalls writes.
func TestFailedTransferBacksOff(t *testing.T) {
	w := trio(t)
	group := cluster.ShardGroup(0)
	c := w.groups[group]
	preferred, ok := w.nodes[control].view.State().PlanLeaders().Preferred(group.Shard, func(cluster.NodeID) bool {
		return true
	})
	if !ok {
		t.Fatal("nobody is preferred")
	}
	n := w.nodes[worker1]
	if n.replicas[group] == preferred.ID {
		n = w.nodes[worker2]
	}
	c.leader = n.replicas[group]
	w.elect(c)
	deaf := &lossyTransfers{simNode: n, group: group, losses: 1}
	told := 0
	leadership := member.NewLeadership(n.view, deaf, states.Cuts{}, deaf,
		states.Failures(func(string, error) { told++ }))
	rounds := 0
	for ; rounds < 100 && c.leader != preferred.ID; rounds++ {
		leadership.Round(t.Context())
	}
	if len(deaf.requested) != 2 || told != 1 || rounds != 40 {
		t.Errorf("called %v in %d rounds and reported %d failures, want two in 40 and one",
			deaf.requested, rounds, told)
	}
}

// lossyTransfers are replicas of a group that lose the first transfer requests.
type lossyTransfers struct {
	*simNode
	group     cluster.RaftGroup
	losses    int
	requested []cluster.ReplicaID
	heard     func() // called after a request that arrived, if not nil
}

func (d *lossyTransfers) Configuration(group cluster.RaftGroup) (cluster.Configuration, bool) {
	if group != d.group {
		return cluster.Configuration{}, false
	}
	return d.simNode.Configuration(group)
}

func (d *lossyTransfers) Change(ctx context.Context, group cluster.RaftGroup, step cluster.Step) error {
	d.requested = append(d.requested, step.Replica)
	if len(d.requested) <= d.losses {
		return context.DeadlineExceeded
	}
	if d.heard != nil {
		defer d.heard()
	}
	return d.simNode.Change(ctx, group, step)
}

func (*lossyTransfers) After(time.Duration) <-chan time.Time {
	passed := make(chan time.Time)
	close(passed)
	return passed
}

// startedHost records which replicas it is told to run.
type startedHost struct {
	*simNode
	started map[cluster.RaftGroup]cluster.ReplicaID
}

func (h *startedHost) Start(
	ctx context.Context, group cluster.RaftGroup, id cluster.ReplicaID, founding []cluster.ReplicaID,
) error {
	h.started[group] = id
	return h.simNode.Start(ctx, group, id, founding)
}

// TestADepartingReplicaRunsAfterARestart: its group may need its vote.
func TestADepartingReplicaRunsAfterARestart(t *testing.T) {
	w := trio(t)
	n := w.nodes[worker1]
	group := cluster.ShardGroup(1)
	state := n.view.State().Clone()
	if err := state.Apply(cluster.Move{Group: group, From: n.node().ID(), Epoch: 1}); err != nil {
		t.Fatal(err)
	}
	n.view.Update(state)
	restarted := &startedHost{simNode: n, started: map[cluster.RaftGroup]cluster.ReplicaID{}}
	if err := member.NewReplicaSync(n.node().ID(), n.view, restarted, n, n, states.Failures(func(string, error) {})).
		Reconcile(t.Context()); err != nil {
		t.Fatal(err)
	}
	if got, want := restarted.started[group], n.replicas[group]; got != want || want == 0 {
		t.Fatalf("after the restart replica %d of %s runs, want the departing one, %d", got, group, want)
	}
}
