package cluster_test

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/application/cluster/admin"
	"github.com/raftmetrics/raftmetrics/application/cluster/join"
	"github.com/raftmetrics/raftmetrics/application/cluster/lead"
	"github.com/raftmetrics/raftmetrics/application/cluster/member"
	"github.com/raftmetrics/raftmetrics/application/cluster/meta"
	"github.com/raftmetrics/raftmetrics/application/cluster/reach"
	"github.com/raftmetrics/raftmetrics/application/retention"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/support/states"
)

// world is a simulated cluster: the real use cases of every node over a simulated network, consensus and clock. In each
// turn, every live node takes one round of each of its loops. A scenario starts nodes, takes turns until the cluster is
// quiet, breaks something, and checks the state after more turns. No time passes and no goroutine runs, so it is
// deterministic.
type world struct {
	t      *testing.T
	now    time.Duration
	order  []string
	nodes  map[string]*simNode
	groups map[cluster.RaftGroup]*simGroup
	log    []inbound.Entry // the meta group's

	relocated int // addresses that leaders have corrected
}

// simGroup is a Raft group's true configuration.
type simGroup struct {
	members []cluster.Member
	leader  cluster.ReplicaID
}

type simNode struct {
	w           *world
	name        string
	role        cluster.Role
	incarnation cluster.Incarnation
	hosts       []string
	alive       bool
	deaf        bool          // it hears no rejections
	skew        time.Duration // by which its clock runs ahead
	settings    cluster.Settings

	// what is on its disk
	clusterID string
	founding  []byte
	saved     outbound.AppliedState
	stored    []byte // the newest state that it acted upon
	replicas  map[cluster.RaftGroup]cluster.ReplicaID
	damaged   map[cluster.RaftGroup]cluster.ReplicaID // which of them cannot be used

	founder     *join.Founder
	view        *meta.View
	meta        *meta.Machine
	replicaSync *member.ReplicaSync
	leadership  *member.Leadership
	balancer    *lead.Balancer
	locator     *reach.Locator
	heartbeat   *member.Heartbeat
	recruiter   *join.Recruiter
	admin       *admin.Service
	problems    []string
	rejections  []string       // the reasons why it is not taken in
	wakeups     chan time.Time // what After returns
	host        states.Host
	retained    outbound.RetentionTime // as the balancer knows it
	walled      bool                   // others cannot open links to it
}

func newWorld(t *testing.T) *world {
	t.Helper()
	return &world{t: t, nodes: map[string]*simNode{}, groups: map[cluster.RaftGroup]*simGroup{}}
}

func (w *world) start(name string, role cluster.Role, hosts ...string) *simNode {
	w.t.Helper()
	n := &simNode{
		w: w, name: name, role: role, hosts: hosts, alive: true, replicas: map[cluster.RaftGroup]cluster.ReplicaID{},
	}
	n.incarnation = cluster.Incarnation(len(w.order) + 1)
	w.nodes[name] = n
	w.order = append(w.order, name)
	n.waitForCluster()
	return n
}

// wipe ends a node and starts it with an empty disk.
func (w *world) wipe(name string) *simNode {
	old := w.nodes[name]
	n := &simNode{
		w: w, name: name, role: old.role, hosts: old.hosts, alive: true,
		replicas: map[cluster.RaftGroup]cluster.ReplicaID{},
	}
	n.incarnation = old.incarnation + 1000
	w.nodes[name] = n
	n.waitForCluster()
	return n
}

func (n *simNode) node() cluster.Node {
	id, _, _ := strings.Cut(n.name, ":")
	node, err := cluster.NewNode(mustID(n.w.t, id), n.role, n.name, n.incarnation)
	if err != nil {
		n.w.t.Fatal(err)
	}
	return node
}

func (n *simNode) waitForCluster() {
	if n.role != cluster.Control {
		return
	}
	m, err := shard.NewMap(8, 8)
	if err != nil {
		n.w.t.Fatal(err)
	}
	plan := cluster.Blueprint{ClusterID: "cluster-of-" + n.name, Shards: m, ReplicationFactor: 3}
	n.founder = join.NewFounder(n.node(), n.hosts, plan, "duckdb", n, n, n)
}

