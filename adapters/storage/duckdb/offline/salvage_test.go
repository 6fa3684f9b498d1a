package offline_test

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/engine"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/offline"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
)

const (
	historySeries  = 40
	historyMinutes = 6 * 24 * 60
	historySamples = historySeries * historyMinutes
)

// valueAt returns values that do not compress, so that the samples fill many blocks.
func valueAt(at int64) float64 { return rand.New(rand.NewPCG(1, uint64(at))).Float64() }

// history returns a shard file with rollups, ended series and a page.
func history(t *testing.T) string {
	t.Helper()
	o := options(t.TempDir(), "old")
	s, err := duckdb.New(o)
	must(t, err)
	_, err = s.Open(t.Context(), 0)
	must(t, err)
	for i := range historySeries {
		c := outbound.Columns{Keys: []string{fmt.Sprintf(`cpu{host="%d"}`, i)}, Series: make([]uint32, historyMinutes)}
		for minute := range int64(historyMinutes) {
			c.Timestamps = append(c.Timestamps, minute*hour/60)
			c.Values = append(c.Values, valueAt(minute*hour/60))
		}
		must(t, s.Append(t.Context(), 0, c))
	}
	_, err = s.EndSeries(t.Context(), 0, outbound.Ending{Before: 1000 * hour, Limit: 10})
	must(t, err)
	s.Cut(0, outbound.AppliedState{
		Index: 7, Term: 3, Machine: []byte("machine"),
		Pages: []outbound.Page{{Number: 1, Data: bytes.Repeat([]byte("key"), 100)}},
	})
	_, err = s.Flush(t.Context(), 0)
	must(t, err)
	must(t, s.Close())
	paths, err := offline.Paths(o.Directory, 0)
	must(t, err)
	return paths[0]
}

// damaged returns a copy of a file with a wrong bit in the middle block of a column.
func damaged(t *testing.T, path, table, column string) string {
	t.Helper()
	instance, err := engine.Open(engine.Options{
		Directory: "/", TempDirectory: t.TempDir(), TempBytesMax: memoryBytes, MemoryBytesMax: memoryBytes, Threads: 1,
	})
	must(t, err)
	defer instance.Close()
	c, err := instance.Connect()
	must(t, err)
	defer c.Close()
	must(t, shardfile.Attach(t.Context(), c, path, "f", "READ_ONLY"))
	var blocks []int64
	must(t, c.Query(t.Context(),
		"SELECT block_id FROM pragma_storage_info('f."+table+"') WHERE block_id >= 0 AND column_name = $1",
		[]any{column}, func(chunk engine.DataChunk) error {
			blocks = append(blocks, chunk.Int64s(0)...)
			return nil
		}))
	content, err := os.ReadFile(path)
	must(t, err)
	content[3*4096+blocks[len(blocks)/2]*65536+100] ^= 1
	path = filepath.Join(t.TempDir(), "damaged.duckdb")
	must(t, os.WriteFile(path, content, 0o600))
	return path
}

func TestSalvageOmitsOnlyDamagedBlocks(t *testing.T) {
	tier.Slow(t)
	whole, files := history(t), open(t)
	f := func(table, column string, lostMax int64, logUnusable bool) {
		t.Run(table, func(t *testing.T) {
			path := damaged(t, whole, table, column)
			if _, err := files.Read(t.Context(), path, "old", 0); err == nil {
				t.Fatal("the damage is not found")
			}
			path, loss, err := files.Salvage(t.Context(), path, "old", 0)
			must(t, err)
			file, err := files.Read(t.Context(), path, "old", 0)
			must(t, err)
			t.Logf("%d of %d samples are lost", loss.Samples(), historySamples)
			if loss.Samples() > lostMax || loss.LogUnusable != logUnusable || (file.Index != 7) != (table == "state") {
				t.Errorf("%+v lacks %+v, want at most %d samples", file, loss, lostMax)
			}
			expectSamples(t, file.Path, historySamples-loss.Samples())
		})
	}
	f("packs", "data", historySamples/2, false)
	f("hours", "sum", 0, false)
	f("newest", "series_id", 0, false)
	f("runs", "day", 0, false)
	f("meta", "cluster", 0, false)
	f("metrics", "name", 0, false)
	f("state", "record", 0, true)
	f("page_rows", "a", 0, true)
	f("ended", "key", 10*historyMinutes, true)
	f("series", "key", 30*historyMinutes, true)
}

// expectSamples checks the values in a file, and their number by samples and by rollups.
func expectSamples(t *testing.T, path string, want int64) {
	t.Helper()
	content, err := os.ReadFile(path)
	must(t, err)
	to := t.TempDir()
	must(t, offline.Place(to, 0, nil, bytes.NewReader(content)))
	opened(t, to, "old", func(s *duckdb.Store, _ outbound.AppliedState) {
		var right int64
		must(t, s.ReadShard(t.Context(), 0, func(c outbound.Columns) error {
			for i, at := range c.Timestamps {
				if c.Values[i] != valueAt(at) {
					return fmt.Errorf("%v at %d, want %v", c.Values[i], at, valueAt(at))
				}
				right++
			}
			return nil
		}))
		name, err := metric.New("cpu")
		must(t, err)
		q, err := aggregate.NewQuery(aggregate.QuerySpec{Metric: name, Range: calendar.AllTime()})
		must(t, err)
		table, err := s.Partials(t.Context(), []shard.ID{0}, q)
		must(t, err)
		if counted := int64(table.Groups[0].Cells[0].Partial.Count()); right != want || counted != want {
			t.Errorf("%d samples, counted as %d, want %d", right, counted, want)
		}
	})
}
