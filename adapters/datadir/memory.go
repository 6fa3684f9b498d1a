package datadir

import (
	"context"
	"sync"

	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// Memory keeps the records of a Dir in memory, for a node that stores nothing on disk. The zero Memory is empty and
// ready to use. It is safe for concurrent use.
type Memory struct {
	mu struct {
		sync.Mutex
		records records
	}
}

type records struct {
	identity   Identity
	nodeKey    []byte
	membership outbound.Membership
	member     bool
	state      []byte
	meta       outbound.AppliedState
	retention  outbound.RetentionTime
}

// Identify returns the identity that the first call created.
func (m *Memory) Identify(nodeID, storageKind string, incarnation uint64) (Identity, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	r := &m.mu.records
	if r.identity.Incarnation == 0 {
		r.identity = Identity{Format: FormatVersion, NodeID: nodeID, Incarnation: incarnation, StorageKind: storageKind}
	}
	return r.identity, nil
}

// Membership returns the stored membership and whether there is one.
func (m *Memory) Membership() (outbound.Membership, bool, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.mu.records.membership, m.mu.records.member, nil
}

// SaveMembership stores the membership.
func (m *Memory) SaveMembership(membership outbound.Membership) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.mu.records.membership, m.mu.records.member = membership, true
	return nil
}

// State returns the latest stored cluster state, or nil if there is none.
func (m *Memory) State() ([]byte, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.mu.records.state, nil
}

// SaveState implements outbound.StateStore.
func (m *Memory) SaveState(encoded []byte) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.mu.records.state = encoded
	return nil
}

// SaveMeta implements outbound.StateStore.
func (m *Memory) SaveMeta(_ context.Context, s outbound.AppliedState) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.mu.records.meta = s
	return nil
}

// LoadMeta implements outbound.StateStore.
func (m *Memory) LoadMeta(context.Context) (outbound.AppliedState, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.mu.records.meta, nil
}

// ForgetMeta removes what SaveMeta stored.
func (m *Memory) ForgetMeta() error { return m.SaveMeta(context.Background(), outbound.AppliedState{}) }

// Retire deletes every record. The next Identify begins a new incarnation.
func (m *Memory) Retire() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.mu.records = records{}
	return nil
}

// FormerCluster returns "", because Retire keeps nothing.
func (*Memory) FormerCluster() (string, error) { return "", nil }

// Quarantined implements outbound.Quarantine, which is always empty.
func (*Memory) Quarantined() ([]outbound.Quarantined, error) { return nil, nil }

// RemoveQuarantined implements outbound.Quarantine.
func (*Memory) RemoveQuarantined(outbound.Quarantined) error { return nil }
