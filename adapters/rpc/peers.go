package rpc

import (
	"context"
	"errors"
	"net"
	"sync"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/rpc/link"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

var (
	_ outbound.MemberProber = (*Peers)(nil)
	_ outbound.Recruiter    = (*Recruiter)(nil)
)

// DialObserver learns the result of each attempt to open a link. No method may block.
type DialObserver interface {
	// Linked is called after a success.
	Linked(node cluster.NodeID)
	// Blocked is called if there was no connection, or none that carries large packets.
	Blocked(node cluster.NodeID, took time.Duration)
	// Suspect is called after any other failure, for which the node may merely be too busy.
	Suspect(node cluster.NodeID)
}

// Peers has a client for each other node of the cluster. It is safe for concurrent use.
type Peers struct {
	dialer   *link.Dialer
	address  func(cluster.NodeID) (string, bool)
	observer DialObserver
	features outbound.Features
	mu       struct {
		sync.Mutex
		clients   map[cluster.NodeID]*Client
		mtuErrors map[cluster.NodeID]error // of the nodes whose last link has lost its padding
	}
}

// NewPeers returns the clients of all other nodes; each connects when it is first used. address returns a node's
// present address, and must not block.
func NewPeers(
	dialer *link.Dialer, address func(cluster.NodeID) (string, bool), observer DialObserver, features outbound.Features,
) *Peers {
	p := &Peers{dialer: dialer, address: address, observer: observer, features: features}
	p.mu.clients = map[cluster.NodeID]*Client{}
	p.mu.mtuErrors = map[cluster.NodeID]error{}
	return p
}

var errUnknownNode = fault.New(fault.Unavailable, "node_unknown",
	"this node does not know the other's address yet; try again")

// Dial opens a link to a node at its current address.
func (p *Peers) Dial(ctx context.Context, node cluster.NodeID, purpose link.Purpose) (net.Conn, error) {
	address, known := p.address(node)
	if !known {
		return nil, errUnknownNode.WithDetail("node", node.String())
	}
	began := time.Now()
	conn, err := p.dialer.Dial(ctx, address, node, purpose)
	if ctx.Err() == nil {
		p.record(node, time.Since(began), err)
	}
	if err != nil {
		return nil, err
	}
	return conn, nil
}

// record takes the result of an attempt to open a link.
func (p *Peers) record(node cluster.NodeID, took time.Duration, err error) {
	mtuErr, isMTU := errors.AsType[*link.MTUError](err)
	netErr, isNet := errors.AsType[*net.OpError](err)
	switch {
	case err == nil:
		p.observer.Linked(node)
	case isMTU || (isNet && netErr.Op == "dial"):
		p.observer.Blocked(node, took)
	default:
		p.observer.Suspect(node)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.mu.mtuErrors, node)
	if isMTU {
		p.mu.mtuErrors[node] = mtuErr
	}
}

// Probe implements outbound.MemberProber. Probes are routine and have little time, so they send no padding. They go by
// that of the last link instead, which its user keeps trying to open.
func (p *Peers) Probe(ctx context.Context, node cluster.NodeID, address string) error {
	if err := p.dialer.Greet(ctx, address, node); err != nil {
		return err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.mu.mtuErrors[node]
}

// Client returns the client of a node, which Peers owns.
func (p *Peers) Client(node cluster.NodeID) *Client {
	p.mu.Lock()
	defer p.mu.Unlock()
	c := p.mu.clients[node]
	if c == nil {
		c = NewClient(node, func(ctx context.Context, purpose link.Purpose) (net.Conn, error) {
			return p.Dial(ctx, node, purpose)
		}, p.features)
		p.mu.clients[node] = c
	}
	return c
}

// Retain closes the clients of nodes for which keep returns false, because they left the cluster.
func (p *Peers) Retain(keep func(cluster.NodeID) bool) {
	p.mu.Lock()
	var gone []*Client
	for id, c := range p.mu.clients {
		if !keep(id) {
			gone = append(gone, c)
			delete(p.mu.clients, id)
			delete(p.mu.mtuErrors, id)
		}
	}
	p.mu.Unlock()
	for _, c := range gone {
		c.Close()
	}
}

// Close closes every client.
func (p *Peers) Close() { p.Retain(func(cluster.NodeID) bool { return false }) }

// Recruiter calls nodes that are not members of the cluster yet.
type Recruiter struct {
	dialer *link.Dialer
	key    []byte
}

// NewRecruiter returns a recruiter; key is a link.AdoptionKey.
func NewRecruiter(dialer *link.Dialer, key []byte) *Recruiter {
	return &Recruiter{dialer: dialer, key: key}
}

// Introduce implements outbound.Recruiter.
func (r *Recruiter) Introduce(ctx context.Context, address string) (outbound.Introduction, error) {
	s, err := r.dialer.Probe(ctx, address, r.key)
	if err != nil {
		return outbound.Introduction{}, recruitFault(err)
	}
	return outbound.Introduction{
		Node: s.Node.ID(), Role: s.Node.Role(), Incarnation: s.Node.Incarnation(), Key: s.Node.Key(),
		ClusterID: s.ClusterID,
		Settings:  s.Settings,
	}, nil
}

// Adopt implements outbound.Recruiter.
func (r *Recruiter) Adopt(ctx context.Context, address string, adoption outbound.Adoption) error {
	_, err := r.dialer.Adopt(ctx, address, r.key, link.Offer{
		Node: adoption.Node.String(), Incarnation: uint64(adoption.Incarnation), Address: address,
		Founding: adoption.Founding, State: adoption.State,
	})
	return recruitFault(err)
}

// Reject implements outbound.Recruiter.
func (r *Recruiter) Reject(ctx context.Context, address, reason string) error {
	return recruitFault(r.dialer.Reject(ctx, address, r.key, reason))
}

// rootCause returns the innermost error, such as "no such host", which is the most useful one to an operator.
func rootCause(err error) error {
	for {
		inner := errors.Unwrap(err)
		if inner == nil {
			return err
		}
		err = inner
	}
}

// recruitFault converts err to the kind that the port specifies. An unreachable host is Unavailable.
func recruitFault(err error) error {
	if err == nil {
		return nil
	}
	var rejection *link.RejectionError
	if !errors.As(err, &rejection) {
		return noNode(err, "no response: "+rootCause(err).Error())
	}
	kind := fault.Conflict
	switch rejection.Reason {
	case link.WrongKey, link.NoAdoption:
		kind = fault.Unauthenticated
	case link.NotANode, link.Malformed:
		return noNode(err, rejection.Message)
	case link.Busy, link.Stopping:
		kind = fault.Unavailable
	default:
	}
	return fault.Wrap(err, kind, string(rejection.Reason), rejection.Message)
}

// noNode returns an outbound.ErrNoNode with the given message.
func noNode(err error, message string) error {
	return fault.Wrap(err, outbound.ErrNoNode.Kind(), outbound.ErrNoNode.Code(), message)
}

// At implements outbound.Peers for the other nodes.
func (p *Peers) At(node cluster.NodeID) outbound.Node { return p.Client(node) }
