package cluster

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
)

// TestCatchUp restarts a node that has missed flushes, behind a slow link, while writes and flushes go on. As soon as
// it is ready the next node is stopped, which must fail no write.
func TestCatchUp(t *testing.T) {
	t.Parallel()
	for name, retention := range map[string]string{"by log": "1GiB", "by snapshot": "0"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := form(t, 2, "FLUSH_EVERY=3s", "RAFT_LOG_RETENTION_LIMIT="+retention)
			l := load(t, f)
			late, next := f.Node("w1"), f.Node("w2")
			_, err := late.Stop(t.Context())
			must(t, err)
			awaitInactive(t, f, late)
			lengthenLogs(t, next.Client)
			for _, n := range f.Others(late) {
				const flushes = `raftmetrics_storage_flushes_total{result="ok"}`
				want := sumOfMetric(t, n, flushes) + 2*shards
				must(t, fleet.Await(t.Context(), healMax, func(ctx context.Context) error {
					//nolint:contextcheck // bounded by the test's context
					if got := sumOfMetric(t, n, flushes); got < want {
						return errors.Join(fmt.Errorf("%s has flushed %d times, want %d", n.Name, got, want),
							fleet.Pause(ctx, time.Second))
					}
					return nil
				}))
			}

			f.Network.Throttle(late.Name, 1<<20)
			must(t, late.Launch(t.Context()))
			if retention == "0" {
				must(t, fleet.Await(t.Context(), healMax, func(ctx context.Context) error {
					return saysCatchingUp(ctx, late)
				}))
			}
			must(t, late.AwaitReady(t.Context()))
			received, stored := sumOfMetric(t, late, "raftmetrics_snapshot_received_bytes"), shardFileBytes(t, late)
			t.Logf("ready after %d bytes of snapshots, with %d bytes of shard files", received, stored)
			if (received > 0) != (retention == "0") || received > stored*3/2 {
				t.Errorf("received %d bytes of snapshots for %d bytes of shard files", received, stored)
			}

			failedBefore, _ := l.Failures()
			_, err = next.Stop(t.Context())
			must(t, err)
			_, err = l.AwaitEach(t.Context(), recoveryMax)
			must(t, err)
			if failed, newest := l.Failures(); failed > failedBefore {
				t.Errorf("%d requests failed; the newest: %q", failed-failedBefore, newest)
			}
			f.Network.Restore()
			must(t, next.Restart(t.Context()))
			settle(t, f, l)
		})
	}
}

// saysCatchingUp returns an error unless the node's /health names what it waits for.
func saysCatchingUp(ctx context.Context, n *fleet.Node) error {
	a, err := n.Client.Do(ctx, http.MethodGet, "/health", "")
	if err == nil && !strings.Contains(a.Body, "is catching up on shard") {
		err = fmt.Errorf("/health says %s", a.Body)
	}
	return err
}

// sumOfMetric adds up the node's own metrics that start with prefix.
func sumOfMetric(t *testing.T, n *fleet.Node, prefix string) (total int64) {
	t.Helper()
	a, err := n.Client.Do(t.Context(), http.MethodGet, "/metrics", "")
	must(t, err)
	for line := range strings.Lines(a.Body) {
		if fields := strings.Fields(line); strings.HasPrefix(line, prefix) {
			value, err := strconv.ParseFloat(fields[len(fields)-1], 64)
			must(t, err)
			total += int64(value)
		}
	}
	return total
}

// shardFileBytes returns the size of the node's shard files.
func shardFileBytes(t *testing.T, n *fleet.Node) (total int64) {
	t.Helper()
	must(t, filepath.WalkDir(filepath.Join(n.Dir, "shards"), func(path string, entry fs.DirEntry, err error) error {
		if err == nil && strings.HasSuffix(path, ".duckdb") {
			var info fs.FileInfo
			if info, err = entry.Info(); err == nil {
				total += info.Size()
			}
		}
		if errors.Is(err, fs.ErrNotExist) { // replaced meanwhile
			return nil
		}
		return err
	}))
	return total
}
