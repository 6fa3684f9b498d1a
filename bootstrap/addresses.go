package bootstrap

import (
	"net"

	"github.com/raftmetrics/raftmetrics/adapters/rpc/link"
)

// unreachable is the code of the problem that other nodes cannot open links to this one.
const unreachable = "unreachable"

// learn remembers where a node may answer that has opened a link to this one: at the address that it names, and at the one
// that it called from, with the same port.
func (m *member) learn(conn *link.Conn) {
	node := conn.Peer().Node
	remote, _, errRemote := net.SplitHostPort(conn.RemoteAddr().String())
	_, port, errNamed := net.SplitHostPort(node.Address())
	if errRemote == nil && errNamed == nil {
		m.locator.Learn(node.ID(), net.JoinHostPort(remote, port))
	}
	m.locator.Learn(node.ID(), node.Address())
}

// host implements member.Host.
type host struct{ node *Node }

// DiskFree implements member.Host.
func (h host) DiskFree() *int64 { return h.node.diskFree() }

// Setup implements member.Host.
func (h host) Setup() string { return h.node.setupDigest() }

// Removed ends a node that the cluster has removed: it has no replicas, and nobody talks to it.
func (h host) Removed() {
	select {
	case h.node.dismissed <- struct{}{}:
	default: // it is ending
	}
}

// Listed stores the address that this node has in the cluster, and where it listens now.
func (h host) Listed(address string) {
	membership, _, err := h.node.identity.Membership()
	listen := h.node.Addr().String()
	if err == nil && (membership.Address != address || membership.Listen != listen) {
		membership.Address, membership.Listen = address, listen
		err = h.node.identity.SaveMembership(membership)
	}
	if err != nil {
		h.node.events.TaskFailed("store this node's address", err)
	}
}

// Unreached makes a node that others cannot reach say so, in its log and its health.
func (h host) Unreached(address string, unreached bool) {
	if !unreached {
		h.node.health.Clear(unreachable)
		h.node.logger.Info().Str("address", address).Msg("other nodes reach this node again")
		return
	}
	message := "other nodes can't reach node " + h.node.self().ID().String() + " at " + address +
		"; set ADVERTISE_ADDR to an address that they can reach"
	h.node.health.Raise(unreachable, message)
	h.node.logger.Warn().Msg(message)
}
