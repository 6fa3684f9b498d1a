// Package advice decides what to recommend after an import has stopped or ended, and above all which deletion is
// safe. ../DESIGN.md gives the reasons.
package advice

import (
	"context"
	"errors"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/guess"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

type adviser struct{ target outbound.ImportTarget }

// New returns the adviser for imports into a target.
func New(target outbound.ImportTarget) inbound.ImportAdviser { return adviser{target} }

// situation is an import that has ended.
type situation struct {
	inbound.ImportSummary

	input  inbound.ImportInput
	target outbound.ImportTarget
}

func (a adviser) situationOf(input inbound.ImportInput) *situation {
	return &situation{ImportSummary: input.Summary(), input: input, target: a.target}
}

// AdviseStop implements inbound.ImportAdviser.
func (a adviser) AdviseStop(ctx context.Context, input inbound.ImportInput, stop error) []guess.Remedy {
	s := a.situationOf(input)
	if s.Stored > 0 && !s.IsDryRun { // Another reading would store those rows again.
		return nil
	}
	if d, is := errors.AsType[*guess.DoubtError](stop); is {
		choices := s.togetherOrApart(s.settle(ctx, d.Choices...))
		return append(guess.Remedies(choices...), s.hintOfNamedTags(choices)...)
	}
	d, is := errors.AsType[*inbound.DoublingError](stop)
	switch {
	case !is:
		return nil
	case d.Doubling == inbound.TwoValues:
		return s.twoValues(ctx)
	case d.Doubling == inbound.OtherTags:
		return s.otherTags(ctx, d)
	case d.Doubling == inbound.Overlap:
		return s.overlaps(d.Overlaps)
	case d.Doubling == inbound.OtherZone:
		return s.otherZone(ctx, d)
	case d.Doubling == inbound.SharedID, d.Doubling == inbound.OtherTime:
		return s.repeatedIDs(d)
	}
	return s.knownIDs(d)
}

// togetherOrApart doubles each choice that gives several files one header, and with it the same series.
func (s *situation) togetherOrApart(choices []guess.Choice) (all []guess.Choice) {
	for _, c := range choices {
		if !c.Sets("header") || len(s.Files) == 1 {
			all = append(all, c)
			continue
		}
		tags := []string{"file={file}"}
		if at := slices.IndexFunc(c.Flags, func(f guess.Flag) bool { return f.Name == "tag" }); at >= 0 {
			tags = append(tags, c.Flags[at].Values...)
		}
		apart := c.With(guess.Flag{Name: "tag", Values: tags})
		c.Meaning += ", if the files are parts of one log"
		apart.Meaning += ", and to keep the series of the files apart"
		all = append(all, c, apart)
	}
	return all
}

// keepingRoles names the columns that a choice leaves open, since a deletion changes what is inferred. The tags of
// events stay inferred, because named ones tell events apart.
func (s *situation) keepingRoles(c guess.Choice) guess.Choice {
	if !s.Roles.IsTable() || s.Roles.AreFixed || s.RolesDiffer || s.Roles.ID != "" {
		return c
	}
	return s.Roles.Choice(c.Meaning).With(c.Flags...)
}

// hintOfNamedTags warns of what naming the tags does to events, if a choice names them.
func (s *situation) hintOfNamedTags(choices []guess.Choice) []guess.Remedy {
	namesTags := slices.ContainsFunc(choices, func(c guess.Choice) bool { return c.Sets("tag") })
	if (!s.NamesIDs && s.Roles.ID == "") || !namesTags {
		return nil
	}
	return []guess.Remedy{hint("--tag tells events with one ID apart, so omit a column that later exports change")}
}

// hint returns a remedy without a command.
func hint(text string) guess.Remedy { return guess.Remedy{Choice: guess.Choice{Meaning: text}} }

// onlyIfNew has no command, since --again stores the rows once more each time that it is run.
const onlyIfNew = "only if the rows are really new: --again appends them all, each time that it is run"
