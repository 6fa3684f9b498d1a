package bootstrap

import (
	"io/fs"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/raftmetrics/raftmetrics/adapters/datadir"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb"
	"github.com/raftmetrics/raftmetrics/adapters/telemetry"
)

// showMetrics adds the gauges of a node that has not joined a cluster yet. Call it once.
func (n *Node) showMetrics() {
	t := n.metrics
	t.Watch(telemetry.QueriesInFlight, func() float64 { return float64(n.journal.Running()) })
	if n.disk == nil {
		return
	}
	t.Watch(telemetry.DiskReservedBytes, func() float64 { return duckdb.DiskFreeBytesMinDefault })
	t.WatchEach(telemetry.DiskFreeBytes, func(show telemetry.Emit) {
		if free := n.diskFree(); free != nil {
			show(float64(*free))
		}
	})
	t.WatchEach(telemetry.DataBytes, func(show telemetry.Emit) {
		for part, bytes := range dataBytes(n.directory) {
			show(float64(bytes), part)
		}
	})
}

// Parts of the data directory, by the folders in it.
const (
	partShards = "shards"
	partLog    = datadir.LogFolder
	partTemp   = "temp"
	partOther  = "other"
)

// partOf maps the folders of a data directory to its parts.
var partOf = map[string]string{"shards": partShards, datadir.LogFolder: partLog, "duckdb-temp": partTemp}

// dataBytes returns how much of the disk the files in each part of a data directory take. Files that vanish meanwhile do
// not count.
func dataBytes(directory string) map[string]int64 {
	sizes := map[string]int64{partShards: 0, partLog: 0, partTemp: 0, partOther: 0}
	_ = filepath.WalkDir(directory, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return nil //nolint:nilerr // it has vanished
		}
		info, err := d.Info()
		if err != nil {
			return nil //nolint:nilerr // it has vanished
		}
		relative, _ := filepath.Rel(directory, path)
		folder, _, _ := strings.Cut(relative, string(filepath.Separator))
		part, known := partOf[folder]
		if !known {
			part = partOther
		}
		sizes[part] += allocated(info)
		return nil
	})
	return sizes
}

// allocated returns how much of the disk a file takes: the Raft log reserves space ahead, which its size does not show.
func allocated(info fs.FileInfo) int64 {
	const blockBytes = 512
	if stat, ok := info.Sys().(*syscall.Stat_t); ok {
		return stat.Blocks * blockBytes
	}
	return info.Size()
}

// showCluster adds the gauges of a member that say how its cluster is. Call it once.
func (m *member) showCluster() {
	t := m.node.metrics
	t.Watch(telemetry.UnderReplicatedShards, func() float64 { return float64(len(m.heartbeat.UnderReplicated())) })
	t.WatchEach(telemetry.Nodes, func(show telemetry.Emit) {
		silent := len(m.heartbeat.SilentNodes())
		alive, draining := 0, 0
		for _, n := range m.view.State().Nodes() {
			switch {
			case m.heartbeat.Silent(n.ID()):
			case n.Draining():
				draining++
			default:
				alive++
			}
		}
		show(float64(alive), "alive")
		show(float64(silent), "silent")
		show(float64(draining), "draining")
	})
	t.WatchEach(telemetry.ClockOffset, func(show telemetry.Emit) {
		show(m.heartbeat.ClockOffset().Seconds(), m.node.config.NodeID)
	})
	t.Watch(telemetry.MetricsAhead, func() float64 {
		names, _ := m.metricsAhead()
		return float64(len(names))
	})
	t.Watch(telemetry.MemtableLimit, func() float64 { return float64(m.storage.memtableMax) })
}

// showLimits adds the gauges of what is refused above a number. Call it once.
func (m *member) showLimits() {
	t := m.node.metrics
	t.Watch(telemetry.ShardSeriesLimit, func() float64 { return float64(m.node.config.SeriesPerShard) })
	t.Watch(telemetry.MetricSeriesLimit, func() float64 { return float64(m.node.config.SeriesPerMetric) })
	t.WatchEach(telemetry.MetricSeries, func(show telemetry.Emit) {
		for _, s := range m.replication.Shards() {
			_, series := m.storage.shards.LargestMetric(s.Shard)
			show(float64(series), s.Shard.String())
		}
	})
	t.WatchEach(telemetry.KeysUsed, func(show telemetry.Emit) {
		for _, s := range m.replication.Shards() {
			show(m.machine.KeysUsed(s.Shard), s.Shard.String())
		}
	})
}

// showFiles adds the gauge of files with problems.
func (n *Node) showFiles() {
	n.metrics.WatchEach(telemetry.FileProblems, func(show telemetry.Emit) {
		show(float64(len(n.reloader.RejectedFiles())), "refused")
		show(float64(len(n.config.ExposedFiles())), "exposed")
	})
}
