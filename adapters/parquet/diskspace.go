package parquet

import (
	"context"
	"time"

	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

const (
	yieldInterval = time.Second
	// transientBytesMax bounds the cached files that count as free space. It covers the files of running queries.
	transientBytesMax = 256 << 20
)

// Run deletes cached files, also those of an earlier process, as other data fills the disk. It returns when ctx ends.
func (a *Archive) Run(ctx context.Context, timer outbound.Timer) error {
	a.cache.adopt.Do(a.cache.adoptFiles)
	for {
		a.cache.yield(0)
		select {
		case <-ctx.Done():
			return nil
		case <-timer.After(yieldInterval):
		}
	}
}

// FreeBytes implements outbound.DiskGauge for the admission of writes, and needs Options.Disk. On a nearly full disk
// the cache keeps a file only while a query reads it. Such files count as free space, so that no query fails a write.
func (a *Archive) FreeBytes() (int64, error) {
	c := a.cache
	cached := c.bytes.Load() // read twice, because a file may come or go meanwhile
	free, err := c.disk.FreeBytes()
	if err != nil || free >= c.freeBytesMin {
		return free, err
	}
	return free + min(max(cached, c.bytes.Load()), transientBytesMax), nil
}

// yield evicts files until freeBytesMin stay free after incoming more bytes are written.
func (c *cache) yield(incoming int64) {
	cached := c.bytes.Load()
	if c.disk == nil || cached == 0 {
		return
	}
	free, err := c.disk.FreeBytes() // Writes report a disk that cannot be measured.
	if missing := c.freeBytesMin + incoming - free; err == nil && missing > 0 {
		c.evict(max(0, cached-missing))
	}
}

// aheadBytesMax returns the size of the files that all queries together may fetch before they need them.
func (c *cache) aheadBytesMax() int64 {
	limit := min(c.bytesMax, transientBytesMax) / 2
	if c.disk == nil {
		return limit
	}
	free, _ := c.disk.FreeBytes() // Writes report a disk that cannot be measured.
	return min(limit, free+c.bytes.Load()-c.freeBytesMin)
}
