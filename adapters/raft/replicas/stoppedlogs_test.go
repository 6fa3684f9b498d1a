package replicas_test

import (
	"path/filepath"
	"testing"

	"github.com/rs/zerolog"

	"github.com/raftmetrics/raftmetrics/adapters/raft/multiraft"
	"github.com/raftmetrics/raftmetrics/adapters/raft/raftlog"
	"github.com/raftmetrics/raftmetrics/adapters/raft/replicas"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// TestStoppedLogs reads the log of a founding replica that wrote nothing.
func TestStoppedLogs(t *testing.T) {
	folder := filepath.Join(t.TempDir(), "log")
	store, err := raftlog.Open(raftlog.Options{
		Dir: folder, FS: raftlog.PrivateFS(), Log: zerolog.Nop(), Fatal: func(err error) { t.Error(err) },
	})
	if err != nil {
		t.Fatal(err)
	}
	membership, err := multiraft.Membership(7)
	if err != nil {
		t.Fatal(err)
	}
	if err := store.Write([]multiraft.LogWrite{
		multiraft.CreateFounder(multiraft.GroupOf(1), 7, membership),
	}); err != nil {
		t.Fatal(err)
	}
	if err := store.Close(); err != nil {
		t.Fatal(err)
	}
	logs, err := replicas.OpenStoppedLogs(folder, filepath.Join(t.TempDir(), "copy"))
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := logs.Close(); err != nil {
			t.Error(err)
		}
	}()
	if got, has, err := logs.Extent(1); err != nil || !has || got != (outbound.LogExtent{Start: 1, Last: 1, Term: 1}) {
		t.Errorf("Extent=%+v, %v, %v, want the founding entry", got, has, err)
	}
	if got, has, err := logs.Extent(0); err != nil || has {
		t.Errorf("Extent=%+v, %v, %v of a shard without a replica", got, has, err)
	}
	if err := logs.Replay(1, 1, 0, func(e []inbound.Entry) error {
		t.Errorf("entries %v", e)
		return nil
	}); err != nil {
		t.Error(err)
	}
}

func TestStoppedLogsMissing(t *testing.T) {
	if _, err := replicas.OpenStoppedLogs(filepath.Join(t.TempDir(), "none"),
		t.TempDir()); fault.From(err).Code() != "log_lost" {
		t.Errorf("Open=%v, want log_lost", err)
	}
}
