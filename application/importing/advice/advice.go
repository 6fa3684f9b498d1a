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
	return s.keepingIdentity(s.remediesOf(ctx, stop))
}

func (s *situation) remediesOf(ctx context.Context, stop error) []guess.Remedy {
	if s.Stored > 0 && !s.IsDryRun { // Another reading would store those rows again.
		return nil
	}
	if d, is := errors.AsType[*guess.DoubtError](stop); is {
		return guess.Remedies(s.togetherOrApart(s.settle(ctx, d.Choices...))...)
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
		tags := append([]string{"file={file}"}, c.Values("tag")...)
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

// changingTags is the flag with which named tags do not tell events apart.
const changingTags = "changing-tags"

// keepingIdentity adds changingTags to the remedies that name tags of events which were inferred so far. Otherwise an
// order would count again once its status has changed.
func (s *situation) keepingIdentity(remedies []guess.Remedy) []guess.Remedy {
	if s.NamesTags {
		return remedies
	}
	isColumn := func(tag string) bool { return tag != "" && s.Roles.NamesColumn(tag) }
	for i, r := range remedies {
		hasIDs := s.NamesIDs || s.Roles.ID != ""
		if r.Sets("id") {
			hasIDs = len(r.Values("id")) > 0
		}
		if hasIDs && !r.Sets(changingTags) && slices.ContainsFunc(r.Values("tag"), isColumn) {
			remedies[i].Choice = r.With(switching("", changingTags).Flags...)
		}
	}
	return remedies
}

// hint returns a remedy without a command.
func hint(text string) guess.Remedy { return guess.Remedy{Choice: guess.Choice{Meaning: text}} }

// onlyIfNew has no command, since --again stores the rows once more each time that it is run.
const onlyIfNew = "only if the rows are really new: --again appends them all, each time that it is run"
