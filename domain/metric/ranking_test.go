package metric_test

import (
	"slices"
	"testing"

	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// TestRankings merges the rankings of shards: series add up, values of tags do not.
func TestRankings(t *testing.T) {
	parts := [][]string{{"7\ta", "3\tb"}, {"5\tb", "1\tc"}}
	for kind, want := range map[metric.ListingKind][]string{
		metric.RankMetrics: {"8\tb", "7\ta", "1\tc"}, metric.RankTags: {"7\ta", "5\tb", "1\tc"},
	} {
		l, err := metric.NewListing(metric.ListingSpec{Kind: kind, Limit: 1})
		if err != nil {
			t.Fatal(err)
		}
		if got := l.Merge(parts); !slices.Equal(got, want) {
			t.Errorf("kind %d: %q, want %q", kind, got, want)
		}
	}
	if got := metric.ParseRanked("12\tcpu usage"); got != (metric.Ranked{Name: "cpu usage", Count: 12}) {
		t.Errorf("parsed %+v", got)
	}
}
