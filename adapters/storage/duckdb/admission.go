package duckdb

import (
	"context"
	"fmt"
	"math"
	"math/bits"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"github.com/raftmetrics/raftmetrics/adapters/storage/memtable"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/shard"
)

// retryAfter is the retry delay suggested to clients while flushes free memory.
const retryAfter = time.Second

// FileSystem is the outbound.DiskGauge of the disk that holds Path.
type FileSystem struct{ Path string }

// FreeBytes implements outbound.DiskGauge.
func (f FileSystem) FreeBytes() (int64, error) {
	var stat unix.Statfs_t
	if err := unix.Statfs(f.Path, &stat); err != nil {
		return 0, fmt.Errorf("read free disk space: %w", err)
	}
	return available(stat), nil
}

// available returns the bytes that unprivileged users can still write.
func available(stat unix.Statfs_t) int64 {
	high, low := bits.Mul64(stat.Bavail, blockBytes(stat))
	if high != 0 || low > math.MaxInt64 { // network file systems without a limit
		return math.MaxInt64
	}
	return int64(low)
}

// account updates the store's totals after a shard's memtable has changed.
func (s *Store) account(r *replica) {
	r.accounted.Lock()
	defer r.accounted.Unlock()
	if !r.accounted.over {
		s.setUsage(r, r.table.Usage())
	}
}

// setUsage replaces a shard's contribution to the totals. The caller holds the lock of r.accounted.
func (s *Store) setUsage(r *replica, usage memtable.Usage) {
	s.active.Add(usage.Active - r.accounted.Active)
	s.uncompressed.Add(usage.Uncompressed - r.accounted.Uncompressed)
	s.bytes.Add(usage.Active + usage.Sealed - r.accounted.Active - r.accounted.Sealed)
	r.accounted.Usage = usage
}

// MemtableBytes returns the memory of the recent samples of all shards. It does not block.
func (s *Store) MemtableBytes() int64 { return s.bytes.Load() }

// release accounts for memory that a flush has released, and wakes the writes that wait for it.
func (s *Store) release(r *replica) {
	s.account(r)
	s.wake()
}

// wake wakes the writes that wait for memory.
func (s *Store) wake() {
	s.mu.Lock()
	defer s.mu.Unlock()
	close(s.mu.freed)
	s.mu.freed = make(chan struct{})
}

// NeedsCut implements outbound.ShardKeeper. A few large runs are better than many small ones, so a shard requests a cut
// only under memory pressure:
//
//   - at three quarters of the limit, the shard with the most samples;
//   - at seven eighths, every shard large enough to be worth a flush, since the largest may be idle and so not be
//     polled;
//   - at any time, a shard that alone uses half of the limit, since the other half is needed while it is flushed;
//   - when the samples would reach the limit if uncompressed, every shard large enough to be worth a flush. This bounds
//     the log replayed at startup and the data that a flush decodes.
//
// The limit is that of cutLimit. On a full disk, a shard also requests a cut for samples that were deleted or expired.
func (s *Store) NeedsCut(id shard.ID) bool {
	r, err := s.replica(id)
	if err != nil {
		return false
	}
	usage, limit := r.table.Usage(), s.cutLimit()
	own, all := usage.Active, s.active.Load()
	switch {
	case r.removedSinceCut.Load() && (r.wasDiskFull.Load() || s.isDiskFull()):
		return true
	case own == 0:
		return false
	case own >= limit/2:
		return true
	case all >= limit-limit/8:
		return own >= limit/cutDivisor
	case s.uncompressed.Load() >= limit:
		return usage.Uncompressed >= limit/cutDivisor
	}
	return all >= limit-limit/4 && own >= s.largestActiveBytes()
}

// memtableSeriesBytes lets a memtable collect some dozen samples of each series. A series with one takes 108 bytes.
const memtableSeriesBytes = 512

// cutLimit returns the memory within which cuts keep the memtables. It grows with the series, which would otherwise be
// flushed every few scrapes. Few series gain nothing from more memory, and would only lengthen the replay at startup.
func (s *Store) cutLimit() int64 {
	limit := min(s.options.MemtableTargetBytes, s.options.MemtableBytesMax)
	if limit == s.options.MemtableBytesMax || max(s.active.Load(), s.uncompressed.Load()) < limit/2 {
		return limit
	}
	s.mu.RLock()
	defer s.mu.RUnlock()
	series := 0
	for _, r := range s.mu.shards {
		if r != nil {
			series += r.table.CountSeries().Stored
		}
	}
	return min(max(limit, int64(series)*memtableSeriesBytes), s.options.MemtableBytesMax)
}

// When memory is nearly full, a shard is worth flushing if it uses at least 1/cutDivisor of the limit.
const cutDivisor = 128

// largestActiveBytes returns the active bytes of the largest memtable.
func (s *Store) largestActiveBytes() (most int64) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	for _, r := range s.mu.shards {
		if r != nil {
			most = max(most, r.table.Usage().Active)
		}
	}
	return most
}

// Short returns a channel that is signaled when a write lacks memory or disk space that only a new flush will free.
// Shards must then be cut; otherwise NeedsCut is polled only when a shard applies an entry.
func (s *Store) Short() <-chan struct{} { return s.short }

func (s *Store) signalShort() {
	select {
	case s.short <- struct{}{}:
	default: // already signaled
	}
}

// Admit implements outbound.ShardWriter.
func (s *Store) Admit(ctx context.Context, bytes int) error {
	return s.admit(ctx, bytes, s.options.DiskFreeBytesMin)
}

// AdmitToReserve keeps 1/reserveDivisor of DiskFreeBytesMin free.
const reserveDivisor = 8

// AdmitToReserve implements outbound.ShardWriter.
func (s *Store) AdmitToReserve(ctx context.Context, bytes int) error {
	return s.admit(ctx, bytes, s.options.DiskFreeBytesMin/reserveDivisor)
}

func (s *Store) admit(ctx context.Context, bytes int, freeBytesMin int64) error {
	free, err := s.spill.FreeBytes()
	if err != nil {
		return err
	}
	if free < freeBytesMin {
		if s.hasUnflushedRemovals() {
			s.signalShort()
		}
		return fault.Newf(fault.DiskFull, "disk_full",
			"the disk has %d bytes left, fewer than the %d that are kept free; free some space", free, freeBytesMin)
	}
	return s.AwaitMemory(ctx, bytes)
}

// AwaitMemory implements outbound.ShardWriter. Admitted bytes are counted once they are appended, so memory may exceed
// its limit by the writes in flight. With empty memtables any size is admitted.
func (s *Store) AwaitMemory(ctx context.Context, bytes int) error {
	for {
		s.mu.RLock()
		freed := s.mu.freed
		s.mu.RUnlock()
		used := s.bytes.Load()
		if used == 0 || used+int64(bytes) <= s.options.MemtableBytesMax {
			return nil
		}
		if used == s.active.Load() {
			s.signalShort()
		}
		select {
		case <-freed:
		case <-s.closing.Done():
			return errClosed
		case <-ctx.Done():
			return fault.Newf(fault.Exhausted, "memtable_full",
				"the samples in memory would exceed %d bytes before they are flushed; try again",
				s.options.MemtableBytesMax).
				WithRetryAfter(retryAfter)
		}
	}
}

func (s *Store) isDiskFull() bool { return s.heads.FreeBytes() < s.options.DiskFreeBytesMin }

// hasUnflushedRemovals reports whether a flush of all shards may free disk space.
func (s *Store) hasUnflushedRemovals() bool {
	return slices.ContainsFunc(s.open(), func(r *replica) bool { return r.removedSinceCut.Load() })
}
