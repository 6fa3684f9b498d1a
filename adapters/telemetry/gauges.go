package telemetry

import (
	"time"

	"github.com/raftmetrics/raftmetrics/domain/ownership"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// WatchDisk adds the gauges of the data directory. free returns nil if the free space is unknown, and usage the bytes
// of each part of the directory.
func (t *Telemetry) WatchDisk(reservedBytes int64, free func() *int64, usage func() map[string]int64) {
	t.Watch(DiskReservedBytes, func() float64 { return float64(reservedBytes) })
	t.WatchEach(DiskFreeBytes, func(emit Emit) {
		if bytes := free(); bytes != nil {
			emit(float64(*bytes))
		}
	})
	t.WatchEach(DataBytes, func(emit Emit) {
		for part, bytes := range usage() {
			emit(float64(bytes), part)
		}
	})
}

// WatchFailedDisks adds the gauge of the live nodes' disks. view must not block.
func (t *Telemetry) WatchFailedDisks(view func() *ownership.View) {
	t.WatchEach(DiskFailed, func(emit Emit) {
		for _, r := range view().Live {
			failed := 0.0
			if r.Disk.State == ownership.DiskFailed {
				failed = 1
			}
			emit(failed, r.Node.String())
		}
	})
}

// WatchOverdueSteps adds the gauge of the live nodes' overdue steps. view must not block.
func (t *Telemetry) WatchOverdueSteps(view func() *ownership.View) {
	t.WatchEach(StepOverdue, func(emit Emit) {
		for _, h := range view().Hangs() {
			emit(h.Age.Seconds(), h.Node.String(), h.Kind.String())
		}
	})
}

// Files are the files that options name. Its methods return at once.
type Files interface {
	// RejectedFiles has an item for each file that cannot be used.
	RejectedFiles() []string
	// ExposedFiles has an item for each file with secrets that every user can read.
	ExposedFiles() []string
}

// WatchFiles adds the gauge of files with problems.
func (t *Telemetry) WatchFiles(files Files) {
	t.WatchEach(FileProblems, func(emit Emit) {
		emit(float64(len(files.RejectedFiles())), "refused")
		emit(float64(len(files.ExposedFiles())), "exposed")
	})
}

// Cluster is what a member knows of its cluster. Its methods return at once.
type Cluster interface {
	// UnderReplicated returns the shards with fewer live replicas than wanted.
	UnderReplicated() []shard.ID
	// CountNodes counts the members by their state.
	CountNodes() (alive, unreachable, draining int)
	// ClockOffset returns by how much this node's clock is ahead of the cluster time.
	ClockOffset() time.Duration
}

// WatchCluster adds the gauges of the cluster, as the node with the given name sees it.
func (t *Telemetry) WatchCluster(node string, c Cluster) {
	t.Watch(UnderReplicatedShards, func() float64 { return float64(len(c.UnderReplicated())) })
	t.WatchEach(Nodes, func(emit Emit) {
		alive, unreachable, draining := c.CountNodes()
		emit(float64(alive), "alive")
		emit(float64(unreachable), "silent")
		emit(float64(draining), "draining")
	})
	t.WatchEach(ClockOffset, func(emit Emit) { emit(c.ClockOffset().Seconds(), node) })
}

// WatchLimits adds the gauges of the limits on series and idempotency keys, and of how close each shard is to them.
// keysUsed returns the used fraction of a shard's keys.
func (t *Telemetry) WatchLimits(
	limits outbound.SeriesLimits, replicas outbound.ReplicaStatus, series outbound.ShardWriter,
	keysUsed func(shard.ID) float64,
) {
	t.Watch(ShardSeriesLimit, func() float64 { return float64(limits.Shard) })
	t.Watch(MetricSeriesLimit, func() float64 { return float64(limits.Metric) })
	t.WatchEach(MetricSeries, func(emit Emit) {
		for _, s := range replicas.Shards() {
			_, count := series.LargestMetric(s.Shard)
			emit(float64(count), s.Shard.String())
		}
	})
	t.WatchEach(KeysUsed, func(emit Emit) {
		for _, s := range replicas.Shards() {
			emit(keysUsed(s.Shard), s.Shard.String())
		}
	})
}
