package datadir

import (
	"os"
	"path/filepath"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

type retentionRecord struct {
	Format int   `json:"format"`
	Micros int64 `json:"micros"` // since the Unix epoch
	Young  bool  `json:"young,omitempty"`
}

// SaveRetentionTime stores the retention time.
func (d *Dir) SaveRetentionTime(r outbound.RetentionTime) error {
	return d.publish(retentionFile, retentionRecord{Format: FormatVersion, Micros: int64(r.At), Young: r.Young})
}

// RetentionTime returns the stored retention time, or zero if the node has not joined a cluster. If release 03c388b or
// 301cb36 wrote the directory, or the record is corrupt, it falls back to the last write to a record or the Raft log,
// since the node was running until then. Call it before anything modifies the directory.
func (d *Dir) RetentionTime() (known outbound.RetentionTime, err error) {
	var r retentionRecord
	if found, err := d.load(retentionFile, &r); found && err == nil {
		known.At, err = metric.NewTimestamp(r.Micros)
		known.Young = r.Young
		return known, err
	}
	if !d.has(membershipFile) && !d.has(membershipFile+copySuffix) {
		return known, nil
	}
	known.At, err = metric.TimestampOf(lastWrite(d.path, filepath.Join(d.path, LogFolder)))
	return known, err
}

// lastWrite returns the latest modification time of the files in the given directories. It skips entries that it cannot
// read.
func lastWrite(dirs ...string) (last time.Time) {
	for _, dir := range dirs {
		entries, _ := os.ReadDir(dir)
		for _, entry := range entries {
			if info, err := entry.Info(); err == nil && info.Mode().IsRegular() && info.ModTime().After(last) {
				last = info.ModTime()
			}
		}
	}
	return last
}

// SaveRetentionTime stores the retention time.
func (m *Memory) SaveRetentionTime(r outbound.RetentionTime) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.mu.records.retention = r
	return nil
}

// RetentionTime returns the stored retention time.
func (m *Memory) RetentionTime() (outbound.RetentionTime, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.mu.records.retention, nil
}
