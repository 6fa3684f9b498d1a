package cursor_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/raftmetrics/raftmetrics/adapters/storage/memory"
	"github.com/raftmetrics/raftmetrics/application/query/cursor"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/query/reads"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/support/property"
)

var errDown = errors.New("down")

// store plans pages at random, fails now and then, and may hide where a read has overflowed, as another node does.
type store struct {
	*memory.Store
	r      *rapid.T
	remote bool
	reads  int
	// spanning fails every read that may defer series, as an archive does in which too many span the whole day.
	spanning bool
}

var anyTime = rapid.Custom(func(r *rapid.T) int64 {
	return rapid.SampledFrom([]int64{1, 300, 1e6, 1e11}).Draw(r, "unit") * rapid.Int64Range(-3, 9).Draw(r, "n")
})

func (s *store) Read(ctx context.Context, _ reads.Target, op reads.Op) (reads.Result, error) {
	s.reads++
	if s.reads > 20_000 {
		s.r.Fatal("the cursor does not advance")
	}
	if s.reads%7 == 0 {
		return nil, errDown
	}
	switch op := op.(type) {
	case reads.List:
		return s.ListSeries(ctx, []shard.ID{0}, op.Listing)
	case reads.Samples:
		if s.spanning && op.InlineMax() > 0 {
			return nil, outbound.ErrMemoryScope
		}
		result, err := s.ReadSamples(ctx, []shard.ID{0}, op.Query)
		if err != nil && s.remote {
			return nil, fault.From(err)
		}
		return result, err
	case reads.PlanPage:
		if s.reads < 20 {
			end := metric.Timestamp(anyTime.Draw(s.r, "end"))
			return rawdata.PagePlan{End: end, Crowded: op.Unordered && rapid.Bool().Draw(s.r, "crowded")}, nil
		}
	}
	return rawdata.OnePage, nil
}

// fill stores random series, and returns the times of each.
func (s *store) fill(ctx context.Context) map[string][]int64 {
	all := map[string][]int64{}
	_, err := s.Open(ctx, 0)
	for i := range rapid.IntRange(0, 20).Draw(s.r, "series") {
		key, n := fmt.Sprintf(`m{i="%d"}`, i), rapid.SampledFrom([]int{1, 3, 60}).Draw(s.r, "samples")
		times := rapid.SliceOfN(anyTime, n, n).Draw(s.r, "times")
		err = errors.Join(err, s.Append(ctx, 0, outbound.Columns{
			Keys: []string{key}, Series: make([]uint32, n), Timestamps: times, Values: make([]float64, n),
		}))
		all[key] = slices.Sorted(slices.Values(times))
	}
	if err != nil {
		s.r.Fatal(err)
	}
	return all
}

// place returns a string that sorts as a sample does in an order.
func place(order rawdata.Order, key string, at int64) string {
	if order != rawdata.ByMicrosecond {
		at = metric.Timestamp(at).UnixMilli()
	}
	if order == rawdata.ByMicrosecond || order == rawdata.ByMillisecond {
		return fmt.Sprintf("%020d%s", at+1e15, key)
	}
	return fmt.Sprintf("%s%020d", key, at+1e15)
}

