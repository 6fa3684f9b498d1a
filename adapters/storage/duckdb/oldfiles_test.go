package duckdb_test

import (
	"fmt"
	"math"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb"
	"github.com/raftmetrics/raftmetrics/adapters/storage/memory"
	rules "github.com/raftmetrics/raftmetrics/domain/write"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/support/payloads"
)

// oldFile is a shard in a format that is no longer written. It has one flush of each of its batches, so these must not
// change.
type oldFile struct {
	name    string
	batches func() []outbound.Columns
}

var (
	// pointsFile has one row for each sample, as up to format level 2.
	pointsFile = oldFile{"shard_v4_runs.duckdb.gz", pointsBatches}
	// payloadsFile has payloads in chunks of numbers, as at format levels 3 and 4.
	payloadsFile = oldFile{"shard_v6_payloads.duckdb.gz", func() []outbound.Columns {
		return []outbound.Columns{payloadColumns(rand.New(rand.NewPCG(1, 3)), 1)}
	}}
)

// pointsBatches returns columns(3, 1000, 1), and then batches with the series and times of randomColumns: over several
// days, with ties that span chunks, replacements, and negative zeros, whose sign format 4 loses.
func pointsBatches() []outbound.Columns {
	batches := []outbound.Columns{columns(3, 1000, 1)}
	r := rand.New(rand.NewPCG(1, 2))
	for round, count := range []int{6000, 300, 300, 20, 3000, 300, 20, 300} {
		c := randomColumns(r, count)
		if count == 20 {
			c.Rule = rules.Overwrite
		}
		for i := range c.Series {
			c.Timestamps[i] *= []int64{1, hour / 60, hour, 30 * hour}[round%4]
			if count > 1000 {
				c.Series[i] %= 4
			}
			if i%7 == 3 {
				c.Values[i] = math.Copysign(0, -1)
			}
		}
		batches = append(batches, c)
	}
	return batches
}

// payloadColumns returns 100 payloads of each kind, from a minute on.
func payloadColumns(r *rand.Rand, minute int64) outbound.Columns {
	c := outbound.Columns{Rule: rules.Overwrite}
	for i, kind := range payloads.Kinds {
		times, values := payloads.Series(r, kind, minute*60_000, 100)
		c.Keys = append(c.Keys, fmt.Sprintf("m0{kind=%q}", kind))
		c.Series = append(c.Series, slices.Repeat([]uint32{uint32(i)}, len(times))...)
		c.Timestamps = append(c.Timestamps, times...)
		c.Values = append(c.Values, values...)
	}
	return c
}

// startOn returns a running node with the file as shard 0.
func (f oldFile) startOn(t *testing.T, o duckdb.Options) *node {
	t.Helper()
	n := newNode(t, o)
	open(t, start(t, n), 0)
	stop(t, n)
	extractFile(t, filepath.Join("testdata", f.name), shardFile(n, 0, "1.duckdb"))
	open(t, start(t, n), 0)
	return n
}

// pair returns the file beside a shard in memory that has received its batches.
func (f oldFile) pair(t *testing.T, o duckdb.Options) *pair {
	t.Helper()
	n := f.startOn(t, o)
	p := &pair{t: t, duck: n.store, memory: memory.New(memory.Options{}), directory: n.options.Directory}
	_, err := p.memory.Open(t.Context(), 0)
	must(t, err)
	for _, c := range f.batches() {
		must(t, p.memory.Append(t.Context(), 0, c))
		p.index++
	}
	return p
}
