package memtable_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/storage/memtable"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/reads"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// watched is a context that calls a function at every check. Matching checks it before each value.
type watched struct {
	context.Context
	look func()
}

func (w watched) Err() error {
	w.look()
	return nil
}

// TestMatchingDoesNotBlockAppends adds a series while the first ones are matched, another while that one is matched,
// and so on. Appends must never wait for matching, and the view must have all series.
func TestMatchingDoesNotBlockAppends(t *testing.T) {
	table := memtable.New(7, 0)
	mustAppend(t, table, one(`cpu{host="0"}`, memtable.Point{At: 1, Value: 1}))
	matchers, err := metric.NewSelection([]metric.Matcher{
		{Key: "host", Op: metric.MatchPattern, Values: []string{"[0-9]"}},
	})
	if err != nil {
		t.Fatal(err)
	}
	q := mustQuery(t, aggregate.QuerySpec{Metric: mustName(t, "cpu"), Matchers: matchers})
	came := 0
	ctx := watched{Context: t.Context(), look: func() {
		if came == 3 || t.Failed() {
			return
		}
		came++
		columns := one(fmt.Sprintf(`cpu{host="%d"}`, came), memtable.Point{At: 1, Value: 1})
		appended := make(chan error, 1)
		go func() { appended <- table.Append(columns) }()
		select {
		case err := <-appended:
			if err != nil {
				t.Errorf("Append: %v", err)
			}
		case <-time.After(10 * time.Second):
			t.Error("an append waits for a pattern to be matched")
		}
	}}
	v, err := table.View(ctx, q, memtable.Needs{})
	if err != nil {
		t.Fatal(err)
	}
	if count, _ := counts(t, v, q); count != 4 || came != 3 {
		t.Errorf("the view has %d series of 4, %d came meanwhile", count, came)
	}
}

// TestIndexesAreBuiltBetweenQueries selects some of many series. The query must request an index, but not build it.
func TestIndexesAreBuiltBetweenQueries(t *testing.T) {
	table := memtable.New(0, 0)
	for i := range 100 {
		mustAppend(t, table, one(fmt.Sprintf(`cpu{host="%d"}`, i), memtable.Point{At: 1, Value: 1}))
	}
	matchers, err := metric.NewSelection([]metric.Matcher{
		{Key: "host", Op: metric.MatchPattern, Values: []string{"[0-9]"}},
	})
	if err != nil {
		t.Fatal(err)
	}
	q := mustQuery(t, aggregate.QuerySpec{Metric: mustName(t, "cpu"), Matchers: matchers})
	for _, wants := range []bool{true, false} {
		if count, _ := counts(t, viewOf(t, table, q), q); count != 10 || table.WantsIndex() != wants {
			t.Errorf("%d series, wants an index: %v, want 10 and %v", count, table.WantsIndex(), wants)
		}
		table.BuildIndexes(t.Context())
	}
}

func TestOnlyALongSearchForTheLatestValueNeedsASlot(t *testing.T) {
	table := memtable.New(0, 0)
	for i := range 2000 {
		mustAppend(t, table, one(fmt.Sprintf(`many{host="%d",job="node"}`, i), memtable.Point{At: 1, Value: 1}))
	}
	mustAppend(t, table, one(`few{host="7"}`, memtable.Point{At: 1, Value: 1}))
	mustAppend(t, table, one(`stale{host="7"}`, memtable.Point{At: 1, Value: metric.StaleMarker}))
	open := func(shard.ID) (*memtable.Table, error) { return table, nil }
	f := func(name string, want error, list ...metric.Matcher) {
		t.Helper()
		matchers, err := metric.NewSelection(list)
		if err != nil {
			t.Fatal(err)
		}
		q := reads.Latest{Metric: mustName(t, name), Matchers: matchers, WithoutSlot: true}
		_, found, err := memtable.LatestOf(t.Context(), []shard.ID{0}, open, nil, q)
		if !errors.Is(err, want) || found != (want == nil) {
			t.Errorf("%s%v: found=%v, %v, want %v", name, list, found, err, want)
		}
	}
	host := metric.Matcher{Key: "host", Op: metric.MatchAnyOf, Values: []string{"7"}}
	job := metric.Matcher{Key: "job", Op: metric.MatchAnyOf, Values: []string{"node"}}
	pattern := metric.Matcher{Key: "host", Op: metric.MatchPattern, Values: []string{"7.*"}}
	f("few", nil)
	f("few", nil, pattern)
	f("stale", reads.ErrNeedsSlot)
	f("many", reads.ErrNeedsSlot, host) // There is no index yet.

	matchers, err := metric.NewSelection([]metric.Matcher{host})
	if err != nil {
		t.Fatal(err)
	}
	viewOf(t, table, mustQuery(t, aggregate.QuerySpec{Metric: mustName(t, "many"), Matchers: matchers}))
	table.BuildIndexes(t.Context())
	f("many", nil, host)
	f("many", nil, host, job)
	f("many", reads.ErrNeedsSlot)
	f("many", reads.ErrNeedsSlot, job)
	f("many", reads.ErrNeedsSlot, pattern)
}

