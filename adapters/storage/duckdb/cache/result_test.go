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
	past, isRepeated := c.GetResult(key)
	c.PutResult(key, cache.Result{Value: sized(4000)}, isRepeated)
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
		if bytes := c.Stats().Bytes; bytes > min(limit, (day+1)*block.Bytes()+limit/64) {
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
