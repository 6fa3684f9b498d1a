package backup_test

import (
	"context"
	"errors"
	"io"
	"reflect"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/application/backup"
	"github.com/raftmetrics/raftmetrics/application/cluster/meta"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/mocks/outboundmock"
	"github.com/raftmetrics/raftmetrics/tests/support/states"
)

// nodes are the replicas of one shard, with the response of each node.
type nodes struct {
	results map[string]error
	called  []string
	omitted shard.SealedSet
	takes   time.Duration // for a snapshot
	ending  error         // of the data, once a part of it was read
	// unerased is that of each snapshot.
	unerased string
}

func (n *nodes) At(id cluster.NodeID) outbound.Node { return node{all: n, name: id.String()} }

type node struct {
	outbound.Node
	all  *nodes
	name string
}

func (n node) TakeSnapshot(
	_ context.Context,
	_ shard.ID,
	omit shard.SealedSet,
	use func(outbound.ShardSnapshot, io.Reader) error,
) error {
	n.all.omitted = omit
	return n.all.take(n.name, use)
}

func (n *nodes) take(node string, use func(outbound.ShardSnapshot, io.Reader) error) error {
	n.called = append(n.called, node)
	time.Sleep(n.takes)
	if err := n.results[node]; err != nil {
		return err
	}
	made := outbound.ShardSnapshot{
		State:   outbound.AppliedState{Index: 7},
		Samples: 3,
		Bytes:   4,
		Sealed:  make([]shard.SealedFile, 2),
	}
	made.Unerased = n.unerased
	if err := use(made, strings.NewReader("data")); err != nil {
		return err
	}
	return n.ending
}

// shelf is a BackupWriter that keeps what it gets.
type shelf struct {
	begun    bool
	aborted  error
	shards   []outbound.BackupShard
	finished *outbound.Backup
}

func (s *shelf) WriteShard(b outbound.BackupShard, _ io.Reader) error {
	s.shards = append(s.shards, b)
	return nil
}

func (s *shelf) Begin() error {
	s.begun = true
	return nil
}

func (s *shelf) Abort(cause error) { s.aborted = cause }

func (s *shelf) Finish(b outbound.Backup) error {
	s.finished = &b
	return nil
}

type format func(io.Writer) outbound.BackupWriter

func (f format) NewWriter(to io.Writer) outbound.BackupWriter { return f(to) }

func (f format) NewIncrementWriter(to io.Writer, _ shard.SealedSet) outbound.BackupWriter {
	return f(to)
}

func newMaker(t *testing.T, n *nodes, change func(*backup.Config)) (*backup.Maker, *shelf) {
	t.Helper()
	state, to := states.New(t, "a", "b", "c"), &shelf{}
	c := backup.Config{
		Self: states.ID(t, "a"), View: meta.NewView(state), Peers: n, Clock: states.Clock{}, Timer: states.Clock{},
		Version: "v1",
		Format:  format(func(io.Writer) outbound.BackupWriter { return to }),
	}
	documents := outboundmock.NewMockDocuments(gomock.NewController(t))
	documents.EXPECT().Fence(gomock.Any()).AnyTimes()
	c.Documents = documents
	if change != nil {
		change(&c)
	}
	return backup.NewMaker(c), to
}

func TestABackupHasAllShards(t *testing.T) {
	n := &nodes{}
	m, to := newMaker(t, n, nil)
	if err := m.WriteBackup(t.Context(), io.Discard); err != nil {
		t.Fatal(err)
	}
	b := to.finished
	if b == nil || b.ClusterID != "c1" || b.Version != "v1" || b.ReplicationFactor != 3 ||
		!reflect.DeepEqual(b.Shards, to.shards) {
		t.Fatalf("finished with %+v", b)
	}
	if s := b.Shards[0]; len(b.Shards) != 1 || s.Index != 7 || s.Samples != 3 || s.Bytes != 4 || s.Time.IsZero() ||
		len(s.Sealed) != 2 || !slices.Equal(n.called, []string{"a"}) {
		t.Errorf("shards %+v from %v, want one from this node", b.Shards, n.called)
	}
}

