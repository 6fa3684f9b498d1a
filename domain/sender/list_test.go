package sender_test

import (
	"slices"
	"strconv"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/raftmetrics/raftmetrics/domain/sender"
)

func TestListOnlyAddsSeparation(t *testing.T) {
	shop := sender.ResourceKey("shop", "", "any scope")
	first := sender.Entry{Key: shop, By: sender.ByAttributes, MixedFrom: 1, MixedTo: 2}
	list, _ := sender.List{}.With([]sender.Entry{first, {Key: sender.DatabaseKey("b", "m"), By: sender.ByAttributes}})
	if _, changed := list.With([]sender.Entry{first}); changed || !list.HasDatabase("b") || list.HasDatabase("a") {
		t.Errorf("changed=%v, entries %v", changed, list.Entries())
	}
	raised, _ := list.With([]sender.Entry{{Key: shop, By: sender.ByStartTime, MixedFrom: 5, MixedTo: 6}})
	want := sender.Entry{Key: sender.Key{Job: "shop"}, By: sender.ByStartTime, MixedFrom: 1, MixedTo: 6}
	if got := raised.Find(shop); got != want || list.Find(shop) != first {
		t.Errorf("%+v, want %+v; the earlier list has %+v", got, want, list.Find(shop))
	}
	rest, found := raised.Without(shop.ID())
	if _, again := rest.Without(
		shop.ID(),
	); !found || again || rest.Find(shop).By != sender.None ||
		rest.Removals() != 1 {
		t.Errorf("after the removal: %v, found=%v and then %v", rest.Entries(), found, again)
	}
}

func TestListIsBounded(t *testing.T) {
	var entries []sender.Entry
	var ids []string
	for i := range sender.EntriesMax + 5 {
		key := sender.ResourceKey("", strconv.Itoa(i), "x"+strings.Repeat("ü", 1000))
		entries = append(entries, sender.Entry{Key: key, By: sender.ByAttributes})
		ids = append(ids, key.ID())
	}
	list, _ := sender.List{}.With(entries)
	if scope := entries[0].Scope; len(list.Entries()) != sender.EntriesMax || len(scope) > 128 ||
		!utf8.ValidString(scope) {
		t.Errorf("%d entries, with the scope %q", len(list.Entries()), scope)
	}
	if slices.Sort(ids); len(slices.Compact(ids)) != len(entries) {
		t.Error("keys have equal IDs")
	}
}
