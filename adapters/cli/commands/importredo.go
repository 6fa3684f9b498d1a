package commands

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/raftmetrics/raftmetrics/domain/guess"
	"github.com/raftmetrics/raftmetrics/domain/merge"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// printAlternatives follows a summary with the commands that read the files in another way. Skipped columns wait until
// no doubt is left, since their command would confirm the guess.
func (f *fileRows) printAlternatives(ctx context.Context) error {
	var keeping, changing []guess.Choice
	seen := map[string]bool{}
	for _, d := range f.doubts {
		for _, c := range d.Choices {
			switch {
			case seen[c.Meaning]:
			case c.IsCurrent:
				keeping = append(keeping, c)
			case c.Sets("time") || c.Sets("time-zone"): // The import has not shown that those times are valid.
				changing = append(changing, f.settle(ctx, []guess.Choice{f.keepingRoles(c)})...)
			default:
				changing = append(changing, f.keepingRoles(c))
			}
			seen[c.Meaning] = true
		}
	}
	if len(f.doubts) > 0 {
		if advice := f.alternatives(ctx, keeping, changing); advice != "" {
			f.notef("%s", advice)
		}
		return nil
	}
	if e := f.extensions; len(e.Metrics)+len(e.Tags) > 0 && f.isRepeatable() {
		return f.outf("%s", f.alternatives(ctx, e.Metrics, e.Tags))
	}
	return nil
}

// isRepeatable reports whether the command can run again, with its columns named, and count each row once.
func (f *fileRows) isRepeatable() bool {
	return f.isRereadable() && !f.options.again && !f.rolesDiffer
}

// alternatives returns the commands for choices that keep the stored samples, and for those that change them.
func (f *fileRows) alternatives(ctx context.Context, keeping, changing []guess.Choice) string {
	var text strings.Builder
	plan := deletionPlan{obstacle: "this input cannot be repeated by one command"}
	if f.isRepeatable() {
		text.WriteString(f.advice(keeping))
		if len(changing) > 0 {
			plan = f.planDeletion(ctx, f.inputRegion())
		}
	}
	for _, c := range changing {
		if len(c.Flags) == 0 || (f.options.dryRun && f.report.Present == 0) {
			text.WriteString(f.advice([]guess.Choice{c}))
		} else {
			text.WriteString(f.afterDeletion(plan, c))
		}
	}
	namesTags := slices.ContainsFunc(changing, func(c guess.Choice) bool { return c.Sets("tag") })
	if f.roles.ID != "" && namesTags {
		text.WriteString("\n--tag tells events with one ID apart, so omit a column that later exports change")
	}
	return strings.TrimPrefix(text.String(), "\n")
}

// keepingRoles names the columns that a choice leaves open, since a deletion changes what is inferred. The tags of
// events stay inferred, because named ones tell events apart.
func (f *fileRows) keepingRoles(c guess.Choice) guess.Choice {
	if f.roles.AreFixed || f.rolesDiffer || f.roles.ID != "" {
		return c
	}
	return f.roles.Choice(c.Meaning).With(c.Flags...)
}

// inputRegion says where the rows of the input are once they are stored.
func (f *fileRows) inputRegion() *merge.Region {
	r := f.report
	repeated := r.found.RepeatedInFile.Count + r.found.RepeatedAcrossFiles.Count
	return &merge.Region{Footprint: r.Footprint, From: r.First, To: r.Last, Samples: r.Samples - r.Expired - repeated}
}

// deletionPlan is the deletion of the stored rows of an input, or the reason for having none.
type deletionPlan struct {
	deletion *guess.Deletion
	obstacle string
}

// advice returns the text for choices that need no deletion.
func (f *fileRows) advice(choices []guess.Choice) string { return f.text(guess.Remedies(choices...)...) }

// afterDeletion returns the text for a choice whose rows are stored already.
func (f *fileRows) afterDeletion(plan deletionPlan, c guess.Choice) string {
	return f.text(guess.Remedy{Choice: c, Deletion: plan.deletion, Obstacle: plan.obstacle})
}

func (f *fileRows) text(remedies ...guess.Remedy) string {
	return remedyPrinter{session: f.session, columns: f.roles.All}.text(remedies)
}

func selectionOf(region *merge.Region, keys []string) guess.Selection {
	selection := guess.Selection{Metrics: region.Metrics(), From: region.From, To: region.To}
	for _, key := range keys {
		for _, value := range region.Values(key) {
			selection.Tags = append(selection.Tags, metric.Tag{Key: key, Value: value})
		}
	}
	return selection
}

// planDeletion selects samples by metric and time, and by as many tags as it takes to spare all others.
func (f *fileRows) planDeletion(ctx context.Context, region *merge.Region) deletionPlan {
	switch {
	case f.options.dryRun:
		return deletionPlan{obstacle: "this is a dry run"}
	case !f.isRereadable():
		return deletionPlan{obstacle: "a pipe cannot be read again"}
	case f.report.closed.has(region.From):
		return deletionPlan{obstacle: "their days are closed for the archive"}
	}
	keys := slices.DeleteFunc(region.Keys(), func(key string) bool {
		return region.Values(key) == nil || strings.Contains(key, "=")
	})
	// Tags with one value are always named, so that the command also spares another host that is imported later.
	slices.SortStableFunc(keys, func(a, b string) int { return len(region.Values(a)) - len(region.Values(b)) })
	named := 0
	for named < len(keys) && len(region.Values(keys[named])) == 1 {
		named++
	}
	for ; ; named++ {
		switch count, err := f.target.Count(ctx, selectionOf(region, keys[:named])); {
		case err != nil:
			return deletionPlan{obstacle: "they cannot be counted: " + err.Error()}
		case count == region.Samples:
			return deletionPlan{deletion: &guess.Deletion{Selection: selectionOf(region, keys[:named]), Samples: count}}
		case named == len(keys):
			return deletionPlan{
				obstacle: fmt.Sprintf("their tags and time range select %s, of which the input has %d; "+
					"keep the others with export, or import all files of that range with one command", plural(count, "sample"), region.Samples),
			}
		}
	}
}

// isUnused reports whether the server is known to have no samples with the metrics and times of a region.
func (f *fileRows) isUnused(ctx context.Context, region *merge.Region) bool {
	count, err := f.target.Count(ctx, selectionOf(region, nil))
	return count == 0 && err == nil
}
