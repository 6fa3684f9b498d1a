package query_test

import (
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/tests/support/property"
)

func TestStoredPagesHaveEachValueOnce(t *testing.T) {
	t.Parallel()
	property.Check(t, func(r *rapid.T) {
		s := newPagedStore(t, poolBytes)
		want := rapid.SliceOfN(rapid.Int64Range(-1e12, 1e15), 100, 300).Draw(r, "times")
		slices.Sort(want)
		s.append(t, "m", want, slices.Repeat([]float64{metric.NaN}, len(want)))
		req := inbound.PageRequest{Limit: rapid.IntRange(16, 60).Draw(r, "limit"), AsStored: true}
		req.Selector.Metric, _ = metric.New("m")
		req.Selector.Range = calendar.AllTime()
		var got []int64
		for range 2*len(want) + 1 {
			found, page := s.page(t, req)
			if n := len(found); n > req.Limit && found[0].at.UnixMilli() != found[n-1].at.UnixMilli() {
				r.Fatalf("a page has %d values", n)
			}
			for _, one := range found {
				got = append(got, int64(one.at))
			}
			if !page.More {
				break
			}
			req.Skip = page.Skip
			req.Selector.Range, _ = calendar.NewTimeRange(&page.Next, nil)
		}
		if !slices.Equal(got, want) {
			r.Fatalf("the pages have %v", got)
		}
	})
}
