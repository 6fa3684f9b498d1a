// Package advice decides what to recommend after an import has stopped or ended, and above all which deletion is
// safe. ../DESIGN.md gives the reasons.
package advice

import (
	"context"
	"errors"
	"slices"
	"strings"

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
	hasIDs bool
}

func (a adviser) situationOf(input inbound.ImportInput) *situation {
	s := &situation{ImportSummary: input.Summary(), input: input, target: a.target}
	s.hasIDs = s.NamesIDs || s.Roles.ID != ""
	return s
}

// AdviseStop implements inbound.ImportAdviser.
func (a adviser) AdviseStop(ctx context.Context, input inbound.ImportInput, stop error) []guess.Remedy {
	s := a.situationOf(input)
	d, isDoubt := errors.AsType[*guess.DoubtError](stop)
	s.hasIDs = s.hasIDs || (isDoubt && d.HasIDs)
	return s.keepingIdentity(s.remediesOf(ctx, stop))
}

func (s *situation) remediesOf(ctx context.Context, stop error) []guess.Remedy {
	if s.Stored > 0 && !s.IsDryRun { // Another reading would store those rows again.
		return nil
	}
	if d, is := errors.AsType[*guess.DoubtError](stop); is {
		remedies := guess.Remedies(s.togetherOrApart(s.settle(ctx, d.Choices...))...)
		for i, r := range remedies {
			if slices.Contains(r.Decides, guess.OtherTime) {
				remedies[i] = s.redating(ctx, r.Choice)
			}
		}
		return remedies
	}
	d, is := errors.AsType[*inbound.DoublingError](stop)
	switch {
	case !is:
		return nil
	case d.Doubling == inbound.TwoValues:
		return s.twoValues(ctx)
	case d.Doubling == inbound.Revision:
		return s.revised(ctx, d.Diff)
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

// changingTag is the flag that says which of the named tags do not tell events apart.
const changingTag = "changing-tag"

// keepingIdentity sets changingTag in the remedies that name tags of events which have told none apart so far.
// Otherwise an order would count again once its status has changed.
func (s *situation) keepingIdentity(remedies []guess.Remedy) []guess.Remedy {
	for i, r := range remedies {
		hasIDs := s.hasIDs
		if r.Sets("id") {
			hasIDs = len(r.Values("id")) > 0
		}
		if changing := s.unnamed(r.Values("tag")); hasIDs && len(changing) > 0 && !r.Sets(changingTag) {
			remedies[i].Choice = r.With(guess.Flag{Name: changingTag, Values: changing})
		}
	}
	return remedies
}

// unnamed returns the columns among the values of --tag that the user has not named to tell events apart.
func (s *situation) unnamed(tags []string) []string {
	return slices.DeleteFunc(slices.Clone(tags), func(tag string) bool {
		isNamed := slices.ContainsFunc(s.NamedTags, func(name string) bool { return strings.EqualFold(name, tag) })
		return isNamed || tag == "" || !s.Roles.NamesColumn(tag)
	})
}

// hint returns a remedy without a command.
func hint(text string) guess.Remedy { return guess.Remedy{Choice: guess.Choice{Meaning: text}} }

// onlyIfNew has no command, since --again stores the rows once more each time that it is run.
const onlyIfNew = "only if the rows are really new: --again appends them all, each time that it is run"
