package advice

import (
	"context"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/guess"
	"github.com/raftmetrics/raftmetrics/domain/merge"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

const ifInputIsRight = "if they are the same events, and the input is right"

// repeatedIDs returns the remedies for IDs that may rightly count more than once, as those of items or refunds do.
func (s *situation) repeatedIDs(d *inbound.DoublingError) (remedies []guess.Remedy) {
	m := d.Matches
	switch isTwin := len(m.Tags) == 0 && m.Row.Value == m.Other.Value; {
	case d.Doubling == inbound.SharedID:
		remedies = append(remedies, hint("if one row updates the other, move the later one to a second file"))
	case !isTwin:
		remedies = append(remedies, hint("if they are the same events, delete the wrong ones first, as by rm --id"))
	case m.Other.Source == merge.StoredSource:
		remedies = guess.Remedies(moving(ifInputIsRight))
	default:
		remedies = s.oneByOne(m)
	}
	return slices.Concat(remedies, tellingApart(m),
		guess.Remedies(switching("if they are different events of one source, such as items or refunds", "add")))
}

// twoValues returns the way to import rows without their IDs, unless some of them may be stored with those.
func (s *situation) twoValues(ctx context.Context) []guess.Remedy {
	if !s.Roles.IsTable() || !s.NamesIDs {
		return nil
	}
	if count, err := s.target.Count(ctx, selectionOf(&s.Rows, nil)); count > 0 || err != nil {
		return nil
	}
	items := s.Roles.Choice("if the rows are items that all count")
	return guess.Remedies(items.With(guess.Flag{Name: "id"}, guess.Flag{Name: "replace"}, guess.Flag{Name: "add"}))
}

// knownIDs returns the remedies for rows whose IDs are stored, or in another file, with other tags or times.
func (s *situation) knownIDs(d *inbound.DoublingError) []guess.Remedy {
	m := d.Matches
	both := tellingApart(m)
	if len(both) == 0 {
		both = append(both, hint(onlyIfNew))
	}
	switch {
	case m.Other.Source != merge.StoredSource:
		return append(s.oneByOne(m), both...)
	case d.Doubling == inbound.KnownID:
		return slices.Concat(s.ignoringNewTags(m), guess.Remedies(moving(ifInputIsRight)), both)
	case d.Doubling == inbound.OtherSource && s.Roles.IsTable():
		both = slices.Insert(both, 0, hint("if they are the same events, and the input has only one shop's or the "+
			"like: name that column in --source"))
	}
	return append(slices.Concat(s.ignoringNewTags(m), both),
		hint("only if you know that they are the same events: delete the stored ones with rm --id, and import again"))
}

func moving(meaning string) guess.Choice {
	return guess.NewChoice(meaning+" (--move deletes the stored copies)", "move", "true")
}

// oneByOne returns the imports with which each file moves the events of those before it, unless the values differ.
func (s *situation) oneByOne(m inbound.Matches) (remedies []guess.Remedy) {
	if m.Row.Value != m.Other.Value {
		return nil
	}
	for _, file := range s.Files {
		remedies = append(remedies, guess.Remedy{Choice: moving("if each file updates those before it"), File: file})
	}
	return remedies
}

// ignoringNewTags returns the way to ignore the columns that a file has gained, unless the values differ.
func (s *situation) ignoringNewTags(m inbound.Matches) []guess.Remedy {
	stored := s.StoredTags[m.Row.Series.Name().String()]
	isOld := func(key string) bool { return slices.Contains(stored, key) || !slices.Contains(s.Roles.Tags, key) }
	if len(m.Tags) == 0 || slices.ContainsFunc(m.Tags, isOld) || m.Row.Value != m.Other.Value {
		return nil
	}
	return guess.Remedies(s.Roles.WithoutTags(m.Tags...).Choice("to keep the stored series"))
}

// tellingApart returns the ways to keep both events of a match: one for each tag in which they differ. Only the user
// knows whether that is the shop or the status.
func tellingApart(m inbound.Matches) (remedies []guess.Remedy) {
	for _, key := range m.Tags {
		own, inRow := m.Row.Series.Tags().Get(key)
		other, inOther := m.Other.Series.Tags().Get(key)
		if inRow && inOther && own != other {
			meaning := "if they are different events, and the " + key + " of an event never changes"
			remedies = append(remedies, guess.Remedy{Choice: guess.NewChoice(meaning, "source", key)})
		}
	}
	return remedies
}
