// Package parquet stores archived days as plain Parquet files in an object store, and queries them.
//
// A day consists of parts and a manifest (manifest.go). Each part has three files: its samples, their hourly rollups,
// and a row for each series (part.go). write.go and rewrite.go create them.
//
// DuckDB lists (listdays.go) and aggregates (aggregatedays.go) whole days a month at a time, from derived monthly files
// where there are any (monthfiles.go). For the rest a query walks over the days (walk.go), selects series, and reads
// rollups or samples only where it needs them (read.go). It decodes the files (decode.go) in a local cache
// (cache.go), and samples are then remembered as chunks (batch.go). Counters mostly need only their outlines
// (outline.go). DESIGN.md gives the reasons.
package parquet

import (
	"cmp"
	"sync"
	"sync/atomic"

	"github.com/raftmetrics/raftmetrics/adapters/storage/chunk"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

var (
	_ outbound.ArchiveFiles  = (*Archive)(nil)
	_ outbound.ArchiveReader = (*Archive)(nil)
)

// The defaults of Options.
const (
	CacheBytesMaxDefault  = 2 << 30
	MemoryBytesMaxDefault = 256 << 20
)

// Options configure an Archive.
type Options struct {
	Stores outbound.ObjectStores
	// Directory holds the cache of objects. It is created when first needed, and may be deleted at any time.
	Directory string
	// CacheBytesMax bounds the cached files that are not being read; 0 means CacheBytesMaxDefault.
	CacheBytesMax int64
	// Disk is the disk of Directory, or nil if its free space does not matter.
	Disk outbound.DiskGauge
	// DiskFreeBytesMin is the free space below which cached files are deleted.
	DiskFreeBytesMin int64
	// MemoryBytesMax is shared equally by DuckDB and by what was decoded; 0 means
	// MemoryBytesMaxDefault.
	MemoryBytesMax int64
}

// Archive writes and reads the days of any archive. It is safe for concurrent use.
type Archive struct {
	stores  outbound.ObjectStores
	cache   *cache
	memo    *memo
	scanner *scanner
	limits  partLimits
	stalls  stalls
	walks   atomic.Int64 // in progress

	decodeSamples func(*columnFile, rows, *chunk.Samples) // tests count its calls

	damagedMonths sync.Map // a set of archive.Version, see TakeMonthDamage
}

// New returns an Archive, without any I/O.
func New(o Options) *Archive {
	memory := cmp.Or(o.MemoryBytesMax, MemoryBytesMaxDefault) / 2
	files := newCache(o.Directory, cmp.Or(o.CacheBytesMax, CacheBytesMaxDefault))
	files.disk = o.Disk
	files.freeBytesMin = o.DiskFreeBytesMin
	return &Archive{
		stores: o.Stores, cache: files, memo: newMemo(memory), scanner: newScanner(files.directory, memory),
		limits: defaultPartLimits, decodeSamples: decodeSamples,
	}
}

// Close waits for running scans and stops DuckDB. Later scans fail.
func (a *Archive) Close() { a.scanner.close() }
