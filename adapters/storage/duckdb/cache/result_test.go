package cache_test

import (
	"strconv"
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/cache"
)

type sized int64

func (s sized) Bytes() int64 { return int64(s) }

// request looks a result up and stores it, as a query does. It reports whether it was there.
func request(c *cache.Cache, key cache.Key) bool {
	past := c.GetResult(key, 0, 1)
	c.PutResult(&past, cache.Result{Value: sized(4000)})
	return past.Value != nil
}

func TestOnlyRepeatedQueriesEvictChunks(t *testing.T) {
	const limit = 1 << 20
	c := cache.New(limit)
	block := blockOf(cache.Version{}, 1, 100, 1)
	days := limit / block.Bytes()
	for day := range days {
		cache.Put(c, cache.Key{Day: day}, block, is(cache.Version{}))
		request(c, cache.Key{Query: strconv.FormatInt(day, 10)})
		if bytes := c.Stats().Bytes; bytes > min(limit, (day+1)*block.Bytes()+limit/32) {
			t.Fatalf("%d bytes with %d blocks of %d", bytes, day+1, block.Bytes())
		}
	}
	for day := range days {
		if cache.Get[cache.Chunks](c, cache.Key{Day: day}, nil, is(cache.Version{})) == nil {
			t.Fatalf("the chunks of day %d were evicted", day)
		}
	}
	for run, want := range []bool{false, false, true} {
		if got := request(c, cache.Key{Query: "repeated"}); got != want || c.Stats().Bytes > limit {
			t.Errorf("run %d: cached: %t, with %d bytes", run, got, c.Stats().Bytes)
		}
	}
}

func TestResultMovesWithItsQuery(t *testing.T) {
	c := cache.New(1 << 20)
	request(c, cache.Key{Query: "q"})
	one := c.Stats().Bytes
	for period := range int64(5) {
		if !request(c, cache.Key{Query: "q", Period: period}) || c.Stats().Bytes != one {
			t.Errorf("period %d: %d bytes, want one result of %d", period, c.Stats().Bytes, one)
		}
	}
	if request(c, cache.Key{Query: "q"}) {
		t.Error("a query with an offset has got the result of the later one")
	}
	c.Clear()
	if bytes := c.Stats().Bytes; bytes != 0 {
		t.Errorf("%d bytes after Clear", bytes)
	}
}

// TestDashboardLargerThanTheCache has results of twice its size. A fixed part of them must stay, beside the chunks,
// until another dashboard replaces it.
func TestDashboardLargerThanTheCache(t *testing.T) {
	const limit, panels = 1 << 20, 500
	c := cache.New(limit)
	cache.Put(c, cache.Key{}, blockOf(cache.Version{}, 1, 20_000, 1), is(cache.Version{}))
	for _, dashboard := range []string{"a", "b"} {
		for run := range 5 {
			hits := 0
			for panel := range panels {
				if request(c, cache.Key{Query: dashboard + strconv.Itoa(panel)}) {
					hits++
				}
			}
			if run > 1 && hits < panels/10 {
				t.Errorf("run %d of dashboard %s: %d hits, want a quarter of the cache", run, dashboard, hits)
			}
		}
	}
	if cache.Get[cache.Chunks](c, cache.Key{}, nil, is(cache.Version{})) == nil {
		t.Error("the chunks were evicted")
	}
}

// TestRecurringPhasesAreNoRepetition polls with steps that end now. Sooner or later each phase comes again.
func TestRecurringPhasesAreNoRepetition(t *testing.T) {
	c, key := cache.New(1<<20), cache.Key{Query: "q"}
	request(c, key)
	request(c, key)
	one := c.Stats().Bytes
	for run := range int64(20) {
		l := c.GetResult(key, 1+run%4, 1)
		c.PutResult(&l, cache.Result{Value: sized(4000)})
		if l.Value != nil || l.IsRepeated() || c.Stats().Bytes != one {
			t.Fatalf("run %d: %+v with %d bytes, want nothing and %d", run, l, c.Stats().Bytes, one)
		}
	}
	if !request(c, key) {
		t.Error("the result of the repeated phase was replaced")
	}
}

// TestBriefResultsEvictNoLongOnes fills the cache, in which two long results are the least recently used entries.
func TestBriefResultsEvictNoLongOnes(t *testing.T) {
	const limit = 1 << 20
	c := cache.New(limit)
	repeated, once := cache.Key{Query: "repeated"}, cache.Key{Query: "once"}
	request(c, repeated)
	request(c, repeated)
	request(c, once)
	block := blockOf(cache.Version{}, 1, 100, 1)
	for day := range (limit - c.Stats().Bytes) / block.Bytes() {
		cache.Put(c, cache.Key{Day: day}, block, is(cache.Version{}))
	}
	for run := range 4 {
		hits := 0
		for panel := range 500 {
			if request(c, cache.Key{Query: strconv.Itoa(panel), Brief: true}) {
				hits++
			}
		}
		if (hits > 20) != (run > 1) || hits > limit/8/4000 || c.Stats().Bytes > limit {
			t.Errorf("run %d: %d hits with %d bytes, want an eighth of the cache", run, hits, c.Stats().Bytes)
		}
	}
	if !request(c, repeated) || !request(c, once) {
		t.Error("a long result was evicted")
	}
}
