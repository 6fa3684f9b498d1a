package replicas

import (
	"context"
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/raft/multiraft"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// replicaOnLeader returns a Manager whose replica 1 of shard 0 has its data up to entry 7, and its storage.
func replicaOnLeader(t *testing.T) (*Manager, *corruptibleStorage) {
	t.Helper()
	r := newRig(t)
	r.logged(t, 0, 1, 7)
	r.store(t, 0, 7)
	m := r.restart(t)
	if err := start(t, m, 0, 1); err != nil {
		t.Fatal(err)
	}
	return m, r.storage
}

// TestSnapshotOfAShard copies a shard to a replica that joins. In one case the node crashes after it reset its log to
// the snapshot, and before it installed the snapshot.
func TestSnapshotOfAShard(t *testing.T) {
	for name, crash := range map[string]bool{"installed": false, "crash before the install": true} {
		t.Run(name, func(t *testing.T) {
			leader, data := replicaOnLeader(t)
			group := multiraft.GroupOf(0)
			made, err := snapshots{leader}.Make(t.Context(), group)
			if err != nil || made.Index != 7 || len(made.Membership) == 0 {
				t.Fatalf("Make=%+v, %v, want a snapshot at 7 with a membership", made, err)
			}
			node, err := cluster.NewNodeID("leader")
			if err != nil {
				t.Fatal(err)
			}
			r := newRig(t)
			m := r.restart(t, func(c *Config) {
				c.Locate = func(_ multiraft.GroupID, replica uint64) (cluster.NodeID, bool) {
					return node, replica == 1
				}
				c.Fetch = func(
					ctx context.Context, from cluster.NodeID, id shard.ID, manifest []byte, w outbound.SnapshotWriter,
				) error {
					if from != node {
						t.Errorf("fetched from %s", from)
					}
					return copySnapshot(ctx, data, id, manifest, w)
				}
			})
			if err := m.Start(t.Context(), cluster.ShardGroup(0), 2, nil); err != nil {
				t.Fatal(err)
			}
			if err := (snapshots{m}).Fetch(t.Context(), group, 3, made); fault.KindOf(err) != fault.Unavailable {
				t.Errorf("Fetch from an unknown replica=%v, want Unavailable", err)
			}
			if err := (snapshots{m}).Fetch(t.Context(), group, 1, made); err != nil {
				t.Fatal(err)
			}
			if !crash {
				if state, err := (snapshots{m}).Install(t.Context(), group, made); err != nil || state.Index != 7 {
					t.Fatalf("Install=%+v, %v, want index 7", state, err)
				}
			} else {
				reset := multiraft.LogWrite{
					Group: group, Reset: &multiraft.LogPoint{Index: made.Index, Term: made.Term},
				}
				if err := r.log.Write([]multiraft.LogWrite{reset}); err != nil {
					t.Fatal(err)
				}
				if err := r.restart(t).Start(t.Context(), cluster.ShardGroup(0), 2, nil); err != nil {
					t.Fatal(err)
				}
			}
			if got := r.machine.restored[0].Index; got != 7 {
				t.Errorf("the state machine continues from %d, want 7", got)
			}
		})
	}
}

func TestSnapshotOfTheMetaGroup(t *testing.T) {
	leader := newRig(t).restart(t)
	if _, err := (snapshots{leader}).Make(t.Context(), multiraft.MetaGroup); fault.KindOf(err) != fault.Unavailable {
		t.Errorf("Make without a replica=%v, want Unavailable", err)
	}
	if err := leader.Start(t.Context(), cluster.MetaGroup(), 1, []cluster.ReplicaID{1}); err != nil {
		t.Fatal(err)
	}
	made, err := snapshots{leader}.Make(t.Context(), multiraft.MetaGroup)
	if err != nil || len(made.Membership) == 0 {
		t.Fatalf("Make=%+v, %v, want the founding membership", made, err)
	}
	made.Index = 7
	m := newRig(t).restart(t)
	if err := m.Start(t.Context(), cluster.MetaGroup(), 2, nil); err != nil {
		t.Fatal(err)
	}
	if state, err := (snapshots{m}).Install(t.Context(), multiraft.MetaGroup, made); err != nil || state.Index != 7 ||
		string(state.Machine) != `"founding"` {
		t.Errorf("Install=%+v, %v, want the founding state at 7", state, err)
	}
	made.Manifest = []byte(`{"format":2}`)
	if _, err := (snapshots{m}).Install(t.Context(), multiraft.MetaGroup, made); fault.KindOf(err) != fault.Corrupt {
		t.Errorf("Install of another format=%v, want Corrupt", err)
	}
}

// TestMetaSnapshotDuringAStart installs a snapshot while another replica starts. To stop a replica, the Manager waits
// for Raft, so Raft must never wait for the Manager.
func TestMetaSnapshotDuringAStart(t *testing.T) {
	r := newRig(t)
	m := r.restart(t)
	if err := m.Start(t.Context(), cluster.MetaGroup(), 1, []cluster.ReplicaID{1}); err != nil {
		t.Fatal(err)
	}
	installed := false
	r.storage.opening = func() {
		made, err := snapshots{m}.Make(t.Context(), multiraft.MetaGroup)
		if err != nil {
			t.Error(err)
		}
		if _, err := (snapshots{m}).Install(t.Context(), multiraft.MetaGroup, made); err != nil {
			t.Error(err)
		}
		installed = true
	}
	if err := start(t, m, 0, 1); err != nil || !installed {
		t.Errorf("start=%v, installed=%v", err, installed)
	}
}

func TestFullDiskReleasesAnOfferedSnapshot(t *testing.T) {
	leader, _ := replicaOnLeader(t)
	full, group := false, multiraft.GroupOf(0)
	leader.c.DiskFull = func() bool { return full }
	made, err := snapshots{leader}.Make(t.Context(), group)
	if err != nil {
		t.Fatal(err)
	}
	for i, step := range []struct{ full, kept bool }{{false, true}, {true, false}, {false, false}} {
		full = step.full
		if kept := (snapshots{leader}).Renew(t.Context(), group, made); kept != step.kept {
			t.Errorf("step %d: Renew=%v, want %v", i, kept, step.kept)
		}
	}
}
