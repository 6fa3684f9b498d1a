package commands

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/cli/show"
)

// leftover is the stored results of a series that a backfill did not reproduce.
type leftover struct {
	Record, From, To string
	Tags             map[string]string
	Samples          int
}

// leftovers are indexed by the arguments of rm that select their series.
type leftovers map[string]leftover

// add merges the leftovers of a later part of the backfill.
func (l leftovers) add(later []leftover) {
	for _, one := range later {
		words := []string{show.ShellWord(one.Record)}
		for _, key := range slices.Sorted(maps.Keys(one.Tags)) {
			words = append(words, "--tag", show.ShellWord(key+"="+one.Tags[key]))
		}
		series := strings.Join(words, " ")
		one.From = cmp.Or(l[series].From, one.From)
		one.Samples += l[series].Samples
		l[series] = one
	}
}

func (l leftovers) report(s *session) {
	if len(l) == 0 {
		return
	}
	s.notef("Some stored results were not reproduced, and still count. Unless another writer stored them or their " +
		"input was deleted to save space, remove them, and then repeat the backfill. Each command deletes its " +
		"whole range, also in series with further tags, and asks first:")
	for _, series := range slices.Sorted(maps.Keys(l)) {
		one := l[series]
		s.notef("  raftmetrics rm %s --from %s --to %s  # %s",
			show.Plain(series), one.From, one.To, plural(one.Samples, "result"))
	}
}
