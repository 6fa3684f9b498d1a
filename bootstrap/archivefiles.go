package bootstrap

import (
	"crypto/rand"
	"os"
	"path/filepath"

	"github.com/raftmetrics/raftmetrics/adapters/parquet"
)

// archiveCacheFolder is the cache of archived objects in the data directory.
const archiveCacheFolder = "archive-cache"

// openArchiveFiles builds the reader and writer of archived days, without any I/O. A node without a data directory has
// a temporary cache.
func (m *member) openArchiveFiles() {
	n := m.node
	cache := filepath.Join(n.directory, archiveCacheFolder)
	if n.directory == "" {
		cache = filepath.Join(os.TempDir(), "raftmetrics-"+archiveCacheFolder+"-"+rand.Text())
		m.storage.close.add("remove the cache of the archive", func() error { return os.RemoveAll(cache) })
	}
	m.parquet = parquet.New(parquet.Options{
		Stores: n.config.ObjectStores(), Directory: cache, CacheBytesMax: int64(n.config.ArchiveCache),
	})
	m.storage.close.add("close the archive", func() error {
		m.parquet.Close()
		return nil
	})
}
