package aggregate_test

import (
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/tests/support/property"
)

// TestGroupsDoNotAlias checks the slices that share slabs: each group has the same result as it does alone, and
// appending to one part of a table or result changes no other part.
func TestGroupsDoNotAlias(t *testing.T) {
	window, err := calendar.WindowOf(7)
	if err != nil {
		t.Fatal(err)
	}
	aggregations := []aggregate.Aggregation{aggregate.Count, aggregate.Last, aggregate.Stddev, aggregate.Increase}
	property.Check(t, func(r *rapid.T) {
		spec := aggregate.QuerySpec{
			Range:   mustRange(t, -40, 40),
			GroupBy: rapid.SampledFrom([][]string{nil, {"i"}, {"host"}, {"host", "i"}}).Draw(r, "by"),
			Detail:  aggregate.DetailOf(aggregations),
		}
		if rapid.Bool().Draw(r, "windows") {
			spec.Window = window
		}
		q := mustQuery(r, spec)
		table := fold(r, q, anyTraces.Draw(r, "traces"))
		fill := rapid.SampledFrom([]aggregate.Fill{
			aggregate.FillNone, aggregate.FillNull, aggregate.FillZero, aggregate.FillPrevious,
		}).Draw(r, "fill")
		finish := func(t aggregate.Table) aggregate.Result {
			result, err := aggregate.Finish(q, t, aggregations, fill)
			if err != nil {
				r.Skip(err) // a sum may overflow
			}
			return result
		}
		result := finish(table)
		cells, want := plain(table), lines(result)

		var alone []string
		for _, g := range table.Groups {
			alone = append(alone, lines(finish(aggregate.Table{Groups: []aggregate.Group{g}}))...)
		}
		if diff := cmp.Diff(want, alone); len(table.Groups) > 0 && diff != "" {
			r.Fatalf("groups alone differ (-together +alone):\n%s", diff)
		}

		scribble(table, result)
		if diff := cmp.Diff(cells, plain(table)); diff != "" {
			r.Fatalf("appending changed the table (-want +got):\n%s", diff)
		}
		if diff := cmp.Diff(want, lines(result)); diff != "" {
			r.Fatalf("appending changed the result (-want +got):\n%s", diff)
		}
	})
}

// scribble appends to everything that may be appended to.
func scribble(t aggregate.Table, a aggregate.Result) {
	for _, g := range t.Groups {
		_ = append(g.Tags, "scribble")
		_ = append(g.Cells, aggregate.Cell{Start: -1})
	}
	for r := a.Read(); r.NextGroup(); {
		_ = append(r.Tags, metric.Tag{Key: "scribble"})
		for r.NextWindow() {
			_ = append(r.Values, aggregate.Value{Number: -1})
		}
	}
}

// TestTablesAreSortedByTags checks that groups with several keys are sorted by their tags, whatever order they arrive
// in.
func TestTablesAreSortedByTags(t *testing.T) {
	q := mustQuery(t, aggregate.QuerySpec{GroupBy: []string{"a", "b"}})
	property.Check(t, func(r *rapid.T) {
		value := rapid.SampledFrom([]string{"", " ", "a", "a ", "aa", "b", "ř", "\U0010FFFF"})
		b := aggregate.NewBuilder(q)
		for range rapid.IntRange(0, 30).Draw(r, "groups") {
			h, err := b.Group([]string{value.Draw(r, "a"), value.Draw(r, "b")})
			if err == nil {
				err = h.Add(0, 1)
			}
			if err != nil {
				r.Fatal(err)
			}
		}
		groups := b.Table().Groups
		for i := 1; i < len(groups); i++ {
			if slices.Compare(groups[i-1].Tags, groups[i].Tags) >= 0 {
				r.Fatalf("%q is before %q", groups[i-1].Tags, groups[i].Tags)
			}
		}
	})
}
