package link

import (
	"context"
	"crypto/pbkdf2"
	"crypto/sha256"
	"fmt"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/cluster"
)

const (
	// adoptionBytesMax bounds a message after the greeting. The largest ones carry the encoded cluster state.
	adoptionBytesMax = 8 << 20
	// transferMax bounds sending such a message and storing it durably.
	transferMax = 30 * time.Second
	// adoptionIterations is the OWASP recommendation for PBKDF2 with SHA-256. It takes 0.15 s of CPU time.
	adoptionIterations = 600_000
	// rejectionBytesMax bounds the reason of a rejection.
	rejectionBytesMax = 1 << 10
)

// AdoptionKey derives the key with which nodes authenticate each other before they are in the same cluster. The
// derivation is deliberately slow, because a person chooses the secret, and a node that calls an attacker's address
// sends a proof against which guesses can be tested. Compute it once.
func AdoptionKey(secret string) ([]byte, error) {
	return pbkdf2.Key(sha256.New, secret, []byte("raftmetrics adoption"), adoptionIterations, sha256.Size)
}

// Offer makes a node a member of a cluster.
type Offer struct {
	// Node and Incarnation identify the node to adopt.
	Node        string `json:"node"`
	Incarnation uint64 `json:"incarnation"`
	// Address is the node's address in the cluster, host:port.
	Address string `json:"address"`
	// Founding and State are encoded states of the cluster, opaque here.
	Founding []byte `json:"founding"`
	State    []byte `json:"state"`
	// ClusterID and ClusterKey let the node prove its membership. Dialer.Adopt fills them in.
	ClusterID  string `json:"cluster"`
	ClusterKey []byte `json:"key"`
}

// Rejection explains why a cluster, or a node that is about to found one, does not adopt a node.
type Rejection struct {
	By        cluster.Node
	ClusterID string // By's cluster; "" before it is founded
	Reason    string // human-readable, at most rejectionBytesMax
}

// Status is a node's response to a Probe or an Offer.
type Status struct {
	Node      cluster.Node
	ClusterID string // "" while the node belongs to no cluster
	Settings  cluster.Settings
	// IsCopy is true for another process with the caller's own identity.
	IsCopy bool
}

// AdoptionOptions allow a node to be adopted.
type AdoptionOptions struct {
	// Key is the AdoptionKey of this node's secret.
	Key []byte
	// Adopt stores a valid offer durably and calls Keyring.Join before it returns. It receives the same offer again if
	// the first response was lost. A *RejectionError that it returns is sent to the peer. Calls are serialized.
	Adopt func(ctx context.Context, offer Offer) error
	// Rejected, if not nil, receives the rejections from nodes with the same secret, even if this node is a member of a
	// cluster. It must not block, and may be called concurrently.
	Rejected func(Rejection)
	// Settings are this node's settings. Every node with the secret can read them.
	Settings cluster.Settings
}

// adoptionRequest is an offer, a rejection, or a probe when both are missing.
type adoptionRequest struct {
	Offer     *Offer `json:"offer,omitempty"`
	Rejection string `json:"rejection,omitempty"`
}

// Probe returns the identity and the cluster of the node at address. key is an AdoptionKey. A node with another secret
// rejects the probe with WrongKey.
func (d *Dialer) Probe(ctx context.Context, address string, key []byte) (Status, error) {
	s, err := d.requestAdoption(ctx, address, key, adoptionRequest{})
	if err != nil {
		return Status{}, fmt.Errorf("probe %s: %w", address, err)
	}
	return s, nil
}

// Adopt sends the key of this node's cluster to the node at address, and returns once that node has stored its
// membership. It is idempotent for the same offer. The node may reject it with AlreadyAdopted (by another cluster),
// WrongKey (another secret) or WrongNode.
func (d *Dialer) Adopt(ctx context.Context, address string, key []byte, offer Offer) (Status, error) {
	self, member := d.Keyring.read()
	if member == nil {
		return Status{}, Reject(NotAdopted, "node %s belongs to no cluster yet", self.ID())
	}
	offer.ClusterID, offer.ClusterKey = member.clusterID, member.key
	s, err := d.requestAdoption(ctx, address, key, adoptionRequest{Offer: &offer})
	if err != nil {
		return Status{}, fmt.Errorf("adopt %s: %w", address, err)
	}
	return s, nil
}

// Reject tells the node at address why it is not adopted. The reason is truncated to rejectionBytesMax.
func (d *Dialer) Reject(ctx context.Context, address string, key []byte, reason string) error {
	if len(reason) > rejectionBytesMax {
		// JSON would replace a truncated final character with a longer one.
		reason = strings.ToValidUTF8(reason[:rejectionBytesMax], "")
	}
	if _, err := d.requestAdoption(ctx, address, key, adoptionRequest{Rejection: reason}); err != nil {
		return fmt.Errorf("reject %s: %w", address, err)
	}
	return nil
}

