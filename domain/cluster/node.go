// Package cluster is the model of a RaftMetrics cluster: which nodes belong to it, and which of them should hold a
// replica of which Raft group.
//
// State is the main type. It is replicated by the meta group. Two pure functions decide what happens next:
//
//   - State.Plan returns the moves that repair and balance the placements. State.Apply carries one out.
//   - NextStep returns the next change of a Raft group's configuration on its way to the placement.
//
// Progress decides for operators whether a node is safe to stop.
//
// Nothing here has a clock or does I/O, so plans and steps are tested with random histories. A State must not be
// changed while another goroutine reads it: change a Clone. The loops that use this package are in application/cluster.
package cluster

import (
	"strings"

	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// NodeIDBytesMax bounds a node's id: it must fit a DNS label.
const NodeIDBytesMax = 63

// NodeID identifies a node permanently: 1 to NodeIDBytesMax letters, digits, '-', '_' or '.', beginning with a letter
// or digit.
type NodeID struct{ text string }

// NewNodeID validates text.
func NewNodeID(text string) (NodeID, error) {
	if text == "" || len(text) > NodeIDBytesMax || !isAlphanumeric(text[0]) {
		return NodeID{}, errNodeID(text)
	}
	for i := range len(text) {
		if c := text[i]; !isAlphanumeric(c) && c != '-' && c != '_' && c != '.' {
			return NodeID{}, errNodeID(text)
		}
	}
	return NodeID{text: text}, nil
}

func isAlphanumeric(c byte) bool {
	return c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= '0' && c <= '9'
}

func errNodeID(text string) error {
	return fault.Field("node id", "is "+fault.Quote(text),
		"1 to 63 letters, digits, '-', '_' or '.', beginning with a letter or digit")
}

// String returns the id as a string.
func (id NodeID) String() string { return id.text }

// IsZero reports whether id is the zero value, which names no node.
func (id NodeID) IsZero() bool { return id.text == "" }

// MarshalText implements encoding.TextMarshaler.
func (id NodeID) MarshalText() ([]byte, error) { return []byte(id.text), nil }

// UnmarshalText implements encoding.TextUnmarshaler by NewNodeID.
func (id *NodeID) UnmarshalText(text []byte) (err error) {
	*id, err = NewNodeID(string(text))
	return err
}

// Role is a node's function in the cluster.
type Role uint8

// The roles. An Embedded node is a whole cluster of one: control and worker at once.
const (
	Embedded Role = iota + 1
	Control
	Worker
)

var roleNames = map[Role]string{Embedded: "embedded", Control: "control", Worker: "worker"}

// String returns the role's name in responses and messages.
func (r Role) String() string { return roleNames[r] }

// MarshalText implements encoding.TextMarshaler.
func (r Role) MarshalText() ([]byte, error) { return []byte(r.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler by ParseRole.
func (r *Role) UnmarshalText(text []byte) (err error) {
	*r, err = ParseRole(string(text))
	return err
}

// ParseRole returns the role with this name. The empty string means Embedded.
func ParseRole(text string) (Role, error) {
	switch text {
	case "", "embedded":
		return Embedded, nil
	case "control":
		return Control, nil
	case "worker":
		return Worker, nil
	}
	return 0, fault.Field("node role", "is "+fault.Quote(text), "control or worker, or nothing for a single node")
}

// Incarnation is a random number that is stored in a node's data directory. A node with an empty directory gets a new
// one. It is never 0.
type Incarnation uint64

// NodeKey is the public key (Ed25519) of a node's data directory. The node proves its identity to others with the
// private key. The zero NodeKey means that the cluster does not know the node's key yet.
type NodeKey [32]byte

// IsZero reports whether no key is known.
func (k NodeKey) IsZero() bool { return k == NodeKey{} }

// Node is a member of the cluster. Build it with NewNode.
type Node struct {
	id          NodeID
	role        Role
	address     string
	incarnation Incarnation
	key         NodeKey
	draining    bool
}

// NewNode validates a node. address is the host:port under which other nodes reach it.
func NewNode(id NodeID, role Role, address string, incarnation Incarnation) (Node, error) {
	if id.IsZero() || roleNames[role] == "" {
		return Node{}, fault.New(fault.Invalid, "invalid_node", "a node needs an id and a role")
	}
	if !isHostPort(address) {
		return Node{}, errAddress(address)
	}
	if incarnation == 0 {
		return Node{}, fault.New(fault.Invalid, "invalid_node", "a node needs an incarnation number that is not 0")
	}
	return Node{id: id, role: role, address: address, incarnation: incarnation}, nil
}

// isHostPort accepts host:port and [host]:port. Only a host in brackets may contain colons. Package net is not used,
// because the domain must not reach the network.
func isHostPort(address string) bool {
	i := strings.LastIndexByte(address, ':')
	if i < 1 || i == len(address)-1 {
		return false
	}
	host := address[:i]
	if inner, ok := strings.CutPrefix(host, "["); ok {
		inner, ok = strings.CutSuffix(inner, "]")
		return ok && inner != "" && !strings.ContainsAny(inner, "[]")
	}
	return !strings.ContainsAny(host, ":[]")
}

// ID returns the node's name.
func (n Node) ID() NodeID { return n.id }

// Role returns the node's role.
func (n Node) Role() Role { return n.role }

// Address returns host:port as peers reach it.
func (n Node) Address() string { return n.address }

// WithAddress returns the node with another address. It returns an error if the address is not host:port.
func (n Node) WithAddress(address string) (Node, error) {
	if !isHostPort(address) {
		return Node{}, errAddress(address)
	}
	n.address = address
	return n, nil
}

// WithRole returns the node with another role.
func (n Node) WithRole(role Role) Node {
	n.role = role
	return n
}

func errAddress(address string) error {
	return fault.Field("address", "is "+fault.Quote(address), "host:port")
}

// Incarnation returns the incarnation that the cluster knows.
func (n Node) Incarnation() Incarnation { return n.incarnation }

// Key returns the key by which the node proves its identity.
func (n Node) Key() NodeKey { return n.key }

// WithKey returns the node with this key.
func (n Node) WithKey(key NodeKey) Node {
	n.key = key
	return n
}

// Draining reports whether the node's replicas are being moved to other nodes.
func (n Node) Draining() bool { return n.draining }

// WithDraining returns the node with its draining flag set or cleared.
func (n Node) WithDraining(draining bool) Node {
	n.draining = draining
	return n
}
