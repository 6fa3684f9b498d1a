package duckdb

import (
	"context"
	"encoding/binary"
	"errors"
	"sync"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/failure"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/plan"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
	"github.com/raftmetrics/raftmetrics/domain/shard"
)

// ScrubPeriodDefault is the time in which every sealed file is compared with its checksum once.
const ScrubPeriodDefault = 7 * 24 * time.Hour

// scrub finds decay in sealed files, which a verification by stored digests would miss.
//
// A file's checksum gives it a fixed moment in each period. That spreads the reads evenly, and needs no stored
// position: a restart skips only the files whose moments passed while the node was down, until the next period.
type scrub struct {
	now    func() int64 // microseconds since 1970
	period time.Duration

	mu        sync.Mutex
	began     int64                      // when the replica was opened, in microseconds since 1970
	checkedAt map[shard.SealedFile]int64 // the same for the files that were checked or written since
}

// lastMoment returns the latest moment of a file that is not after now.
func lastMoment(f *shardfile.Sealed, now int64, period time.Duration) int64 {
	width := max(1, period.Microseconds())
	offset := int64(binary.BigEndian.Uint64(f.SHA256[:]) % uint64(width))
	return shardfile.FloorTo(now-offset, width) + offset
}

// isDue reports whether the moment of a file has passed since it was last checked.
func (c *scrub) isDue(f *shardfile.Sealed) bool {
	now := c.now()
	c.mu.Lock()
	defer c.mu.Unlock()
	checkedAt, known := c.checkedAt[f.SealedFile]
	if !known {
		checkedAt = c.began
	}
	// A time in the future was taken while the clock was ahead.
	return checkedAt < lastMoment(f, now, c.period) || checkedAt-now > c.period.Microseconds()
}

// scrubFile compares a sealed file with its checksum. Damage is reported, and is no failure of the step.
func (s *sealedSet) scrubFile(ctx context.Context, file *shardfile.Sealed) error {
	err := s.check(ctx, file)
	if ctx.Err() == nil { // A file that cannot be read must not keep the others from their turns.
		s.scrub.record([]shard.SealedFile{file.SealedFile}, s.head.Runs())
	}
	if errors.Is(err, failure.ErrBadSealed) {
		return nil
	}
	return err
}

// record notes that files were checked, and forgets those that runs no longer have.
func (c *scrub) record(files []shard.SealedFile, runs []shardfile.Run) {
	c.mu.Lock()
	defer c.mu.Unlock()
	kept := map[shard.SealedFile]int64{}
	for _, file := range shardfile.SealedFiles(runs) {
		if at, known := c.checkedAt[file]; known {
			kept[file] = at
		}
	}
	for _, file := range files {
		kept[file] = c.now()
	}
	c.checkedAt = kept
}

// checkedBytes returns the size of those files that were checked or written since the replica was opened.
func (c *scrub) checkedBytes(files []plan.SealedFile) (bytes int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, f := range files {
		if _, known := c.checkedAt[f.File.SealedFile]; known {
			bytes += f.File.Bytes
		}
	}
	return bytes
}
