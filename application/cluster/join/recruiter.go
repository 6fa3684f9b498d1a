package join

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"github.com/raftmetrics/raftmetrics/application/cluster/lead"
	"github.com/raftmetrics/raftmetrics/application/cluster/meta"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

const (
	// recruitInterval is the time between two rounds of a Recruiter or a Founder.
	recruitInterval = time.Second
	// recheckInterval is how long a node that does not lead skips an address at which a member has responded. Each
	// contact costs both ends a TLS handshake, and only the leader can add a node that has replaced that member.
	recheckInterval = 10 * time.Second
	// ContactMax bounds one call of one node, which takes five round trips with its handshake.
	ContactMax = 4 * time.Second
	// adoptionMax bounds the call that transfers the cluster state, which may have megabytes.
	adoptionMax = 30 * time.Second
)

// Recruiter makes waiting nodes members of the cluster. It contacts the addresses that this node was configured with,
// and those of unreachable members, which may be waiting with an empty disk. Every member may adopt a node that the
// cluster state already contains. Only the meta group's leader adds new nodes, or new incarnations, to the state.
type Recruiter struct {
	RecruiterConfig
	rejecter  *rejecter
	recheck   map[string]time.Duration // monotonic time until which an address is skipped
	found     []string                 // the outsiders of the current round
	outsiders atomic.Pointer[[]string] // of the last round
}

// RecruiterConfig is what a Recruiter needs.
type RecruiterConfig struct {
	Self     cluster.NodeID
	Hosts    []string // addresses from WORKER_HOSTS and CONTROL_HOSTS; may be empty
	View     *meta.View
	Founding []byte // the encoded state that the cluster was founded with
	Storage  string // STORAGE of this node, which must be the same on all nodes
	Balancer *lead.Balancer
	Peers    outbound.Peers
	Damage   Damage
	Locator  outbound.Locator // learns the addresses at which members respond
	Contact  outbound.Recruiter
	Clock    outbound.Clock
	Timer    outbound.Timer
	Observer outbound.TaskObserver
}

// NewRecruiter returns a recruiter that begins with Run.
func NewRecruiter(c RecruiterConfig) *Recruiter {
	return &Recruiter{
		RecruiterConfig: c, rejecter: newRejecter(c.Contact, c.Clock), recheck: map[string]time.Duration{},
	}
}

// Run takes a round every recruitInterval until ctx ends.
func (r *Recruiter) Run(ctx context.Context) error {
	for {
		r.Round(ctx)
		select {
		case <-ctx.Done():
			return nil
		case <-r.Timer.After(recruitInterval):
		}
	}
}

// Round contacts every address once at which a node may be waiting.
func (r *Recruiter) Round(ctx context.Context) {
	state := r.View.State()
	if state == nil {
		return
	}
	r.found = nil
	for _, address := range r.targets(state) {
		if ctx.Err() != nil {
			return
		}
		if err := r.Recruit(ctx, address); err != nil && fault.KindOf(err) != fault.Unavailable && ctx.Err() == nil {
			r.Observer.TaskFailed("recruit "+address, err)
		}
	}
	r.outsiders.Store(new(r.found))
}

// targets returns the configured addresses. The meta group's leader omits live members and adds unreachable ones. Other
// nodes omit the addresses at which a member has responded recently.
func (r *Recruiter) targets(state *cluster.State) []string {
	targets := slices.Clone(r.Hosts)
	if !r.Balancer.LeadsMeta() {
		now := r.Clock.Monotonic()
		return slices.DeleteFunc(targets, func(address string) bool { return now < r.recheck[address] })
	}
	for _, n := range state.Nodes() {
		silent := r.Balancer.Silent(n.ID())
		if i := slices.Index(targets, n.Address()); i >= 0 && !silent {
			targets = slices.Delete(targets, i, i+1)
		}
		// A busy leader may not have heard of itself.
		if n.ID() != r.Self && silent && !slices.Contains(targets, n.Address()) {
			targets = append(targets, n.Address())
		}
	}
	return targets
}

