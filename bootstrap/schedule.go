package bootstrap

import (
	"context"
	"os"
	"time"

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
		Write: maker.WriteBackup, Every: c.BackupEvery, Keep: c.BackupKeep, Clock: n.clock, Timer: n.clock,
		Shelf: &archive.Shelf{
			Folder: c.BackupDir, Node: c.NodeID, Free: duckdb.FileSystem{Path: c.BackupDir}.FreeBytes, FreeBytesMin: backupFreeBytesMin,
		},
		Log: func(at time.Time, err error) {
			if err != nil {
				n.logger.Error().Err(err).Str("directory", c.BackupDir).Msg("the scheduled backup failed; it is tried again")
				return
			}
			n.logger.Info().Str("directory", c.BackupDir).Stringer("took", n.clock.Now().Sub(at).Round(time.Millisecond)).Msg("scheduled backup made")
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
