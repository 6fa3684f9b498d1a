package duckdb_test

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime/debug"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
)

// churnSeries is how many series TestReplacedSeries and TestChurn replace.
const churnSeries = 100_000

// churner writes series to one shard, and drives it as its state machine does.
type churner struct {
	*testing.T
	node  *node
	store outbound.Storage
	index uint64
	next  int // number of the next new series
}

func newChurner(t *testing.T) *churner {
	t.Helper()
	tier.Long(t)
	c := &churner{T: t, node: newNode(t, duckdb.Options{MemoryBytesMax: 256 << 20, CacheBytesMax: -1})}
	c.open()
	t.Cleanup(func() { c.must(c.node.Stop()) })
	return c
}

func (c *churner) must(err error) {
	c.Helper()
	if err != nil {
		c.Fatal(err)
	}
}

func (c *churner) open() {
	c.Helper()
	store, err := c.node.Start()
	c.must(err)
	c.store = store
	_, err = store.Open(c.Context(), 0)
	c.must(err)
}

// write writes count new series with some samples each, from a time on.
func (c *churner) write(count, samples int, at time.Time) {
	c.Helper()
	const batch = 10_000
	for ; count > 0; count -= batch {
		var columns outbound.Columns
		for i := range min(batch, count) {
			columns.Keys = append(columns.Keys, fmt.Sprintf(`requests{host="h%d",pod="pod-%d"}`, c.next%100, c.next))
			c.next++
			for n := range samples {
				columns.Series = append(columns.Series, uint32(i))
				columns.Timestamps = append(columns.Timestamps, at.Add(time.Duration(n)*time.Minute).UnixMicro())
				columns.Values = append(columns.Values, float64(n))
			}
		}
		c.must(c.store.Append(c.Context(), 0, columns))
	}
}

// settle removes empty series, flushes and compacts.
func (c *churner) settle() {
	c.Helper()
	_, err := c.store.RemoveEmptySeries(c.Context(), 0)
	c.must(err)
	c.index++
	c.store.Cut(0, outbound.AppliedState{Index: c.index, Term: 1})
	_, err = c.store.Flush(c.Context(), 0)
	c.must(err)
	for more := true; more; {
		more, err = c.store.Compact(c.Context(), 0, false)
		c.must(err)
	}
}

func (c *churner) wantSeries(want int) {
	c.Helper()
	if got := c.store.CountSeries(0).Stored; got != want {
		c.Fatalf("%d series are stored, want %d", got, want)
	}
}

// report logs the number of series, the process's memory and the size of the shard's files.
func (c *churner) report(what string) {
	c.Helper()
	debug.FreeOSMemory()
	bytes := int64(0)
	c.must(filepath.WalkDir(filepath.Join(c.node.options.Directory, "shards"),
		func(_ string, e fs.DirEntry, err error) error {
			if err != nil || e.IsDir() {
				return err
			}
			info, err := e.Info()
			bytes += info.Size()
			return err
		}))
	c.Logf("%s: %d series ever, %d stored, resident %d MiB, files %d MiB",
		what, c.next, c.store.CountSeries(shard.ID(0)).Stored, residentNow(c.T), bytes>>20)
}

func residentNow(t *testing.T) int {
	t.Helper()
	status, err := os.ReadFile("/proc/self/statm")
	if err != nil {
		t.Fatal(err)
	}
	pages, err := strconv.Atoi(strings.Fields(string(status))[1])
	if err != nil {
		t.Fatal(err)
	}
	return pages * os.Getpagesize() >> 20
}

// TestReplacedSeries writes many series, deletes them and writes others, repeatedly, with restarts.
func TestReplacedSeries(t *testing.T) {
	c := newChurner(t)
	name, err := metric.New("requests")
	c.must(err)
	for round := range 6 {
		c.write(testseed.Cases(t, churnSeries), 1, time.Unix(1_700_000_000, 0))
		c.settle()
		c.wantSeries(testseed.Cases(t, churnSeries))
		c.report(fmt.Sprint("round ", round))
		_, err := c.store.Delete(t.Context(), 0, outbound.Deletion{Metric: name, Range: calendar.AllTime()})
		c.must(err)
		c.settle()
		c.must(c.node.Stop())
		c.open()
	}
	c.wantSeries(0)
	c.report("at the end")
}

// TestChurn simulates 30 days with a tenth of churnSeries as new series each day, and a retention of 3 days.
func TestChurn(t *testing.T) {
	c := newChurner(t)
	start := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	daily := testseed.Cases(t, churnSeries) / 10
	for day := range 30 {
		now := start.AddDate(0, 0, day)
		c.must(c.store.Retain(t.Context(), 0,
			metric.Cutoffs{Epoch: 1, Default: metric.Timestamp(now.AddDate(0, 0, -3).UnixMicro())}))
		c.write(daily, 10, now)
		c.settle()
		c.wantSeries(min(day+1, 4) * daily)
		if day%3 == 2 {
			c.report(fmt.Sprint("day ", day+1))
		}
		if day%10 == 9 {
			c.must(c.node.Stop())
			c.open()
		}
	}
}
