package bootstrap

import (
	"net"

	"github.com/raftmetrics/raftmetrics/adapters/rpc/link"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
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

// relocated logs that this node, as the meta group's leader, has corrected a node's address.
func (m *member) relocated(node cluster.Node, address string) {
	m.node.logger.Warn().Stringer("moved", node.ID()).Str("from", node.Address()).Str("to", address).
		Msg("a node did not answer at its address in the cluster, but at another one, which the cluster now uses")
}

// listed stores the address that this node has in the cluster, and where it listens now.
func (m *member) listed(address string) {
	membership, _, err := m.node.identity.Membership()
	listen := m.node.Addr().String()
	if err == nil && (membership.Address != address || membership.Listen != listen) {
		membership.Address, membership.Listen = address, listen
		err = m.node.identity.SaveMembership(membership)
	}
	if err != nil {
		m.problem("store this node's address", err)
	}
}

// unreached makes a node that others cannot reach say so, in its log and its health.
func (m *member) unreached(address string, unreached bool) {
	if !unreached {
		m.node.health.Clear(unreachable)
		m.node.logger.Info().Str("address", address).Msg("other nodes reach this node again")
		return
	}
	message := "other nodes can't reach node " + m.node.self().ID().String() + " at " + address +
		"; set ADVERTISE_ADDR to an address that they can reach"
	m.node.health.Raise(unreachable, message)
	m.node.logger.Warn().Msg(message)
}
