package replicas

import (
	"errors"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/rs/zerolog"

	"github.com/raftmetrics/raftmetrics/adapters/datadir"
	"github.com/raftmetrics/raftmetrics/adapters/raft/multiraft"
	"github.com/raftmetrics/raftmetrics/adapters/raft/raftlog"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/shard"
)

// TestRestart starts a replica whose data and log end at various entries.
func TestRestart(t *testing.T) {
	for name, c := range map[string]struct {
		stored, truncated, last uint64
		replayed, first         uint64 // entries to apply again, and the first one in the log afterwards
	}{
		"new":                       {stored: 0, truncated: 1, last: 1, replayed: 0, first: 2},
		"nothing stored":            {stored: 0, truncated: 1, last: 9, replayed: 8, first: 2},
		"log continues the data":    {stored: 5, truncated: 3, last: 9, replayed: 4, first: 4},
		"log starts after the data": {stored: 5, truncated: 5, last: 9, replayed: 4, first: 6},
		"a new log for the data":    {stored: 7, truncated: 1, last: 1, replayed: 0, first: 8},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t)
			r.logged(t, 0, c.truncated, c.last)
			if c.stored > 0 {
				r.store(t, 0, c.stored)
			}
			m := r.restart(t)
			for range 2 { // the second call does nothing
				if err := start(t, m, 0, 1); err != nil {
					t.Fatal(err)
				}
			}
			if got, ok := r.machine.restored[0]; !ok || got.Index != c.stored {
				t.Errorf("the state machine continues from %d (%v), want %d", got.Index, ok, c.stored)
			}
			if m.Replayed() != c.replayed {
				t.Errorf("Replayed=%d, want %d", m.Replayed(), c.replayed)
			}
			log, err := r.log.Load(multiraft.GroupOf(0))
			if err != nil || log.First() != c.first {
				t.Errorf("the log starts at %d (%v), want %d", log.First(), err, c.first)
			}
			if _, running := m.Raft().Shard(0); !running {
				t.Error("Raft does not have the replica")
			}
		})
	}
}

// TestCorruptDataIsRebuiltFromLog uses a log that was never truncated.
func TestCorruptDataIsRebuiltFromLog(t *testing.T) {
	r := newRig(t)
	r.logged(t, 0, 1, 9)
	r.store(t, 0, 5)
	m := r.restart(t)
	r.storage.corrupt = true
	if err := m.Start(t.Context(), cluster.ShardGroup(0), 1, []cluster.ReplicaID{1, 2, 3}); err != nil {
		t.Fatal(err)
	}
	if m.Replayed() != 8 || len(m.Corrupt()) > 0 {
		t.Errorf("Replayed=%d, Corrupt=%v, want 8 and none", m.Replayed(), m.Corrupt())
	}
}

// TestOnlyReplicaStaysInPlace uses the new log of a restored node, which looks complete.
func TestOnlyReplicaStaysInPlace(t *testing.T) {
	r := newRig(t)
	r.logged(t, 0, 1, 1)
	r.store(t, 0, 7)
	for _, single := range []bool{true, false} {
		m := r.restart(t, func(c *Config) { c.SingleNode = single })
		r.storage.corrupt = true
		if err := start(t, m, 0, 1); fault.KindOf(err) != fault.Corrupt {
			t.Fatalf("single=%v: start=%v, want Corrupt", single, err)
		}
	}
	if err := start(t, r.restart(t), 0, 1); err != nil || r.machine.restored[0].Index != 7 {
		t.Errorf("start=%v from entry %d, want 7", err, r.machine.restored[0].Index)
	}
}

// TestFailedStartIsRetried fails after the storage was opened.
func TestFailedStartIsRetried(t *testing.T) {
	r := newRig(t)
	m := r.restart(t)
	r.machine.fail = errors.New("read error")
	if err := start(t, m, 0, 1); !errors.Is(err, r.machine.fail) || len(m.Corrupt()) > 0 {
		t.Fatalf("start=%v, Corrupt=%v, want the read error and none", err, m.Corrupt())
	}
	r.machine.fail = nil
	r.storage.opening = func() { t.Error("the open shard is opened again") }
	if err := start(t, m, 0, 1); err != nil {
		t.Error(err)
	}
}

