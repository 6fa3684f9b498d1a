//go:build linux

package duckdb_test

import (
	"path/filepath"
	"syscall"
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// allocatedBytes returns the disk space of the files of shard 0.
func allocatedBytes(t *testing.T, n *node) (bytes int64) {
	t.Helper()
	paths, err := filepath.Glob(shardFile(n, 0, "*"))
	must(t, err)
	for _, path := range paths {
		var stat syscall.Stat_t
		must(t, syscall.Stat(path, &stat))
		bytes += stat.Blocks * 512
	}
	return bytes
}

// TestRemovalFreesFullDisk removes nine tenths of each day, so that no row group becomes empty.
func TestRemovalFreesFullDisk(t *testing.T) {
	for name, c := range map[string]struct {
		freeBytes int64
		expire    bool
		rewrites  uint64
	}{
		"deletion with space for a copy": {500 << 20, false, 1},
		"deletion without":               {40 << 20, false, 0},
		"retention without":              {40 << 20, true, 0},
	} {
		t.Run(name, func(t *testing.T) {
			d := &disk{}
			d.free.Store(c.freeBytes)
			n := newNode(t, duckdb.Options{Disk: d, CacheBytesMax: -1})
			s := start(t, n)
			open(t, s, 0)
			for day := range int64(8) {
				appendNoise(t, s, "junk", day, 360_000)
				appendNoise(t, s, "cpu", day, 40_000)
				cutAndFlush(t, s, uint64(day+1))
			}
			before := allocatedBytes(t, n)
			junk, err := metric.New("junk")
			must(t, err)
			if c.expire {
				rules := []metric.CutoffRule{{Pattern: "junk", Before: metric.Timestamp(7 * shardfile.DayMicros)}}
				err = s.Retain(t.Context(), 0, metric.Cutoffs{Default: metric.TimestampMin, Rules: rules})
			} else {
				_, err = s.Delete(t.Context(), 0, outbound.Deletion{Metric: junk, Range: aggregate.AllTime()})
			}
			must(t, err)
			if s.Admit(t.Context(), 1) == nil || len(s.Short()) == 0 || !s.NeedsCut(0) {
				t.Error("the removal waits for a regular flush")
			}
			cutAndFlush(t, s, 9)
			want := pin(t, s)()
			compactFully(t, s, true)
			if after := allocatedBytes(t, n); after > before/2 || s.CompactionTotals().Rewrites != c.rewrites {
				t.Errorf("%d of %d bytes are left after %+v", after, before, s.CompactionTotals())
			}
			stop(t, n)
			d.free.Store(1 << 40)
			s = start(t, n)
			open(t, s, 0)
			_, err = s.MakeSnapshot(t.Context(), 0) // reads every block
			if got := pin(t, s)(); err != nil || string(got) != string(want) {
				t.Errorf("the content has changed: %v", err)
			}
		})
	}
}
