package duckdb_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
)

// fill appends samples with the value index to hosts series of one metric, and makes them durable at index.
func fill(t *testing.T, s *duckdb.Store, id shard.ID, hosts, samples int, index uint64) {
	t.Helper()
	if err := s.Append(t.Context(), id, columns(hosts, samples, index)); err != nil {
		t.Fatal(err)
	}
	s.Cut(id, outbound.AppliedState{Index: index, Term: 1, LogTime: time.Second, Machine: []byte("machine")})
	if durable, err := s.Flush(t.Context(), id); err != nil || durable != index {
		t.Fatalf("Flush=%d, %v, want %d", durable, err, index)
	}
}

// columns returns samples with the value index of hosts series of the metric cpu.
func columns(hosts, samples int, index uint64) outbound.Columns {
	var c outbound.Columns
	for h := range hosts {
		c.Keys = append(c.Keys, fmt.Sprintf(`cpu{host="h%05d"}`, h))
	}
	for i := range samples {
		c.Series = append(c.Series, uint32(i%hosts))
		c.Timestamps = append(c.Timestamps, int64(index)*1_000_000_000+int64(i)*1_000)
		c.Values = append(c.Values, float64(index))
	}
	return c
}

func everything(t *testing.T) aggregate.Query {
	t.Helper()
	return windowed(t, "")
}

// windowed returns a query for everything in windows; "" means one window.
func windowed(t *testing.T, window string) aggregate.Query {
	t.Helper()
	name, err := metric.New("cpu")
	if err != nil {
		t.Fatal(err)
	}
	spec := aggregate.QuerySpec{Metric: name}
	if window != "" {
		if spec.Window, err = calendar.ParseWindow(window); err != nil {
			t.Fatal(err)
		}
	}
	q, err := aggregate.NewQuery(spec)
	if err != nil {
		t.Fatal(err)
	}
	return q
}

// totals returns count and sum of all samples of a shard.
func totals(t *testing.T, s *duckdb.Store, id shard.ID) (count uint64, sum float64, err error) {
	t.Helper()
	table, err := s.Partials(t.Context(), []shard.ID{id}, everything(t))
	if err != nil || len(table.Groups) == 0 {
		return 0, 0, err
	}
	p := table.Groups[0].Cells[0].Partial
	sum, err = p.Sum()
	return p.Count(), sum, err
}

func start(t *testing.T, n *node) *duckdb.Store {
	t.Helper()
	if _, err := n.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := n.store.Close(); err != nil {
			t.Error(err)
		}
	})
	return n.store
}

func stop(t *testing.T, n *node) {
	t.Helper()
	if err := n.Stop(); err != nil {
		t.Fatal(err)
	}
}

func open(t *testing.T, s *duckdb.Store, id shard.ID) outbound.AppliedState {
	t.Helper()
	state, err := s.Open(t.Context(), id)
	if err != nil {
		t.Fatal(err)
	}
	return state
}

func shardFile(n *node, id shard.ID, name string) string {
	return filepath.Join(n.options.Directory, "shards", id.String(), name)
}

