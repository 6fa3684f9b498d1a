package cache_test

import (
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/cache"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
	"github.com/raftmetrics/raftmetrics/tests/support/property"
)

func is(v cache.Version) func(cache.Version) cache.Validity {
	return func(o cache.Version) cache.Validity {
		if o == v {
			return cache.Valid
		}
		return cache.Outdated
	}
}

// chunksOf has one chunk of 8 × n bytes, whose generation is the value.
func chunksOf(n int, value float64) cache.Chunks {
	return cache.NewChunks([]shardfile.Chunk{{Gen: int64(value), Data: make([]byte, 8*n)}})
}

func valueOf(chunks *cache.Chunks) float64 { return float64(slices.Collect(chunks.All())[0].Gen) }

func blockOf(v cache.Version, value float64, n int, ids ...catalog.SeriesID) *cache.Block[cache.Chunks] {
	items := make([]cache.Chunks, len(ids))
	for i := range items {
		items[i] = chunksOf(n, value)
	}
	return cache.NewBlock(v, ids, items, false)
}

// TestGetReturnsLastPut draws random puts and gets, and compares each result with the last put. The limit is low enough
// for evictions.
func TestGetReturnsLastPut(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		limit := rapid.Int64Range(0, 40_000).Draw(t, "limit")
		c := cache.New(limit)
		type place struct {
			key  cache.Key
			id   catalog.SeriesID
			kind cache.Version
		}
		told := map[place]float64{}
		version := map[cache.Key]cache.Version{}
		for step := range rapid.IntRange(1, 60).Draw(t, "steps") {
			key := cache.Key{Owner: 1, Metric: catalog.MetricID(rapid.IntRange(0, 3).Draw(t, "metric"))}
			ids := rapid.SliceOfNDistinct(rapid.Uint32Range(0, 5), 1, 4, rapid.ID).Draw(t, "ids")
			series := ascending(ids)
			switch rapid.IntRange(0, 3).Draw(t, "what") {
			case 0:
				version[key] = cache.Version{Generation: version[key].Generation + 1, Changes: uint64(step % 2)}
			case 1:
				v := version[key]
				cache.Put(c, key, blockOf(v, float64(step), rapid.IntRange(1, 200).Draw(t, "samples"), series...),
					is(v))
				for _, id := range series {
					told[place{key, id, v}] = float64(step)
				}
			default:
				b := cache.Get[cache.Chunks](c, key, series, is(version[key]))
				if b == nil {
					continue
				}
				cursor := b.Cursor()
				for _, id := range series {
					column, known := cursor.Find(id)
					if want := told[place{key, id, version[key]}]; !known || valueOf(column) != want {
						t.Fatalf("series %d of %v: known=%v %v, want %v", id, key, known, column, want)
					}
				}
			}
			if got := c.Stats().Bytes; got > limit {
				t.Fatalf("%d bytes, more than %d", got, limit)
			}
		}
	})
}

func ascending(ids []uint32) (series []catalog.SeriesID) {
	for id := range catalog.SeriesID(6) {
		for _, other := range ids {
			if uint32(id) == other {
				series = append(series, id)
			}
		}
	}
	return series
}

func TestCacheKeepsWhatIsUsed(t *testing.T) {
	block := func() *cache.Block[cache.Chunks] { return blockOf(cache.Version{}, 1, 100, 0) }
	c := cache.New(block().Bytes() * 5)
	key := func(day int64) cache.Key { return cache.Key{Owner: 1, Day: day} }
	for day := range int64(5) {
		cache.Put(c, key(day), block(), is(cache.Version{}))
	}
	ids := []catalog.SeriesID{0}
	if cache.Get[cache.Chunks](c, key(0), ids, is(cache.Version{})) == nil {
		t.Fatal("the first block is gone though all fit")
	}
	cache.Put(c, key(5), block(), is(cache.Version{}))
	for day, want := range map[int64]bool{0: true, 1: false, 2: true, 5: true} {
		if got := cache.Get[cache.Chunks](c, key(day), ids, is(cache.Version{})) != nil; got != want {
			t.Errorf("block %d kept=%v, want %v", day, got, want)
		}
	}
	if s := c.Stats(); s.Evictions != 1 || s.Hits != 4 || s.Misses != 1 {
		t.Errorf("stats=%+v, want 1 eviction, 4 hits, 1 miss", s)
	}
}

// TestOlderQueriesLeaveNewerBlocks checks that a query with an earlier view neither gets nor evicts a newer block.
func TestOlderQueriesLeaveNewerBlocks(t *testing.T) {
	c, key, ids := cache.New(1<<20), cache.Key{Owner: 1}, []catalog.SeriesID{0}
	newer := func(cache.Version) cache.Validity { return cache.Newer }
	version := cache.Version{Generation: 2}
	cache.Put(c, key, blockOf(version, 2, 10, 0), is(version))
	if cache.Get[cache.Chunks](c, key, ids, newer) != nil {
		t.Error("an earlier query got a newer block")
	}
	cache.Put(c, key, blockOf(cache.Version{Generation: 1}, 1, 10, 0), newer)
	b := cache.Get[cache.Chunks](c, key, ids, is(version))
	if b == nil || b.Version() != version {
		t.Error("an earlier query removed the newer block")
	}
}

func TestReserve(t *testing.T) {
	c := cache.New(4000)
	if _, ok := c.Reserve(1001); ok {
		t.Error("more than a share was reserved")
	}
	release, ok := c.Reserve(1000)
	if !ok {
		t.Fatal("a reservation was rejected")
	}
	if _, again := c.Reserve(1); again {
		t.Error("more than a share was reserved in all")
	}
	release()
	if _, ok := c.Reserve(1); !ok {
		t.Error("what was released is not there")
	}
}

func TestTouchedTheSecondTime(t *testing.T) {
	c := cache.New(1)
	if c.Touched(cache.Key{Day: 1}) || !c.Touched(cache.Key{Day: 1}) || c.Touched(cache.Key{Day: 2}) {
		t.Error("Touched is not false, true, false")
	}
}
