package join

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/raftmetrics/raftmetrics/application/cluster/meta"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// waitingLogInterval is how often a Newcomer checks whether there is a new reason to wait.
const waitingLogInterval = time.Second

// ErrWrongNode is the error of Newcomer.Adopt when the cluster offers membership to another node, or to an earlier
// incarnation of this one.
var ErrWrongNode = fault.New(fault.Conflict, "wrong_node",
	"the cluster does not have this node in its present incarnation")

var errOtherCluster = fault.New(fault.Conflict, "other_cluster", "this node belongs to another cluster")

// formerMemberAdvice follows the name of a node, and takes the id of its former cluster.
const formerMemberAdvice = "has lost its Raft log, keeps its data in DATA_DIR/quarantine, and waits to be adopted " +
	"again by cluster %s; start the other nodes, or if most of them are damaged too, stop all and run " +
	"raftmetrics recover on their data directories; only with an empty DATA_DIR does it join another cluster"

// Store keeps the node's membership.
type Store interface {
	outbound.StateStore
	// Membership returns the stored membership and whether there is one.
	Membership() (outbound.Membership, bool, error)
	// SaveMembership stores the membership, durable on return.
	SaveMembership(m outbound.Membership) error
	// FormerCluster returns the cluster whose data the node has quarantined, or "". The node joins no other, which
	// would look healthy without that data.
	FormerCluster() (string, error)
}

// Keyring proves the node's identity and membership to other nodes.
type Keyring interface {
	// Self returns this node.
	Self() cluster.Node
	// ClusterID returns the node's cluster, "" before Join.
	ClusterID() string
	// NewClusterKey returns a random key for a new cluster.
	NewClusterKey() []byte
	// Join makes the node a member of a cluster.
	Join(clusterID string, key []byte) error
}

// Health shows clients that the node is waiting: health.Reporter.
type Health interface {
	// Waits marks the node as waiting, for the reason that why returns at the time of each request.
	Waits(why func() string)
}

// NewcomerConfig is what a Newcomer needs.
type NewcomerConfig struct {
	Store   Store
	Keyring Keyring
	// Plan is the cluster that this node may found. A Newcomer sets its ClusterID.
	Plan cluster.Blueprint
	// Retention is the retention of a cluster that this node founds.
	Retention metric.RetentionPolicy
	// Hosts are the addresses of the nodes that a control node founds its cluster with.
	Hosts []string
	// Storage is the kind of storage, which must be the same on all nodes.
	Storage  string
	Contact  outbound.Recruiter
	Clock    outbound.Clock
	Timer    outbound.Timer
	Entropy  outbound.Entropy
	Health   Health
	Observer outbound.Observer
}

// Newcomer makes a node a member of a cluster: the node founds a cluster, or another node adopts it. It is safe for
// concurrent use.
type Newcomer struct {
	c          NewcomerConfig
	rejections rejections
	joined     chan struct{} // has a value after a join
	joining    sync.Mutex    // held while a membership is stored
	mu         struct {
		sync.Mutex
		waiting func() string
	}
}

// NewNewcomer returns a Newcomer of a node that may be a member already.
func NewNewcomer(c NewcomerConfig) *Newcomer {
	n := &Newcomer{c: c, joined: make(chan struct{}, 1)}
	n.setWaiting("waits to join a cluster")
	return n
}

// FoundAlone makes a single node a cluster of its own, unless it is one already.
func (n *Newcomer) FoundAlone() error {
	if _, member, err := n.c.Store.Membership(); err != nil || member {
		return err
	}
	state, err := foundedBy(n.plan(), []cluster.Node{n.c.Keyring.Self()}, nil)
	if err != nil {
		return err
	}
	return n.found(state)
}

// Adopt makes the node a member of the cluster that offers it. Repeating it changes nothing. The error is Conflict when
// the node belongs to another cluster, and ErrWrongNode when state does not have it.
func (n *Newcomer) Adopt(offer outbound.Membership, state []byte) error {
	decoded, err := meta.DecodeState(state)
	if err != nil {
		return err
	}
	self := n.c.Keyring.Self()
	if known, ok := decoded.Node(self.ID()); !ok || known.Incarnation() != self.Incarnation() {
		return ErrWrongNode
	}
	return n.join(offer, state)
}

