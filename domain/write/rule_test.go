package write_test

import (
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/domain/merge"
	"github.com/raftmetrics/raftmetrics/domain/target"
	"github.com/raftmetrics/raftmetrics/domain/write"
)

var slot = target.Slot{From: 1, At: 2, Until: 3}

// describe lists the properties that a rule has.
func describe(r write.Rule) string {
	var words []string
	add := func(has bool, word string) {
		if has {
			words = append(words, word)
		}
	}
	add(r.Replaces(), "replaces")
	add(r.ReplacesEvents(), "events")
	add(r.KeepsValues(), "values")
	add(r.KeepsTies(), "ties")
	add(r.Slot() == slot, "slot")
	add(r.ExcludesKey(), "keyless")
	add(r.IsMerge(), "merge")
	add(r.Mode() == merge.Replace, "replace")
	add(r.IsCorrection(), "correction")
	return strings.Join(words, " ")
}

func TestProperties(t *testing.T) {
	f := func(r write.Rule, want string) {
		t.Helper()
		if got := describe(r); got != want {
			t.Errorf("the rule has %q, want %q", got, want)
		}
	}
	f(write.Rule{}, "")
	f(write.Append, "")
	f(write.Overwrite, "replaces")
	f(write.KeepValues, "replaces values keyless")
	f(write.KeepTies, "replaces ties")
	f(write.Rewrite, "replaces events ties")
	f(write.Scrape(slot), "replaces values slot keyless")
	f(write.Scrape(target.Slot{}), "replaces values keyless")
	f(write.Merge(merge.Union), "merge")
	f(write.Merge(merge.Replace), "merge replace")
	f(write.Correct, "merge replace correction")

	f(write.KeepValues.WithoutKeepValues(), "replaces")
	f(write.Scrape(slot).WithoutKeepValues(), "replaces slot keyless")
	f(write.Append.WithoutKeepValues(), "")
	f(write.KeepTies.WithoutKeepValues(), "replaces ties")
}
