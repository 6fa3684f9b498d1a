package cluster

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
)

// TestLostLogsDestroyNothing damages the log of one node, which heals, and then those of all three.
func TestLostLogsDestroyNothing(t *testing.T) {
	t.Parallel()
	f := form(t, 2, "STORAGE=duckdb")
	l := load(t, f)
	loseLog := func(n *fleet.Node) {
		n.Kill()
		for _, path := range files(t, n, "raftlog/MANIFEST-*") {
			must(t, os.Remove(path))
		}
	}
	first := f.Node("c1")
	must(t, os.WriteFile(filepath.Join(first.Dir, "nightly.tar"), nil, 0o600))
	loseLog(first)
	must(t, first.Restart(t.Context()))
	awaitNoQuarantine(t, first)
	settle(t, f, l)
	flush(t, f)

	args := []string{"recover", "--to", filepath.Join(t.TempDir(), "data")}
	for _, n := range f.Nodes {
		loseLog(n)
		args = append(args, "--from", n.Dir)
	}
	for range 2 {
		for _, n := range f.Nodes {
			must(t, n.Launch(t.Context()))
		}
		for _, n := range f.Nodes {
			must(t, fleet.Await(t.Context(), startMax, func(ctx context.Context) error {
				a, err := n.Client.Do(ctx, http.MethodGet, "/health", "")
				if !strings.Contains(a.Body, "has lost its Raft log") || !strings.Contains(a.Body, "MiB of data") {
					return fmt.Errorf("%s: /health: %s %w, want the advice and the size", n.Name, a.Body, err)
				}
				return nil
			}))
		}
		for _, n := range f.Nodes {
			n.Kill()
		}
	}
	files(t, first, "nightly.tar")
	t.Log(succeed(t, args...))
	recovered(t, args[2], l)
}

// TestQuarantineYieldsItsSpace loses the log of a node whose replicas take two thirds of its disk.
func TestQuarantineYieldsItsSpace(t *testing.T) {
	t.Parallel()
	f := prepare(t, 2, "STORAGE=duckdb")
	n := f.Node("w1")
	mountDisk(t, n, smallDiskBytes)
	must(t, f.Start(t.Context()))
	awaitWhole(t, f)
	l := load(t, f)
	n.Kill()
	fill(t, filepath.Join(n.Dir, "shards", "0", "99.duckdb"), smallDiskBytes/3*2)
	must(t, os.RemoveAll(filepath.Join(n.Dir, "raftlog")))
	must(t, n.Restart(t.Context()))
	awaitNoQuarantine(t, n)
	settle(t, f, l)
}

// awaitNoQuarantine waits until the node has removed what it has set aside.
func awaitNoQuarantine(t *testing.T, n *fleet.Node) {
	t.Helper()
	must(t, fleet.Await(t.Context(), healMax, func(context.Context) error {
		for _, pattern := range []string{"quarantine/*", "shards/*.quarantine-*"} {
			if left, err := filepath.Glob(filepath.Join(n.Dir, pattern)); err != nil || len(left) > 0 {
				return fmt.Errorf("%v are left: %w", left, err)
			}
		}
		return nil
	}))
}
