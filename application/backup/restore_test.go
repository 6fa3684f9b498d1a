package backup_test

import (
	"context"
	"errors"
	"io"
	"slices"
	"testing"

	"github.com/raftmetrics/raftmetrics/application/backup"
	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// restoring is a backup of one shard, and the node that is built from it.
type restoring struct {
	backup outbound.Backup
	steps  []string
	fails  string // the step that does
}

var errStep = errors.New("the step failed")

func (r *restoring) step(name string) error {
	r.steps = append(r.steps, name)
	if name == r.fails {
		return errStep
	}
	return nil
}

func (r *restoring) Backup() outbound.Backup { return r.backup }

func (r *restoring) EachShard(use func(outbound.BackupShard, io.Reader) error) error {
	return use(outbound.BackupShard{}, nil)
}

func (r *restoring) PlaceShard(context.Context, shard.ID, []shard.SealedFile, io.Reader) error {
	return r.step("place")
}

func (r *restoring) DistributeShard(context.Context, shard.ID, []shard.SealedFile, io.Reader) error {
	return r.step("distribute")
}

func (r *restoring) InheritArchive(state archive.State) error { return r.step(state.URL) }

func (r *restoring) Finish(context.Context) error { return r.step("finish") }

func TestRestore(t *testing.T) {
	t.Parallel()
	placement := func(shards int) shard.Map {
		m, err := shard.NewMap(shards, 1)
		if err != nil {
			t.Fatal(err)
		}
		return m
	}
	f := func(shards int, fails string, want ...string) {
		t.Helper()
		r := &restoring{fails: fails}
		r.backup.Placement, r.backup.Archive.URL = placement(1), "/archive"
		err := backup.Restore(t.Context(), r, r, placement(shards))
		if errors.Is(err, errStep) != (fails != "") || !slices.Equal(r.steps, want) {
			t.Errorf("Restore=%v after %q, want %q", err, r.steps, want)
		}
	}
	f(1, "", "place", "/archive", "finish")
	f(2, "", "distribute", "/archive", "finish")
	f(1, "place", "place")
	f(1, "/archive", "place", "/archive")
}
