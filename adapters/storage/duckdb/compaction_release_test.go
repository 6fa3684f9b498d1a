//go:build linux

package duckdb_test

import (
	"crypto/sha256"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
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
		rewrites  bool
	}{
		"deletion with space for a copy": {500 << 20, false, true},
		"deletion without":               {40 << 20, false, false},
		"retention without":              {40 << 20, true, false},
	} {
		t.Run(name, func(t *testing.T) {
			if c.expire {
				tier.Long(t)
			}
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
				_, err = s.Delete(t.Context(), 0, outbound.Deletion{Metric: junk, Range: calendar.AllTime()})
			}
			must(t, err)
			if s.Admit(t.Context(), 1) == nil || len(s.Short()) == 0 || !s.NeedsCut(0) {
				t.Error("the removal waits for a regular flush")
			}
			// Many keys and a long state take blocks beyond those of their segments.
			many := columns(10_000, 10_000, 1)
			for i := range many.Keys {
				many.Keys[i] = fmt.Sprintf(`cpu{host="%x"}`, sha256.Sum256([]byte(many.Keys[i])))
			}
			must(t, s.Append(t.Context(), 0, many))
			machine := make([]byte, 300_000)
			_, _ = rand.NewChaCha8([32]byte{}).Read(machine)
			s.Cut(0, outbound.AppliedState{Index: 9, Machine: machine})
			_, err = s.Flush(t.Context(), 0)
			must(t, err)
			want := pin(t, s)()
			compactFully(t, s, true)
			if after := allocatedBytes(t, n); after > before/2 || (s.CompactionTotals().Rewrites > 0) != c.rewrites {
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