// Recruit makes the node at address a member if it is waiting for that. It returns Conflict if the node cannot be a
// member, and sends that node the reason. Unlike RecruitBy, it must not run concurrently with Round.
func (r *Recruiter) Recruit(ctx context.Context, address string) error {
	who, err := r.RecruitBy(ctx, address, r.join)
	if outsider := r.describeOutsider(address, who); outsider != "" {
		r.found = append(r.found, outsider)
	} else if err == nil && who.ClusterID != "" {
		r.recheck[address] = r.Clock.Monotonic() + recheckInterval
	}
	return err
}

// Joiner adds a node, or a new incarnation of a known node, to the cluster state. It returns when this node's view
// shows the change. If member is true, known is the node as the state has it.
type Joiner func(ctx context.Context, known cluster.Node, who outbound.Introduction, address string, member bool) error

// RecruitBy does the same as Recruit, but changes the cluster state by join. It returns what the node at address said
// about itself.
func (r *Recruiter) RecruitBy(ctx context.Context, address string, join Joiner) (outbound.Introduction, error) {
	who, err := r.introduce(ctx, address)
	if err != nil {
		return who, err
	}
	state := r.View.State()
	if who.ClusterID != "" {
		if ours := state.Blueprint().ClusterID; who.ClusterID != ours {
			return who, r.reject(ctx, address, fault.Newf(fault.Conflict, "other_cluster",
				"node %s at %s belongs to cluster %s, not to %s; only a node with an empty data directory can join, "+
					"so export its samples first (%s)",
				who.Node, address, who.ClusterID, ours, mergeGuide))
		}
		if known, member := state.Node(who.Node); member && known.Incarnation() == who.Incarnation {
			r.Locator.Learn(who.Node, address)
		}
		return who, nil
	}
	if err := errors.Join(checkSettings(state.Blueprint(), r.Storage, who, address),
		checkVersion(state, who, address)); err != nil {
		return who, r.reject(ctx, address, err)
	}
	known, member := state.Node(who.Node)
	if !member || known.Incarnation() != who.Incarnation {
		if err := join(ctx, known, who, address, member); err != nil {
			return who, r.reject(ctx, address, err)
		}
	}
	return who, r.adopt(ctx, address, who)
}

// reject returns reason. If the node can never join as it is, it is sent the reason first; anything else is retried.
func (r *Recruiter) reject(ctx context.Context, address string, reason error) error {
	if kind := fault.KindOf(reason); kind != fault.Conflict && kind != fault.Invalid {
		return reason
	}
	if err := r.rejecter.reject(ctx, address, fault.From(reason).Message()); err != nil && ctx.Err() == nil {
		r.Observer.TaskFailed("send "+address+" the reason why it is rejected", err)
	}
	return reason
}

func (r *Recruiter) introduce(ctx context.Context, address string) (outbound.Introduction, error) {
	ctx, cancel := context.WithTimeout(ctx, ContactMax)
	defer cancel()
	return r.Contact.Introduce(ctx, address)
}

// join is the Joiner of the meta group's leader.
func (r *Recruiter) join(
	ctx context.Context, known cluster.Node, who outbound.Introduction, address string, member bool,
) error {
	if !r.Balancer.LeadsMeta() {
		return outbound.ErrNotProposed
	}
	if member {
		if !r.Balancer.Silent(who.Node) {
			return ErrLivingNode(known, address)
		}
		if err := r.CheckRefill(ctx, who.Node); err != nil {
			return err
		}
	}
	node, err := who.At(address)
	if err != nil {
		return err
	}
	return r.Balancer.Propose(ctx, meta.Command{Join: &node})
}

// ErrLivingNode returns the error for a node at address that uses the id of a live member.
func ErrLivingNode(known cluster.Node, address string) error {
	return fault.Newf(fault.Conflict, "node_exists",
		"NODE_ID %s at %s belongs to the living node at %s; give each node its own",
		known.ID(), address, known.Address())
}

// adopt sends the node its membership.
func (r *Recruiter) adopt(ctx context.Context, address string, who outbound.Introduction) error {
	ctx, cancel := context.WithTimeout(ctx, adoptionMax)
	defer cancel()
	encoded, err := meta.EncodeState(r.View.State())
	if err != nil {
		return err
	}
	return r.Contact.Adopt(ctx, address, outbound.Adoption{
		Node: who.Node, Incarnation: who.Incarnation, Founding: r.Founding, State: encoded,
	})
}
