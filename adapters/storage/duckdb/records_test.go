package duckdb_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	rules "github.com/raftmetrics/raftmetrics/domain/write"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/support/payloads"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
)

// TestRecordsFromTheirLevel writes payloads, which partly replace each other, before and after a cluster upgrade.
// Digests and samples must match those of the memory adapter, which has no chunks of records.
func TestRecordsFromTheirLevel(t *testing.T) {
	r := rand.New(rand.NewPCG(testseed.Get(t), 3))
	level := cluster.RecordChunks.Level() - 1
	p := newPairOf(t, duckdb.Options{Features: &level})
	write := func(minute int64) {
		c := outbound.Columns{Rule: rules.Overwrite}
		for i, kind := range payloads.Kinds {
			times, values := payloads.Series(r, kind, minute*60_000, 100)
			c.Keys = append(c.Keys, fmt.Sprintf("m0{kind=%q}", kind))
			c.Series = append(c.Series, slices.Repeat([]uint32{uint32(i)}, len(times))...)
			c.Timestamps = append(c.Timestamps, times...)
			c.Values = append(c.Values, values...)
		}
		p.append(c)
		p.flush()
		p.compare(r.Int64N(100)*15_000_000 + r.Int64N(4))
	}
	const records = "SELECT count(*) FROM file.packs WHERE hex(data) LIKE '00%'"
	write(1)
	if n, format := numberOf(t, p.duck, records), formatOf(t, p.duck); n != 0 || format != goldenFormat {
		t.Fatalf("%d chunks of records in format %d before the upgrade", n, format)
	}
	level++
	write(30)
	write(20)
	compactFully(t, p.duck, true)
	p.duck.ForgetRecent()
	p.compare(0)
	if n, format := numberOf(t, p.duck, records), formatOf(t, p.duck); n == 0 || format != goldenFormatRecords {
		t.Errorf("%d chunks of records in format %d after the upgrade", n, format)
	}
}