func TestDamagedPointer(t *testing.T) {
	n := newNode(t, duckdb.Options{})
	s := start(t, n)
	for id := range shard.ID(2) {
		open(t, s, id)
		fill(t, s, id, 3, 10, 5)
	}
	stop(t, n)
	if err := os.WriteFile(shardFile(n, 0, "CURRENT"),
		[]byte("raftmetrics shard pointer v1 generation 2 0000000000000000\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	s = start(t, n)
	if state := open(t, s, 0); state.Index != 5 {
		t.Fatalf("shard 0 at %d, want 5", state.Index)
	}
	if state := open(t, s, 1); state.Index != 5 {
		t.Fatalf("shard 1 at %d, want 5", state.Index)
	}
	stop(t, n)
	// A missing pointer is recovered.
	if err := os.Remove(shardFile(n, 0, "CURRENT")); err != nil {
		t.Fatal(err)
	}
	s = start(t, n)
	if state := open(t, s, 0); state.Index != 5 {
		t.Fatalf("shard 0 at %d, want 5", state.Index)
	}
}

func TestMissingFile(t *testing.T) {
	n := newNode(t, duckdb.Options{})
	s := start(t, n)
	open(t, s, 0)
	stop(t, n)
	if err := os.Remove(shardFile(n, 0, "1.duckdb")); err != nil {
		t.Fatal(err)
	}
	if _, err := start(t, n).Open(t.Context(), 0); fault.KindOf(err) != fault.Corrupt {
		t.Fatalf("Open: %v, want Corrupt", err)
	}
}

func TestForeignFile(t *testing.T) {
	n := newNode(t, duckdb.Options{})
	s := start(t, n)
	open(t, s, 0)
	open(t, s, 1)
	stop(t, n)
	if err := os.Rename(shardFile(n, 1, "1.duckdb"), shardFile(n, 0, "1.duckdb")); err != nil {
		t.Fatal(err)
	}
	s = start(t, n)
	if _, err := s.Open(t.Context(), 0); fault.From(err).Code() != "foreign_data" {
		t.Fatalf("Open of another shard's file: %v", err)
	}
	stop(t, n)
	if err := os.Rename(shardFile(n, 0, "1.duckdb"), shardFile(n, 1, "1.duckdb")); err != nil {
		t.Fatal(err)
	}
	n.options.Cluster = "another"
	if _, err := start(t, n).Open(t.Context(), 1); fault.From(err).Code() != "foreign_data" {
		t.Fatalf("Open of another cluster's file: %v", err)
	}
}

// TestDamagedWAL writes garbage to DuckDB's write-ahead log: opening finds the last flush.
func TestDamagedWAL(t *testing.T) {
	n := newNode(t, duckdb.Options{})
	s := start(t, n)
	open(t, s, 0)
	fill(t, s, 0, 3, 10, 5)
	stop(t, n)
	if err := os.WriteFile(shardFile(n, 0, "1.duckdb.wal"), []byte("garbage of a log"), 0o600); err != nil {
		t.Fatal(err)
	}
	s = start(t, n)
	if state := open(t, s, 0); state.Index != 5 {
		t.Fatalf("at %d, want 5", state.Index)
	}
	if count, _, err := totals(t, s, 0); count != 10 || err != nil {
		t.Fatalf("count=%d, %v, want 10", count, err)
	}
	fill(t, s, 0, 3, 10, 6)
}

// TestCrashLoopWhileOpening simulates repeated crashes while a file is opened. The file counts as corrupt only if other
// nodes have replicas.
func TestCrashLoopWhileOpening(t *testing.T) {
	for _, c := range []struct {
		openings string
		onlyCopy bool
		corrupt  bool
	}{{"4", false, false}, {"5", false, true}, {"5", true, false}} {
		n := newNode(t, duckdb.Options{OnlyReplica: c.onlyCopy})
		open(t, start(t, n), 0)
		stop(t, n)
		if err := os.WriteFile(shardFile(n, 0, "opening"), []byte(c.openings), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := start(t, n).Open(t.Context(), 0); (err != nil) != c.corrupt ||
			c.corrupt && fault.KindOf(err) != fault.Corrupt {
			t.Errorf("Open after %s openings, only copy: %v: %v", c.openings, c.onlyCopy, err)
		}
	}
}

// TestDamagedFile flips single bits of a file: either opening or reading it returns Corrupt, or the bit is harmless.
// The other shard and the instance are never affected.
func TestDamagedFile(t *testing.T) {
	tier.Long(t)
	seed := testseed.Get(t)
	random := rand.New(rand.NewPCG(seed, 0))
	n := newNode(t, duckdb.Options{})
	s := start(t, n)
	open(t, s, 0)
	open(t, s, 1)
	fill(t, s, 0, 3, 1000, 5)
	fill(t, s, 1, 3, 1000, 5)
	stop(t, n)
	path := shardFile(n, 0, "1.duckdb")
	intact, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	outcomes := map[string]int{}
	for range 60 {
		bit := random.IntN(8 * len(intact))
		intact[bit/8] ^= 1 << (bit % 8)
		if err := os.WriteFile(path, intact, 0o600); err != nil {
			t.Fatal(err)
		}
		intact[bit/8] ^= 1 << (bit % 8)
		s := start(t, n)
		outcome, err := probe(t, s)
		if err != nil {
			t.Fatalf("bit %d of %d: %v", bit, 8*len(intact), err)
		}
		outcomes[outcome]++
		open(t, s, 1)
		if count, sum, err := totals(t, s, 1); count != 1000 || sum != 5000 || err != nil {
			t.Fatalf("bit %d: other shard: count=%d sum=%v, %v", bit, count, sum, err)
		}
		stop(t, n)
	}
	t.Logf("outcomes: %v", outcomes)
	if outcomes["rejected"] == 0 {
		t.Error("no damage was noticed")
	}
}

// probe opens shard 0 and reads all of it; what fails must be Corrupt.
func probe(t *testing.T, s *duckdb.Store) (string, error) {
	t.Helper()
	state, err := s.Open(t.Context(), 0)
	if err == nil && state.Index != 5 {
		return "", fmt.Errorf("opened at %d, want 5", state.Index)
	}
	if err == nil {
		var count uint64
		var sum float64
		if count, sum, err = totals(t, s, 0); err == nil && (count != 1000 || sum != 5000) {
			return "", fmt.Errorf("count=%d sum=%v, want 1000 and 5000", count, sum)
		}
	}
	switch {
	case err == nil:
		return "harmless", nil
	case fault.KindOf(err) == fault.Corrupt:
		return "rejected", nil
	}
	return "", errors.Join(errors.New("not Corrupt"), err)
}

// named returns a query for one metric, filtered and grouped by the tag with the same name.
func named(t *testing.T, text string) aggregate.Query {
	t.Helper()
	name, err := metric.New(text)
	if err != nil {
		t.Fatal(err)
	}
	matchers, err := metric.NewMatchers([]metric.Tag{{Key: text, Value: text}})
	if err != nil {
		t.Fatal(err)
	}
	q, err := aggregate.NewQuery(aggregate.QuerySpec{Metric: name, Matchers: matchers, GroupBy: []string{text}})
	if err != nil {
		t.Fatal(err)
	}
	return q
}
