package datadir

import (
	"crypto/rand"
	"errors"
)

// nodeKeyBytes is the length of a node's private key: the seed of an Ed25519 key.
const nodeKeyBytes = 32

type nodeKeyRecord struct {
	Format int    `json:"format"`
	Seed   []byte `json:"ed25519_seed"`
}

// NodeKey returns the private key with which the node authenticates to its peers. If the directory has none, it
// generates one and stores it durably.
func (d *Dir) NodeKey() ([]byte, error) {
	var r nodeKeyRecord
	found, err := d.load(nodeKeyFile, &r)
	switch {
	case err != nil:
		return nil, err
	case !found:
		r = nodeKeyRecord{Format: FormatVersion, Seed: newNodeKey()}
		return r.Seed, d.publish(nodeKeyFile, r)
	case len(r.Seed) != nodeKeyBytes:
		return nil, corrupt(nodeKeyFile, errors.New("the key has a wrong length"))
	}
	return r.Seed, nil
}

// NodeKey returns the node's private key, which the first call generates.
func (m *Memory) NodeKey() ([]byte, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.mu.records.nodeKey == nil {
		m.mu.records.nodeKey = newNodeKey()
	}
	return m.mu.records.nodeKey, nil
}

func newNodeKey() []byte {
	seed := make([]byte, nodeKeyBytes)
	_, _ = rand.Read(seed) // never fails: it crashes the process instead
	return seed
}