// begin starts the loops of a member.
func (n *simNode) begin(founding []byte, state *cluster.State) {
	w, t := n.w, n.w.t
	n.clusterID, n.founding, n.founder = state.Blueprint().ClusterID, founding, nil
	n.view = meta.NewView(state)
	if n.saved.Machine == nil {
		n.saved.Machine = founding
	}
	var err error
	if n.meta, err = meta.NewMachine(n.saved, n.view, n, n); err != nil {
		t.Fatal(err)
	}
	report := states.Failures(func(action string, err error) {
		n.problems = append(n.problems, action+": "+err.Error())
	})
	self := member.Identity{Node: n.node().ID(), Incarnation: n.incarnation, Role: n.role, Address: n.name}
	n.replicaSync = member.NewReplicaSync(self.Node, n.view, n, n, n, report)
	n.leadership = member.NewLeadership(n.view, n, states.Cuts{}, n, report)
	n.balancer = lead.NewBalancer(n.view, states.Replies(func() outbound.Times {
		return outbound.Times{Retention: n.retained}
	}), n, n, n, lead.RepairAfterDefault, report)
	events := events{failures: report, w: w}
	n.locator = reach.New(reach.Config{Self: self.Node, View: n.view, Clock: n, Timer: n, Observer: events})
	n.locator.Connect(n, n, n.balancer, nil) // Replicas matter only after Blocked.
	n.host = states.Host{Free: new(int64(len(n.name))), Sealed: cluster.Upkeep{SealedFiles: len(n.name)}}
	replies := member.NewReplies(n, outbound.RetentionTime{})
	search := meta.NewSearch(states.MetaReplica(0))
	n.heartbeat = member.NewHeartbeat(member.HeartbeatConfig{
		Self: self, View: n.view, Peers: n, Replies: replies, Replicas: n, Sync: n.replicaSync,
		Leadership: n.leadership, Search: search,
		Locator: n.locator, Witness: retention.NewWitness(retention.WitnessConfig{Clock: n, Replies: replies}),
		Host:        &n.host,
		RepairAfter: lead.RepairAfterDefault, Clock: n, Timer: n, Observer: report,
	})
	n.recruiter = join.NewRecruiter(join.RecruiterConfig{
		Self: self.Node, Hosts: n.hosts, View: n.view, Founding: founding, Storage: "duckdb", Balancer: n.balancer,
		Peers: n, Damage: states.Cuts{},
		Locator: n.locator, Contact: n, Clock: n, Timer: n, Observer: report,
	})
	n.admin = admin.New(admin.Config{
		Membership:    n.heartbeat,
		Health:        states.Healthy{},
		Self:          self.Node,
		View:          n.view,
		Peers:         n,
		Search:        search,
		Replicas:      n,
		Recruiter:     n.recruiter,
		Prober:        n,
		Locator:       n.locator,
		RepairAfter:   lead.RepairAfterDefault,
		Timer:         n,
		Entropy:       n,
		SecretOfNodes: true,
		Observer:      events,
	})
}

// events is the observer of a node.
type events struct {
	outbound.Observer // the other events are not expected
	failures          outbound.TaskObserver
	w                 *world
}

func (e events) TaskFailed(action string, err error) { e.failures.TaskFailed(action, err) }
func (e events) NodeRelocated(cluster.Node, string)  { e.w.relocated++ }
func (events) NodeNotFound(string, error)            {}

func (w *world) turn() {
	w.now += time.Second
	ctx := context.Background()
	for _, g := range w.groups {
		w.elect(g)
	}
	for _, name := range w.order {
		n := w.nodes[name]
		if !n.alive {
			continue
		}
		if n.founder != nil {
			if state, _ := n.founder.Round(ctx); state != nil {
				encoded, err := meta.EncodeState(state)
				if err != nil {
					w.t.Fatal(err)
				}
				n.begin(encoded, state)
			}
		}
		if n.view == nil {
			continue
		}
		n.catchUp()
		if err := n.replicaSync.Reconcile(ctx); err != nil {
			n.problems = append(n.problems, err.Error())
		}
		n.leadership.Round(ctx)
		if err := n.heartbeat.Round(ctx); err != nil {
			n.problems = append(n.problems, err.Error())
		}
		n.recruiter.Round(ctx)
		for _, other := range n.view.State().Nodes() {
			n.peer(other.ID()) // as owners.Tracker polls every member
		}
		n.locator.Round(ctx)
		if err := n.balancer.Round(ctx); err != nil {
			n.problems = append(n.problems, err.Error())
		}
	}
}

func (w *world) turns(count int) {
	for range count {
		w.turn()
	}
}

// quiet takes turns until every placement is settled and every wanted replica is hosted.
func (w *world) quiet() *cluster.State {
	w.t.Helper()
	for range 200 {
		w.turn()
		if s := w.newest(); s != nil && w.isQuiet(s) {
			w.turns(3) // leaders move to where they are preferred
			return w.newest()
		}
	}
	for _, name := range w.order {
		w.t.Logf("%s: %q", name, w.nodes[name].problems)
	}
	w.t.Fatalf("the cluster did not come to rest: %+v", w.newest())
	return nil
}

