package link

import (
	"crypto/hmac"
	"errors"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/cluster"
)

// A link is a TLS 1.3 channel in which each end presents a certificate for its node key. Both ends then prove that they
// hold the same secret key:
//
//	client                                            server
//	hello{version purpose proofs identity expects}  →
//	                                                ←  verdict{proof identity} or rejection
//
// A proof is valid only on its own channel (see exchange.proof), so it cannot be relayed. The client proves first, so a
// client without the key learns nothing about the node and gets no proof against which to test guesses of the secret.
// In an adoption, a request and a second verdict follow. In a check of the path, padding does (padding.go).

// sendHello authenticates the client. It returns the server's identity once the server has proved that it holds one of
// keys.
func (x *exchange) sendHello(h hello, keys ...[]byte) (identity, error) {
	h.Version = Version
	for _, key := range keys {
		h.Proofs = append(h.Proofs, x.proof(key, endClient))
	}
	if err := writeMessage(x, greeting, h); err != nil {
		return identity{}, err
	}
	var v verdict
	if err := readMessage(x, greeting, &v); err != nil {
		return identity{}, err
	}
	if v.Rejection != nil {
		return identity{}, v.Rejection.remote()
	}
	if !slices.ContainsFunc(keys, func(key []byte) bool { return hmac.Equal(v.Proof, x.proof(key, endServer)) }) {
		return identity{}, Reject(WrongKey, "the node at this address does not hold the cluster's key")
	}
	return v.identity, nil
}

// keyOf returns the key that the client has proved it holds, or nil if it is none of keys.
func (x *exchange) keyOf(h hello, keys ...[]byte) []byte {
	for _, key := range keys {
		want := x.proof(key, endClient)
		if slices.ContainsFunc(h.Proofs, func(got []byte) bool { return hmac.Equal(got, want) }) {
			return key
		}
	}
	return nil
}

// reject sends a local rejection to the client.
func (x *exchange) reject(err error) {
	var r *RejectionError
	if errors.As(err, &r) && !r.Remote {
		_ = writeMessage(x, greeting, verdict{Rejection: wireRejectionOf(r)}) // the connection itself may have failed
	}
}

// connect is the client side of a link's handshake.
func (x *exchange) connect(ring *Keyring, expects cluster.NodeID, purpose Purpose) (Peer, error) {
	self, member := ring.read()
	if member == nil {
		return Peer{}, Reject(NotAdopted, "node %s belongs to no cluster yet", self.ID())
	}
	own := identityOf(self, member.clusterID)
	own.Process = ring.process
	own.Pads = x.pads
	i, err := x.sendHello(hello{Purpose: purpose, identity: own, Expects: expects.String()}, member.keys()...)
	if err != nil {
		return Peer{}, ring.verifyRejection(err, expects, x.key)
	}
	node, err := i.node(x.key)
	if err != nil {
		return Peer{}, err
	}
	if i.ClusterID != member.clusterID {
		return Peer{}, Reject(WrongCluster, "node %s belongs to cluster %s, this node to %s",
			node.ID(), i.ClusterID, member.clusterID)
	}
	if !expects.IsZero() && node.ID() != expects {
		return Peer{}, Reject(WrongNode, "node %s responded where %s was expected", node.ID(), expects)
	}
	peer := Peer{ClusterID: i.ClusterID, Node: node, Purpose: purpose, process: i.Process, pads: i.Pads}
	return peer, ring.admit(node)
}

// accept is the server side of a link's handshake after hello h. admit decides whether to accept the client once it is
// authenticated.
func (x *exchange) accept(h hello, self cluster.Node, member *membership, admit func(Peer) error) (Peer, error) {
	node, err := h.node(x.key)
	if err != nil {
		return Peer{}, err
	}
	peer := Peer{ClusterID: member.clusterID, Node: node, Purpose: h.Purpose, process: h.Process, pads: h.Pads}
	key := x.keyOf(h, member.keys()...)
	if key == nil {
		return peer, Reject(WrongKey,
			"node %s (%s) holds another key than this node %s for cluster %s: it was removed, "+
				"or its DATA_DIR is an old copy",
			node.ID(), node.Address(), self.ID(), member.clusterID)
	}
	if h.Expects != "" && h.Expects != self.ID().String() {
		return peer, Reject(WrongNode, "node %s responded where %s was expected", self.ID(), h.Expects)
	}
	if err := admit(peer); err != nil {
		return peer, rejectionOf(err)
	}
	own := identityOf(self, member.clusterID)
	own.Process = x.process
	own.Pads = h.Pads
	return peer, writeMessage(x, greeting, verdict{Proof: x.proof(key, endServer), identity: own})
}
