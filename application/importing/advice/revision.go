package advice

import (
	"context"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/guess"
	"github.com/raftmetrics/raftmetrics/domain/revision"
)

// sourceKeysMax bounds the keys that are offered as marking a source.
const sourceKeysMax = 3

// revised returns the remedies for an input that differs from the stored samples of its source and time range.
func (s *situation) revised(ctx context.Context, d *revision.Diff) (remedies []guess.Remedy) {
	for _, key := range d.SourceKeys[:min(len(d.SourceKeys), sourceKeysMax)] {
		remedies = append(remedies, guess.Remedy{Choice: guess.NewChoice(
			"if the stored samples are another source's, and the "+key+" of a row never changes", "source", key)})
	}
	for _, key := range d.OtherKeys {
		isColumn := slices.Contains(s.Roles.All, key) || key == s.Roles.ID // Another reading has made it a tag.
		if len(remedies) < sourceKeysMax && !isColumn && d.Finding != revision.NewIDs {
			remedies = append(remedies, guess.Remedy{Choice: guess.NewChoice(
				"if the samples with the tag "+key+" are another source's", "source", key)})
		}
	}
	remedies = append(remedies, s.superseding(ctx, d))
	if d.IsCorrection && !s.Syncs {
		remedies = append(remedies,
			guess.Remedy{Choice: switching("if the rows correct the values of their series and time", "replace")})
	}
	if !slices.Contains(s.Rows.Keys(), revision.SourceTag) {
		remedies = append(remedies, guess.Remedy{Choice: naming(d)})
	}
	return append(remedies, adding("if the rows are further ones, and those that are stored count once"), appending())
}

// superseding returns the way in which the input takes the place of the stored samples.
func (s *situation) superseding(ctx context.Context, d *revision.Diff) guess.Remedy {
	const ifComplete = "if the input is complete for its period"
	switch d.Refusal {
	case 0:
		c := switching(ifComplete+" (--sync deletes the "+samples(d.Missing)+" that it lacks)", "sync")
		return guess.Remedy{Choice: c}
	case revision.Edge, revision.Unrelated: // A period from the file would only turn the checks off.
		return hint("if the input is complete for a period, state that with --sync, --from and --to")
	case revision.Closed:
		return hint(ifComplete + ", use --sync after archive reopen, or with --from " + s.ClosedBefore.String() +
			" to skip the closed days")
	case revision.TooMany, revision.OtherSource, revision.OtherKeys, revision.Events, revision.Copied:
		// Only rm can delete those.
	}
	if d.LacksEvents {
		return hint("if they are the stored events, name the column of their IDs with --id")
	}
	same := guess.Choice{Meaning: "if the input has all stored rows in another form"}
	for _, key := range d.OtherKeys {
		if d.Finding != revision.Copy && !d.Stored.IsInAll(key) {
			return deletionPlan{obstacle: "those with the tag " + key + " may be another source's"}.before(same)
		}
	}
	return s.planDeletion(ctx, &d.Stored).before(s.keepingRoles(same))
}

// naming returns the choice that gives the rows a source of their own.
func naming(d *revision.Diff) guess.Choice {
	c := guess.NewChoice("if the input is another source's, with a name in place of NAME",
		"tag", revision.SourceTag+"=NAME")
	if d.Resembles || d.Finding == revision.Copy { // The tag alone would make it look like a copy.
		return c.With(guess.Flag{Name: "source", Values: []string{revision.SourceTag}})
	}
	return c
}

// adding returns the remedy that keeps all stored samples.
func adding(meaning string) guess.Remedy {
	return guess.Remedy{Choice: switching(meaning, "add").With(guess.Flag{Name: "sync"})}
}

// appending returns the remedy for an input of only new events.
func appending() guess.Remedy {
	c := switching("if all rows are new, even those that equal stored ones (each run appends them)", "again")
	for _, name := range []string{"add", "move", "once", "replace", "sync"} {
		c = c.With(guess.Flag{Name: name})
	}
	return guess.Remedy{Choice: c}
}
