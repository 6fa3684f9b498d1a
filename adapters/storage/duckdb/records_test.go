package duckdb_test

import (
	"math/rand/v2"
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
)

// TestOldPayloadsBecomeRecords writes payloads, which partly replace each other, to a file without chunks of records.
// Digests and samples must match those of the memory adapter, which has none either.
func TestOldPayloadsBecomeRecords(t *testing.T) {
	r := rand.New(rand.NewPCG(testseed.Get(t), 3))
	p := payloadsFile.pair(t, duckdb.Options{})
	write := func(minute int64) {
		p.append(payloadColumns(r, minute))
		p.flush()
		p.compare(r.Int64N(100)*15_000_000 + r.Int64N(4))
	}
	const records = "SELECT count(*) FROM file.packs WHERE hex(data) LIKE '00%'"
	p.compare(0)
	if n, format := numberOf(t, p.duck, records), formatOf(t, p.duck); n != 0 || format != goldenFormat {
		t.Fatalf("%d chunks of records in format %d before the upgrade", n, format)
	}
	write(30)
	write(20)
	compactFully(t, p.duck, true)
	p.duck.ForgetRecent()
	p.compare(0)
	if n, format := numberOf(t, p.duck, records), formatOf(t, p.duck); n == 0 || format != goldenFormatRecords {
		t.Errorf("%d chunks of records in format %d after the upgrade", n, format)
	}
}
