package cluster

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"strconv"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
)

// TestLargeShardMoves replaces a node's disk while writes and flushes go on. The shard must arrive in one snapshot, and
// the node must not be ready before that.
func TestLargeShardMoves(t *testing.T) {
	tier.Long(t)
	size := testseed.Cases(t, int64(50e6))
	t.Parallel()
	f := form(t, 2, "SHARDS=1", "METRIC_SPREAD=1", "FLUSH_EVERY=3s", "DUCKDB_MEMORY_LIMIT=1GiB")
	empty := f.Node("w2")
	empty.Kill()
	must(t, empty.Wipe())
	fillShard(t, f.Nodes[0], size)
	l, err := f.StartLoad(context.Background(),
		fleet.LoadOptions{Shards: 1, Spread: 1, Writers: 8, Pace: pace, Tag: "w"})
	must(t, err)
	t.Cleanup(l.Abandon)
	_, err = l.AwaitEach(t.Context(), startMax)
	must(t, err)

	const flushes = `raftmetrics_storage_flushes_total{result="ok"}`
	failedBefore, _ := l.Failures()
	began, acked, flushed := time.Now(), l.Acked(), sumOfMetric(t, f.Nodes[0], flushes)
	must(t, empty.Launch(t.Context()))
	must(t, fleet.Await(t.Context(), 10*healMax, func(ctx context.Context) error {
		a, err := empty.Client.Do(ctx, http.MethodGet, "/readyz", "")
		if err == nil && a.Status != http.StatusOK {
			err = fmt.Errorf("/readyz: %d %s", a.Status, a.Body)
		}
		return err
	}))
	received, stored := sumOfMetric(t, empty, "raftmetrics_snapshot_received_bytes"), shardFileBytes(t, empty)
	t.Logf("ready after %v, %d writes and %d flushes, with %d MB of snapshots and %d MB of shard files",
		time.Since(began).Round(time.Second), l.Acked()-acked, sumOfMetric(t, f.Nodes[0], flushes)-flushed,
		received/1e6, stored/1e6)
	if stored < size/2 || received > stored*3/2 {
		t.Error("want a node that is ready only with the shard, after one snapshot")
	}
	if failed, newest := l.Failures(); failed > failedBefore {
		t.Errorf("%d requests failed; the newest: %q", failed-failedBefore, newest)
	}
	awaitWhole(t, f)
	must(t, l.Stop(t.Context()))
	must(t, l.Check(t.Context(), empty))
}

// fillShard writes samples that do not compress until the node's shard files have the given size.
func fillShard(t *testing.T, n *fleet.Node, size int64) {
	t.Helper()
	const series, perSeries, firstSecond = 100, 1000, 1_600_000_000
	random := rand.New(rand.NewPCG(1, 2))
	var lines []byte
	for i := range series * perSeries {
		lines = fmt.Appendf(lines, "large,h=%d value=%.15g @%03d%03d\n",
			i/perSeries, random.Float64(), i%perSeries, random.IntN(1000))
	}
	batchesMax := int(size / (series * perSeries)) // A sample takes far more than a byte.
	for batch := 0; shardFileBytes(t, n) < size; batch++ {
		if batch > batchesMax {
			t.Fatal("the shard does not grow")
		}
		body := string(bytes.ReplaceAll(lines, []byte("@"), []byte(strconv.Itoa(firstSecond+batch))))
		must(t, fleet.Await(t.Context(), healMax, func(ctx context.Context) error {
			a, err := n.Client.Do(ctx, http.MethodPost, "/write?precision=u", body)
			if err == nil && a.Status != http.StatusNoContent {
				err = fmt.Errorf("write: %d %s", a.Status, a.Body)
			}
			return err
		}))
	}
}
