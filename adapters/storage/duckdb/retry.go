package duckdb

import (
	"context"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/backoff"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/progress"
)

// writeRetryMax bounds how long readForWrite retries. The shard's writes wait for as long.
const writeRetryMax = time.Minute

var writeBackoff = backoff.Exponential{First: 10 * time.Millisecond, Max: time.Second}

// readForWrite calls attempt, which reads the file of r for a committed entry and changes no replicated state if it
// fails. It retries every error but corruption, since a failed entry ends the node and the cause may be transient, such
// as queries that use all of DuckDB's memory.
func (s *Store) readForWrite(ctx context.Context, r *replica, attempt func() error) error {
	defer progress.Follow(ctx, &s.commits)()
	var first time.Time
	for failures := 1; ; failures++ {
		err := attempt()
		if err == nil {
			return nil
		}
		r.head.CheckCorrupt(err)
		if damage := r.head.Corruption(); damage != nil {
			return damage
		}
		if fault.KindOf(err) == fault.Corrupt {
			return err
		}
		if failures == 1 {
			first = time.Now()
		}
		if time.Since(first) >= writeRetryMax {
			return err
		}
		select {
		case <-time.After(writeBackoff.Delay(failures)):
			progress.Advance(ctx) // writeRetryMax ends the attempts.
		case <-ctx.Done():
			return err
		case <-s.closing.Done():
			return err
		case <-r.head.Ended().Done():
			return err
		}
	}
}
