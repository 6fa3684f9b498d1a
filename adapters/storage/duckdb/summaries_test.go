package duckdb_test

import (
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	rules "github.com/raftmetrics/raftmetrics/domain/write"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/support/aggregatetest"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
)

const shopDays = 6

// orders returns events with whole amounts. A few series have many, and most have one or two. Some orders lack a tag,
// have an ID, or are no finite number.
func orders(t *testing.T, r *rand.Rand, count int, cutoff metric.Timestamp) (c outbound.Columns) {
	t.Helper()
	indexes := map[string]uint32{}
	for range count {
		customer := r.IntN(1 + r.IntN(1+r.IntN(200)))
		key := fmt.Sprintf(`m0{customer="c%d",product="p%d"}`, customer, r.IntN(3))
		if r.IntN(20) == 0 {
			key = fmt.Sprintf(`m%d{product="p%d"}`, r.IntN(2), r.IntN(3))
		}
		if _, isKnown := indexes[key]; !isKnown {
			indexes[key] = uint32(len(c.Keys))
			c.Keys = append(c.Keys, key)
		}
		values := []float64{float64(r.IntN(100) - 10)}
		switch r.IntN(30) {
		case 0:
			values[0] = []float64{math.Inf(1), math.Inf(-1), metric.StaleMarker}[r.IntN(3)]
		case 1:
			values = metric.AppendPayload(nil, []byte("the bytes of a histogram"))
		case 2:
			id, err := metric.NewEventID(fmt.Append(nil, r.Uint64()))
			must(t, err)
			_, values = metric.AppendEvent(nil, nil, 0, id, values[0])
		}
		at := max(int64(cutoff), r.Int64N(shopDays*24*6)*(hour/6))
		for _, value := range values {
			c.Series = append(c.Series, indexes[key])
			c.Timestamps = append(c.Timestamps, at)
			c.Values = append(c.Values, value)
		}
	}
	return c
}

func someDays(r *rand.Rand) calendar.TimeRange {
	from := metric.Timestamp(r.Int64N(shopDays*24) * hour)
	return calendar.Between(from, from+metric.Timestamp(r.Int64N(shopDays*24)*hour))
}

func oneProduct(t *testing.T, r *rand.Rand) metric.Matchers {
	t.Helper()
	matchers, err := metric.NewMatchers([]metric.Tag{{Key: "product", Value: fmt.Sprint("p", r.IntN(3))}})
	must(t, err)
	return matchers
}

func ordersRequest(t *testing.T, spec aggregate.QuerySpec, functions string) aggregate.Request {
	t.Helper()
	spec.Metric, _ = metric.New("m0")
	q, err := aggregate.NewQuery(spec)
	must(t, err)
	aggregations, err := aggregate.ParseAggregations(functions)
	must(t, err)
	return aggregate.Request{Query: q, Aggregations: aggregations, Selection: spec.Matchers}
}

func randomOrdersRequest(t *testing.T, r *rand.Rand) aggregate.Request {
	t.Helper()
	spec := aggregate.QuerySpec{
		GroupBy: [][]string{nil, {"customer"}, {"product"}, {"product", "customer"}, {"other"}}[r.IntN(5)],
	}
	if r.IntN(2) == 0 {
		spec.Window = window(t, []string{"1d", "7h", "3d"}[r.IntN(3)])
	}
	if r.IntN(2) == 0 {
		spec.Range = someDays(r)
	}
	if r.IntN(4) == 0 {
		spec.Matchers = oneProduct(t, r)
	}
	functions := []string{"count,sum,min,max", "count,sum,min,max", "p50,p95", "stddev"}[r.IntN(4)]
	if r.IntN(3) == 0 {
		spec.Where, _ = aggregate.NewWhere(aggregate.Comparison(1+r.IntN(6)), float64(r.IntN(120)-20))
		functions += ",share"
	}
	return ordersRequest(t, spec, functions)
}

// valuesIn returns the values of a request by group and window.
func valuesIn(t *testing.T, s outbound.ShardReader, request aggregate.Request) map[string][]aggregate.Value {
	t.Helper()
	result, err := aggregatetest.Compute(request, func(q aggregate.Query) (aggregate.Table, error) {
		return s.Partials(t.Context(), []shard.ID{0}, q)
	})
	must(t, err)
	values := map[string][]aggregate.Value{}
	for r := result.Read(); r.NextGroup(); {
		for r.NextWindow() {
			key := fmt.Sprint(r.Tags, r.Start)
			values[key] = append(values[key], r.Values...)
		}
	}
	return values
}