// TestCorruptReplicaIsReplaced uses a log that no longer has the entries of the corrupt data.
func TestCorruptReplicaIsReplaced(t *testing.T) {
	r := newRig(t)
	r.logged(t, 0, 5, 9)
	r.store(t, 0, 7)
	m := r.restart(t)
	r.storage.corrupt = true
	if err := start(t, m, 0, 1); fault.KindOf(err) != fault.Corrupt {
		t.Fatalf("start=%v, want Corrupt", err)
	}
	if err := start(t, m, 0, 1); err != nil {
		t.Fatalf("the second start=%v, want nil: the replica waits to be replaced", err)
	}
	if _, running := m.Raft().Shard(0); running ||
		!slices.Equal(m.Corrupt(), []cluster.RaftGroup{cluster.ShardGroup(0)}) {
		t.Fatalf("running=%v, Corrupt=%v, want false and shard 0", running, m.Corrupt())
	}
	if err := m.Start(t.Context(), cluster.ShardGroup(0), 2, nil); err != nil {
		t.Fatal(err)
	}
	if got := m.Replicas(); !maps.Equal(got, map[cluster.RaftGroup]cluster.ReplicaID{cluster.ShardGroup(0): 2}) ||
		len(m.Corrupt()) > 0 {
		t.Errorf("Replicas=%v, Corrupt=%v, want replica 2 and none", got, m.Corrupt())
	}
}

// TestLogEndsBeforeData uses a log that lost entries which are already applied. The only replica continues with its
// data, and another shard keeps the entries that are only in its log.
func TestLogEndsBeforeData(t *testing.T) {
	r := newRig(t)
	r.logged(t, 0, 3, 5)
	r.store(t, 0, 7)
	r.logged(t, 1, 3, 9)
	r.store(t, 1, 5)
	m := r.restart(t, func(c *Config) { c.SingleNode = true })
	for id := range shard.ID(2) {
		if err := start(t, m, id, 1); err != nil {
			t.Fatal(err)
		}
	}
	if r.machine.restored[0].Index != 7 || m.Replayed() != 4 ||
		!slices.Equal(m.TailLost(), []cluster.RaftGroup{cluster.ShardGroup(0)}) {
		t.Errorf("shard 0 continues from %d, Replayed=%d, Shortened=%v; want 7, the 4 entries of shard 1, and shard 0",
			r.machine.restored[0].Index, m.Replayed(), m.TailLost())
	}
	r = newRig(t)
	r.logged(t, 0, 3, 5)
	r.store(t, 0, 7, 1, 2, 3)
	m = r.restart(t)
	if err := start(t, m, 0, 1); !errors.Is(err, ErrLogLost) ||
		!slices.Equal(m.Corrupt(), []cluster.RaftGroup{cluster.ShardGroup(0)}) {
		t.Errorf("one of three: start=%v, Corrupt=%v; want log_lost, and that the cluster replaces the replica",
			err, m.Corrupt())
	}
}

// TestOnlyRecoverableReplicaIsReplaced lets one log lose its tail, and makes another replica the only one with its
// entries.
func TestOnlyRecoverableReplicaIsReplaced(t *testing.T) {
	r := newRig(t)
	m := r.restart(t)
	for id := range shard.ID(2) {
		if err := start(t, m, id, 1); err != nil {
			t.Fatal(err)
		}
	}
	m.logLost(multiraft.GroupOf(0))
	m.markDiverged(multiraft.GroupOf(1))
	if !slices.Equal(m.Corrupt(), []cluster.RaftGroup{cluster.ShardGroup(0)}) ||
		!slices.Equal(m.Diverged(), []cluster.RaftGroup{cluster.ShardGroup(1)}) {
		t.Errorf("Corrupt=%v, Apart=%v, want shard 0 and shard 1", m.Corrupt(), m.Diverged())
	}
	for id := range shard.ID(2) {
		if err := m.Destroy(t.Context(), cluster.ShardGroup(id)); err != nil {
			t.Fatal(err)
		}
	}
	if len(m.Corrupt()) > 0 || len(m.Diverged()) != 1 {
		t.Errorf("Corrupt=%v, Apart=%v after Destroy, want only the diverged one", m.Corrupt(), m.Diverged())
	}
}

func TestSingleNodeWithLostDataNeedsBackup(t *testing.T) {
	r := newRig(t)
	r.logged(t, 0, 5, 9)
	m := r.restart(t, func(c *Config) { c.SingleNode = true })
	if err := start(t, m, 0, 1); fault.KindOf(err) != fault.Corrupt ||
		!strings.Contains(err.Error(), "restore DATA_DIR from a backup") {
		t.Errorf("start=%v, want Corrupt and the advice to restore a backup", err)
	}
	if len(m.Corrupt()) > 0 {
		t.Errorf("Corrupt=%v, but no other node can replace it", m.Corrupt())
	}
}

