package recovery_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"testing"
	"time"

	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/adapters/storage/memory"
	"github.com/raftmetrics/raftmetrics/application/cluster/meta"
	"github.com/raftmetrics/raftmetrics/application/command"
	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/mocks/outboundmock"
	"github.com/raftmetrics/raftmetrics/tests/support/states"
)

// archived returns the state of an archive that has written the days before one, and dropped those before day 5.
func archived(generation uint64, written archive.Day) archive.State {
	return archive.State{
		Settings: archive.Settings{URL: "/archive", After: time.Hour, KeepLocal: time.Hour},
		Role:     archive.Writer, Generation: generation,
		Closing: written, Closed: written, Written: written, Dropped: 5,
		Versions: []archive.Version{{Day: written - 1, Attempt: "x", Checksum: "00"}},
	}
}

// published returns a store whose last index is of a cluster that has adopted the archive.
func published(t *testing.T) outbound.ObjectStores {
	t.Helper()
	indexes := map[string]archive.State{
		"index/1-1.json": archived(1, 10), "index/1-2.json": archived(1, 20), "index/2-1.json": archived(2, 30),
	}
	controller := gomock.NewController(t)
	stores, store := outboundmock.NewMockObjectStores(controller), outboundmock.NewMockObjectStore(controller)
	stores.EXPECT().Open("/archive").Return(store, nil)
	store.EXPECT().List(gomock.Any(), "index/", gomock.Any()).DoAndReturn(
		func(_ context.Context, _ string, visit func(outbound.ObjectInfo) error) (err error) {
			for name := range indexes {
				err = errors.Join(err, visit(outbound.ObjectInfo{Name: name}))
			}
			return err
		})
	store.EXPECT().Open(gomock.Any(), gomock.Any()).AnyTimes().DoAndReturn(
		func(_ context.Context, name string) (io.ReadCloser, error) {
			content, err := archive.Index{State: indexes[name]}.Encode()
			return io.NopCloser(bytes.NewReader(content)), err
		})
	return stores
}

// withArchive returns an encoded state that knows the days before 10.
func withArchive(t *testing.T) []byte {
	t.Helper()
	return encoded(t, archived(1, 10))
}

func encoded(t *testing.T, s archive.State) []byte {
	t.Helper()
	state := states.New(t, "a")
	if err := errors.Join(state.SetFormatLevel(cluster.LevelMin),
		state.InheritArchive(s)); err != nil {
		t.Fatal(err)
	}
	founding, err := meta.EncodeState(state)
	if err != nil {
		t.Fatal(err)
	}
	return founding
}

func TestArchiveServesALostShard(t *testing.T) {
	t.Parallel()
	node, to := newLeft(t, "a", nil), &builder{disk: memory.NewDisk()}
	node.membership.Founding, node.logErr = withArchive(t), fault.New(fault.Corrupt, "log_lost", "it has no Raft log")
	if err := surveyed(t, node).Fill(t.Context(), to, &progress{}); err != nil || to.archive.Dropped != 10 {
		t.Errorf("%+v, %v; want all written days to be read from the archive", to.archive, err)
	}
	r := surveyed(t, node)
	r.ArchiveLost = true
	if err := r.Fill(t.Context(), to, &progress{}); err != nil || to.archive.Dropped != 5 {
		t.Errorf("%+v, %v; want the shards to keep their days without the archive", to.archive, err)
	}
}

func TestLostShardKeepsReopenedDays(t *testing.T) {
	t.Parallel()
	s := archived(1, 10)
	s.Former = []archive.Version{{Day: 12, Attempt: "y", Checksum: "00"}}
	node, to := newLeft(t, "a", nil), &builder{disk: memory.NewDisk()}
	node.membership.Founding, node.logErr = encoded(t, s), fault.New(fault.Corrupt, "log_lost", "it has no Raft log")
	err := surveyed(t, node).Fill(t.Context(), to, &progress{})
	if err != nil || to.archive.Dropped != 10 || len(to.archive.Former) > 0 {
		t.Errorf("%+v, %v; want day 12 in the shards, and its version left to the adoption", to.archive, err)
	}
}

// TestArchiveCatchesUpWithShards has a shard that may have dropped more days than the state knows.
func TestArchiveCatchesUpWithShards(t *testing.T) {
	t.Parallel()
	founding := withArchive(t)
	recoverWith := func(dropped archive.Day, stores outbound.ObjectStores) (archive.State, error) {
		bound := command.EncodeBound(archive.Boundary{Closed: (dropped + 1).Start(), Dropped: dropped.Start()})
		node := newLeft(t, "a", append(writes(0), inbound.Entry{Index: 3, Term: 1, Commands: [][]byte{bound}}))
		node.membership.Founding = founding
		r, to := surveyed(t, node), &builder{disk: memory.NewDisk()}
		r.Stores = stores
		err := r.Fill(t.Context(), to, &progress{})
		return to.archive, err
	}
	f := func(dropped archive.Day, stores outbound.ObjectStores, wantDropped, wantWritten, wantClosing archive.Day) {
		t.Helper()
		got, err := recoverWith(dropped, stores)
		if err != nil || got.Check() != nil || got.Dropped != wantDropped || got.Written != wantWritten ||
			got.Closing != wantClosing {
			t.Errorf("shard dropped before day %d: %+v, %v", dropped, got, err)
		}
	}
	f(3, nil, 5, 10, 10)
	f(10, nil, 10, 10, 11)
	f(15, published(t), 15, 20, 20)
	if _, err := recoverWith(25, published(t)); err == nil || fault.From(err).Code() != "archive_behind" {
		t.Errorf("error=%v, want archive_behind", err)
	}
	down, controller := errors.New("down"), gomock.NewController(t)
	stores, store := outboundmock.NewMockObjectStores(controller), outboundmock.NewMockObjectStore(controller)
	stores.EXPECT().Open("/archive").Return(nil, down)
	stores.EXPECT().Open("/archive").Return(store, nil)
	store.EXPECT().List(gomock.Any(), "index/", gomock.Any()).Return(down)
	for range 2 {
		if got, err := recoverWith(15, stores); !errors.Is(err, down) || got.Enabled() {
			t.Errorf("without the store: %+v, %v; want its error", got, err)
		}
	}
}
