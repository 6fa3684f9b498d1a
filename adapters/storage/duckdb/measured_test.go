package duckdb_test

import (
	"sync"
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/engine"
	"github.com/raftmetrics/raftmetrics/domain/shard"
)

// TestFlushDuringMeasuring flushes one shard while the sizes of all files are read, as happens at the end of other
// shards' flushes. DuckDB then locks each file briefly, and the flush must wait for it.
func TestFlushDuringMeasuring(t *testing.T) {
	s := start(t, newNode(t, duckdb.Options{}))
	for id := range shard.ID(4) {
		open(t, s, id)
	}
	done := make(chan struct{})
	var measuring sync.WaitGroup
	for range 2 {
		measuring.Go(func() {
			for {
				select {
				case <-done:
					return
				default:
				}
				err := s.QueryFile(t.Context(), 1, "SELECT count(*) FROM pragma_database_size()",
					func(engine.DataChunk) error { return nil })
				if err != nil {
					t.Error(err)
					return
				}
			}
		})
	}
	defer measuring.Wait()
	defer close(done)
	for index := range uint64(60) {
		fill(t, s, 0, 1, 1, index+1)
	}
}
