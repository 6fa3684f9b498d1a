package advice

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/raftmetrics/raftmetrics/domain/guess"
	"github.com/raftmetrics/raftmetrics/domain/merge"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// deletionPlan is the deletion of the stored rows of an input, or the reason for having none.
type deletionPlan struct {
	deletion *guess.Deletion
	obstacle string
}

// before returns the remedy for a choice that stores the deleted rows in another way.
func (p deletionPlan) before(c guess.Choice) guess.Remedy {
	return guess.Remedy{Choice: c, Deletion: p.deletion, Obstacle: p.obstacle}
}

// planDeletion selects samples by metric and time, and by as many tags as it takes to spare all others.
func (s *situation) planDeletion(ctx context.Context, region *merge.Region) deletionPlan {
	switch {
	case s.IsDryRun:
		return deletionPlan{obstacle: "this is a dry run"}
	case !s.IsRereadable:
		return deletionPlan{obstacle: "a pipe cannot be read again"}
	case s.ClosedBefore != nil && region.From < *s.ClosedBefore:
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
		selection := selectionOf(region, keys[:named])
		switch count, err := s.target.Count(ctx, selection); {
		case err != nil:
			return deletionPlan{obstacle: "they cannot be counted: " + err.Error()}
		case count == region.Samples:
			return deletionPlan{deletion: &guess.Deletion{Selection: selection, Samples: count}}
		case named == len(keys):
			return deletionPlan{
				obstacle: fmt.Sprintf("their tags and time range select %s, of which the input has %d; "+
					"keep the others with export, or import all files of that range with one command",
					samples(count), region.Samples),
			}
		}
	}
}

// selectionOf selects the metrics and times of a region, and its values of some tags.
func selectionOf(region *merge.Region, keys []string) guess.Selection {
	selection := guess.Selection{Metrics: region.Metrics(), From: region.From, To: region.To}
	for _, key := range keys {
		for _, value := range region.Values(key) {
			selection.Tags = append(selection.Tags, metric.Tag{Key: key, Value: value})
		}
	}
	return selection
}

func samples(count int) string {
	if count == 1 {
		return "1 sample"
	}
	return fmt.Sprint(count, " samples")
}
