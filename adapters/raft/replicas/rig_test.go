package replicas

import (
	"context"
	"io"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/rs/zerolog"
	"go.etcd.io/raft/v3/raftpb"
	"go.uber.org/goleak"

	"github.com/raftmetrics/raftmetrics/adapters/datadir"
	"github.com/raftmetrics/raftmetrics/adapters/raft/multiraft"
	"github.com/raftmetrics/raftmetrics/adapters/raft/raftlog"
	"github.com/raftmetrics/raftmetrics/adapters/storage/memory"
	"github.com/raftmetrics/raftmetrics/adapters/system"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// rig is a node's log and disk, on which tests start one Manager after another. Raft does not run.
type rig struct {
	log     *failingLog
	disk    *memory.Disk
	meta    datadir.Memory
	storage *corruptibleStorage // of the newest Manager
	machine *machine            // of the newest Manager
}

func newRig(t *testing.T) *rig {
	t.Helper()
	log, err := OpenLog(raftlog.Options{
		Dir: "log", FS: vfs.NewMem(), Log: zerolog.Nop(),
		Fatal: func(err error) { t.Error(err) },
	}, false)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := log.Close(); err != nil {
			t.Error(err)
		}
	})
	return &rig{log: &failingLog{Store: log}, disk: memory.NewDisk()}
}

// restart returns a Manager as after a restart of the process. changes apply to its Config.
func (r *rig) restart(t *testing.T, changes ...func(*Config)) *Manager {
	t.Helper()
	clock := system.NewClock()
	r.storage = &corruptibleStorage{Store: memory.New(memory.Options{Disk: r.disk})}
	r.machine = &machine{storage: r.storage, restored: map[shard.ID]outbound.AppliedState{}}
	c := Config{
		Raft: multiraft.Config{Clock: clock, Timer: clock, Entropy: system.Entropy{}},
		Log:  r.log, Storage: r.storage, Machine: r.machine, Meta: &r.meta, Founding: []byte(`"founding"`),
		NewMetaMachine: func(state outbound.AppliedState) (MetaMachine, error) {
			return &metaMachine{applied: state}, nil
		},
		Logger: zerolog.Nop(),
	}
	for _, change := range changes {
		change(&c)
	}
	m, err := New(c)
	if err != nil {
		t.Fatal(err)
	}
	return m
}

// store makes the shard's data durable up to index. Without voters, replica 1 is the only one.
func (r *rig) store(t *testing.T, id shard.ID, index uint64, voters ...uint64) {
	t.Helper()
	s := memory.New(memory.Options{Disk: r.disk})
	if _, err := s.Open(t.Context(), id); err != nil {
		t.Fatal(err)
	}
	if len(voters) == 0 {
		voters = []uint64{1}
	}
	membership, err := multiraft.Membership(voters...)
	if err != nil {
		t.Fatal(err)
	}
	s.Cut(id, outbound.AppliedState{Index: index, Term: 1, Membership: membership})
	if _, err := s.Flush(t.Context(), id); err != nil {
		t.Fatal(err)
	}
}

// logged creates the log of replica 1 with the entries from 2 to last, and then deletes those up to truncated.
func (r *rig) logged(t *testing.T, id shard.ID, truncated, last uint64) {
	t.Helper()
	membership, err := multiraft.Membership(1)
	if err != nil {
		t.Fatal(err)
	}
	group := multiraft.GroupOf(id)
	writes := []multiraft.LogWrite{multiraft.CreateFounder(group, 1, membership)}
	for index := uint64(2); index <= last; index++ {
		entry := &raftpb.Entry{Index: new(index), Term: new(uint64(1)), Type: raftpb.EntryNormal.Enum()}
		writes = append(writes, multiraft.LogWrite{Group: group, Entries: []*raftpb.Entry{entry}})
	}
	if truncated > 1 {
		writes = append(writes,
			multiraft.LogWrite{Group: group, Truncate: &multiraft.LogPoint{Index: truncated, Term: 1}})
	}
	if err := r.log.Write(writes); err != nil {
		t.Fatal(err)
	}
}

// start starts replica id of the shard, which is its only one.
func start(t *testing.T, m *Manager, s shard.ID, id cluster.ReplicaID) error {
	t.Helper()
	return m.Start(t.Context(), cluster.ShardGroup(s), id, []cluster.ReplicaID{id})
}

// failingLog is a log whose writes can fail.
type failingLog struct {
	*raftlog.Store
	fail error
}

func (l *failingLog) Write(writes []multiraft.LogWrite) error {
	if l.fail != nil {
		return l.fail
	}
	return l.Store.Write(writes)
}

// corruptibleStorage is a storage whose data can be corrupt until it is quarantined.
type corruptibleStorage struct {
	*memory.Store
	corrupt bool
	opening func() // called by Open when not nil
}

func (s *corruptibleStorage) Open(ctx context.Context, id shard.ID) (outbound.AppliedState, error) {
	if s.opening != nil {
		s.opening()
	}
	if s.corrupt {
		return outbound.AppliedState{}, fault.New(fault.Corrupt, "checksum", "the file fails its check")
	}
	return s.Store.Open(ctx, id)
}

func (s *corruptibleStorage) Quarantine(ctx context.Context, id shard.ID) error {
	s.corrupt = false
	return s.Store.Quarantine(ctx, id)
}

// machine is a state machine that records what it continues from.
type machine struct {
	storage  *corruptibleStorage
	restored map[shard.ID]outbound.AppliedState
	fail     error // of Restore
}

func (m *machine) Apply(context.Context, shard.ID, []inbound.Entry) ([][]byte, error) {
	panic("Raft does not run")
}

func (m *machine) Restore(_ context.Context, id shard.ID, state outbound.AppliedState) error {
	m.restored[id] = state
	return m.fail
}

func (m *machine) Cut(id shard.ID) bool {
	m.storage.Cut(id, m.restored[id])
	return true
}

func (m *machine) Forget(id shard.ID) { delete(m.restored, id) }

type metaMachine struct{ applied outbound.AppliedState }

func (m *metaMachine) ApplyMeta(context.Context, []inbound.Entry) ([][]byte, error) {
	panic("Raft does not run")
}

func (m *metaMachine) Applied() outbound.AppliedState { return m.applied }

func (m *metaMachine) Install(_ context.Context, state outbound.AppliedState) error {
	m.applied = state
	return nil
}

// copySnapshot writes a snapshot's data to w.
func copySnapshot(
	ctx context.Context, from outbound.Snapshots, id shard.ID, manifest []byte, w outbound.SnapshotWriter,
) error {
	data, err := from.OpenSnapshot(ctx, id, manifest)
	if err != nil {
		return err
	}
	if _, err := io.Copy(w, data); err != nil {
		return err
	}
	if err := data.Close(); err != nil {
		return err
	}
	return w.Commit(ctx)
}
