package memtable_test

import (
	"fmt"
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/storage/memtable"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// BenchmarkList runs typical dashboard listings on 2,000 metrics, each with ten of 200 pods.
func BenchmarkList(b *testing.B) {
	table := memtable.New(0, 0)
	c := outbound.Columns{}
	for m := range 2000 {
		for p := range 10 {
			c.Keys = append(c.Keys, fmt.Sprintf(`m%d{pod="%d-%d",zone="z"}`, m, m/100, p))
			c.Series, c.Timestamps, c.Values = append(c.Series,
				uint32(len(c.Keys)-1)), append(c.Timestamps, 1), append(c.Values, 1)
		}
	}
	if err := table.Append(c); err != nil {
		b.Fatal(err)
	}
	pod, err := metric.NewMatchers([]metric.Tag{{Key: "pod", Value: "7-3"}})
	if err != nil {
		b.Fatal(err)
	}
	for _, tc := range []struct {
		name string
		want int
		metric.ListingSpec
	}{
		{"metrics of a pod", 100, metric.ListingSpec{Kind: metric.ListMetrics, Matchers: pod}},
		{"series of a pod", 100, metric.ListingSpec{Kind: metric.ListSeries, Matchers: pod, Since: 1}},
		{"metrics with new samples", 2000, metric.ListingSpec{Kind: metric.ListMetrics, Since: 1, Limit: 5000}},
	} {
		l, err := metric.NewListing(tc.ListingSpec)
		if err != nil {
			b.Fatal(err)
		}
		b.Run(tc.name, func(b *testing.B) {
			for b.Loop() {
				found, err := memtable.ListOf(b.Context(), []shard.ID{0}, func(shard.ID) (*memtable.Table, error) {
					return table, nil
				}, nil, l)
				if err != nil || len(found) != tc.want {
					b.Fatalf("%d items, want %d: %v", len(found), tc.want, err)
				}
			}
		})
	}
}
