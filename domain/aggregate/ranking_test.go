package aggregate_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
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
		search := aggregate.NewSearch(query)
		for {
			q, more, err := search.Next()
			if err == nil && more {
				err = search.Take(nodes(q))
			}
			if err != nil {
				t.Fatal(err)
			}
			if !more {
				break
			}
		}
		result, err := search.Result()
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

// TestManyGroupsRequireRankingOrLimit checks that no result exceeds the group limit.
func TestManyGroupsRequireRankingOrLimit(t *testing.T) {
	q := mustQuery(t, aggregate.QuerySpec{GroupBy: []string{"host"}})
	for _, c := range []struct {
		query  aggregate.Request
		groups int
		want   error
	}{
		{aggregate.Request{Query: q}, aggregate.GroupsMax, nil},
		{aggregate.Request{Query: q}, aggregate.GroupsMax + 1, aggregate.ErrTooManyGroups},
		{aggregate.Request{Query: q, Limit: 1}, aggregate.GroupsMax + 1, nil},
		{aggregate.Request{Query: q, Ranking: &aggregate.Ranking{Count: 1}}, aggregate.GroupsComputedMax, nil},
		{aggregate.Request{Query: q, Ranking: &aggregate.Ranking{Count: 1}}, aggregate.GroupsComputedMax +
			1, aggregate.ErrTooManyComputed},
	} {
		requested, _, err := aggregate.NewSearch(c.query).Next()
		if err != nil {
			t.Fatal(err)
		}
		if err := requested.CheckGroups(c.groups); !errors.Is(err, c.want) || (err == nil) != (c.want == nil) {
			t.Errorf("%d groups: %v, want %v", c.groups, err, c.want)
		}
	}
}