func (w *world) newest() *cluster.State {
	var newest *cluster.State
	for _, n := range w.nodes {
		if n.alive && n.view != nil && (newest == nil || n.view.Epoch() > newest.Epoch()) {
			newest = n.view.State()
		}
	}
	return newest
}

func (w *world) isQuiet(s *cluster.State) bool {
	groups := map[cluster.RaftGroup]cluster.Placement{cluster.MetaGroup(): s.Meta()}
	for i := range 8 {
		groups[cluster.ShardGroup(shard.ID(i))] = s.Shard(shard.ID(i))
	}
	for g, p := range groups {
		if !p.Settled {
			return false
		}
		for _, r := range p.Replicas {
			n := w.byID(r.Node)
			if n.alive && n.replicas[g] != r.ID {
				return false
			}
		}
	}
	dead := func(id cluster.NodeID) bool { return !w.byID(id).alive }
	return len(s.Plan(cluster.Liveness{Lost: dead, Unreachable: dead}, 10)) == 0
}

// holder returns the live node that holds replica id of the group.
func (w *world) holder(group cluster.RaftGroup, id cluster.ReplicaID) *simNode {
	for _, n := range w.nodes {
		if n.alive && n.replicas[group] == id && n.damaged[group] != id {
			return n
		}
	}
	return nil
}

// damage makes the group's replica on n one that does nothing any more.
func (n *simNode) damage(group cluster.RaftGroup) {
	if n.damaged == nil {
		n.damaged = map[cluster.RaftGroup]cluster.ReplicaID{}
	}
	n.damaged[group] = n.replicas[group]
}

func (n *simNode) Corrupt() []cluster.RaftGroup {
	var groups []cluster.RaftGroup
	for group, id := range n.damaged {
		if n.replicas[group] == id {
			groups = append(groups, group)
		}
	}
	return groups
}

// elect gives a group a leader while a majority of its voters is alive.
func (w *world) elect(g *simGroup) {
	group := w.groupOf(g)
	var live []cluster.ReplicaID
	voters := 0
	for i := range g.members {
		m := &g.members[i]
		m.Active = w.holder(group, m.ID) != nil
		m.CaughtUp = m.Active
		if !m.Learner {
			voters++
			if m.Active {
				live = append(live, m.ID)
			}
		}
	}
	if len(live) <= voters/2 {
		g.leader = 0
		return
	}
	if !slices.Contains(live, g.leader) {
		g.leader = live[0]
	}
}

func (w *world) groupOf(g *simGroup) cluster.RaftGroup {
	for group, candidate := range w.groups {
		if candidate == g {
			return group
		}
	}
	return cluster.RaftGroup{}
}

func (n *simNode) catchUp() {
	g := n.w.groups[cluster.MetaGroup()]
	id := n.replicas[cluster.MetaGroup()]
	if g == nil || id == 0 || !slices.ContainsFunc(g.members, func(m cluster.Member) bool { return m.ID == id }) {
		return
	}
	if from := int(n.saved.Index); from < len(n.w.log) {
		if _, err := n.meta.ApplyMeta(context.Background(), n.w.log[from:]); err != nil {
			n.w.t.Fatal(err)
		}
	}
}

// ReplicaManager, GroupController, MetaGroup, StateStore.

func (n *simNode) Start(
	_ context.Context, group cluster.RaftGroup, id cluster.ReplicaID, founding []cluster.ReplicaID,
) error {
	n.replicas[group] = id
	if n.w.groups[group] == nil {
		g := &simGroup{}
		for _, voter := range founding {
			g.members = append(g.members, cluster.Member{ID: voter})
		}
		n.w.groups[group] = g
	}
	return nil
}

func (n *simNode) Destroy(_ context.Context, group cluster.RaftGroup) error {
	delete(n.replicas, group)
	if group.Meta {
		n.saved = outbound.AppliedState{Machine: n.founding}
	}
	return nil
}

func (n *simNode) Replicas() map[cluster.RaftGroup]cluster.ReplicaID {
	return maps.Clone(n.replicas)
}

func (n *simNode) Configuration(group cluster.RaftGroup) (cluster.Configuration, bool) {
	g := n.w.groups[group]
	if g == nil || g.leader == 0 || g.leader != n.replicas[group] {
		return cluster.Configuration{}, false
	}
	n.w.elect(g)
	return cluster.Configuration{Leader: g.leader, Members: slices.Clone(g.members)}, g.leader != 0
}

