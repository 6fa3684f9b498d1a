// Package reach finds members of the cluster whose address has changed.
//
// The cluster state has one address for each node. A node that moved reports its new address to the meta group's
// leader. But if most nodes moved, none of them reaches a leader, and the state cannot be changed. Locator therefore
// remembers other addresses at which a member may respond, and uses one of them while the address in the state does not
// work. The other end of each link proves that it is the expected member of this cluster. So a wrong address costs
// time, but no safety.
package reach

import (
	"cmp"
	"context"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/raftmetrics/raftmetrics/application/cluster/meta"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// learntMax bounds the addresses that are remembered for each node.
const learntMax = 4

// Leader is this node's part of the meta group's leader: lead.Balancer.
type Leader interface {
	// Report is that of outbound.Node.
	Report(ctx context.Context, report outbound.NodeReport) (outbound.ReportReply, error)
	// LeadsMeta reports whether this node leads the meta group. The other methods are valid only while it does.
	LeadsMeta() bool
	// Silent reports whether a node has not reported for a while.
	Silent(id cluster.NodeID) bool
	// Clocks returns what this node has heard of the time, or false if it does not lead the meta group.
	Clocks() (outbound.HeardClocks, bool)
	// Propose replicates a change of the cluster state.
	Propose(ctx context.Context, c meta.Command) error
}

// Config is what a Locator needs.
type Config struct {
	Self     cluster.NodeID
	View     *meta.View
	Clock    outbound.Clock
	Timer    outbound.Timer
	Observer outbound.Observer
}

// Locator knows where the members of the cluster respond. It is safe for concurrent use, except Round.
type Locator struct {
	Config
	prober   outbound.MemberProber
	peers    outbound.Peers
	leader   Leader
	replicas Replicas
	mu       struct {
		sync.Mutex
		places map[cluster.NodeID]*place // of other nodes
		own    string                    // where others reach this node, if they do not at its address in the state
		unable bool                      // no other node reports to this leader, although some respond
		// severed has the shards that are served where this node does not reach: by a leader that others follow.
		severed map[shard.ID]cluster.NodeID
	}
}

// place is what is known of the addresses of another node.
type place struct {
	listed  string   // the address in the cluster state, which the rest refers to
	learnt  []string // other addresses at which the node may respond, the newest first
	stated  string   // the newest of those that comes from a configuration, not from the source of a connection
	suspect bool     // the node may not respond, by what was seen since the last round
	instead string   // the learnt address that works while listed does not, or ""
	failed  int      // consecutive rounds in which the node did not respond at listed
	unheard int      // consecutive rounds in which the node responded, but this leader had no report from it
	failure error    // of the last probe
	contact *contact // nil: not probed yet
	dials   dials
}

// hasMoved reports whether instead should replace listed. An IP address that was merely observed never replaces a name:
// the name service may be down, and the name outlives the address.
func (p *place) hasMoved() bool {
	return p.failed >= lastingRounds && (p.instead == p.stated || isIP(p.listed) || !isIP(p.instead))
}

func isIP(address string) bool {
	_, err := netip.ParseAddrPort(address)
	return err == nil
}

// contact is the result of the last probe of a node.
type contact struct {
	reachable bool
	since     time.Duration // monotonic: when the node last responded, or became unreachable
}

var _ outbound.Locator = (*Locator)(nil)

// New returns a locator. Call Connect, then Run.
func New(c Config) *Locator {
	l := &Locator{Config: c}
	l.mu.places = map[cluster.NodeID]*place{}
	return l
}

// Connect supplies what Run, Round, Report, Severed and Clocks need. It is not part of New, because the connections to
// other nodes that these use depend on the other methods.
func (l *Locator) Connect(prober outbound.MemberProber, peers outbound.Peers, leader Leader, replicas Replicas) {
	l.prober, l.peers, l.leader = prober, peers, leader
	l.replicas = replicas
}

// Clocks returns the clocks of Leader.
func (l *Locator) Clocks() (outbound.HeardClocks, bool) { return l.leader.Clocks() }

// Address returns the address at which to call another node. It returns false if the node is not a member.
func (l *Locator) Address(id cluster.NodeID) (string, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	p := l.place(id)
	switch {
	case p == nil:
		return "", false
	case p.instead != "":
		return p.instead, true
	}
	return p.listed, true
}

// Learn remembers an address that a configuration gives for another member.
func (l *Locator) Learn(id cluster.NodeID, address string) {
	l.learnFallback(id, address)
	l.mu.Lock()
	defer l.mu.Unlock()
	if p := l.place(id); p != nil && address != p.listed {
		p.stated = address
	}
}

// learnFallback remembers an address at which another member may respond.
func (l *Locator) learnFallback(id cluster.NodeID, address string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	p := l.place(id)
	if p == nil || address == p.listed || slices.Contains(p.learnt, address) {
		return
	}
	p.learnt = slices.Insert(p.learnt, 0, address)
	p.learnt = p.learnt[:min(len(p.learnt), learntMax)]
}

// LearnFromLink remembers where a member may be reachable that has connected to this node from the address remote: at
// the address that it names, and at remote's host with the named port.
func (l *Locator) LearnFromLink(node cluster.Node, remote string) {
	host, _, errRemote := net.SplitHostPort(remote)
	_, port, errNamed := net.SplitHostPort(node.Address())
	if errRemote == nil && errNamed == nil {
		l.learnFallback(node.ID(), net.JoinHostPort(host, port))
	}
	l.Learn(node.ID(), node.Address())
}

// Suspect records that a node may not respond. The next round looks for it.
func (l *Locator) Suspect(id cluster.NodeID) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if p := l.place(id); p != nil {
		p.suspect = true
	}
}

