package catalog_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
)

// TestTagIndex compares the index with a linear scan while series are added, and for older lists.
func TestTagIndex(t *testing.T) {
	seed := testseed.Get(t)
	random := rand.New(rand.NewPCG(seed, 0))
	c, index := catalog.New(0), &catalog.TagIndex{}
	lists := []catalog.List{}
	for round := range 30 {
		var keys []string
		for i := range 1 + random.IntN(400) {
			keys = append(keys, fmt.Sprintf(`m%d{a="%d",b="%d",c="%d"}`, random.IntN(50), random.IntN(6),
				random.IntN(3), round*1000+i%7))
		}
		slices.Sort(keys)
		p, err := c.Prepare(slices.Compact(keys), nil, outbound.SeriesLimits{}, nil)
		if err != nil {
			t.Fatal(err)
		}
		c.Define(p)
		for _, id := range p.IDs() {
			if random.IntN(5) > 0 {
				c.Observe(id, 1, 1)
			}
		}
		if round%7 == 6 { // invalidates the index
			if removal := c.WithoutEmpty(); removal != nil {
				c.Replace(removal)
				index, lists = &catalog.TagIndex{}, nil
			}
		}
		lists = append(lists, c.Series())
		for range 10 {
			matchers := []metric.Matcher{
				{Key: "a", Op: metric.MatchAnyOf, Values: []string{strconv.Itoa(random.IntN(7))}},
			}
			if random.IntN(2) == 0 {
				matchers = append(matchers,
					metric.Matcher{Key: "b", Op: metric.MatchAnyOf, Values: []string{strconv.Itoa(random.IntN(3))}})
			}
			selection, err := metric.NewSelection(matchers)
			if err != nil {
				t.Fatal(err)
			}
			list := lists[random.IntN(len(lists))]
			var all, want []catalog.SeriesID
			list.Each(func(id catalog.SeriesID) { all = append(all, id) })
			if want, err = list.AppendMatching(t.Context(), nil, all, selection); err != nil {
				t.Fatal(err)
			}
			tags, known, _ := c.TagNumbers(selection)
			if !known {
				if len(want) > 0 {
					t.Fatalf("seed %d: %v is unknown, but %d series have it", seed, matchers, len(want))
				}
				continue
			}
			got, ok := index.Select(list, tags, 1<<20)
			if !ok || !slices.Equal(got, want) {
				t.Fatalf("seed %d, round %d: %v selects %v, want %v", seed, round, matchers, got, want)
			}
			if _, ok := index.Select(list, tags, len(want)-1); ok && len(want) > 0 {
				t.Fatalf("seed %d: more than %d series were selected", seed, len(want)-1)
			}
		}
	}
}
