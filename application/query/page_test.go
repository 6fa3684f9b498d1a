package query_test

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"testing"

	"go.uber.org/mock/gomock"
	"pgregory.net/rapid"

	"github.com/raftmetrics/raftmetrics/adapters/storage/memory"
	"github.com/raftmetrics/raftmetrics/application/query"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/support/property"
)

// pageSample is one sample that a page has, or should have.
type pageSample struct {
	at    metric.Timestamp
	key   string
	value float64
}

// pagedStore is a service over a storage in memory.
type pagedStore struct {
	*query.Service
	*countedStore
	placement shard.Map
}

// countedStore counts the samples that are read.
type countedStore struct {
	*memory.Store
	read int
}

func newPagedStore(tb testing.TB, memoryBytes int64) *pagedStore {
	tb.Helper()
	placement, err := shard.NewMap(3, 2)
	if err != nil {
		tb.Fatal(err)
	}
	s := &pagedStore{countedStore: &countedStore{Store: memory.New(memory.Options{})}, placement: placement}
	for _, id := range placement.All() {
		if _, err := s.Open(context.Background(), id); err != nil {
			tb.Fatal(err)
		}
	}
	ctrl := gomock.NewController(tb)
	replicas := hosting(ctrl, placement)
	replicas.EXPECT().Fence(gomock.Any(), gomock.Any()).AnyTimes().Return(nil)
	pool := query.NewResultMemory(memoryBytes, nil)
	local := query.NewLocal(placement, replicas, s.countedStore, pool)
	s.Service = query.New(placement, local, pool)
	return s
}

// ReadSamples implements outbound.ShardReader.
func (s *countedStore) ReadSamples(ctx context.Context, shards []shard.ID, q rawdata.Query) (rawdata.Result, error) {
	result, err := s.Store.ReadSamples(ctx, shards, q)
	for _, found := range result {
		for i := range found {
			s.read += found[i].Len()
		}
	}
	return result, err
}

func (s *pagedStore) append(tb testing.TB, key string, times []int64, values []float64) {
	tb.Helper()
	series, err := metric.ParseSeriesKey(key)
	if err == nil {
		err = s.Append(context.Background(), s.placement.Of(series), outbound.Columns{
			Keys: []string{key}, Series: make([]uint32, len(times)), Timestamps: times, Values: values,
		})
	}
	if err != nil {
		tb.Fatal(err)
	}
}

// page reads one page, and checks that its series are in order.
func (s *pagedStore) page(tb testing.TB, req inbound.PageRequest) (found []pageSample, next inbound.Page) {
	tb.Helper()
	page, release, err := s.SamplesPage(context.Background(), req)
	if err != nil {
		tb.Fatal(err)
	}
	defer release()
	if !req.AsStored && !slices.IsSortedFunc(page.Series, func(a, b rawdata.Series) int {
		return cmp.Compare(a.Series.Key(), b.Series.Key())
	}) {
		tb.Fatal("the series of a page are not sorted")
	}
	for _, series := range page.Series {
		for _, c := range series.Columns {
			for i, value := range c.Values() {
				found = append(found, pageSample{at: metric.Timestamp(c.At(i)), key: series.Series.Key(), value: value})
			}
		}
	}
	return found, page
}

// inOrder sorts samples by time, then by series. Those of a series at one time keep their order.
func inOrder(found []pageSample) []pageSample {
	slices.SortStableFunc(found, func(a, b pageSample) int {
		return cmp.Or(cmp.Compare(a.at, b.at), cmp.Compare(a.key, b.key))
	})
	return found
}

