package cluster

import (
	"fmt"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
)

// TestBytesAfterAnOutage stops a node for a minute, in which the others flush. It counts what the node receives until
// it has caught up, which must be the log that it missed and not the shards.
func TestBytesAfterAnOutage(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	f := form(t, 2, "SHARDS=4", "METRIC_SPREAD=4", "FLUSH_EVERY=10s")
	gateway, late := f.Nodes[0], f.Node("w1")
	fillShard(t, gateway, testseed.Cases(t, int64(20e6)))
	awaitWhole(t, f)
	_, err := late.Stop(t.Context())
	must(t, err)

	const flushes = `raftmetrics_storage_flushes_total{result="ok"}`
	const seconds, series = 60, 1000
	flushed := sumOfMetric(t, gateway, flushes)
	var lines []byte
	for i := range series {
		lines = fmt.Appendf(lines, "live,h=%d value=%d\n", i, i)
	}
	for range seconds {
		post(t, gateway.Client, "/write", string(lines))
		wait(t, time.Second)
	}
	flushed = sumOfMetric(t, gateway, flushes) - flushed

	before := f.Network.Received(late.Name)
	must(t, late.Launch(t.Context()))
	must(t, late.AwaitReady(t.Context()))
	awaitWhole(t, f)
	received := f.Network.Received(late.Name) - before
	t.Logf("missed %d samples and %d flushes; received %.2f MB, with %d MB of shard files",
		seconds*series, flushed, float64(received)/1e6, shardFileBytes(t, late)/1e6)
	if snapshots := sumOfMetric(t, late, "raftmetrics_snapshot_received_bytes"); flushed == 0 || snapshots > 0 {
		t.Errorf("%d flushes and %d bytes of snapshots, want flushes and no snapshot", flushed, snapshots)
	}
}
