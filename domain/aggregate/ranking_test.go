package aggregate_test

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/tests/support/aggregatetest"
)

// TestTopOfManyGroups selects a few of 12,000 groups, each of which has its samples split over two nodes. Neither
// node's local order matches the global one: the top groups rank far down on each node.
func TestTopOfManyGroups(t *testing.T) {
	const groups = 12_000
	name := func(i int) string { return fmt.Sprintf("h%05d", i) }
	nodes := func(q aggregate.Query) aggregate.Table {
		merged := aggregate.NewBuilder(q)
		for node := range 2 {
			b := aggregate.NewBuilder(q)
			for _, i := range rand.New(rand.NewPCG(1, uint64(node))).Perm(groups) {
				// The sums are i; one node's excess is the other's deficit.
				apart := float64(i * 7919 % groups * 10)
				if node == 1 {
					apart = -apart
				}
				f := mustFold(t, b, i)
				if err := f.AddAll([]int64{0, 1}, []float64{apart, float64(i) / 2}); err != nil {
					t.Fatal(err)
				}
			}
			if err := merged.Merge(b.Table()); err != nil {
				t.Fatal(err)
			}
		}
		return merged.Table()
	}
	q := mustQuery(t, aggregate.QuerySpec{GroupBy: []string{"host"}})
	f := func(query aggregate.Request, want ...string) {
		t.Helper()
		query.Query = q
		result, err := aggregatetest.Compute(
			query,
			func(q aggregate.Query) (aggregate.Table, error) { return nodes(q), nil },
		)
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for r := result.Read(); r.NextGroup(); {
			got = append(got, r.Tags[0].Value)
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%+v (-want +got):\n%s", query, diff)
		}
	}
	sum, median := []aggregate.Aggregation{aggregate.Sum}, []aggregate.Aggregation{p(60)}
	f(aggregate.Request{Aggregations: sum, Ranking: &aggregate.Ranking{Count: 3}}, name(11_999), name(11_998),
		name(11_997))
	f(aggregate.Request{Aggregations: sum, Ranking: &aggregate.Ranking{Count: 2, Least: true}}, name(0), name(1))
	f(aggregate.Request{Aggregations: median, Ranking: &aggregate.Ranking{Count: 2}}, name(11_999), name(11_998))
	f(aggregate.Request{Aggregations: median, Limit: 2}, name(0), name(1))
}

// TestQuantilesOfManyGroups has more groups than one round of the search takes. Only a limit truncates the result.
func TestQuantilesOfManyGroups(t *testing.T) {
	const groups = 60_000
	median, _ := aggregate.ParseAggregations("p50")
	for limit, want := range map[int]int{0: groups, groups: groups, 7: 7} {
		request := aggregate.Request{
			Query: mustQuery(t, aggregate.QuerySpec{GroupBy: []string{"host"}}), Aggregations: median, Limit: limit,
		}
		result, err := aggregatetest.Compute(request, func(q aggregate.Query) (_ aggregate.Table, err error) {
			if limit == 0 && len(q.Narrowing().Cells()) > groups/2 {
				return aggregate.Table{}, aggregatetest.ErrTooLarge
			}
			b := aggregate.NewBuilder(q)
			for i := 0; i < groups && err == nil; i++ {
				tags, _ := metric.NewTags([]metric.Tag{{Key: "host", Value: strconv.Itoa(i)}})
				fold, _ := b.FoldTags(tags)
				err = fold.AddAll([]int64{1, 2, 3}, []float64{-1, float64(i), groups})
			}
			return b.Table(), err
		})
		if err != nil || result.GroupCount != want || result.Truncated != (want < groups) {
			t.Fatalf("limit %d: %d groups, truncated: %v, %v", limit, result.GroupCount, result.Truncated, err)
		}
		for r := result.Read(); r.NextGroup() && r.NextWindow(); {
			if got := strconv.Itoa(int(r.Values[0].Number)); got != r.Tags[0].Value {
				t.Fatalf("the median of %v is %s", r.Tags, got)
			}
		}
	}
}