// TestPagesHaveEverySampleOnce reads random samples in pages of a random size. Many are at the same time, and some are
// not finite.
func TestPagesHaveEverySampleOnce(t *testing.T) {
	unit := rapid.SampledFrom([]int64{
		1, 1000, 1_000_000, 60_000_000, 3_600_000_000, 86_400_000_000, 70 * 86_400_000_000,
	})
	property.Check(t, func(rt *rapid.T) {
		s := newPagedStore(t, poolBytes)
		from := metric.Timestamp(rapid.Int64Range(-20, 5).Draw(rt, "from"))
		to := from + metric.Timestamp(unit.Draw(rt, "span")*rapid.Int64Range(0, 40).Draw(rt, "units"))
		span, err := calendar.NewTimeRange(&from, &to)
		if rapid.Bool().Draw(rt, "everything") {
			span = calendar.AllTime()
		}
		if err != nil {
			t.Fatal(err)
		}
		var want []pageSample
		for host := range rapid.IntRange(0, 5).Draw(rt, "hosts") {
			key := fmt.Sprintf(`cpu{host="%d"}`, host)
			times := rapid.SliceOfN(rapid.Custom(func(rt *rapid.T) int64 {
				return unit.Draw(rt, "unit") * rapid.Int64Range(-3, 9).Draw(rt, "n")
			}), 1, 30).Draw(rt, "times")
			values := make([]float64, len(times))
			for i := range values {
				values[i] = float64(i)
				if rapid.IntRange(0, 9).Draw(rt, "stale") == 0 {
					values[i] = metric.StaleMarker
				} else if span.Contains(metric.Timestamp(times[i])) {
					want = append(want, pageSample{at: metric.Timestamp(times[i]), key: key, value: values[i]})
				}
			}
			s.append(t, key, times, values)
		}
		limit := rapid.IntRange(1, 50).Draw(rt, "limit")
		req := inbound.PageRequest{
			Selector: rawdata.Selector{Metric: cpu(t), Range: span}, Limit: limit, Requirement: linearizable,
		}
		var got []pageSample
		for more := true; more; {
			found, page := s.page(t, req)
			if len(found) > limit || page.More && len(found) < limit {
				rt.Fatalf("a page has %d samples, want %d", len(found), limit)
			}
			got, more = append(got, inOrder(found)...), page.More
			if more {
				end := span.To()
				if req.Selector.Range, err = calendar.NewTimeRange(&page.Next, &end); err != nil {
					rt.Fatal(err)
				}
				req.Skip = page.Skip
			}
		}
		inOrder(want)
		if !slices.Equal(got, want) {
			rt.Fatalf("pages of %d have %v, want %v", limit, got, want)
		}
	})
}

// TestPageReadsLittleMoreThanItHas reads pages out of a long history. However much comes after a page, it is not read.
func TestPageReadsLittleMoreThanItHas(t *testing.T) {
	const samples, step, limit = 100_000, 15_000_000, 5000
	s := newPagedStore(t, poolBytes)
	for _, key := range []string{`cpu{host="a"}`, `cpu{host="b"}`} {
		times := make([]int64, samples)
		for i := range times {
			times[i] = int64(i) * step
		}
		s.append(t, key, times, make([]float64, samples))
	}
	req := inbound.PageRequest{
		Selector: rawdata.Selector{Metric: cpu(t), Range: calendar.AllTime()}, Limit: limit, Requirement: linearizable,
	}
	for range 5 {
		s.read = 0
		found, page := s.page(t, req)
		if len(found) != limit || !page.More || s.read > limit*3/2 {
			t.Fatalf("a page of %d samples, want %d, took %d", len(found), limit, s.read)
		}
		end := metric.TimestampMax
		span, err := calendar.NewTimeRange(&page.Next, &end)
		if err != nil {
			t.Fatal(err)
		}
		req.Selector.Range, req.Skip = span, page.Skip
	}
}

// TestPagesOfCrowdedTimes has more series at one time than fit into the memory for queries.
func TestPagesOfCrowdedTimes(t *testing.T) {
	s := newPagedStore(t, 128<<10)
	var want []pageSample
	for i := range 1500 {
		key, at := fmt.Sprintf(`cpu{id="%d"}`, i), int64(i%2)*5000
		s.append(t, key, []int64{at, at}, []float64{1, 2})
		want = append(want, pageSample{metric.Timestamp(at), key, 1}, pageSample{metric.Timestamp(at), key, 2})
	}
	inOrder(want)
	for _, req := range []inbound.PageRequest{
		{Limit: 77}, {Limit: 1e6}, {Limit: 77, AsStored: true}, {Limit: 1e6, Skip: 1001},
	} {
		req.Selector = rawdata.Selector{Metric: cpu(t), Range: calendar.AllTime()}
		req.Selector.Range, _ = req.Selector.Range.Since(0)
		got := slices.Clone(want[:req.Skip])
		for more := true; more; {
			found, page := s.page(t, req)
			got, more = append(got, inOrder(found)...), page.More
			req.Selector.Range, _ = req.Selector.Range.Since(page.Next)
			req.After, req.Skip = page.After, page.Skip
		}
		if !slices.Equal(got, want) {
			t.Errorf("%+v: %d samples, want each of %d in order", req, len(got), len(want))
		}
	}
}