// Contact returns whether another node responded to the last probe, and the time since its last response, or since it
// became unreachable. It returns false if the node was not probed yet.
func (l *Locator) Contact(id cluster.NodeID) (reachable bool, age time.Duration, known bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	p := l.place(id)
	if p == nil || p.contact == nil {
		return false, 0, false
	}
	return p.contact.reachable, l.Clock.Monotonic() - p.contact.since, true
}

// Failure returns why this node's last probe could not reach another node, or nil if it could.
func (l *Locator) Failure(id cluster.NodeID) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if p := l.place(id); p != nil {
		return p.failure
	}
	return nil
}

// Relocations returns the nodes that this one reaches only at other addresses than those in the cluster state,
// ascending.
func (l *Locator) Relocations() []outbound.Relocation {
	l.mu.Lock()
	defer l.mu.Unlock()
	var list []outbound.Relocation
	for id, p := range l.mu.places {
		if p.instead != "" {
			list = append(list, outbound.Relocation{Node: id, Address: p.instead, Lasting: p.hasMoved()})
		}
	}
	slices.SortFunc(list, func(a, b outbound.Relocation) int { return cmp.Compare(a.Node.String(), b.Node.String()) })
	return list
}

// Report is that of outbound.Node. It learns from the reports of other nodes, also while no node leads the meta
// group, and passes them to the leader.
func (l *Locator) Report(ctx context.Context, r outbound.NodeReport) (outbound.ReportReply, error) {
	for _, moved := range r.Relocations {
		switch {
		case !moved.Lasting:
			l.learnFallback(moved.Node, moved.Address)
		case moved.Node != l.Self:
			l.Learn(moved.Node, moved.Address)
		default:
			l.mu.Lock()
			l.mu.own = moved.Address
			l.mu.Unlock()
		}
	}
	reply, err := l.leader.Report(ctx, r)
	reply.Unreached = l.isUnreached(r.Node)
	return reply, err
}

// isUnreached reports whether other nodes cannot open links to a node that reports to this leader.
func (l *Locator) isUnreached(id cluster.NodeID) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if id == l.Self {
		return l.mu.unable
	}
	p := l.place(id)
	return p != nil && p.instead == "" && p.failed >= lastingRounds
}

// place returns what is known of another member, or nil. It forgets what referred to an earlier address in the cluster
// state. The caller holds the lock.
func (l *Locator) place(id cluster.NodeID) *place {
	n, member := l.View.State().Node(id)
	if !member || id == l.Self {
		delete(l.mu.places, id)
		return nil
	}
	p := l.mu.places[id]
	if p == nil || p.listed != n.Address() {
		p = &place{listed: n.Address()}
		l.mu.places[id] = p
	}
	return p
}
