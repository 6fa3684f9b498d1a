package advice

import (
	"context"
	"slices"
	"strings"

	"github.com/raftmetrics/raftmetrics/domain/guess"
	"github.com/raftmetrics/raftmetrics/domain/merge"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

const nameIDs = "the stored rows have IDs, so name their column with --id"

// changedTags returns the ways to count rows once that have no IDs, and are stored with another status or the like.
func (s *situation) changedTags(ctx context.Context, d *inbound.DoublingError) []guess.Remedy {
	same := s.keepingRoles(guess.Choice{Meaning: "if they are the same rows, and the input is right"})
	return []guess.Remedy{
		s.planReplacement(ctx, d.Stored).before(same),
		{Choice: switching("only if they are other rows", "add")},
	}
}

// otherTags returns the ways to count rows once that are stored with other tag keys.
func (s *situation) otherTags(ctx context.Context, d *inbound.DoublingError) (remedies []guess.Remedy) {
	ifSame, corrections := conditionOf(d)
	m := d.Matches
	hasIDs := !m.Other.ID.IsZero()
	stored, isPossible := s.storedRoles(&d.Stored.Footprint)
	same := stored.Choice(ifSame + "to keep the stored series").With(corrections...)
	for _, tag := range m.Row.Series.Tags().All() {
		if slices.Contains(m.Tags, tag.Key) && tag.Value == m.Other.ID.String() {
			same = same.With(guess.Flag{Name: "id", Values: []string{tag.Key}})
		}
	}
	switch {
	case hasIDs && !same.Sets("id"):
		remedies = append(remedies, hint(nameIDs))
	case isPossible && m.Row.ID.IsZero() && (hasIDs || !d.NeedsNewTags):
		remedies = guess.Remedies(same)
	}
	switch both := stored.WithTags(s.Roles.Tags...); {
	case hasIDs:
	case d.HasOtherConstant:
		remedies = append(remedies, hint(ifSame+"to store them with other tags, delete the first import with rm"))
	case isPossible && len(both.Tags) > len(stored.Tags):
		added := both.Choice(ifSame + "to add the tags " + strings.Join(both.Tags[len(stored.Tags):], ", "))
		remedies = append(remedies, s.planReplacement(ctx, d.Stored).before(added))
	default:
		own := s.keepingRoles(guess.Choice{Meaning: ifSame + "to store them as this command reads them"})
		remedies = append(remedies, s.planReplacement(ctx, d.Stored).before(own))
	}
	return append(remedies,
		hint("if they are another source's, such as a second shop's, add a tag such as --tag source=south"),
		hint(onlyIfNew))
}

// conditionOf says when the rows are the stored samples, and returns the flags with which revised ones then count once.
func conditionOf(d *inbound.DoublingError) (ifSame string, corrections []guess.Flag) {
	ifSame = "if they are the same rows, "
	adding := switching("", "add").Flags // The rows would lie beside the rivals.
	switch {
	case d.Revised == 0 && d.HasRivals:
		return ifSame, adding
	case d.Revised == 0:
		return ifSame, nil
	case d.HasRivals: // --replace would remove those, too.
		return ifSame + "and the input corrects none, ", adding
	}
	return ifSame + "and the input corrects " + samples(d.Revised) + ", ",
		[]guess.Flag{{Name: "replace", Values: []string{"true"}}}
}

// storedRoles returns the roles that give the rows the tags of stored series, if the table or constants supply them.
func (s *situation) storedRoles(stored *merge.Footprint) (roles guess.Roles, isPossible bool) {
	roles = s.Roles
	roles.Tags = nil
	for _, key := range stored.Keys() {
		switch values := stored.Values(key); {
		case slices.Contains(s.Roles.All, key):
			roles = roles.WithTags(key)
		case slices.Contains(s.Rows.Keys(), key): // The command adds it already.
		case len(values) == 1:
			roles = roles.WithTags(key + "=" + values[0])
		default:
			return roles, false
		}
	}
	return roles, !s.RolesDiffer && !roles.AreFixed
}
