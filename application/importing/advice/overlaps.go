package advice

import (
	"context"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/guess"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// switching returns the choice of some flags that take no value.
func switching(meaning string, names ...string) guess.Choice {
	c := guess.Choice{Meaning: meaning}
	for _, name := range names {
		c = c.With(guess.Flag{Name: name, Values: []string{"true"}})
	}
	return c
}

// overlaps returns a command for each way to count rows whose series and time another file or the server has.
func (s *situation) overlaps(o inbound.Overlaps) []guess.Remedy {
	var choices []guess.Choice
	inFiles, differs := o.Common+o.Rival > 0, o.Rival+o.Differing > 0
	switch {
	case !differs:
		choices = append(choices, switching("to count them once", "once"))
	case inFiles:
		choices = append(choices, switching("if each file corrects what comes before it", "once", "replace"))
	default:
		choices = append(choices, switching("if the input corrects the stored values", "replace"))
	}
	if differs && o.Common > 0 {
		choices = append(choices, switching("to count equal rows once, and add the other values", "once", "add"))
	}
	switch {
	case inFiles && o.Repeated == 0:
		choices = append(choices, switching("if the rows of all files count", "add"))
	case differs:
		choices = append(choices, switching("to add the other values, and count equal ones once", "add"))
	}
	if o.Repeated > 0 {
		choices = append(choices, switching("to append all rows, each time that this is run", "again"))
	}
	if inFiles && s.IsRereadable {
		choices = append(choices, guess.NewChoice("if each file has a source of its own", "tag", "file={file}"))
	}
	return guess.Remedies(choices...)
}

// otherZone returns the remedies for rows that are stored with their times read in another zone.
func (s *situation) otherZone(ctx context.Context, d *inbound.DoublingError) []guess.Remedy {
	keep := guess.Remedies(guess.NewChoice("to keep the stored times", "time-zone", "UTC"))
	if d.StoredOffset != 0 {
		offset := time.Time{}.In(time.FixedZone("", int(d.StoredOffset.Seconds()))).Format("-07:00")
		keep = []guess.Remedy{
			{Choice: guess.NewChoice("to keep the stored times, if their offset is "+offset+" all year",
				"time-zone", offset)},
			hint("if their clocks change, pass the place of the first import in --time-zone"),
		}
	}
	// The margin covers a change of the clocks. Rows of a neighboring file in it prevent the deletion.
	const hour = 3_600_000 * metric.Millisecond
	shift, stored := d.Matches.Other.At-d.Matches.Row.At, s.Rows
	stored.From += min(shift-hour, 0)
	stored.To += max(shift+hour, 0)
	plan := s.planDeletion(ctx, &stored)
	if plan.deletion == nil && s.IsRereadable && !s.IsDryRun {
		plan.obstacle = "their time range may have other rows; delete all imports of this source with rm, and only " +
			"then import their files again"
	}
	return append(keep, plan.before(s.keepingRoles(guess.Choice{Meaning: "to correct the stored times"})),
		guess.Remedy{Choice: switching("only if they are other rows", "add")})
}
