package duckdb_test

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strconv"
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/contract"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
)

// node is a data directory with its store. Crash continues with a copy of the files as they are at that moment.
type node struct {
	root    string
	boots   int
	options duckdb.Options
	store   *duckdb.Store
}

// completed returns o with the required options.
func completed(o duckdb.Options, directory string) duckdb.Options {
	o.Directory, o.Cluster = directory, "test"
	return o
}

func optionsIn(directory string) duckdb.Options { return completed(duckdb.Options{}, directory) }

func newNode(tb testing.TB, options duckdb.Options) *node {
	tb.Helper()
	n := &node{root: tb.TempDir()}
	n.options = completed(options, filepath.Join(n.root, "0"))
	if err := os.Mkdir(n.options.Directory, 0o700); err != nil {
		tb.Fatal(err)
	}
	return n
}

func (n *node) Start() (outbound.Storage, error) {
	store, err := duckdb.New(n.options)
	n.store = store
	if n.options.SealBytes == tinySealBytes {
		return sealingStore{store}, err
	}
	return store, err
}

// sealingStore does some steps of compaction after every flush, so that all cases of the contract meet sealed files.
type sealingStore struct{ *duckdb.Store }

func (s sealingStore) Flush(ctx context.Context, id shard.ID) (uint64, error) {
	const stepsMax = 3
	durable, err := s.Store.Flush(ctx, id)
	for step := 0; err == nil && step < stepsMax && s.Upkeep().SealBacklogBytes > 0; step++ {
		_, err = s.Compact(ctx, id, true)
	}
	return durable, err
}

func (n *node) Stop() error { return n.store.Close() }

func (n *node) Crash() error {
	n.boots++
	image := filepath.Join(n.root, strconv.Itoa(n.boots))
	copied := os.CopyFS(image, os.DirFS(n.options.Directory))
	n.options.Directory = image
	return errors.Join(copied, n.store.Close())
}

// tinyCacheBytes makes the cache evict blocks.
const tinyCacheBytes = 16 << 10

// tinySealBytes makes a seal of a few hundred samples.
const tinySealBytes = 2 << 10

// TestContract runs the suite with sealed files and a cache that must evict blocks. In .ci/long it also runs with a
// large cache, and with none.
func TestContract(t *testing.T) {
	t.Parallel()
	runContract(t, "sealing", duckdb.Options{CacheBytesMax: tinyCacheBytes, SealBytes: tinySealBytes})
	if !tier.IsLong() {
		return
	}
	runContract(t, "sealing, cache", duckdb.Options{SealBytes: tinySealBytes})
	runContract(t, "cache", duckdb.Options{})
	runContract(t, "no cache", duckdb.Options{CacheBytesMax: -1})
}

func runContract(t *testing.T, name string, options duckdb.Options) {
	t.Helper()
	t.Run(name, func(t *testing.T) {
		t.Parallel()
		contract.RunOnDisk(t, func(tb testing.TB, o contract.Options) contract.Node {
			tb.Helper()
			own := options
			own.SeriesMax, own.MemoryBytesMax = o.SeriesMax, 256<<20
			if o.AmpleCache && own.CacheBytesMax == tinyCacheBytes {
				own.CacheBytesMax = duckdb.CacheBytesMaxDefault
			}
			return newNode(tb, own)
		})
	})
}
