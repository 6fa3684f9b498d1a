package shard_test

import (
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/tests/support/property"
)

var rewrite = flag.Bool("rewrite", false,
	"write the golden file of the newest shard.MapVersion; only before its first release")

func mustMap(t interface{ Fatalf(string, ...any) }, count, spread int) shard.Map {
	m, err := shard.NewMap(count, spread)
	if err != nil {
		t.Fatalf("NewMap(%d, %d): %v", count, spread, err)
	}
	return m
}

func mustVersion(t interface{ Fatalf(string, ...any) }, m shard.Map, version int) shard.Map {
	m, err := m.WithVersion(version)
	if err != nil || m.Version() != version {
		t.Fatalf("In(%d) has version %d, %v", version, m.Version(), err)
	}
	return m
}

func mustSeries(t interface{ Fatalf(string, ...any) }, key string) metric.Series {
	s, err := metric.ParseSeriesKey(key)
	if err != nil {
		t.Fatalf("ParseSeriesKey(%q): %v", key, err)
	}
	return s
}

// TestPlacementsAreStable pins where series are stored, because a change would lose every stored series.
func TestPlacementsAreStable(t *testing.T) {
	for version := 1; version <= shard.MapVersion; version++ {
		testPlacements(t, version)
	}
}

func testPlacements(t *testing.T, version int) {
	t.Helper()
	keys := []string{
		`cpu`, `mem`, `a`, `řeka`, `a\{b\}`, `cpu{host="a"}`, `cpu{host="b"}`, `cpu{host="a",zone="x"}`,
		`http_requests_total{code="200",method="GET",path="/"}`,
		`http_requests_total{code="500",method="GET",path="/"}`,
		`long{text="` + strings.Repeat("0123456789", 80) + `"}`,
	}
	for i := range 20 {
		keys = append(keys, fmt.Sprintf(`disk_used_bytes{host="host-%02d"}`, i))
	}
	var b strings.Builder
	fmt.Fprintf(&b, "version %d\n", version)
	for _, size := range [][2]int{{1, 1}, {8, 8}, {64, 8}, {4096, 16}, {7, 3}} {
		m := mustVersion(t, mustMap(t, size[0], size[1]), version)
		for _, key := range keys {
			s := mustSeries(t, key)
			fmt.Fprintf(&b, "%d/%d %d %v %.40s\n", m.Count(), m.Spread(), m.Of(s), m.OfMetric(s.Name())[0], key)
		}
	}
	for _, hash := range []uint64{0, 9, 1<<64 - 1} {
		fmt.Fprintf(&b, "key %d in 8 %d\n", hash, mustMap(t, 8, 8).OfKey(hash))
	}
	golden := fmt.Sprintf("testdata/placements-%d.golden", version)
	if *rewrite && version == shard.MapVersion {
		if err := os.WriteFile(golden, []byte(b.String()), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(golden)
	if err != nil {
		t.Fatal(err)
	}
	if b.String() != string(want) {
		t.Errorf("placements differ from %s; got:\n%s", golden, b.String())
	}
}

func TestMetricFindsItsSeries(t *testing.T) {
	property.Check(t, func(r *rapid.T) {
		m := mustMap(r, rapid.IntRange(1, shard.CountMax).Draw(r, "count"), rapid.IntRange(1, 5000).Draw(r, "spread"))
		m = mustVersion(r, m, rapid.IntRange(1, shard.MapVersion).Draw(r, "version"))
		s := mustSeries(r, fmt.Sprintf(`m%d{h="%d"}`, rapid.Int64().Draw(r, "name"), rapid.Int64().Draw(r, "tag")))
		ids := m.OfMetric(s.Name())
		if !slices.Contains(ids, m.Of(s)) {
			r.Fatalf("series in shard %d, its metric in %v", m.Of(s), ids)
		}
		seen := slices.Compact(slices.Sorted(slices.Values(ids)))
		if len(ids) != m.Spread() || len(seen) != len(ids) || int(seen[len(seen)-1]) >= m.Count() {
			r.Fatalf("shards %v, want %d distinct ones below %d", ids, m.Spread(), m.Count())
		}
		if home := m.OfKey(s.KeyHash()); int(home) >= m.Count() {
			r.Fatalf("home shard %d of %d", home, m.Count())
		}
	})
}

func TestPlacementIsEven(t *testing.T) {
	const metrics, tags = 100, 100
	expectEven := func(m shard.Map, tolerated float64, format string) {
		t.Helper()
		perShard := make([]int, m.Count())
		for i := range metrics * tags {
			perShard[m.Of(mustSeries(t, fmt.Sprintf(format, i/tags, i%tags)))]++
		}
		for id, n := range perShard {
			if mean := float64(metrics*tags) / float64(m.Count()); float64(n) < mean*(1-tolerated) ||
				float64(n) > mean*(1+tolerated) {
				t.Errorf("shard %d of %d holds %d of %d series such as %s", id, m.Count(), n, metrics*tags, format)
			}
		}
	}
	expectEven(mustMap(t, 16, 8), 0.5, `metric_%d{host="host-%d"}`) // Metrics are spread over half of the shards.
	for _, size := range [][2]int{{8, 8}, {16, 8}, {12, 8}, {7, 3}, {64, 64}} {
		expectEven(mustMap(t, size[0], size[1]), 0.3, "metric_%d_%d") // A series without tags is all of its metric.
	}
}

func TestNewMapRejects(t *testing.T) {
	for _, bad := range [][2]int{{0, 1}, {-1, 1}, {shard.CountMax + 1, 1}, {8, 0}, {8, -1}} {
		if _, err := shard.NewMap(bad[0], bad[1]); err == nil {
			t.Errorf("NewMap(%d, %d) was built", bad[0], bad[1])
		}
	}
	for _, version := range []int{-1, 0, shard.MapVersion + 1} {
		if _, err := mustMap(t, 8, 8).WithVersion(version); err == nil {
			t.Errorf("In(%d) was built", version)
		}
	}
	if m := mustMap(t, 3, 8); m.Spread() != 3 || m.Count() != 3 || !slices.Equal(m.All(), []shard.ID{0, 1, 2}) {
		t.Errorf("map of 3 shards has spread %d and shards %v", m.Spread(), m.All())
	}
	if text := shard.ID(42).String(); text != "42" {
		t.Errorf("ID(42) prints %q", text)
	}
}

// TestDoublingSplitsEachShardInTwo pins what splitting shards would rely on: with twice as many shards and the same
// spread, a series of shard s is in s or s + n.
func TestDoublingSplitsEachShardInTwo(t *testing.T) {
	property.Check(t, func(rt *rapid.T) {
		n := rapid.IntRange(1, shard.CountMax/2).Draw(rt, "shards")
		spread := rapid.IntRange(1, n).Draw(rt, "spread")
		version := rapid.IntRange(1, shard.MapVersion).Draw(rt, "version")
		before, after := mustVersion(rt, mustMap(rt, n, spread), version), mustVersion(rt,
			mustMap(rt, 2*n, spread), version)
		name, upper := rapid.StringMatching("[a-z]{1,8}").Draw(rt, "name"), 0
		for i := range 200 {
			series := mustSeries(rt, fmt.Sprintf(`%s%d{h="%d"}`, name, i, i))
			s, got := before.Of(series), after.Of(series)
			if got != s && got != s+shard.ID(n) {
				rt.Fatalf("%v is in shard %d of %d, but in %d of %d", series, s, n, got, 2*n)
			}
			if got != s {
				upper++
			}
		}
		if upper < 50 || upper > 150 {
			rt.Fatalf("%d of 200 series move to the new shards, want about half", upper)
		}
	})
}
