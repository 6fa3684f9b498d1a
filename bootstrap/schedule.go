package bootstrap

import (
	"context"
	"os"

	"github.com/raftmetrics/raftmetrics/adapters/archive"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb"
	"github.com/raftmetrics/raftmetrics/adapters/telemetry"
	"github.com/raftmetrics/raftmetrics/application/backup"
)

const (
	// backupFreeBytesMin must stay free on the disk of BACKUP_DIR. It may be that of DATA_DIR, where writes are refused
	// earlier than that.
	backupFreeBytesMin = 2 * duckdb.DiskFreeBytesMinDefault
)

// buildSchedule builds the use case that makes backups by schedule.
func (m *member) buildSchedule(maker *backup.Maker) {
	n, c := m.node, m.node.config
	if c.BackupDir == "" {
		return
	}
	m.schedule = backup.NewSchedule(backup.ScheduleConfig{
		Source: maker, Observer: n.events, Every: c.BackupEvery, Keep: c.BackupKeep, Clock: n.clock, Timer: n.clock,
		Shelf: &archive.Shelf{
			Dir: c.BackupDir, Node: c.NodeID, Free: duckdb.FileSystem{Path: c.BackupDir}.FreeBytes, FreeBytesMin: backupFreeBytesMin,
		},
	})
	n.metrics.Watch(telemetry.BackupLastSuccess, func() float64 {
		if at := m.schedule.Newest(); !at.IsZero() {
			return float64(at.Unix())
		}
		return 0
	})
}

// runSchedule makes backups until ctx ends.
func (m *member) runSchedule(ctx context.Context) error {
	if m.schedule == nil {
		<-ctx.Done()
		return nil
	}
	// If it cannot be created, the first backup says so.
	_ = os.MkdirAll(m.node.config.BackupDir, 0o700)
	return m.schedule.Run(ctx)
}

// findBackupFailed returns why the last scheduled backup failed.
func (m *member) findBackupFailed() string {
	if m.schedule == nil {
		return ""
	}
	return m.schedule.Problem()
}
