package advice

import (
	"context"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/guess"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// AdviseAlternatives implements inbound.ImportAdviser. Skipped columns wait until no doubt is left, since their command
// would confirm the guess.
func (a adviser) AdviseAlternatives(
	ctx context.Context, input inbound.ImportInput, reply inbound.UploadReply,
) []guess.Remedy {
	s := a.situationOf(input)
	s.Rows.Samples -= reply.RepeatedInFile.Count + reply.RepeatedAcrossFiles.Count
	switch {
	case len(s.Doubts) > 0:
		keeping, changing := s.choicesOfDoubts(ctx)
		return s.alternatives(ctx, keeping, changing)
	case s.isRepeatable():
		return s.alternatives(ctx, s.Extensions.Metrics, s.Extensions.Tags)
	}
	return nil
}

// choicesOfDoubts returns each choice once: those that keep the stored samples, and those that change them.
func (s *situation) choicesOfDoubts(ctx context.Context) (keeping, changing []guess.Choice) {
	seen := map[string]bool{}
	for _, d := range s.firstDoubts() {
		for _, c := range d.Choices {
			switch {
			case seen[c.Meaning]:
			case c.IsCurrent:
				keeping = append(keeping, c)
			case c.Sets("time-zone"): // The import has not shown that those times are valid.
				changing = append(changing, s.settle(ctx, c)...)
			case c.Sets("time"):
				changing = append(changing, s.settle(ctx, s.keepingRoles(c))...)
			default:
				changing = append(changing, s.keepingRoles(c))
			}
			seen[c.Meaning] = true
		}
	}
	return keeping, changing
}

// firstDoubts lets those about the zone wait for the ones that change the series, whose commands would undo theirs.
func (s *situation) firstDoubts() []guess.Doubt {
	others := slices.DeleteFunc(slices.Clone(s.Doubts), func(d guess.Doubt) bool {
		return slices.ContainsFunc(d.Choices, func(c guess.Choice) bool { return c.Sets("time-zone") })
	})
	for _, d := range others {
		if slices.ContainsFunc(d.Choices, func(c guess.Choice) bool { return !c.IsCurrent && !movesRows(c) }) {
			return others
		}
	}
	return s.Doubts
}

// movesRows reports whether a choice gives the rows other times.
func movesRows(c guess.Choice) bool { return c.Sets("time") || c.Sets("time-zone") }

// movingObstacle is why such a choice gets no deletion, whatever the server counts now.
const movingObstacle = "rows of neighboring files move into this time range; delete all imports of this source " +
	"with rm, and only then import their files again"

// isRepeatable reports whether the command can run again, with its columns named, and count each row once.
func (s *situation) isRepeatable() bool { return s.IsRereadable && !s.IsNew && !s.RolesDiffer }

// alternatives returns the remedies for choices that keep the stored samples, and for those that change them.
func (s *situation) alternatives(ctx context.Context, keeping, changing []guess.Choice) (remedies []guess.Remedy) {
	plan := deletionPlan{obstacle: "this input cannot be repeated by one command"}
	if s.isRepeatable() {
		remedies = guess.Remedies(keeping...)
		if len(changing) > 0 {
			plan = s.planDeletion(ctx, &s.Rows)
		}
	}
	for _, c := range changing {
		switch {
		case len(c.Flags) == 0 || (s.IsDryRun && s.Present == 0):
			remedies = append(remedies, guess.Remedy{Choice: c})
		case movesRows(c):
			remedies = append(remedies, guess.Remedy{Choice: c, Obstacle: movingObstacle})
		default:
			remedies = append(remedies, plan.before(c))
		}
	}
	namesTags := slices.ContainsFunc(changing, func(c guess.Choice) bool { return c.Sets("tag") })
	if s.Roles.ID != "" && namesTags {
		remedies = append(remedies,
			hint("--tag tells events with one ID apart, so omit a column that later exports change"))
	}
	return remedies
}
