package contract

import (
	"fmt"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// testDeleteByLabel deletes different times of different series, active and ended, of one metric and of two.
func testDeleteByLabel(t env) {
	const day = 24 * 3600 * second
	a, b, c := seriesOf(t, `m{h="a"}`), seriesOf(t, `m{h="b"}`), seriesOf(t, `m{h="c"}`)
	na, nb := seriesOf(t, `n{h="a"}`), seriesOf(t, `n{h="b"}`)
	ofHost := func(host string, span calendar.TimeRange, others ...metric.Metric) operation {
		matchers := matchersOf(t, metric.Tag{Key: "h", Value: host})
		return operation{delete: &outbound.Deletion{Metric: a.Name(), Others: others, Matchers: matchers, Range: span}}
	}
	var all []sample
	for _, series := range []metric.Series{a, b, c, na, nb} {
		for _, at := range []int64{1, 2, day, 2 * day} {
			all = append(all, sample{series, at, float64(len(all))})
		}
	}
	runScript(t, func(step func(operation)) {
		t.Helper()
		step(operation{samples: all})
		step(ofHost("none", calendar.AllTime()))
		step(ofHost("c", rangeOf(t, 2, 2)))
		step(endBefore(3 * day))
		step(ofHost("a", rangeOf(t, day, day), na.Name()))
		step(ofHost("b", rangeOf(t, 2, 2*day), na.Name()))
		step(ofHost("a", rangeOf(t, 2*day, 2*day))) // The next older sample is hidden by a tombstone.
		step(operation{samples: []sample{{a, day, 30}, {b, 1, 31}, {c, 2, 32}}, replace: true})
		step(ofHost("a", calendar.AllTime(), na.Name()))
		step(operation{remove: true})
		step(operation{samples: []sample{{a, 1, 33}, {na, 2, 34}}})
	})
}

// testDeleteRankings deletes a few of many series. Neither they nor their tags are counted once they are removed.
func testDeleteRankings(t env) {
	s := start(t, Options{}, 1)
	bad := seriesOf(t, `m{user="1"}`)
	samples := []sample{{bad, 1, 1}}
	for host := range 100 {
		samples = append(samples, sample{seriesOf(t, fmt.Sprintf(`m{h="%d"}`, host)), 1, 1})
	}
	s.append(0, samples...)
	s.delete(0, outbound.Deletion{
		Metric: bad.Name(), Matchers: matchersOf(t, bad.Tags().All()...), Range: calendar.AllTime(),
	}, true)
	s.removeEmpty(0, 1)
	for kind, name := range map[metric.ListingKind]string{metric.RankMetrics: "m", metric.RankTags: "h"} {
		listing, err := metric.NewListing(metric.ListingSpec{Kind: kind})
		if err != nil {
			t.Fatal(err)
		}
		got, err := s.store.ListSeries(s.ctx, []shard.ID{0}, listing)
		want := metric.FormatRanking([]metric.Ranked{{Name: name, Count: 100}}, metric.RankedMax)
		if err != nil || !slices.Equal(got, want) {
			t.Errorf("ranking %d=%q, %v, want %q", kind, got, err, want)
		}
	}
}
