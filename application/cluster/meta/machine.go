package meta

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

var _ inbound.MetaApplier = (*Machine)(nil)

// unsavedEntriesMax bounds the entries without effect that stay in the log because the state was not saved for them.
const unsavedEntriesMax = 64

// Machine is the state machine of this node's meta group replica. It saves the whole state after each batch of entries
// that changes it, because changes are rare and small. Only on a full disk it goes ahead of what is saved. Calls of
// ApplyMeta and Install must be serial. Applied may be called concurrently.
type Machine struct {
	view      *View
	store     outbound.StateStore
	truncator outbound.MetaGroup
	saved     outbound.AppliedState // by the last ApplyMeta or Install that saved
	mu        struct {
		sync.Mutex
		state   *cluster.State
		applied outbound.AppliedState
	}
}

// NewMachine returns a machine that continues from applied. applied.Machine is the encoded state that LoadMeta
// returned, or the one that the cluster was founded with. It is nil on a node that joined the meta group later: such a
// node receives its state by Install before any entries.
func NewMachine(
	applied outbound.AppliedState, view *View, store outbound.StateStore, truncator outbound.MetaGroup,
) (*Machine, error) {
	m := &Machine{view: view, store: store, truncator: truncator}
	if applied.Machine == nil {
		return m, nil
	}
	return m, m.adopt(applied)
}

func (m *Machine) adopt(applied outbound.AppliedState) error {
	state, err := DecodeState(applied.Machine)
	if err != nil {
		return err
	}
	m.mu.Lock()
	m.mu.state, m.mu.applied = state, applied
	m.mu.Unlock()
	m.view.Update(state)
	return nil
}

// Applied returns the applied state. It is also the snapshot for members that are far behind.
func (m *Machine) Applied() outbound.AppliedState {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.mu.applied
}

// Install replaces the state by another member's snapshot.
func (m *Machine) Install(ctx context.Context, applied outbound.AppliedState) error {
	if _, err := DecodeState(applied.Machine); err != nil {
		return err
	}
	if err := m.store.SaveMeta(ctx, applied); err != nil {
		return fmt.Errorf("install meta snapshot: %w", err)
	}
	m.saved = applied
	return m.adopt(applied)
}

// ApplyMeta implements inbound.MetaApplier.
func (m *Machine) ApplyMeta(ctx context.Context, entries []inbound.Entry) ([][]byte, error) {
	m.mu.Lock()
	state, applied := m.mu.state, m.mu.applied
	m.mu.Unlock()
	if state == nil {
		return nil, errNoState
	}
	next := state.Clone()
	var outcomes [][]byte
	for _, e := range entries {
		for _, data := range e.Commands {
			outcome, err := apply(next, data)
			if err != nil {
				return nil, err
			}
			outcomes = append(outcomes, outcome)
		}
		applied.Index, applied.Term, applied.LogTime = e.Index, e.Term, e.LogTime
		if e.Membership != nil {
			applied.Membership = e.Membership
		}
	}
	encoded, err := EncodeState(next)
	if err != nil {
		return nil, err
	}
	applied.Machine = encoded
	if err := m.save(ctx, applied); err != nil && fault.KindOf(err) != fault.DiskFull {
		return nil, fmt.Errorf("save meta state: %w", err)
	}
	m.mu.Lock()
	m.mu.state, m.mu.applied = next, applied
	m.mu.Unlock()
	m.view.Update(next)
	if m.saved.Index == applied.Index { // else the log keeps the entries until a later state is saved
		m.truncator.DurableMeta(applied.Index)
	}
	return outcomes, nil
}

// save saves the state, unless only its index has advanced a little. That spares reads, whose fences are entries
// without effect, the four fsyncs of a record.
func (m *Machine) save(ctx context.Context, applied outbound.AppliedState) error {
	unchanged := bytes.Equal(applied.Machine, m.saved.Machine) && bytes.Equal(applied.Membership, m.saved.Membership)
	if unchanged && applied.Index < m.saved.Index+unsavedEntriesMax {
		return nil
	}
	if err := m.store.SaveMeta(ctx, applied); err != nil {
		return err
	}
	m.saved = applied
	return nil
}

// errNoState is returned for entries that come before the first snapshot.
var errNoState = errors.New("the meta group's state is missing")

func apply(s *cluster.State, data []byte) (outcome []byte, err error) {
	rejected := applyCommand(s, data)
	return encodeOutcome(rejected, s.Epoch())
}

// applyCommand applies one command. A rejected command changes nothing. All members reject the same commands,
// because a command is only proposed at a format level that all of them support.
func applyCommand(s *cluster.State, data []byte) error {
	c, err := DecodeCommand(data)
	if err != nil {
		return fault.From(err)
	}
	return c.apply(s)
}
