package sender_test

import (
	"slices"
	"strconv"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/sender"
)

const day = 24 * 3600 * second

var shop = sender.ResourceKey("shop", "", "any scope")

func seriesOf(t *testing.T, key string) metric.Series {
	t.Helper()
	series, err := metric.ParseSeriesKey(key)
	if err != nil {
		t.Fatal(err)
	}
	return series
}

func customer(t *testing.T, name string) metric.Part {
	t.Helper()
	part, err := metric.NewPart([]metric.Matcher{{Key: "customer", Op: metric.MatchAnyOf, Values: []string{name}}})
	if err != nil {
		t.Fatal(err)
	}
	return part
}

// jobs returns entries for so many jobs.
func jobs(count int, within metric.Part) (entries []sender.Entry) {
	for i := range count {
		entries = append(entries, sender.Entry{Key: sender.Key{Job: strconv.Itoa(i)}, Within: within, By: 1})
	}
	return entries
}

func TestListOnlyAddsSeparation(t *testing.T) {
	first := sender.Entry{Key: shop, By: sender.ByAttributes, MixedFrom: 1, MixedTo: 2}
	list := sender.NewList([]sender.Entry{first, {Key: sender.DatabaseKey("b", "m"), By: sender.ByAttributes}}, 0)
	if _, changed := list.With([]sender.Entry{first}); changed || !list.HasDatabase("b") || list.HasDatabase("a") {
		t.Errorf("changed=%v, entries %v", changed, list.Entries())
	}
	series := seriesOf(t, "m")
	raised, _ := list.With([]sender.Entry{{Key: shop, By: sender.ByStartTime, MixedFrom: 5, MixedTo: 6}})
	if got := raised.Find(shop, series); got.By != sender.ByStartTime || got.MixedFrom != 1 || got.MixedTo != 6 {
		t.Errorf("the raised entry is %#v", got)
	}
	if got := list.Find(shop, series); got.By != sender.ByAttributes {
		t.Errorf("the earlier list has %#v", got)
	}
	rest, found := raised.Without(first.ID(), 9*second)
	_, again := rest.Without(first.ID(), 9*second)
	if !found || again || rest.Find(shop, series).By != sender.None || rest.Removals() != 1 {
		t.Errorf("after the removal: %v, found=%v and then %v", rest.Entries(), found, again)
	}
}

func TestEntryAppliesWithinItsSelector(t *testing.T) {
	globex := sender.Entry{Key: shop, Within: customer(t, "globex"), By: sender.ByStartTime}
	everybody := sender.Entry{Key: shop, By: sender.ByAttributes}
	list := sender.NewList([]sender.Entry{globex}, 0)
	f := func(key string, want sender.Separation) {
		t.Helper()
		if got := list.Find(shop, seriesOf(t, key)).By; got != want {
			t.Errorf("%s is separated by %v, want %v", key, got, want)
		}
	}
	f(`m{customer="acme"}`, sender.None)
	list, _ = list.With([]sender.Entry{everybody})
	f(`m{customer="acme"}`, sender.ByAttributes)
	f(`m{customer="globex"}`, sender.ByStartTime)
	if got := globex.String(); got != `job "shop" within {customer="globex"}` || globex.ID() == everybody.ID() {
		t.Errorf("%s has the ID %s, and the entry for everybody %s", got, globex.ID(), everybody.ID())
	}
}

func TestListIsBounded(t *testing.T) {
	var entries []sender.Entry
	var ids []string
	for i := range sender.EntriesMax + 5 {
		key := sender.ResourceKey("", strconv.Itoa(i), "x"+strings.Repeat("ü", 1000))
		entries = append(entries, sender.Entry{Key: key, By: sender.ByAttributes})
		ids = append(ids, entries[i].ID())
	}
	list, _ := new(sender.List).With(entries)
	if scope := entries[0].Scope; len(list.Entries()) != sender.EntriesMax || len(scope) > 128 ||
		!utf8.ValidString(scope) {
		t.Errorf("%d entries, with the scope %q", len(list.Entries()), scope)
	}
	if slices.Sort(ids); len(slices.Compact(ids)) != len(entries) {
		t.Error("keys have equal IDs")
	}
}

func TestSelectorsLeaveAllPlacesToOthers(t *testing.T) {
	var list sender.List
	f := func(within metric.Part, want int) {
		t.Helper()
		before := len(list.Entries())
		list, _ = list.With(jobs(2*sender.EntriesMax, within))
		if got := len(list.Entries()) - before; got != want || !list.IsFullFor(within) {
			t.Errorf("%q has got %d entries, want %d", within, got, want)
		}
	}
	for _, name := range []string{"a", "b", "c"} {
		f(customer(t, name), sender.EntriesMax)
	}
	f(customer(t, "e"), 0)
	f(metric.Part{}, sender.EntriesMax)

	long := jobs(sender.EntriesMax, customer(t, "a"))
	for i := range long {
		long[i].Instance = strings.Repeat("x", 100)
	}
	if list, _ := new(sender.List).With(long); len(list.Entries()) != sender.EntriesMax/2 {
		t.Errorf("%d entries with long names, want each to take two places", len(list.Entries()))
	}
}

func TestRemnantStaysWhileItIsUsed(t *testing.T) {
	entries := append(jobs(2, metric.Part{}), sender.Entry{Key: sender.DatabaseKey("b", "m"), By: 1})
	list := sender.NewList(entries, 0)
	for _, e := range entries {
		list, _ = list.Without(e.ID(), 100*day)
	}
	if r := list.Remnants(); len(r) != 2 || !r[0].Keeps(0) || !r[0].Keeps(1e9) || r[0].Keeps(int64(101*day)*1000) {
		t.Fatalf("the remnants are %#v, want those of the jobs, for earlier and unknown starts", r)
	}
	isFirst := func(e sender.Entry) bool { return e.Job == "0" }
	list, _ = list.Renewed(isFirst, 120*day)
	if _, changed := list.Renewed(isFirst, 120*day+day/2); changed {
		t.Error("a remnant is renewed twice in a day")
	}
	for at, want := range map[metric.Timestamp]int{130: 2, 132: 1, 150: 1, 152: 0} {
		if rest := list.WithoutExpired(at * day); len(rest.Remnants()) != want {
			t.Errorf("on day %d, the remnants are %v, want %d", at, rest.Remnants(), want)
		}
	}
}

func TestRemnantsNeitherFillTheListNorGrowWithoutBound(t *testing.T) {
	full := jobs(sender.EntriesMax, metric.Part{})
	for i := range full {
		full[i].RemovedAt = day
	}
	full[0].UsedAt = 2 * day
	list := sender.NewList(full, 0)
	for _, e := range []sender.Entry{{Key: shop, By: 2}, {Key: shop, By: 2}, {Key: shop, By: 1}} {
		var isAdded bool
		if list, isAdded = list.With([]sender.Entry{e}); !isAdded {
			t.Fatal("the remnants have filled the list")
		}
		list, _ = list.Without(e.ID(), 3*day)
	}
	if len(list.Remnants()) != sender.EntriesMax || len(list.Of(full[0].Key)) != 1 || len(list.Of(shop)) != 2 {
		t.Errorf("%d remnants, with %v that is in use, and %v of each separation",
			len(list.Remnants()), list.Of(full[0].Key), list.Of(shop))
	}
}
