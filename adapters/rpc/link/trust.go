package link

import (
	"maps"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/cluster"
)

// Follow makes the members in the cluster's state the nodes that this one trusts. state returns the newest one at once.
// Until Follow is called, and after Leave, this node has no links. Call Revoke after each change of the members.
func (k *Keyring) Follow(state func() *cluster.State) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if m := k.mu.membership; m != nil {
		k.mu.membership = &membership{clusterID: m.clusterID, key: m.key, state: state}
	}
}

// Revoke closes the links to nodes that are not members any more, and returns these nodes.
func (k *Keyring) Revoke() []cluster.NodeID {
	k.mu.Lock()
	open := slices.Collect(maps.Keys(k.mu.links))
	k.mu.Unlock()
	var revoked []cluster.NodeID
	for _, c := range open {
		if k.admit(c.peer.Node) == nil {
			continue
		}
		_ = c.Close() // who uses it notices
		if id := c.peer.Node.ID(); !slices.Contains(revoked, id) {
			revoked = append(revoked, id)
		}
	}
	return revoked
}

// hold makes Revoke responsible for a link until it is closed.
func (k *Keyring) hold(c *Conn) {
	k.mu.Lock()
	k.mu.links[c] = struct{}{}
	k.mu.Unlock()
	if k.admit(c.peer.Node) != nil { // it was removed after the handshake, perhaps before a Revoke that missed the link
		_ = c.Close()
	}
}

func (k *Keyring) release(c *Conn) {
	k.mu.Lock()
	defer k.mu.Unlock()
	delete(k.mu.links, c)
}

// member returns the node of this id, as the cluster's state has it.
func (k *Keyring) member(id cluster.NodeID) (cluster.Node, bool) {
	if _, m := k.read(); m != nil && m.state != nil {
		return m.state().Node(id)
	}
	return cluster.Node{}, false
}

// believe returns the error that the other end of a handshake, which holds key, refused the link with. Only a member can
// say that this node was removed.
func (k *Keyring) believe(err error, from cluster.NodeID, key cluster.NodeKey) error {
	if known, ok := k.member(from); ReasonOf(err) != Removed || ok && known.Key() == key {
		return err
	}
	return Reject(NotAMember, "a stranger answers at the address of node %s and says that this node was removed", from)
}

// keys returns the keys that the members share: two while the cluster changes its key.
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

// admit returns nil when node, which has proved to hold its key, is a member of the cluster.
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
		return Reject(NotAMember, "the cluster, as node %s knows it, has no node %s; if it was removed, empty its DATA_DIR to let it join again. "+
			"If all other members have changed while node %s did not run, empty the DATA_DIR of that one", self.ID(), node.ID(), self.ID())
	case known.Incarnation() != node.Incarnation(), !known.Key().IsZero() && known.Key() != node.Key():
		return Reject(NotAMember, "node %s does not show the key that the cluster knows: its NODE_ID is used twice, or its DATA_DIR is an old copy", node.ID())
	}
	return nil // the state of release 301cb36 has no keys of nodes; then the proof of the cluster's key must do
}