// Wait returns nil when the node is a member of a cluster, or when ctx ends. A control node meanwhile founds a cluster,
// if there is none that adopts it and it has never been a member.
func (n *Newcomer) Wait(ctx context.Context) error {
	if _, member, err := n.c.Store.Membership(); err != nil || member {
		return err
	}
	former, err := n.c.Store.FormerCluster()
	if err != nil {
		return err
	}
	founded := make(chan *cluster.State)
	switch {
	case former != "":
		n.setWaiting(fmt.Sprintf(formerMemberAdvice, former))
	case n.c.Keyring.Self().Role() == cluster.Control:
		founder := NewFounder(n.c.Keyring.Self(), n.c.Hosts, n.plan(), n.c.Storage, n.c.Contact, n.c.Clock, n.c.Timer)
		n.setWaitingFunc(founder.Waiting)
		founding, stop := context.WithCancel(ctx)
		var done sync.WaitGroup
		defer done.Wait()
		defer stop()
		done.Go(func() {
			if state, _ := founder.Run(founding); state != nil { // without a state it was stopped
				select {
				case founded <- state:
				case <-founding.Done():
				}
			}
		})
	default:
		n.setWaiting("waits to be adopted by a control node")
	}
	for last := ""; ; {
		if reason := n.reason(); reason != last {
			n.c.Health.Waits(n.Waiting)
			n.c.Observer.JoinWaiting(n.c.Keyring.Self(), reason)
			last = reason
		}
		select {
		case <-ctx.Done():
			return nil
		case <-n.joined:
			if _, member, err := n.c.Store.Membership(); err != nil || member {
				return err
			}
		case state := <-founded:
			return n.found(state)
		case <-n.c.Timer.After(waitingLogInterval):
		}
	}
}

// Waiting returns what the node waits for, in words that follow its name, with the last rejection by another node.
func (n *Newcomer) Waiting() string { return n.rejections.after(n.reason()) }

func (n *Newcomer) reason() string {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.mu.waiting()
}

func (n *Newcomer) setWaiting(reason string) { n.setWaitingFunc(func() string { return reason }) }

func (n *Newcomer) setWaitingFunc(reason func() string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.mu.waiting = reason
}

// plan returns the cluster that this node may found, with a new id.
func (n *Newcomer) plan() cluster.Blueprint {
	plan := n.c.Plan
	plan.ClusterID = NewClusterID(n.c.Entropy)
	return plan
}

// found makes the node a member of a new cluster. A node that was adopted meanwhile stays in the cluster that adopted
// it: no other node knows the new one yet.
func (n *Newcomer) found(state *cluster.State) error {
	if !n.c.Retention.IsZero() {
		if err := state.SetRetention(n.c.Retention); err != nil {
			return err
		}
	}
	encoded, err := meta.EncodeState(state)
	if err != nil {
		return err
	}
	err = n.join(outbound.Membership{
		ClusterID: state.Blueprint().ClusterID, Key: n.c.Keyring.NewClusterKey(), Founding: encoded,
		Address: n.c.Keyring.Self().Address(),
	}, encoded)
	if errors.Is(err, errOtherCluster) {
		return nil
	}
	return err
}

// join stores a membership. Joining the same cluster again changes nothing.
func (n *Newcomer) join(membership outbound.Membership, state []byte) error {
	n.joining.Lock()
	defer n.joining.Unlock()
	have, member, err := n.c.Store.Membership()
	if err != nil {
		return err
	}
	if member {
		if have.ClusterID != membership.ClusterID {
			return errOtherCluster
		}
		return nil
	}
	former, err := n.c.Store.FormerCluster()
	if err != nil {
		return err
	}
	if former != "" && former != membership.ClusterID {
		return fault.Newf(fault.Conflict, "former_member", "this node "+formerMemberAdvice, former)
	}
	if err := errors.Join(n.c.Store.SaveState(state), n.c.Store.SaveMembership(membership)); err != nil {
		return err
	}
	if err := n.c.Keyring.Join(membership.ClusterID, membership.Key); err != nil {
		return err
	}
	n.rejections.clear()
	select {
	case n.joined <- struct{}{}:
	default: // Wait has not run since the last join
	}
	return nil
}
