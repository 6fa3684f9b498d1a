package model

import (
	"context"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

// volumeOf returns where a node's directory is while it is not mounted.
func volumeOf(n *fleet.Node) string { return n.Dir + ".volume" }

func (w *world) unmount(n *fleet.Node) {
	must(w.t, os.Rename(n.Dir, volumeOf(n)))
	must(w.t, os.Mkdir(n.Dir, 0o700))
}

func (w *world) mount(n *fleet.Node) {
	must(w.t, os.Rename(n.Dir, w.unique(n.Dir+".covered")))
	must(w.t, os.Rename(volumeOf(n), n.Dir))
}

// replaceDirectory puts an empty directory in the place of a running node's, as an unmount does. The node must exit
// without writing there, and lose nothing once its own directory is back.
func (w *world) replaceDirectory() error {
	n := pick(w, w.Nodes...)
	w.notef("%s", n.Name)
	if err := w.healNodes(); err != nil {
		return err
	}
	w.unmount(n)
	if err := w.awaitLeftAlone(n, nil); err != nil {
		return err
	}
	w.mount(n)
	return w.healNodes()
}

// startEmpty restarts one or two nodes without their volumes. The fault ends with a restart on their own directories.
func (w *world) startEmpty() error {
	nodes := w.shuffledNodes()[:min(pick(w, 1, 2, 2), len(w.Nodes))]
	if err := w.startUnmounted(nodes...); err != nil {
		return err
	}
	if len(w.Nodes) == 1 { // It is a new database, of which the model knows nothing.
		return w.healNodes()
	}
	return nil
}

// mountLate starts a node without its volume, which then appears under the running process.
func (w *world) mountLate() error {
	n := pick(w, w.Nodes...)
	if err := w.startUnmounted(n); err != nil {
		return err
	}
	files := listFiles(volumeOf(n))
	w.mount(n)
	_ = w.attempt(n, call(http.MethodPost, "/cluster/flush", "")) // Only its effect on the files matters.
	if err := w.awaitLeftAlone(n, files); err != nil {
		return err
	}
	return w.healAndAudit()
}

// startUnmounted lets nodes run on empty directories for a time, in which the cluster may readmit them.
func (w *world) startUnmounted(nodes ...*fleet.Node) error {
	if err := w.healNodes(); err != nil {
		return err
	}
	for _, n := range nodes {
		w.record(w.strike(n, loseVolume))
	}
	w.launch(nodes...)
	for _, n := range nodes {
		if err := w.awaitListening(n); err != nil {
			return err
		}
	}
	w.linger(20 * time.Second)
	return nil
}

func loseVolume(w *world, n *fleet.Node) fault {
	w.kill(n)
	w.unmount(n)
	return fault{down: true, mute: true, mayVote: true, damaged: true, outdated: true, end: func() {
		if n.Process != nil {
			w.kill(n)
		}
		if _, err := os.Stat(volumeOf(n)); err == nil {
			w.mount(n)
		}
		w.wiped = time.Now()
		w.launch(n)
	}}
}

// awaitLeftAlone expects a node whose directory was replaced to exit, and the files of the other one to stay the same.
func (w *world) awaitLeftAlone(n *fleet.Node, files []string) error {
	w.doomed[n] = true
	defer w.kill(n)
	err := w.await(0, func(context.Context, *node.Client) (err error) {
		select {
		case <-n.Process.Exited():
		default:
			err = fmt.Errorf("%s %w runs in another directory", n.Name, errNotYet)
		}
		if now := listFiles(n.Dir); !slices.Equal(now, files) {
			changed := slices.DeleteFunc(now, func(file string) bool { return slices.Contains(files, file) })
			return fmt.Errorf("%s has removed files of another directory, or written these: %v", n.Name, changed)
		}
		return err
	})
	if err != nil {
		return err
	}
	if code, _ := n.Process.Wait(); code != 1 || !strings.Contains(n.Process.Log(), "is no longer the directory") {
		return fmt.Errorf("%s exits with code %d, want 1 and the cause", n.Name, code)
	}
	return nil
}

// listFiles returns the path and modification time of everything in a directory. What vanishes meanwhile is missing.
func listFiles(dir string) (files []string) {
	root := os.DirFS(dir)
	_ = fs.WalkDir(root, ".", func(path string, _ fs.DirEntry, _ error) error {
		if info, err := fs.Stat(root, path); err == nil && path != "." {
			files = append(files, path+" "+stamp(info.ModTime()))
		}
		return nil
	})
	return files
}
