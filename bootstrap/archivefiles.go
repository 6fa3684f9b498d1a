package bootstrap

import (
	"crypto/rand"
	"os"
	"path/filepath"

	"github.com/raftmetrics/raftmetrics/adapters/datadir/lockedfs"
	"github.com/raftmetrics/raftmetrics/adapters/parquet"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb"
)

// archiveCacheFolder is the cache of archived objects in the data directory.
const archiveCacheFolder = "archive-cache"

// cacheFreeBytesMin makes the cache yield before backups, the retained Raft log and writes do.
const cacheFreeBytesMin = 3 * duckdb.DiskFreeBytesMinDefault

// openArchiveFiles builds the reader and writer of archived days, without any I/O. A node without a data directory has
// a temporary cache.
func (n *Node) openArchiveFiles() {
	cache := filepath.Join(n.directory, archiveCacheFolder)
	if n.directory == "" {
		cache = filepath.Join(os.TempDir(), "raftmetrics-"+archiveCacheFolder+"-"+rand.Text())
		n.close.add("remove the cache of the archive", func() error { return lockedfs.RemoveAll(cache) })
	}
	n.parquet = parquet.New(parquet.Options{
		Stores: n.config.ObjectStores(), Directory: cache, CacheBytesMax: int64(n.config.ArchiveCache),
		Disk: n.disk.Gauge, DiskFreeBytesMin: cacheFreeBytesMin, MemoryBytesMax: n.config.Memory.Archive.Limit,
	})
	n.close.add("close the archive", func() error {
		n.parquet.Close()
		return nil
	})
}