func (n *simNode) Change(_ context.Context, group cluster.RaftGroup, step cluster.Step) error {
	g := n.w.groups[group]
	switch step.Kind {
	case cluster.StepAddLearner:
		g.members = append(g.members, cluster.Member{ID: step.Replica, Learner: true})
	case cluster.StepRemoveLearner:
		g.members = slices.DeleteFunc(g.members, func(m cluster.Member) bool { return m.ID == step.Replica })
	case cluster.StepTransfer:
		g.leader = step.Replica
	case cluster.StepSwap:
		for i := range g.members {
			g.members[i].Learner = g.members[i].Learner && !slices.Contains(step.Promote, g.members[i].ID)
		}
		g.members = slices.DeleteFunc(g.members, func(m cluster.Member) bool {
			return slices.Contains(step.Remove, m.ID)
		})
	default:
		return fmt.Errorf("step %d is not a change", step.Kind)
	}
	n.w.elect(g)
	return nil
}

func (n *simNode) LeadsMeta() bool {
	g := n.w.groups[cluster.MetaGroup()]
	return g != nil && g.leader != 0 && g.leader == n.replicas[cluster.MetaGroup()]
}

func (n *simNode) ProposeMeta(ctx context.Context, command []byte) ([]byte, error) {
	if !n.LeadsMeta() {
		return nil, outbound.ErrNotProposed
	}
	n.w.log = append(n.w.log, inbound.Entry{Index: uint64(len(n.w.log) + 1), Term: 1, Commands: [][]byte{command}})
	outcomes, err := n.meta.ApplyMeta(ctx, n.w.log[len(n.w.log)-1:])
	if err != nil {
		return nil, err
	}
	return outcomes[0], nil
}

func (n *simNode) SaveMeta(_ context.Context, s outbound.AppliedState) error {
	n.saved = s
	return nil
}

func (n *simNode) SaveState(encoded []byte) error {
	n.stored = encoded
	return nil
}

func (n *simNode) LoadMeta(context.Context) (outbound.AppliedState, error) { return n.saved, nil }

func (n *simNode) DurableMeta(uint64) {}

// Peers, Recruiter, Clock, Timer.

func (n *simNode) At(to cluster.NodeID) outbound.Node {
	if to == n.node().ID() {
		return simSelf{paper: n}
	}
	return &simPeer{from: n, to: to}
}

// simSelf is a node as it calls itself.
type simSelf struct {
	outbound.Node
	paper *simNode
}

func (p simSelf) Report(ctx context.Context, r outbound.NodeReport) (outbound.ReportReply, error) {
	return p.paper.locator.Report(ctx, r)
}

func (p simSelf) Reports(ctx context.Context) ([]outbound.HeardReport, error) {
	return p.paper.balancer.Reports(ctx)
}

func (p simSelf) ProposeMeta(ctx context.Context, command []byte) ([]byte, error) {
	return p.paper.ProposeMeta(ctx, command)
}

func (p simSelf) Shards(context.Context) ([]outbound.ShardStatus, error) {
	return p.paper.Shards(), nil
}

// simPeer is a node as another one reaches it.
type simPeer struct {
	outbound.Node
	from *simNode
	to   cluster.NodeID
}

var errUnheard = fault.New(fault.Unavailable, "unreachable", "no answer")

func (p *simPeer) Report(ctx context.Context, r outbound.NodeReport) (outbound.ReportReply, error) {
	peer := p.from.peer(p.to)
	if peer == nil || !peer.alive || peer.balancer == nil {
		return outbound.ReportReply{}, errUnheard
	}
	peer.locator.Learn(p.from.node().ID(), p.from.name)
	return peer.locator.Report(ctx, r)
}

func (n *simNode) Introduce(_ context.Context, address string) (outbound.Introduction, error) {
	peer := n.w.nodes[address]
	if peer == nil || !peer.alive {
		return outbound.Introduction{}, fault.New(fault.Unavailable, outbound.ErrNoNode.Code(), "does not answer")
	}
	settings := peer.settings
	settings.FormatLevel = meta.FormatLevel()
	return outbound.Introduction{
		Node: peer.node().ID(), Role: peer.role, Incarnation: peer.incarnation, ClusterID: peer.clusterID,
		Settings: settings,
	}, nil
}

