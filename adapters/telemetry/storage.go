package telemetry

import (
	"context"
	"io"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// flusher is a ShardKeeper whose flushes are measured.
type flusher struct {
	outbound.ShardKeeper
	stored, failed prometheus.Counter
	seconds        prometheus.Observer
}

// Flusher wraps next to measure its flushes.
func (t *Telemetry) Flusher(next outbound.ShardKeeper) outbound.ShardKeeper {
	return &flusher{
		ShardKeeper: next,
		stored:      t.Counter(StorageFlushes, "ok"),
		failed:      t.Counter(StorageFlushes, "failed"),
		seconds:     t.Histogram(StorageFlushSeconds),
	}
}

// Flush implements outbound.ShardKeeper.
func (f *flusher) Flush(ctx context.Context, id shard.ID) (uint64, error) {
	began := time.Now()
	durable, err := f.ShardKeeper.Flush(ctx, id)
	f.seconds.Observe(time.Since(began).Seconds())
	if err != nil {
		f.failed.Inc()
	} else {
		f.stored.Inc()
	}
	return durable, err
}

// compactor is a ShardKeeper whose compaction steps are measured.
type compactor struct {
	outbound.ShardKeeper
	done, failed prometheus.Counter
	seconds      prometheus.Observer
}

// Compactor wraps next to measure its compactions.
func (t *Telemetry) Compactor(next outbound.ShardKeeper) outbound.ShardKeeper {
	return &compactor{
		ShardKeeper: next,
		done:        t.Counter(StorageCompactions, "ok"),
		failed:      t.Counter(StorageCompactions, "failed"),
		seconds:     t.Histogram(StorageCompactionSeconds),
	}
}

// Compact implements outbound.ShardKeeper. A canceled compaction does not count as failed.
func (m *compactor) Compact(ctx context.Context, id shard.ID, all bool) (bool, error) {
	began := time.Now()
	more, err := m.ShardKeeper.Compact(ctx, id, all)
	m.seconds.Observe(time.Since(began).Seconds())
	switch {
	case err == nil:
		m.done.Inc()
	case ctx.Err() == nil:
		m.failed.Inc()
	}
	return more, err
}

// snapshots are Snapshots whose sent bytes are counted.
type snapshots struct {
	outbound.Snapshots
	bytes prometheus.Counter
}

// Snapshots wraps next to count the snapshot bytes that are read for other nodes.
func (t *Telemetry) Snapshots(next outbound.Snapshots) outbound.Snapshots {
	return snapshots{next, t.Counter(SnapshotSentBytes)}
}

// OpenSnapshot implements outbound.Snapshots.
func (m snapshots) OpenSnapshot(ctx context.Context, id shard.ID, manifest []byte) (outbound.SnapshotData, error) {
	data, err := m.Snapshots.OpenSnapshot(ctx, id, manifest)
	if err == nil {
		data.ReadCloser = countedReader{data.ReadCloser, m.bytes}
	}
	return data, err
}

type countedReader struct {
	io.ReadCloser
	bytes prometheus.Counter
}

// Read implements io.Reader.
func (r countedReader) Read(b []byte) (int, error) {
	n, err := r.ReadCloser.Read(b)
	r.bytes.Add(float64(n))
	return n, err
}

// snapshotWriter is a SnapshotWriter whose bytes are counted.
type snapshotWriter struct {
	outbound.SnapshotWriter
	bytes prometheus.Counter
}

// SnapshotWriter wraps next to count the snapshot bytes received from other nodes.
func (t *Telemetry) SnapshotWriter(next outbound.SnapshotWriter) outbound.SnapshotWriter {
	return snapshotWriter{next, t.Counter(SnapshotReceivedBytes)}
}

// Write implements io.Writer.
func (w snapshotWriter) Write(b []byte) (int, error) {
	n, err := w.SnapshotWriter.Write(b)
	w.bytes.Add(float64(n))
	return n, err
}