func (p *pair) checkRequest(request aggregate.Request) {
	p.t.Helper()
	if got, want := valuesIn(p.t, p.duck, request), valuesIn(p.t, p.memory, request); !reflect.DeepEqual(got, want) {
		p.t.Fatalf("%+v:\n%v, want\n%v", request, got, want)
	}
}

// changeOrders applies a random change to both stores. cutoff is that of the retention.
func (p *pair) changeOrders(r *rand.Rand, cutoff *metric.Timestamp) {
	t := p.t
	t.Helper()
	stores := []outbound.ShardWriter{p.duck, p.memory}
	switch r.IntN(8) {
	case 0:
		c := orders(t, r, 100, *cutoff)
		c.Rule = rules.Overwrite
		p.append(c)
	case 1:
		deletion := outbound.Deletion{Range: someDays(r), Matchers: oneProduct(t, r)}
		deletion.Metric, _ = metric.New("m0")
		for _, s := range stores {
			_, err := s.Delete(t.Context(), 0, deletion)
			must(t, err)
		}
	case 2:
		*cutoff += metric.Timestamp(r.Int64N(5 * hour))
		for _, s := range stores {
			must(t, s.Retain(t.Context(), 0, metric.Cutoffs{Epoch: 1, Default: *cutoff}))
		}
	case 3: // The second call evicts the series that the first has ended.
		for _, s := range []outbound.Storage{p.duck, p.memory} {
			endAll(t, s)
		}
		p.flush()
		endAll(t, p.duck)
	case 4:
		compactFully(t, p.duck, false)
	default:
		p.append(orders(t, r, 1+r.IntN(500), *cutoff))
	}
	if r.IntN(2) == 0 {
		p.flush()
	}
}

// TestSummariesEqualMemory queries events between all kinds of changes. The smaller cache has to spill chunks.
func TestSummariesEqualMemory(t *testing.T) {
	t.Parallel()
	for _, cacheBytes := range []int64{16 << 20, 256 << 10} {
		t.Run(fmt.Sprint(cacheBytes>>10, " KiB"), func(t *testing.T) {
			t.Parallel()
			r := rand.New(rand.NewPCG(testseed.Get(t), uint64(cacheBytes)))
			p := newPairOf(t, duckdb.Options{CacheBytesMax: cacheBytes})
			p.append(orders(t, r, 2000, 0))
			p.flush()
			cutoff := metric.Timestamp(0)
			for range testseed.Cases(t, 20) {
				for range 10 {
					p.checkRequest(randomOrdersRequest(t, r))
				}
				p.changeOrders(r, &cutoff)
			}
			_, _, bytes := p.duck.CacheUse()
			t.Logf("%d reads of summaries, %d bytes", p.duck.SummaryReads(), bytes)
			if p.duck.SummaryReads() == 0 || bytes > cacheBytes {
				t.Errorf("want reads of summaries, and at most %d bytes", cacheBytes)
			}
		})
	}
}

func TestOnlyRepeatedQueriesComputeSummaries(t *testing.T) {
	t.Parallel()
	where, _ := aggregate.NewWhere(aggregate.Greater, 50)
	for _, functions := range []string{"count", "p95", "share", "stddev"} {
		p := newPair(t)
		p.append(orders(t, rand.New(rand.NewPCG(1, 2)), 5000, 0))
		p.flush()
		request := ordersRequest(t, aggregate.QuerySpec{Where: where, Window: window(t, "7d")}, functions)
		p.checkRequest(request)
		if reads := p.duck.SummaryReads(); reads != 0 {
			t.Errorf("the first %s has read summaries %d times", functions, reads)
		}
		bytes := p.duck.ReclaimableBytes()
		p.checkRequest(request)
		if p.duck.SummaryReads() == 0 || p.duck.ReclaimableBytes() <= bytes {
			t.Errorf("the second %s has added no summaries to the cache", functions)
		}
		p.duck.Reclaim(t.Context())
		reads := p.duck.SummaryReads()
		p.checkRequest(request)
		if p.duck.SummaryReads() != reads {
			t.Errorf("a %s has read summaries after the cache was emptied", functions)
		}
	}
}