// TestValuesFromTheIndex lists the values of a tag before and after its index is built, and with newer series.
func TestValuesFromTheIndex(t *testing.T) {
	table := memtable.New(0, 0)
	add := func(from, to int) {
		for i := from; i < to; i++ {
			mustAppend(t, table, one(fmt.Sprintf(`cpu{host="%03d"}`, i), memtable.Point{At: int64(i), Value: 1}))
		}
	}
	add(100, 200)
	l, err := metric.NewListing(metric.ListingSpec{
		Kind: metric.ListTagValues, Metric: mustName(t, "cpu"), Key: "host", Limit: 2,
	})
	if err != nil {
		t.Fatal(err)
	}
	want := func(values ...string) {
		t.Helper()
		open := func(shard.ID) (*memtable.Table, error) { return table, nil }
		if got, err := memtable.ListOf(t.Context(), []shard.ID{0}, open, nil, l); err != nil ||
			!slices.Equal(got, values) {
			t.Errorf("values %q, %v, want %q", got, err, values)
		}
	}
	want("100", "101", "102")
	if !table.WantsIndex() {
		t.Error("the listing wants no index")
	}
	table.BuildIndexes(t.Context())
	want("100", "101", "102")
	add(7, 8)
	want("007", "100", "101")
	retain(t, table, metric.Cutoffs{Epoch: 1, Default: 102})
	want("102", "103", "104")
	table.RemoveEmpty()
	want("102", "103", "104")
}

// TestValuesOfSharedTags: series of several metrics have the same tags. One of them that has samples is enough for a
// listing, whether it comes first or last.
func TestValuesOfSharedTags(t *testing.T) {
	for _, expired := range []string{"a", "b", "c"} {
		table := memtable.New(0, 0)
		for _, name := range []string{"a", "b", "c"} {
			for host := range 3 {
				at := int64(10)
				if name == expired || host == 1 {
					at = 1
				}
				mustAppend(t, table,
					one(fmt.Sprintf(`%s{host="%d",name="%d"}`, name, host, host), memtable.Point{At: at, Value: 1}))
			}
		}
		retain(t, table, metric.Cutoffs{Epoch: 1, Default: 5})
		open := func(shard.ID) (*memtable.Table, error) { return table, nil }
		for _, c := range []struct {
			spec metric.ListingSpec
			want []string
		}{
			{metric.ListingSpec{Kind: metric.ListTagValues, Key: "host", Limit: 9}, []string{"0", "2"}},
			{metric.ListingSpec{Kind: metric.ListTagKeys, Limit: 9}, []string{"host", "name"}},
		} {
			l, err := metric.NewListing(c.spec)
			if err != nil {
				t.Fatal(err)
			}
			if got, err := memtable.ListOf(t.Context(), []shard.ID{0}, open, nil, l); err != nil ||
				!slices.Equal(got, c.want) {
				t.Errorf("%q has expired: listed %q, %v, want %q", expired, got, err, c.want)
			}
		}
	}
}

// TestSeriesRemovedWhileMatching removes all series of a metric and writes one of them again while a query selects.
func TestSeriesRemovedWhileMatching(t *testing.T) {
	table := memtable.New(0, 0)
	name := mustName(t, "cpu")
	for i := range 3 {
		mustAppend(t, table, one(fmt.Sprintf(`cpu{host="%d"}`, i), memtable.Point{At: 1, Value: 1}))
	}
	matchers, err := metric.NewSelection([]metric.Matcher{
		{Key: "host", Op: metric.MatchPattern, Values: []string{"[0-9]"}},
	})
	if err != nil {
		t.Fatal(err)
	}
	q, removed := mustQuery(t, aggregate.QuerySpec{Metric: name, Matchers: matchers}), 0
	v, err := table.View(watched{Context: t.Context(), look: func() {
		if removed == 0 {
			table.Remove(planRemoval(t, table, outbound.Deletion{Metric: name, Range: calendar.AllTime()}))
			removed = table.RemoveEmpty()
			mustAppend(t, table, one(`cpu{host="2"}`, memtable.Point{At: 1, Value: 1}))
		}
	}}, q, memtable.Needs{})
	if err != nil {
		t.Fatal(err)
	}
	if count, _ := counts(t, v, q); count != 1 || removed != 3 {
		t.Errorf("%d series of 1, %d were removed", count, removed)
	}
}
