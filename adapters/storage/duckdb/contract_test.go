package duckdb_test

import (
	"errors"
	"os"
	"path/filepath"
	"strconv"
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/contract"
)

// node is a data directory with its store. Crash continues with a copy of the files as they are at that moment.
type node struct {
	root    string
	boots   int
	options duckdb.Options
	store   *duckdb.Store
}

func newNode(tb testing.TB, options duckdb.Options) *node {
	tb.Helper()
	n := &node{root: tb.TempDir(), options: options}
	n.options.Directory = filepath.Join(n.root, "0")
	n.options.Cluster = "test"
	if options.Features == nil {
		n.options.Features = cluster.Chunks.Level()
	}
	if err := os.Mkdir(n.options.Directory, 0o700); err != nil {
		tb.Fatal(err)
	}
	return n
}

func (n *node) Start() (outbound.Storage, error) {
	store, err := duckdb.New(n.options)
	n.store = store
	return store, err
}

func (n *node) Stop() error { return n.store.Close() }

func (n *node) Crash() error {
	n.boots++
	image := filepath.Join(n.root, strconv.Itoa(n.boots))
	copied := os.CopyFS(image, os.DirFS(n.options.Directory))
	n.options.Directory = image
	return errors.Join(copied, n.store.Close())
}

// long skips a test under -short.
func long(t *testing.T) {
	t.Helper()
	if testing.Short() {
		t.Skip("takes long: run make test-long")
	}
}

// TestContract runs the suite with a cache that must evict blocks and, without -short, with a large one, with none, and
// with files of the format that the last release writes.
func TestContract(t *testing.T) {
	for name, options := range map[string]duckdb.Options{
		"cache": {}, "tiny cache": {CacheBytesMax: 16 << 10}, "no cache": {CacheBytesMax: -1},
		"plain": {CacheBytesMax: -1, Features: cluster.Chunks.Level() - 1},
	} {
		t.Run(name, func(t *testing.T) {
			if testing.Short() && name != "tiny cache" {
				t.Skip("short")
			}
			t.Parallel()
			contract.Run(t, func(tb testing.TB, o contract.Options) contract.Node {
				tb.Helper()
				options.SeriesMax, options.MemoryBytesMax = o.SeriesMax, 256<<20
				return newNode(tb, options)
			})
		})
	}
}
