package model

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
)

// onFiles returns the step that damages a node while the others are sound, and so have all its data.
func onFiles(inject nodeFault) func(*world) error {
	return func(w *world) error {
		if err := w.healNodes(); err != nil {
			return err
		}
		if w.oneIn(2) {
			if err := w.flush(); err != nil {
				return err
			}
		}
		return w.begin(w.strike(pick(w, w.Nodes...), inject))
	}
}

func damageShard(w *world, n *fleet.Node) fault {
	return w.damage(n, pick(w, w.flipBit, w.flipBit, w.zeroEnd, w.cutEnd), "shards/*/*.duckdb")
}

func damageSealed(w *world, n *fleet.Node) fault {
	return w.damage(n, pick(w, w.flipBit, w.flipBit, w.zeroEnd, w.cutEnd), "shards/*/*.sealed")
}

// damageChunks changes a file of the query cache under a running node. No result may change.
func (w *world) damageChunks() error {
	paths, err := filepath.Glob(filepath.Join(pick(w, w.Nodes...).Dir, "duckdb-temp", "chunks", "[0-9]*"))
	must(w.t, err)
	if len(paths) == 0 {
		return errSkip
	}
	file, err := os.OpenFile(pick(w, paths...), os.O_RDWR, 0)
	if err != nil { // The node has just removed it.
		return errSkip
	}
	defer func() { _ = file.Close() }()
	content, err := io.ReadAll(file)
	if err != nil || len(content) == 0 {
		return errSkip
	}
	if _, err := file.WriteAt(pick(w, w.flipBit, w.zeroEnd)(content), 0); err != nil { // The disk has a fault, too.
		return errSkip
	}
	return nil
}

// awaitScrubbed waits until no replica has a damaged sealed file. A verification does not read those, but a scrub does.
func (w *world) awaitScrubbed() error {
	return fleet.Await(w.ctx, *patienceFlag, func(context.Context) error {
		for _, n := range w.Nodes {
			paths, err := filepath.Glob(filepath.Join(n.Dir, "shards", "?", "*.sealed"))
			must(w.t, err)
			for _, path := range paths {
				content, err := os.ReadFile(path)
				if err != nil {
					return err
				}
				if fmt.Sprintf("%x.sealed", sha256.Sum256(content)) != filepath.Base(path) {
					return fmt.Errorf("%s keeps the damaged file %s", n.Name, path)
				}
			}
		}
		return nil
	})
}

func damageLog(w *world, n *fleet.Node) fault {
	w.wiped = time.Now() // The node joins again, as with a new disk.
	return w.damage(n, w.flipBit, "raftlog/*.log", "raftlog/*.sst", "raftlog/MANIFEST-*")
}

// damageRecord hits a file that even a single node must rebuild.
func damageRecord(w *world, n *fleet.Node) fault {
	return w.damage(n, pick(w, w.flipBit, w.zeroEnd, w.cutEnd), "*.json", "shards/*/CURRENT", "shards/*/SEALED")
}

// damage kills a node, changes one of its files, and starts it. It repairs itself amid the next steps.
func (w *world) damage(n *fleet.Node, change func([]byte) []byte, patterns ...string) fault {
	w.kill(n)
	dir := os.DirFS(n.Dir)
	var names []string
	for _, pattern := range patterns {
		matches, err := fs.Glob(dir, pattern)
		must(w.t, err)
		names = append(names, matches...)
	}
	names = slices.DeleteFunc(names, func(name string) bool {
		info, err := fs.Stat(dir, name)
		must(w.t, err)
		return info.Size() == 0
	})
	if len(names) > 0 { // A fourth node may have no shard.
		name := pick(w, names...)
		content, err := fs.ReadFile(dir, name)
		must(w.t, err)
		w.notef("%s of %d bytes", name, len(content))
		must(w.t, os.WriteFile(filepath.Join(n.Dir, name), change(content), 0o600))
	}
	w.launch(n)
	return fault{down: true, mute: true, damaged: true, end: func() {}}
}

// offsetIn draws the position of a byte that is not 0, because much of a shard's file is padding.
func (w *world) offsetIn(content []byte) (at int) {
	for range 1000 {
		at = w.rand.IntN(len(content))
		if content[at] != 0 {
			break
		}
	}
	w.notef("at %d", at)
	return at
}

func (w *world) flipBit(content []byte) []byte {
	w.notef("flipped")
	content[w.offsetIn(content)] ^= 1 << w.rand.IntN(8)
	return content
}

func (w *world) zeroEnd(content []byte) []byte {
	w.notef("zeroed")
	clear(content[w.offsetIn(content):])
	return content
}

func (w *world) cutEnd(content []byte) []byte {
	w.notef("cut")
	return content[:w.offsetIn(content)]
}

func (w *world) hasDamage() bool {
	return slices.ContainsFunc(w.faults, func(f fault) bool { return f.damaged })
}
