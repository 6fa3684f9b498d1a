package model

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/node/nodetest"
	"github.com/raftmetrics/raftmetrics/tests/support/oracle"
)

// pinDuration is how long the archive keeps the objects of a backup.
const pinDuration = 90 * day

// backup is the last backup, and the samples that it must hold.
type backup struct {
	file    string
	at      time.Time
	samples oracle.Model
}

func (w *world) createBackup() error {
	return w.change(local, func(ctx context.Context, c *node.Client) error {
		b := backup{file: filepath.Join(w.dir, w.unique("backup")), at: w.now()}
		if err := command("backup", "create", b.file)(ctx, c); err != nil {
			return err
		}
		return w.replaceBackup(b)
	})
}

// createIncrementalBackup adds a backup to one directory, whose files outlive tar backups and restored clusters.
func (w *world) createIncrementalBackup() error {
	if w.isUpgrading() {
		return errSkip
	}
	return w.change(local, func(ctx context.Context, c *node.Client) error {
		dir, at := filepath.Join(w.dir, "incremental"), w.now()
		pattern := filepath.Join(dir, "*", "*.json")
		before, _ := filepath.Glob(pattern) // It is well-formed.
		if err := command("backup", "create", "--incremental", dir)(ctx, c); err != nil {
			return err
		}
		after, _ := filepath.Glob(pattern)
		added := slices.DeleteFunc(after, func(name string) bool { return slices.Contains(before, name) })
		if len(added) != 1 {
			return fmt.Errorf("the backup has added the manifests %q", added)
		}
		return w.replaceBackup(backup{file: added[0], at: at})
	})
}

// replaceBackup makes b the last backup, with the present samples, and removes the previous one.
func (w *world) replaceBackup(b backup) error {
	b.samples = oracle.Model{}
	for kind, samples := range w.samples {
		b.samples[kind] = slices.Clone(samples)
	}
	previous := w.backup.file
	w.backup = b
	return os.RemoveAll(previous)
}

func (w *world) restore(dir string, environment []string, args ...string) error {
	args = append([]string{"backup", "restore", w.backup.file, "--data-dir", dir}, args...)
	return commandWith(environment, args...)(w.ctx, w.Nodes[0].Client)
}

// restoreBeside starts a node from the last backup, whatever has happened since, and compares all its samples.
func (w *world) restoreBeside() error {
	if w.backup.file == "" || w.isDown(theStore) || w.now().Sub(w.backup.at) >= pinDuration {
		return errSkip
	}
	dir, shards := filepath.Join(w.dir, w.unique("restored")), pick(w, "1", "2", "2", "3")
	w.notef("%s shards", shards)
	salvages := fmt.Sprint("--allow-missing-shards=", shards != "3") // which must cost an intact backup nothing
	if err := w.restore(dir, nil, "--shards", shards, salvages); err != nil {
		return err
	}
	restored, err := node.Start(w.ctx, nodetest.Binary(), dir, w.options...)
	if err != nil {
		return err
	}
	defer restored.Kill()
	client := restored.NewClient(1)
	defer client.Close()
	return w.await(0, func(ctx context.Context, _ *node.Client) error {
		for _, kind := range allKinds {
			if err := compareSamples(w.backup.samples, w.everything(kind))(ctx, client); err != nil {
				return fmt.Errorf("the restored node: %w", err)
			}
		}
		return nil
	})
}

// restoreInstead loses all nodes after a backup. The run goes on with the restored cluster, which adopts the archive.
func (w *world) restoreInstead() error {
	if w.isUpgrading() {
		return errSkip
	}
	if err := inOrder(w.heal, w.checkMonitoring, w.createBackup); err != nil {
		return err
	}
	for _, n := range w.Nodes {
		w.wipe(n)
	}
	w.restored = w.now()
	clear(w.snapshots)  // They are of another cluster.
	first := w.Nodes[0] // Without its address, the others would try the default port.
	if err := w.restore(first.Dir, []string{"ADVERTISE_ADDR=" + first.Peers}, "--node-id", first.Name); err != nil {
		return err
	}
	return inOrder(w.heal, w.adoptArchive, w.healAndAudit)
}