// TestPagesHaveEachSampleOnce also checks their order, their memory, and that no instant of a series is divided.
func TestPagesHaveEachSampleOnce(t *testing.T) {
	name, _ := metric.New("m")
	property.Check(t, func(r *rapid.T) {
		s := &store{Store: memory.New(memory.Options{}), r: r, remote: rapid.Bool().Draw(r, "remote")}
		want, got := s.fill(t.Context()), map[string][]int64{}
		order := rawdata.Order(rapid.IntRange(0, int(rawdata.ByMicrosecond)).Draw(r, "order"))
		s.spanning = order >= rawdata.ByMillisecond && rapid.Bool().Draw(r, "spanning")
		size := cursor.Size{
			Samples: rapid.IntRange(1, 200).Draw(r, "samples"), Series: rapid.IntRange(1, 9).Draw(r, "series"),
			Bytes: rapid.SampledFrom([]int64{500, 2000, 1e6}).Draw(r, "bytes"),
		}
		selector := rawdata.Selector{Metric: name, Range: calendar.AllTime()}
		var earlier []string
		for c := cursor.New(s, reads.Target{}, selector, order); c.More(); {
			budget := outbound.NewMemoryScope(outbound.NewMemoryScope(nil))
			page, err := c.Next(t.Context(), size, budget)
			if (err != nil && !errors.Is(err, errDown)) || (budget.Taken() > size.Bytes && len(page) != 1) {
				r.Fatalf("%d series in %d bytes, %v", len(page), budget.Taken(), err)
			}
			var places []string
			for _, series := range page {
				key := series.Series.Key()
				for _, at := range series.Run().Times {
					got[key] = append(got[key], at)
					places = append(places, place(order, key, at))
				}
			}
			for _, p := range places {
				i, again := slices.BinarySearch(earlier, p)
				if again || (order != rawdata.AnyOrder && i < len(earlier)) {
					r.Fatalf("%s comes after a page with %s", p, earlier[i])
				}
			}
			earlier = slices.Sorted(slices.Values(append(earlier, places...)))
			if order >= rawdata.ByMillisecond && c.More() && len(page)%3 == 1 && !s.remote {
				at, after := c.Position()
				c = cursor.New(s, reads.Target{}, selector, order)
				c.Resume(at, after)
			}
		}
		if !maps.EqualFunc(got, want, slices.Equal) {
			r.Fatalf("the pages have %v, want %v", got, want)
		}
	})
}

// overestimating plans pages as if the selector had a sample in each millisecond, as a shard does whose ended series
// have that many.
type overestimating struct {
	*memory.Store
	reads int
}

func (s *overestimating) Read(ctx context.Context, _ reads.Target, op reads.Op) (reads.Result, error) {
	const readsMax = 100
	s.reads++
	if s.reads > readsMax {
		return nil, fmt.Errorf("more than %d reads", readsMax)
	}
	switch op := op.(type) {
	case reads.PlanPage:
		width := min(metric.Timestamp(op.Samples), metric.TimestampMax/metric.Millisecond) * metric.Millisecond
		return rawdata.PagePlan{End: op.Range.From() + width}, nil
	case reads.Samples:
		return s.ReadSamples(ctx, []shard.ID{0}, op.Query)
	}
	return nil, fmt.Errorf("unexpected read %T", op)
}

func TestSmallPagesSkipEmptyTimeInFewReads(t *testing.T) {
	name, _ := metric.New("m")
	from, to := metric.Timestamp(0), 45*24*3_600_000*metric.Millisecond
	weeks, _ := calendar.NewTimeRange(&from, &to)
	f := func(samples int, times ...int64) {
		t.Helper()
		s := &overestimating{Store: memory.New(memory.Options{})}
		_, err := s.Open(t.Context(), 0)
		if n := len(times); err == nil && n > 0 {
			err = s.Append(t.Context(), 0, outbound.Columns{
				Keys: []string{"m"}, Series: make([]uint32, n), Timestamps: times, Values: make([]float64, n),
			})
		}
		var got []int64
		c := cursor.New(s, reads.Target{}, rawdata.Selector{Metric: name, Range: weeks}, rawdata.ByMillisecond)
		for err == nil && c.More() {
			var page []rawdata.Series
			page, err = c.Next(t.Context(), cursor.Size{Samples: samples, Series: 256}, nil)
			for _, series := range page {
				got = append(got, series.Run().Times...)
			}
		}
		if err != nil || !slices.Equal(got, times) {
			t.Errorf("pages of %d: got %v, %v, want %v", samples, got, err, times)
		}
	}
	for _, samples := range []int{1, 2, 3, 10, 256} {
		f(samples)
		f(samples, int64(to)-1)
		f(samples, int64(to)/2, int64(to)/2+1e6, int64(to)-1)
	}
}
