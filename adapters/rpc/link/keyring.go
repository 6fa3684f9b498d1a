package link

import (
	"bytes"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"fmt"
	"sync"

	"github.com/raftmetrics/raftmetrics/domain/cluster"
)

// ClusterKeyBytes is the length of a cluster's key.
const ClusterKeyBytes = 32

// clusterIDBytesMax bounds a cluster's id in a handshake.
const clusterIDBytesMax = 64

// NewClusterKey returns a random key for a new cluster.
func NewClusterKey() []byte {
	key := make([]byte, ClusterKeyBytes)
	_, _ = rand.Read(key) // never fails: it crashes the process instead
	return key
}

// Keyring holds this node's identity and node key and, once the node is a member of a cluster, the cluster key. It is
// safe for concurrent use.
type Keyring struct {
	// process is random. It tells this process from one on a copy of the data directory, which has the same keys.
	process string

	mu struct {
		sync.Mutex
		self       cluster.Node
		channel    *tls.Config
		membership *membership
		links      map[*Conn]struct{}        // open
		processes  map[cluster.NodeID]string // the one of each member that may have links
		contenders map[string]contender      // by process
	}
}

type membership struct {
	clusterID string
	key       []byte
	state     func() *cluster.State // set by Follow
}

// NewKeyring returns the keyring of a node that belongs to no cluster yet. seed is the node's private key, as for
// SetSelf.
func NewKeyring(self cluster.Node, seed []byte) (*Keyring, error) {
	k := &Keyring{process: rand.Text()}
	k.mu.processes = map[cluster.NodeID]string{}
	k.mu.contenders = map[string]contender{}
	k.mu.links = map[*Conn]struct{}{}
	return k, k.SetSelf(self, seed)
}

// Join makes the node a member of a cluster and copies its key. Links also require Follow. A member of another cluster
// gets an AlreadyAdopted rejection.
func (k *Keyring) Join(clusterID string, key []byte) error {
	if len(key) != ClusterKeyBytes || clusterID == "" || len(clusterID) > clusterIDBytesMax {
		return fmt.Errorf("join cluster: expected an id of 1 to %d bytes and a key of %d",
			clusterIDBytesMax, ClusterKeyBytes)
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	if m := k.mu.membership; m != nil && m.clusterID != clusterID {
		return errAdopted(k.mu.self, m.clusterID)
	}
	k.mu.membership = &membership{clusterID: clusterID, key: bytes.Clone(key)}
	return nil
}

func errAdopted(self cluster.Node, clusterID string) *RejectionError {
	return Reject(AlreadyAdopted, "node %s belongs to cluster %s; empty its DATA_DIR to let another cluster adopt it",
		self.ID(), clusterID)
}

// Leave ends the node's membership and closes all links, so that the node can be adopted again. Call SetSelf with the
// next incarnation first, because the old one must not be adopted again.
func (k *Keyring) Leave() {
	k.mu.Lock()
	k.mu.membership = nil
	k.mu.Unlock()
	k.Revoke()
}

// ClusterID returns the cluster that the node belongs to, "" before Join and after Leave.
func (k *Keyring) ClusterID() string {
	if _, m := k.read(); m != nil {
		return m.clusterID
	}
	return ""
}

// Self returns this node's identity, including its public key.
func (k *Keyring) Self() cluster.Node {
	self, _ := k.read()
	return self
}

// SetSelf changes this node's identity: adoption may reveal its address, and a new incarnation has a new key. seed is
// the node's private key, ed25519.SeedSize random bytes.
func (k *Keyring) SetSelf(self cluster.Node, seed []byte) error {
	if len(seed) != ed25519.SeedSize {
		return fmt.Errorf("the node's key has %d bytes, expected %d", len(seed), ed25519.SeedSize)
	}
	private := ed25519.NewKeyFromSeed(seed)
	channel, err := channelConfig(private)
	if err != nil {
		return err
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	k.mu.self, k.mu.channel = self.WithKey(cluster.NodeKey(private[ed25519.SeedSize:])), channel
	return nil
}

// channelConfig returns the TLS configuration for both ends.
func (k *Keyring) channelConfig() *tls.Config {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.mu.channel
}

func (k *Keyring) read() (cluster.Node, *membership) {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.mu.self, k.mu.membership
}

// NewClusterKey returns a random key for a cluster that this node founds.
func (*Keyring) NewClusterKey() []byte { return NewClusterKey() }