func TestRepeatedCountOfEndedSeriesDecodesNoLongChunk(t *testing.T) {
	t.Parallel()
	const events = 20_000
	p := newPair(t)
	p.append(orders(t, rand.New(rand.NewPCG(1, 2)), events, 0))
	p.evictAll()
	request := ordersRequest(t, aggregate.QuerySpec{GroupBy: []string{"customer"}}, "count,sum")
	for range 2 {
		p.checkRequest(request)
	}
	table, err := p.duck.Partials(t.Context(), []shard.ID{0}, request.Query)
	if err != nil || table.SamplesRead > events/4 {
		t.Errorf("%d of %d samples were read: %v", table.SamplesRead, events, err)
	}
}

// TestShortSeriesBesideLongOnesUseNoRollups has a flush with rollups, in which most samples are of another metric.
func TestShortSeriesBesideLongOnesUseNoRollups(t *testing.T) {
	t.Parallel()
	p, statements := countingPair(t, ".hours")
	c := outbound.Columns{Keys: []string{`m1{host="a"}`}}
	add := func(series int, at int64) {
		c.Series, c.Timestamps = append(c.Series, uint32(series)), append(c.Timestamps, at)
		c.Values = append(c.Values, float64(at%7))
	}
	for i := range 2000 {
		c.Keys = append(c.Keys, fmt.Sprintf(`m0{order="%d"}`, i))
		for k := range int64(3) {
			add(1+i, int64(i)*(hour/100)+k*(hour/360))
		}
	}
	for at := int64(0); at < day; at += hour / 2000 {
		add(0, at)
	}
	p.append(c)
	p.flush()
	statements.Store(0)
	for range 2 {
		p.checkRequest(ordersRequest(t, aggregate.QuerySpec{}, "count,sum"))
	}
	if statements.Load() > 0 || p.duck.SummaryReads() == 0 {
		t.Errorf("%d statements for rollups and %d reads of summaries", statements.Load(), p.duck.SummaryReads())
	}
	p.duck.ForgetRecent()
	p.checkRequest(ordersRequest(t, aggregate.QuerySpec{}, "count,sum"))
	if statements.Load() == 0 {
		t.Error("no rollups were read without the recent chunks")
	}
}

// TestShortSpilledChunksGetSummaries empties the spilled files, after which a query that reads them needs statements.
func TestShortSpilledChunksGetSummaries(t *testing.T) {
	t.Parallel()
	for queriesBefore, wantStatements := range map[int]bool{1: true, 2: false} {
		var statements atomic.Int64
		p := newPairOf(t, duckdb.Options{CacheBytesMax: 4 << 20}.WithFault(func(statement string) string {
			if strings.HasPrefix(statement, "SELECT") && strings.Contains(statement, ".packs") {
				statements.Add(1)
			}
			return ""
		}))
		const flushes, ordersPerFlush = 16, 2000
		for flush := range flushes {
			var c outbound.Columns
			for i := range ordersPerFlush {
				order := flush*ordersPerFlush + i
				c.Keys = append(c.Keys, fmt.Sprintf(`m0{order="%d",product="p%d"}`, order, order%3))
				c.Series = append(c.Series, uint32(i))
				c.Timestamps = append(c.Timestamps, int64(order)*(hour/30))
				c.Values = append(c.Values, float64(order%7))
			}
			p.append(c)
			p.flush()
		}
		files, err := filepath.Glob(filepath.Join(spillFolder(p.directory), "0-*"))
		if len(files) == 0 || err != nil {
			t.Fatalf("no chunks are in files: %v", err)
		}
		request := ordersRequest(t, aggregate.QuerySpec{GroupBy: []string{"product"}}, "count,sum")
		for range queriesBefore {
			p.checkRequest(request)
		}
		for _, path := range files {
			must(t, os.Truncate(path, 0))
		}
		statements.Store(0)
		p.checkRequest(request)
		if got := statements.Load(); (got > 0) != wantStatements {
			t.Errorf("%d statements after %d queries, want some: %t", got, queriesBefore, wantStatements)
		}
	}
}
