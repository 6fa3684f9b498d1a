package bootstrap

import (
	"github.com/raftmetrics/raftmetrics/adapters/datadir"
	"github.com/raftmetrics/raftmetrics/adapters/telemetry"
)

// registerMetrics adds the gauges that a node has before it joins a cluster. Call it once.
func (n *Node) registerMetrics() {
	t := n.metrics
	t.Watch(telemetry.QueriesInFlight, func() float64 { return float64(n.journal.Running()) })
	n.gates.registerMetrics(t)
	t.WatchFiles(n.reloader)
	if n.certificate != nil {
		t.Watch(telemetry.CertificateExpiry, func() float64 { return float64(n.certificate.Expiry().Unix()) })
	}
	if n.directory != "" {
		t.WatchDisk(n.disk.ReservedBytes, n.disk.Free, func() map[string]int64 { return datadir.Usage(n.directory) })
	}
}

// registerMetrics adds the member's gauges. Call it once.
func (m *member) registerMetrics() {
	t := m.node.metrics
	t.WatchShards(m.replication.Shards, m.replication.Meta, m.storage.shards)
	t.WatchCluster(m.node.config.NodeID, m.heartbeat)
	t.Watch(telemetry.HostsOutsideCluster, func() float64 { return float64(len(m.recruiter.Outsiders())) })
	t.WatchFailedDisks(m.owners.View)
	t.WatchOverdueSteps(m.owners.View)
	t.WatchLimits(m.node.config.SeriesLimits(), m.replication, m.storage.shards, m.machine.KeysUsed)
	t.Watch(telemetry.MemtableLimit, func() float64 { return float64(m.storage.memtableBytesMax) })
	t.Watch(telemetry.MemoryLimit, func() float64 { return float64(m.health.MemoryBytes) })
	t.Watch(telemetry.MemoryNeeded, func() float64 { return float64(m.health.MemoryNeeded()) })
	t.Watch(telemetry.SeriesCached, func() float64 {
		held, _ := m.node.series.Series()
		return float64(held)
	})
	t.Watch(telemetry.MetricsAhead, func() float64 {
		names, _ := m.health.MetricsAhead()
		return float64(len(names))
	})
	m.showMonitoring()
	m.showArchive()
	t.Watch(telemetry.RetentionSizeUsed, m.trimmer.UsedRatio)
	t.Watch(telemetry.RetentionCutoffAge, m.retention.CutoffAge)
	t.Watch(telemetry.RetentionBehind, func() float64 { return m.health.RetentionBehind().Seconds() })
	m.storage.registerMetrics(t)
}

// registerMetrics adds the storage's gauges and counters. Call it once.
func (s *storage) registerMetrics(t *telemetry.Telemetry) {
	t.Watch(telemetry.MemtableBytes, func() float64 { return float64(s.shards.MemtableBytes()) })
	files := s.files
	if files == nil {
		return
	}
	t.WatchTotal(telemetry.StorageCompactedSamples, func() float64 {
		return float64(files.CompactionTotals().RowsCompacted)
	})
	t.WatchTotal(telemetry.StorageDroppedSamples, func() float64 {
		return float64(files.CompactionTotals().RowsExpired)
	})
	t.WatchTotal(telemetry.StorageFreedBytes, func() float64 { return float64(files.CompactionTotals().BytesFreed) })
	t.Watch(telemetry.SealedFiles, func() float64 { return float64(files.Upkeep().SealedFiles) })
	t.Watch(telemetry.SealedBytes, func() float64 { return float64(files.Upkeep().SealedBytes) })
	t.Watch(telemetry.ScrubbedBytes, func() float64 { return float64(files.Upkeep().ScrubbedBytes) })
	t.Watch(telemetry.SealBacklogBytes, func() float64 { return float64(files.Upkeep().SealBacklogBytes) })
	t.Watch(telemetry.EraseBacklogBytes, func() float64 { return float64(files.Upkeep().EraseBacklogBytes) })
	t.WatchTotal(telemetry.CacheHits, func() float64 { hits, _, _ := files.CacheUse(); return float64(hits) })
	t.WatchTotal(telemetry.CacheMisses, func() float64 { _, misses, _ := files.CacheUse(); return float64(misses) })
	t.WatchTotal(telemetry.CacheReuses, func() float64 { return float64(files.CacheReuses()) })
	t.Watch(telemetry.CacheBytes, func() float64 { _, _, bytes := files.CacheUse(); return float64(bytes) })
}
