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

// overlaps returns a command for each way to count rows whose series and time another file has, or that a pipe repeats.
func (s *situation) overlaps(o inbound.Overlaps) []guess.Remedy {
	choices := []guess.Choice{switching("to count them once", "once")}
	if o.Rival > 0 {
		choices[0] = switching("if each file corrects what comes before it", "once", "replace")
	}
	if o.Rival > 0 && o.Common > 0 {
		choices = append(choices, switching("to count equal rows once, and add the other values", "once", "add"))
	}
	if o.Repeated == 0 {
		choices = append(choices, switching("if the rows of all files count", "add"))
	}
	if o.Repeated == 0 && s.IsRereadable {
		choices = append(choices, guess.NewChoice("if each file has a source of its own", "tag", "file={file}"))
	}
	return append(guess.Remedies(choices...), appending())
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
		adding("only if they are other rows"), appending())
}
