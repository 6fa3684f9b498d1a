package model

import (
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
)

// failFlushes leaves a node with full memtables that it cannot flush, while its Raft log works. It must pass writes on.
// The node has a small limit until its next start, since the model has too few samples to reach the default.
func (w *world) failFlushes() error {
	if w.runsRelease() {
		return errSkip
	}
	if err := w.healNodes(); err != nil {
		return err
	}
	const limit = "MEMTABLE_MEMORY_LIMIT=1MiB"
	n := pick(w, slices.DeleteFunc(slices.Clone(w.Nodes), func(n *fleet.Node) bool { return !w.hasEveryShard(n) })...)
	n.Environment = append(n.Environment, limit)
	err := inOrder(func() error { return w.restartWith(n, n.Binary) }, w.awaitWhole)
	n.Environment = slices.DeleteFunc(n.Environment, func(option string) bool { return option == limit })
	if err != nil {
		return err
	}
	f := w.strike(n, failShardFiles)
	w.record(f)
	return inOrder(w.writeBallast, w.writeBallast, func() error { return w.endure(f) })
}

func failShardFiles(_ *world, n *fleet.Node) fault {
	n.Disk.SetFailingShards(true)
	return fault{full: true, problems: []string{"flush_failed"}, end: func() { n.Disk.SetFailingShards(false) }}
}

// writeBallast writes more than half a MiB of samples to a metric that the model does not read.
func (w *world) writeBallast() error {
	var lines strings.Builder
	now := w.now().UnixMicro()
	for i := range int64(80_000) {
		fmt.Fprintf(&lines, "ballast,n=%d value=%v %d\n", i%10, w.rand.Float64(), now+i)
	}
	return w.change(local, call(http.MethodPost, "/write?precision=u", lines.String()))
}
