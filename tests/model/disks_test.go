package model

import (
	"context"
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/tmpfs"
)

// ampleBytes is the free space of a volume without a fault. It takes no memory.
const ampleBytes = 64 << 30

// attachDisk prepares the disk of a new node. A volume is a tmpfs; without the right to mount one, the run has none.
func (w *world) attachDisk(n *fleet.Node) {
	n.Disk = &fleet.Disk{}
	if !w.has("volumes") {
		return
	}
	volume := n.Dir
	must(w.t, os.MkdirAll(volume, 0o700))
	err := tmpfs.Mount(volume, ampleBytes)
	if errors.Is(err, os.ErrPermission) {
		w.t.Logf("full disks are not tested, because no tmpfs can be mounted: %v", err)
		w.features = slices.DeleteFunc(slices.Clone(w.features), func(name string) bool { return name == "volumes" })
		return
	}
	must(w.t, err)
	n.Dir = filepath.Join(volume, "data")
	w.t.Cleanup(func() {
		n.Kill()
		must(w.t, tmpfs.Detach(volume))
	})
}

// setFreeSpace resizes a node's volume. An attempt fails if the files have outgrown the new size meanwhile.
func (w *world) setFreeSpace(n *fleet.Node, bytes uint64) {
	volume := filepath.Dir(n.Dir)
	must(w.t, fleet.Await(w.ctx, *patienceFlag, func(context.Context) error {
		return tmpfs.SetFreeSpace(volume, int64(bytes))
	}))
}

// fillDisk leaves only a part of the reserve. The node must keep replicating and serving reads.
func fillDisk(w *world, n *fleet.Node) fault {
	w.setFreeSpace(n, pick[uint64](w, 200<<20, 450<<20))
	return fault{full: true, problems: []string{"disk_full"}, end: func() { w.setFreeSpace(n, ampleBytes) }}
}

// exhaustDisk leaves next to nothing for a flush. The node may stop by itself, and is killed soon after.
func exhaustDisk(w *world, n *fleet.Node) fault {
	f := killWithin(w, n, 3*time.Second)
	w.setFreeSpace(n, pick[uint64](w, 0, 16<<10, 256<<10))
	_ = w.attempt(n, call(http.MethodPost, "/cluster/flush", "")) // Whether it fails depends on the files.
	f.full = true                                                 // It may have reported that.
	ensureKilled := f.end
	f.end = func() {
		ensureKilled()
		w.setFreeSpace(n, ampleBytes)
	}
	return f
}

// slowDisk lets every request meet its deadline: a change of the cluster state has 5 s for six fsyncs.
func slowDisk(_ *world, n *fleet.Node) fault { return delayDisk(n, 500*time.Millisecond) }

// crawlingDisk makes votes take longer than the election timeout.
func crawlingDisk(w *world, n *fleet.Node) fault {
	delay := pick(w, time.Second, 2*time.Second, 5*time.Second)
	w.notef("%v", delay)
	f := delayDisk(n, delay)
	f.late = true
	return f
}

func stallDisk(_ *world, n *fleet.Node) fault {
	f := delayDisk(n, fleet.Stalled)
	f.down = true
	return f
}

func delayDisk(n *fleet.Node, delay time.Duration) fault {
	n.Disk.SetDelay(delay)
	return fault{problems: []string{"disk_failed", "disk_slow"}, end: func() { n.Disk.SetDelay(0) }}
}

// failDisk makes fsync fail, upon which a node must stop rather than acknowledge anything.
func failDisk(w *world, n *fleet.Node) fault {
	w.doomed[n] = true
	n.Disk.SetFailing(true)
	return fault{down: true, mute: true, problems: unreachable, end: func() {
		w.kill(n)
		n.Disk.SetFailing(false)
	}}
}
