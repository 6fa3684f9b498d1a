package datadir

import (
	"context"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

func TestMemoryKeepsRecordsUntilItRetires(t *testing.T) {
	m, ctx := &Memory{}, context.Background()
	if _, found, err := m.Membership(); err != nil || found {
		t.Fatalf("a new store has a membership (%v, %v)", found, err)
	}
	for _, drawn := range []uint64{7, 8} {
		if got, err := m.Identify("worker-1", "memory", drawn); err != nil || got.Incarnation != 7 ||
			got.NodeID != "worker-1" {
			t.Fatalf("Identify=%+v, %v, want incarnation 7", got, err)
		}
	}
	meta := outbound.AppliedState{Index: 9, Machine: []byte(`{}`)}
	for _, err := range []error{m.SaveMembership(membership), m.SaveState([]byte("state")), m.SaveMeta(ctx, meta)} {
		if err != nil {
			t.Fatal(err)
		}
	}
	if got, found, err := m.Membership(); err != nil || !found || cmp.Diff(membership, got) != "" {
		t.Errorf("Membership=%+v, %v, %v", got, found, err)
	}
	if got, err := m.State(); err != nil || string(got) != "state" {
		t.Errorf("State=%s, %v", got, err)
	}
	if got, err := m.LoadMeta(ctx); err != nil || got.Index != 9 {
		t.Errorf("LoadMeta=%+v, %v", got, err)
	}
	if err := m.ForgetMeta(); err != nil {
		t.Fatal(err)
	}
	if got, err := m.LoadMeta(ctx); err != nil || got.Index != 0 {
		t.Errorf("LoadMeta after ForgetMeta=%+v, %v", got, err)
	}
	if err := m.Retire(); err != nil {
		t.Fatal(err)
	}
	_, found, _ := m.Membership()
	state, _ := m.State()
	if got, err := m.Identify("worker-1", "memory", 8); err != nil || got.Incarnation != 8 || found || state != nil {
		t.Errorf("after Retire: identity %+v, %v, membership %v, state %s", got, err, found, state)
	}
}
