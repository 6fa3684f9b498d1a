package link

import (
	"maps"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/cluster"
)

// Follow makes this node trust the members in the cluster state. state must return the latest state without blocking.
// The node has no links before Follow or after Leave. Call Revoke after each membership change.
func (k *Keyring) Follow(state func() *cluster.State) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if m := k.mu.membership; m != nil {
		k.mu.membership = &membership{clusterID: m.clusterID, key: m.key, state: state}
	}
}

// Revoke closes the links to nodes that are no longer members, and returns those nodes.
func (k *Keyring) Revoke() []cluster.NodeID {
	k.mu.Lock()
	open := slices.Collect(maps.Keys(k.mu.links))
	k.mu.Unlock()
	var revoked []cluster.NodeID
	for _, c := range open {
		if k.admit(c.peer.Node) == nil {
			continue
		}
		_ = c.Close() // its user sees the closed connection
		if id := c.peer.Node.ID(); !slices.Contains(revoked, id) {
			revoked = append(revoked, id)
		}
	}
	return revoked
}

// track registers a link until it is closed, so that Revoke can close it.
func (k *Keyring) track(c *Conn) {
	k.mu.Lock()
	k.mu.links[c] = struct{}{}
	chosen := k.isChosenLocked(c.peer)
	k.mu.Unlock()
	// The peer may have been replaced or removed since the handshake, by a call that missed this link.
	if !chosen || k.admit(c.peer.Node) != nil {
		_ = c.Close()
	}
}

func (k *Keyring) untrack(c *Conn) {
	k.mu.Lock()
	defer k.mu.Unlock()
	delete(k.mu.links, c)
}

// member looks up a node in the cluster state.
func (k *Keyring) member(id cluster.NodeID) (cluster.Node, bool) {
	if _, m := k.read(); m != nil && m.state != nil {
		return m.state().Node(id)
	}
	return cluster.Node{}, false
}

// verifyRejection returns the error with which the peer, which holds key, rejected a link. Only a member is trusted to
// say that this node was removed.
func (k *Keyring) verifyRejection(err error, from cluster.NodeID, key cluster.NodeKey) error {
	if known, ok := k.member(from); ReasonOf(err) != Removed || ok && known.Key() == key {
		return err
	}
	return Reject(NotAMember,
		"an unknown node responds at the address of node %s and claims that this node was removed", from)
}

// keys returns the keys that the members share. There are two during a key rotation.
func (m *membership) keys() [][]byte {
	keys := [][]byte{m.key}
	if m.state == nil {
		return keys
	}
	shared := m.state().Keys()
	if !shared.Current.IsZero() {
		keys[0] = shared.Current[:]
	}
	if !shared.Next.IsZero() {
		keys = append(keys, shared.Next[:])
	}
	return keys
}

// admit returns nil if node, which has proved that it holds its key, is a member of the cluster.
func (k *Keyring) admit(node cluster.Node) error {
	self, member := k.read()
	if member == nil {
		return Reject(NotAdopted, "node %s belongs to no cluster", self.ID())
	}
	if member.state == nil {
		return Reject(NotServed, "node %s is starting", self.ID())
	}
	known, ok := member.state().Node(node.ID())
	switch {
	case !ok:
		return Reject(NotAMember,
			"the cluster, as node %s knows it, has no node %s; if it was removed, empty its DATA_DIR to let it "+
				"join again. "+
				"If all other members have changed while node %s did not run, empty the DATA_DIR of that one",
			self.ID(),
			node.ID(), self.ID())
	case known.Incarnation() != node.Incarnation(), !known.Key().IsZero() && known.Key() != node.Key():
		return Reject(NotAMember,
			"node %s does not present the key that the cluster knows: its NODE_ID is used twice, "+
				"or its DATA_DIR is an old copy", node.ID())
	}
	return nil // the state of release 301cb36 has no node keys, so the cluster key must suffice
}