func (n *simNode) Adopt(_ context.Context, address string, a outbound.Adoption) error {
	peer := n.w.nodes[address]
	state, err := meta.DecodeState(a.State)
	if err != nil {
		return err
	}
	if peer.node().ID() != a.Node || peer.incarnation != a.Incarnation {
		return fault.New(fault.Conflict, "someone_else", "that is not me")
	}
	peer.begin(a.Founding, state)
	return nil
}

func (n *simNode) Reject(_ context.Context, address, reason string) error {
	peer := n.w.nodes[address]
	if peer.deaf {
		return fault.New(fault.Timeout, "timeout", "does not listen")
	}
	peer.rejections = append(peer.rejections, n.name+": "+reason)
	return nil
}

// Shards shows every replica as one that has applied what its leader committed, but learners.
func (n *simNode) Shards() []outbound.ShardStatus {
	var list []outbound.ShardStatus
	for i := range 8 {
		group := cluster.ShardGroup(shard.ID(i))
		id, g := n.replicas[group], n.w.groups[group]
		if id == 0 || g == nil {
			continue
		}
		s := outbound.ShardStatus{
			Shard: shard.ID(i), Leader: g.leader == id, Serving: g.leader != 0, LeaderReplica: uint64(g.leader),
			Term: 1, Commit: 10, Applied: 10,
		}
		if at := slices.IndexFunc(g.members, func(m cluster.Member) bool { return m.ID == id }); at < 0 ||
			g.members[at].Learner {
			s.Learner, s.Applied = true, 4
		}
		list = append(list, s)
	}
	return list
}

func (p *simPeer) Shards(context.Context) ([]outbound.ShardStatus, error) {
	peer := p.from.peer(p.to)
	if peer == nil || !peer.alive || peer.view == nil {
		return nil, errUnheard
	}
	return peer.Shards(), nil
}

// ProposeMeta implements outbound.Node. What is proposed from afar is known here at once.
func (p *simPeer) ProposeMeta(ctx context.Context, command []byte) ([]byte, error) {
	peer := p.from.peer(p.to)
	if peer == nil || !peer.alive || peer.view == nil {
		return nil, outbound.ErrNotProposed
	}
	outcome, err := peer.ProposeMeta(ctx, command)
	if err == nil {
		err = p.from.heartbeat.Round(ctx)
	}
	return outcome, err
}

func (p *simPeer) Reports(ctx context.Context) ([]outbound.HeardReport, error) {
	peer := p.from.peer(p.to)
	if peer == nil || !peer.alive || peer.view == nil {
		return nil, errUnheard
	}
	return peer.balancer.Reports(ctx)
}

func (n *simNode) Now() time.Time { return time.Unix(0, 0).Add(n.w.now + n.skew) }

func (n *simNode) Monotonic() time.Duration { return n.w.now }

func (n *simNode) After(time.Duration) <-chan time.Time { return n.wakeups }

// soon is a timer for which all time has passed.
type soon struct{}

func (soon) After(time.Duration) <-chan time.Time {
	passed := make(chan time.Time)
	close(passed)
	return passed
}

func mustID(t *testing.T, text string) cluster.NodeID {
	t.Helper()
	id, err := cluster.NewNodeID(text)
	if err != nil {
		t.Fatal(err)
	}
	return id
}

// byID returns the node of this id, wherever it is.
func (w *world) byID(id cluster.NodeID) *simNode {
	for _, n := range w.nodes {
		if n.node().ID() == id {
			return n
		}
	}
	return nil
}

// peer returns the node that responds where n calls the node of this id, or nil.
func (n *simNode) peer(id cluster.NodeID) *simNode {
	address, _ := n.locator.Address(id)
	if peer := n.w.nodes[address]; peer != nil && !peer.walled && peer.node().ID() == id {
		return peer
	}
	n.locator.Suspect(id)
	return nil
}

// Probe implements outbound.MemberProber.
func (n *simNode) Probe(_ context.Context, id cluster.NodeID, address string) error {
	peer := n.w.nodes[address]
	if peer == nil || !peer.alive || peer.walled || peer.view == nil || peer.node().ID() != id {
		return fault.New(fault.Unavailable, "unreachable", "no answer")
	}
	peer.locator.Learn(n.node().ID(), n.name) // it sees who calls, and from where
	return nil
}

// Uint64 implements outbound.Entropy.
func (n *simNode) Uint64() uint64 { return uint64(n.incarnation) }

func (n *simNode) Shard(id shard.ID) (outbound.ShardStatus, bool) {
	for _, s := range n.Shards() {
		if s.Shard == id {
			return s, true
		}
	}
	return outbound.ShardStatus{}, false
}