func TestABackupSaysThatItWasNotErased(t *testing.T) {
	n := &nodes{}
	m, to := newMaker(t, n, nil)
	for _, n.unerased = range []string{"the disk is full", ""} {
		if err := m.WriteScheduled(t.Context(), time.Now(), io.Discard); err != nil {
			t.Fatal(err)
		}
		warning, isErased := to.finished.Warning, n.unerased == ""
		if !strings.Contains(warning, n.unerased) || (warning == "") != isErased ||
			(m.CheckErased() == nil) != isErased {
			t.Errorf("with the obstacle %q: the warning is %q, CheckErased=%v", n.unerased, warning, m.CheckErased())
		}
	}
}

func TestOnlyASlowBackupBeginsBeforeItsFirstShard(t *testing.T) {
	f := func(n *nodes, wantBegun bool) {
		t.Helper()
		synctest.Test(t, func(t *testing.T) {
			m, to := newMaker(t, n, nil)
			err := m.WriteBackup(t.Context(), io.Discard)
			if to.begun != wantBegun || (err != nil) != (n.results != nil) {
				t.Errorf("snapshots of %v: begun=%v, %v, want %v", n.takes, to.begun, err, wantBegun)
			}
		})
	}
	noLeader := fault.New(fault.Unavailable, "no_leader", "the shard has no leader")
	f(&nodes{takes: time.Second}, false)
	f(&nodes{takes: 10 * time.Second, results: map[string]error{"a": noLeader, "b": noLeader, "c": noLeader}}, false)
	f(&nodes{takes: time.Hour}, true)
}

func TestAnotherReplicaHelps(t *testing.T) {
	down := fault.New(fault.Unavailable, "node_unreachable", "it is down")
	n := &nodes{results: map[string]error{"a": down, "c": down}}
	m, to := newMaker(t, n, nil)
	if err := m.WriteBackup(t.Context(), io.Discard); err != nil || to.finished == nil || len(n.called) != 3 {
		t.Errorf("err=%v after calling %v, want the replica of the third", err, n.called)
	}
	n.results["b"] = errors.New("a disk at /somewhere")
	err := m.WriteBackup(t.Context(), io.Discard)
	if f := fault.From(err); f.Code() != "no_replica" || !strings.Contains(f.Message(), "it is down") ||
		strings.Contains(f.Message(), "somewhere") {
		t.Errorf("err=%v, want no_replica with the reasons that are meant for clients", err)
	}
}

func TestABrokenTransferIsNotContinued(t *testing.T) {
	n := &nodes{ending: errors.New("the connection broke")}
	m, to := newMaker(t, n, nil)
	if err := m.WriteBackup(t.Context(), io.Discard); !errors.Is(err, n.ending) || to.finished != nil ||
		len(n.called) != 1 {
		t.Errorf("err=%v, finished=%v after calling %v", err, to.finished, n.called)
	}
}

func TestBackupsThatCannotBeMade(t *testing.T) {
	f := func(code string, change func(*backup.Config)) {
		t.Helper()
		m, _ := newMaker(t, &nodes{}, change)
		if err := m.WriteBackup(t.Context(), io.Discard); err == nil || fault.From(err).Code() != code {
			t.Errorf("err=%v, want %s", err, code)
		}
	}
	f("backup_in_memory", func(c *backup.Config) { c.InMemory = true })
	f("not_adopted", func(c *backup.Config) { c.View = states.View(func() *cluster.State { return nil }) })
	synctest.Test(t, func(t *testing.T) {
		m, _ := newMaker(t, &nodes{takes: time.Second}, nil)
		first := make(chan error)
		go func() { first <- m.WriteBackup(t.Context(), io.Discard) }()
		synctest.Wait()
		if err := m.WriteIncrement(t.Context(), shard.Base{}, io.Discard); !errors.Is(err, backup.ErrBusy) {
			t.Errorf("a second backup at a time: %v", err)
		}
		if err := <-first; err != nil {
			t.Error(err)
		}
	})
}
