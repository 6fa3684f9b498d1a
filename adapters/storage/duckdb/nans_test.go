package duckdb_test

import (
	"fmt"
	"math"
	"os"
	"path/filepath"
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/engine"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/offline"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// nansFile is a shard that release de795123 wrote at format level 2, with a flush of nanColumns(1) and one of
// nanColumns(2). Its tables points and newest have no other values than NaNs, and no shadows.
var nansFile = filepath.Join("testdata", "shard_v4_nans.duckdb.gz")

const nanSeries = 3000

// nanAt returns the value of a series at a time: a stale marker, a part of a histogram, or the ordinary NaN.
func nanAt(series int, at int64) float64 {
	part := metric.AppendPayload(nil, []byte{byte(series), byte(at)})[1]
	return []float64{metric.StaleMarker, part, metric.NaN}[(series+int(at))%3]
}

// nanColumns returns a sample of each series at each time.
func nanColumns(times ...int64) (c outbound.Columns) {
	for i := range nanSeries {
		c.Keys = append(c.Keys, fmt.Sprintf(`cpu{host="h%d"}`, i))
		for _, at := range times {
			c.Series = append(c.Series, uint32(i))
			c.Timestamps = append(c.Timestamps, at)
			c.Values = append(c.Values, nanAt(i, at))
		}
	}
	return c
}

func flushNaNs(t *testing.T, s *duckdb.Store, times ...int64) {
	t.Helper()
	must(t, s.Append(t.Context(), 0, nanColumns(times...)))
	cutAndFlush(t, s, uint64(times[0]))
}

// TestNaNsKeepTheirBits does everything that has DuckDB write rows again, on shards without any other value.
func TestNaNsKeepTheirBits(t *testing.T) {
	changes := map[string]struct {
		run  func(*testing.T, *node)
		last int64 // the samples are at the times from 1 to last
	}{
		"flush": {func(t *testing.T, n *node) {
			t.Helper()
			flushNaNs(t, n.store, 3)
		}, 3},
		"many flushes": {func(t *testing.T, n *node) {
			t.Helper()
			for at := int64(3); at <= 7; at++ {
				flushNaNs(t, n.store, at)
			}
		}, 7},
		"rewrite": {func(t *testing.T, n *node) {
			t.Helper()
			compactFully(t, n.store, true)
		}, 2},
		"deletion": {func(t *testing.T, n *node) {
			t.Helper()
			flushNaNs(t, n.store, 3, 4)
			span, err := calendar.NewTimeRange(new(metric.Timestamp(4)), nil)
			must(t, err)
			_, err = n.store.Delete(t.Context(), 0, outbound.Deletion{Metric: everything(t).Metric(), Range: span})
			must(t, err)
			cutAndFlush(t, n.store, 5)
		}, 3},
		"salvage": {salvageInPlace, 2},
	}
	for name, change := range changes {
		for _, isOld := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s, old file %v", name, isOld), func(t *testing.T) {
				n := newNode(t, duckdb.Options{}.WithRewriteFrom(1))
				s := start(t, n)
				open(t, s, 0)
				if isOld {
					stop(t, n)
					extractFile(t, nansFile, shardFile(n, 0, "1.duckdb"))
					open(t, start(t, n), 0)
				} else {
					flushNaNs(t, s, 1)
					flushNaNs(t, s, 2)
				}
				change.run(t, n)
				stop(t, n)
				s = start(t, n)
				open(t, s, 0)
				expectNaNs(t, s, change.last)
			})
		}
	}
}

// salvageInPlace replaces the first file of shard 0 by its salvaged copy.
func salvageInPlace(t *testing.T, n *node) {
	t.Helper()
	stop(t, n)
	files, err := offline.Open(offline.Options{Scratch: t.TempDir(), MemoryBytesMax: 128 << 20, Threads: 1})
	must(t, err)
	defer files.Close()
	path := shardFile(n, 0, "1.duckdb")
	salvaged, loss, err := files.Salvage(t.Context(), path, n.options.Cluster, 0)
	if err != nil || loss.Samples() > 0 {
		t.Fatalf("salvage: %+v, %v", loss, err)
	}
	must(t, os.Rename(salvaged, path))
	start(t, n)
}

// expectNaNs checks the bits of all samples, and those of the newest ones as this release and earlier ones read them.
func expectNaNs(t *testing.T, s *duckdb.Store, last int64) {
	t.Helper()
	expect := func(what string, series int, at int64, got float64) {
		if got, want := math.Float64bits(got), math.Float64bits(nanAt(series, at)); got != want && !t.Failed() {
			t.Errorf("%s of series %d at %d is %#x, want %#x", what, series, at, got, want)
		}
	}
	samples := int64(0)
	must(t, s.ReadShard(t.Context(), 0, func(c outbound.Columns) (err error) {
		for i, at := range c.Timestamps {
			var series int
			if _, err := fmt.Sscanf(c.Keys[c.Series[i]], `cpu{host="h%d"}`, &series); err != nil {
				return err
			}
			expect("the sample", series, at, c.Values[i])
			samples++
		}
		return nil
	}))
	newest, err := s.NewestSince(t.Context(), 0, nanColumns(0), 0)
	if err != nil || len(newest) != nanSeries || samples != last*nanSeries {
		t.Fatalf("%d samples and %d newest ones, %v", samples, len(newest), err)
	}
	withoutShadows := newestOfEarlierReleases(t, s)
	for series, got := range newest {
		expect("the newest sample", series, last, got.Value)
		expect("for earlier releases, the newest sample", series, last, withoutShadows[int64(series)])
	}
}

// newestOfEarlierReleases reads the table newest as releases do that know no shadows.
func newestOfEarlierReleases(t *testing.T, s *duckdb.Store) map[int64]float64 {
	t.Helper()
	times, values := map[int64]int64{}, map[int64]float64{}
	must(t, s.QueryFile(t.Context(), 0, "SELECT series_id, ts, value FROM file.newest ORDER BY gen",
		func(c engine.DataChunk) error {
			for row, id := range c.Int64s(0) {
				if at := c.Int64s(1)[row]; at >= times[id] {
					times[id], values[id] = at, c.Float64s(2)[row]
				}
			}
			return nil
		}))
	return values
}
