package contract

import (
	"fmt"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/shard"
)

// testActiveListings checks that ended series are neither listed nor counted, before and after they are evicted.
func testActiveListings(t env) {
	const hour = 3600 * second
	s := start(t, Options{}, 1)
	all := []sample{
		{seriesOf(t, `m{h="old",only="old"}`), hour, 1},
		{seriesOf(t, `gone{h="old"}`), hour, 1},
		{seriesOf(t, `other{h="c"}`), 9 * hour, 1},
	}
	for i := range 100 {
		all = append(all, sample{seriesOf(t, fmt.Sprintf(`m{h="%c",n="%d"}`, "abbb"[i%4], i)), 9 * hour, 1})
	}
	s.append(0, all...)
	s.end(0, *endBefore(2 * hour).end, 2)
	f := func(spec metric.ListingSpec, want ...string) {
		t.Helper()
		spec.Active = true
		l, err := metric.NewListing(spec)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := s.store.ListSeries(s.ctx, []shard.ID{0}, l); err != nil || !slices.Equal(got, want) {
			t.Errorf("ListSeries(%+v)=%q, %v, want %q", spec, got, err, want)
		}
	}
	check := func() {
		m := nameOf(t, "m")
		f(metric.ListingSpec{Kind: metric.ListMetrics}, "m", "other")
		f(metric.ListingSpec{Kind: metric.ListTagKeys, Metric: m}, "h", "n")
		f(metric.ListingSpec{Kind: metric.ListTagValues, Key: "h"}, "a", "b", "c")
		f(metric.ListingSpec{Kind: metric.ListTagValues, Key: "h", Metric: m}, "a", "b")
		for _, after := range []string{`m{h="a",n="8"}`, `m{h="b",n="98"}`, `m{h="old",only="old"}`} { // in pages
			s.checkList(metric.ListingSpec{Kind: metric.ListSeries, Metric: m, After: after, Limit: 5}, all, 0)
		}
		f(metric.ListingSpec{Kind: metric.RankMetrics, Metric: m}, "100\tm")
		f(metric.ListingSpec{Kind: metric.RankTagValues, Key: "h", Metric: m}, "75\tb", "25\ta")
		f(metric.ListingSpec{Kind: metric.RankTagValues, Key: "h"}, "75\tb", "25\ta", "1\tc")
		f(metric.ListingSpec{Kind: metric.RankTagValues, Key: "h", Metric: nameOf(t, "unknown")})
	}
	check()
	s.cut(0, 1)
	s.flush(0, 1)
	s.evict(0)
	check()
}