// TestInterruptedDestroyIsRetried fails between the removal of the data and that of the log.
func TestInterruptedDestroyIsRetried(t *testing.T) {
	r := newRig(t)
	m := r.restart(t)
	if err := start(t, m, 0, 1); err != nil {
		t.Fatal(err)
	}
	r.store(t, 0, 7)
	r.log.fail = errors.New("power cut")
	if err := m.Destroy(t.Context(), cluster.ShardGroup(0)); !errors.Is(err, r.log.fail) {
		t.Fatalf("Destroy=%v, want %v", err, r.log.fail)
	}
	r.log.fail = nil
	m = r.restart(t)
	if got := m.Replicas(); len(got) != 1 {
		t.Fatalf("Replicas=%v after the crash, want the replica", got)
	}
	if err := m.Destroy(t.Context(), cluster.ShardGroup(0)); err != nil {
		t.Fatal(err)
	}
	if err := start(t, m, 0, 2); err != nil {
		t.Fatal(err)
	}
	if got := r.machine.restored[0]; m.Replicas()[cluster.ShardGroup(0)] != 2 || got.Index != 0 {
		t.Errorf("Replicas=%v from entry %d, want replica 2 without data", m.Replicas(), got.Index)
	}
}

// TestLostLog starts with data but no log. In a cluster the replica must not get a new log.
func TestLostLog(t *testing.T) {
	r := newRig(t)
	r.store(t, 0, 7)
	m := r.restart(t)
	if err := start(t, m, 0, 1); !errors.Is(err, ErrLogLost) || len(m.Corrupt()) != 1 {
		t.Fatalf("start=%v, Corrupt=%v, want log_lost and the shard", err, m.Corrupt())
	}
	if err := start(t, m, 0, 1); err != nil {
		t.Fatalf("the second start=%v, want nil: the replica waits to be replaced", err)
	}
	if err := m.Start(t.Context(), cluster.ShardGroup(0), 2, nil); err != nil || r.machine.restored[0].Index != 0 {
		t.Fatalf("start of the replacement=%v, with data up to %d; want an empty one", err, r.machine.restored[0].Index)
	}
	r = newRig(t)
	r.store(t, 0, 7)
	m = r.restart(t, func(c *Config) { c.SingleNode, c.RecreateLogs = true, true })
	if err := start(t, m, 0, 1); err != nil {
		t.Fatal(err)
	}
	if log, err := r.log.Load(multiraft.GroupOf(0)); err != nil || log.First() != 8 {
		t.Errorf("the new log starts at %d (%v), want 8", log.First(), err)
	}
}

func TestOpenLogDetectsLostLog(t *testing.T) {
	options := raftlog.Options{
		Dir: "log", FS: vfs.NewMem(), Log: zerolog.Nop(),
		Fatal: func(err error) { t.Error(err) },
	}
	if _, err := OpenLog(options, true); !errors.Is(err, ErrLogLost) {
		t.Errorf("an empty log of a node that had replicas: %v, want ErrLogLost", err)
	}
	log, err := OpenLog(options, false)
	if err != nil {
		t.Fatalf("an empty log of a new node: %v", err)
	}
	if err := log.Close(); err != nil {
		t.Fatal(err)
	}
}

func TestDivergedReplicaSurvivesRestartAndMove(t *testing.T) {
	dir, err := datadir.Open(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	if err := os.MkdirAll(filepath.Join(dir.Path(), "shards", "0"), 0o700); err != nil {
		t.Fatal(err)
	}
	r, group := newRig(t), cluster.ShardGroup(0)
	r.logged(t, 0, 1, 9)
	onDisk := func(c *Config) { c.Meta = dir }
	r.restart(t, onDisk).markDiverged(multiraft.GroupOf(0))
	m := r.restart(t, onDisk)
	err = errors.Join(start(t, m, 0, 1), m.Destroy(t.Context(), group), start(t, m, 0, 2), dir.Close())
	if _, running := m.Raft().Shard(0); err != nil || running || m.Replicas()[group] != 1 {
		t.Errorf("running=%v, Replicas=%v, %v, want replica 1, stopped", running, m.Replicas(), err)
	}
}
