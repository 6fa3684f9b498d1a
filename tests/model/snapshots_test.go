package model

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

// snapshot is a copy of a node's directory at one instant, as a snapshot of its disk is.
type snapshot struct {
	dir string
	at  time.Time
}

// snapshotAll takes the snapshots that later steps revert to and clone.
func (w *world) snapshotAll() error {
	for _, n := range w.soundNodes() {
		w.takeSnapshot(n)
	}
	return nil
}

// takeSnapshot replaces the snapshot of a running node.
func (w *world) takeSnapshot(n *fleet.Node) {
	must(w.t, os.RemoveAll(w.snapshots[n].dir))
	s := snapshot{dir: filepath.Join(w.dir, w.unique("snapshot")), at: time.Now()}
	must(w.t, n.Process.Signal(syscall.SIGSTOP))
	must(w.t, fleet.Await(w.ctx, *patienceFlag, func(context.Context) error { return checkStopped(n.Process.PID()) }))
	w.copyDirectory(n.Dir, s.dir)
	must(w.t, n.Process.Signal(syscall.SIGCONT))
	w.snapshots[n] = s
	w.disruptions = append(w.disruptions, time.Now())
}

// checkStopped fails while a thread of the process may still be writing.
func checkStopped(pid int) error {
	threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/status", pid)) // The pattern is valid.
	for _, thread := range threads {
		status, err := os.ReadFile(thread)
		if err != nil {
			return err
		}
		if !strings.Contains(string(status), "(stopped)") {
			return fmt.Errorf("%s is not stopped", thread)
		}
	}
	return nil
}

func (w *world) copyDirectory(from, to string) {
	if out, err := exec.CommandContext(w.ctx, "cp", "-a", from, to).CombinedOutput(); err != nil {
		w.t.Fatalf("copy %s: %v: %s", from, err, out)
	}
}

// pickSnapshot ends the faults of nodes, and returns a node whose snapshot lacks at least one write.
func (w *world) pickSnapshot() (*fleet.Node, error) {
	n := pick(w, w.Nodes...)
	if err := w.healNodes(); err != nil {
		return nil, err
	}
	if _, exists := w.snapshots[n]; w.oneIn(3) || !exists {
		w.takeSnapshot(n)
	}
	w.notef("snapshot of %s", w.snapshots[n].at.UTC().Format(time.TimeOnly))
	return n, inOrder(func() error { return w.writeUntimed(nil) }, w.awaitWhole)
}

// mayHaveRejoined reports whether a node's snapshot may be of an earlier incarnation.
func (w *world) mayHaveRejoined(n *fleet.Node) bool { return w.wiped.After(w.snapshots[n].at) }

// revert puts the snapshot in the place of a stopped node's directory.
func (w *world) revert(n *fleet.Node) {
	must(w.t, n.Wipe())
	w.copyDirectory(w.snapshots[n].dir, n.Dir)
	w.wiped = time.Now()
}

// revertNode starts a node from its snapshot while the others run. The cluster must repair it by itself, unless the
// node may have joined again since then.
func (w *world) revertNode() error {
	n, err := w.pickSnapshot()
	if err != nil {
		return err
	}
	return w.begin(w.strike(n, func(w *world, n *fleet.Node) fault {
		outdated := w.mayHaveRejoined(n)
		w.kill(n)
		w.revert(n)
		w.launch(n)
		return fault{down: true, mute: true, damaged: true, outdated: outdated, end: func() {}}
	}))
}

// cloneNode starts a node's snapshot at another address, beside the original. The clone runs amid the next steps.
func (w *world) cloneNode() error {
	original, err := w.pickSnapshot()
	if err != nil {
		return err
	}
	w.notef("%s", original.Name)
	clone, err := w.Clone(w.ctx, original, w.unique("clone"))
	must(w.t, err)
	w.t.Cleanup(clone.Kill)
	w.copyDirectory(w.snapshots[original].dir, clone.Dir)
	// Its pages would be taken for the original's.
	clone.Environment = append(clone.Environment, "ALERT_LAST_RESORT=false")
	must(w.t, clone.Launch(w.ctx))
	// No other node may fail meanwhile, as after damage: a clone rightly takes the place of an unreachable original.
	f := fault{part: original.Name, damaged: true, end: func() {
		clone.Kill()
		must(w.t, clone.Wipe())
	}}
	if !w.mayHaveRejoined(original) {
		f.problems = []string{"duplicate_node"}
	}
	w.record(f)
	if err := w.awaitRejected(clone, original); err != nil {
		return err
	}
	for _, n := range w.Nodes {
		if err := w.await(0, func(ctx context.Context, _ *node.Client) error { return w.probe(ctx, n) }); err != nil {
			return fmt.Errorf("%s beside a clone: %w", n.Name, err)
		}
	}
	return w.awaitReport(f)
}

// awaitRejected expects a clone to report that it is no member, and the original to keep its address.
func (w *world) awaitRejected(clone, original *fleet.Node) error {
	return w.await(0, func(ctx context.Context, _ *node.Client) error {
		view, err := w.Others(original)[0].View(ctx)
		if err != nil {
			return err
		}
		for _, member := range view.Nodes {
			if member.Address == clone.Peers {
				return fmt.Errorf("the cluster has given the running %s the address of its clone", member.ID)
			}
		}
		h, err := healthOf(ctx, clone)
		if err == nil && !h.shows("not_a_member") {
			return fmt.Errorf("the clone is %w %v", errNotYet, h)
		}
		return err
	})
}