func (d *Dialer) requestAdoption(
	ctx context.Context, address string, key []byte, request adoptionRequest,
) (Status, error) {
	if len(key) == 0 {
		return Status{}, Reject(NoAdoption, "this node has no secret to adopt with; set CLUSTER_SECRET on it")
	}
	limit := DialMax + HandshakeMax
	if request.Offer != nil {
		limit += transferMax
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	var status Status
	conn, err := d.run(ctx, address, d.Keyring.channelConfig(), func(x *exchange) (Peer, error) {
		_, err := x.sendHello(hello{Purpose: adoption, identity: identityOf(d.Keyring.Self(), d.Keyring.ClusterID())},
			key)
		if err != nil {
			return Peer{}, err
		}
		if err := writeMessage(x, adopting, request); err != nil {
			return Peer{}, err
		}
		status, err = x.readStatus(d.Keyring)
		return Peer{Purpose: adoption}, err
	})
	if err != nil {
		return Status{}, err
	}
	_ = conn.Close() // the exchange is complete
	return status, nil
}

func (x *exchange) readStatus(own *Keyring) (Status, error) {
	var reply verdict
	if err := readMessage(x, adopting, &reply); err != nil {
		return Status{}, err
	}
	if reply.Rejection != nil {
		return Status{}, reply.Rejection.remote()
	}
	node, err := reply.node(x.key)
	self := Peer{Node: own.Self(), process: own.process}
	return Status{
		Node: node, ClusterID: reply.ClusterID, Settings: reply.Settings.settings(),
		IsCopy: self.isTwinOf(Peer{Node: node, process: reply.Process}),
	}, err
}

// adopt is the server side of an adoption that starts with hello h.
func (s *Server) adopt(x *exchange, h hello) (Peer, error) {
	options := s.options.Adoption
	if options == nil || len(options.Key) == 0 {
		return Peer{}, Reject(NoAdoption, "this node cannot be adopted; set CLUSTER_SECRET on it")
	}
	from, err := h.node(x.key)
	if err != nil {
		return Peer{}, err
	}
	peer := Peer{ClusterID: h.ClusterID, Node: from, Purpose: adoption}
	if x.keyOf(h, options.Key) == nil {
		rejection := Reject(WrongKey,
			"AUTH_TOKEN or CLUSTER_SECRET differs between node %s (%s) and the node that it called; "+
				"set the same on both. If they are equal, "+
				"the connection is being intercepted", from.ID(), from.Address())
		own := s.options.Keyring.ClusterID()
		rejection.OtherCluster = own != "" && h.ClusterID != "" && own != h.ClusterID
		return peer, rejection
	}
	if err := writeMessage(x, greeting, verdict{Proof: x.proof(options.Key, endServer)}); err != nil {
		return peer, err
	}
	if err := x.SetDeadline(time.Now().Add(transferMax)); err != nil { // The peer has proven the secret.
		return peer, err
	}
	var request adoptionRequest
	if err := readMessage(x, adopting, &request); err != nil {
		return peer, err
	}
	var rejection error
	switch {
	case request.Offer != nil:
		rejection = s.accept(*request.Offer)
	case request.Rejection != "":
		rejection = s.reject(Rejection{By: from, ClusterID: h.ClusterID, Reason: request.Rejection})
	}
	self := s.options.Keyring.Self()
	if rejection == nil && self.Key() != x.own { // the peer would mistake the old key for the new incarnation's
		rejection = Reject(Busy, "node %s begins another incarnation; try again", self.ID())
	}
	reply := verdict{Settings: wireSettings(options.Settings)}
	reply.identity = identityOf(self, s.options.Keyring.ClusterID())
	reply.Process = x.process
	if rejection != nil {
		reply.Rejection = wireRejectionOf(rejectionOf(rejection))
		s.log.Warn().Err(rejection).Stringer("peer", from.ID()).Str("address", from.Address()).
			Str("cluster", h.ClusterID).Msg("rejected an adoption")
	}
	return peer, writeMessage(x, adopting, reply)
}

func (s *Server) accept(offer Offer) error {
	s.adopting.Lock()
	defer s.adopting.Unlock()
	self := s.options.Keyring.Self()
	if offer.Node != self.ID().String() || offer.Incarnation != uint64(self.Incarnation()) {
		return Reject(WrongNode, "node %s, or another incarnation of it, responded where %s was expected",
			self.ID(), offer.Node)
	}
	if len(offer.ClusterKey) != ClusterKeyBytes || offer.ClusterID == "" || len(offer.ClusterID) > clusterIDBytesMax {
		return Reject(Malformed, "the offer's cluster id or key is not valid")
	}
	if id := s.options.Keyring.ClusterID(); id != "" && id != offer.ClusterID {
		return errAdopted(self, id)
	}
	ctx, cancel := context.WithTimeout(s.ctx, transferMax)
	defer cancel()
	return s.options.Adoption.Adopt(ctx, offer)
}

func (s *Server) reject(r Rejection) error {
	if len(r.Reason) > rejectionBytesMax {
		return Reject(Malformed, "the reason of a rejection exceeds %d bytes", rejectionBytesMax)
	}
	if s.options.Adoption.Rejected != nil {
		s.options.Adoption.Rejected(r)
	}
	return nil
}
