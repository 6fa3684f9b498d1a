package recovery

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/raftmetrics/raftmetrics/application/backup"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// showPlan prints the plan and what may be missing, and returns the shards without a whole replica.
func showPlan(out io.Writer, from *salvage, plan []recovered) (missing []string, err error) {
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	// Flush returns its error.
	_, _ = fmt.Fprintln(table, "shard\tbest replica\tapplied\tterm\tlast sample\tother replicas")
	found := len(plan)
	for _, r := range plan {
		if r.isIncomplete() {
			missing = append(missing, r.shard.String())
		}
		if !r.found {
			found--
			_, _ = fmt.Fprintf(table, "%v\tnone\t-\t-\t-\t%s\n", r.shard, r.others())
			continue
		}
		_, _ = fmt.Fprintf(table, "%v\t%s\t%d\t%d\t%s\t%s\n", r.shard, r.name(), r.choice.End.Index, r.choice.End.Term,
			r.newest(), r.others())
	}
	if err := table.Flush(); err != nil {
		return nil, err
	}
	losses := listLosses(plan)
	text := "All nodes of the cluster are here, so no acknowledged sample is missing in these replicas."
	unsure := slices.ContainsFunc(plan, func(r recovered) bool {
		return r.mayMiss(len(from.state.Shard(r.shard).Replicas))
	})
	omitted := listOmitted(from, plan)
	switch lost := from.missingNodes(); {
	case len(lost) > 0:
		text = "Not here: " + strings.Join(lost, ", ") +
			". What only lost nodes had acknowledged may be missing: the writes that had not reached these replicas."
	case omitted != "":
		text = "All nodes of the cluster are here, but their replicas have diverged."
	case unsure || losses != "":
		text = "All nodes of the cluster are here, but most replicas of some shards are damaged: " +
			"what only those had may be missing."
	}
	_, err = fmt.Fprintf(out, "%d of %d shards have a replica. %s\n%s", found, len(plan), text, losses+omitted)
	return missing, err
}

// listLosses returns a line for each thing that the chosen files lack.
func listLosses(plan []recovered) string {
	var lines strings.Builder
	for _, r := range plan {
		lines.WriteString(backup.DescribeLoss(r.shard, r.choice.Loss()))
	}
	return lines.String()
}

// listOmitted names each directory with replicas of another history than the chosen ones, and how to read it.
func listOmitted(from *salvage, plan []recovered) string {
	var lines strings.Builder
	for _, source := range from.sources {
		var shards []string
		for _, r := range plan {
			for i := range r.replicas {
				if c := &r.replicas[i]; c.Source == source.name && r.choice.Omits(c) {
					shards = append(shards, r.shard.String())
					break
				}
			}
		}
		if len(shards) > 0 {
			fmt.Fprintf(&lines, "%s has diverged, and may have acknowledged samples that the new node lacks, in these "+
				"shards: %s. Keep it, and make another node of it alone, from which raftmetrics export reads them:\n"+
				"  raftmetrics recover --from %q --to DIRECTORY --allow-missing-shards\n",
				source.name, strings.Join(shards, ", "), source.old.Path())
		}
	}
	return lines.String()
}

// ShowResult prints what Fill has skipped, and whether the old directories have more than the new node.
func (r *Recovery) ShowResult(out io.Writer) error {
	var lines strings.Builder
	for _, s := range r.skipped {
		fmt.Fprintf(&lines, "Shard %v: skipped a write of %d samples in log entry %d, which names series that the "+
			"shard does not have.\n", s.shard, s.samples, s.index)
	}
	lines.WriteString("Never start the old directories again: their cluster is gone")
	switch {
	case listOmitted(&r.from, r.plan) != "":
		lines.WriteString(". Keep those that have diverged until you have saved their samples")
	case len(r.skipped) == 0:
		lines.WriteString(", and this one has what they had")
	}
	_, err := fmt.Fprintln(out, lines.String()+".")
	return err
}

// mayMiss reports whether so many replicas are damaged that an acknowledged write, which a quorum had, may be in none
// of the others.
func (r recovered) mayMiss(replicas int) bool {
	damaged := 0
	for i := range r.replicas {
		if r.replicas[i].Damage != nil {
			damaged++
		}
	}
	return damaged > replicas/2
}

// name returns the directories that the shard comes from.
func (r recovered) name() string {
	file, log := r.choice.File, r.choice.Log
	switch {
	case log == nil:
		return file.Source
	case file == nil || file.Source == log.Source:
		return log.Source
	}
	return log.Source + " (file of " + file.Source + ")"
}

// newest returns the greatest timestamp.
func (r recovered) newest() string {
	at := time.UnixMicro(0)
	for _, c := range []*backup.Replica{r.choice.File, r.choice.Log} {
		if c != nil && c.Newest > 0 && time.UnixMicro(int64(c.Newest)).After(at) {
			at = time.UnixMicro(int64(c.Newest))
		}
	}
	if at.Equal(time.UnixMicro(0)) {
		return "-"
	}
	return at.UTC().Format(time.RFC3339)
}

// others describes the replicas that are not used, and what is wrong with any.
func (r recovered) others() string {
	var list []string
	for i := range r.replicas {
		c := &r.replicas[i]
		end := c.End()
		switch {
		case c.Damage != nil:
			list = append(list, c.Source+" damaged ("+reasonOf(c.Damage)+")")
		case r.choice.Omits(c):
			list = append(list, fmt.Sprintf("%s at %d, diverged", c.Source, end.Index))
		case c == r.choice.File || c == r.choice.Log || end == backup.Position{}:
		case end == r.choice.End:
			list = append(list, fmt.Sprintf("%s at %d, equal", c.Source, end.Index))
		default:
			list = append(list, fmt.Sprintf("%s at %d, behind", c.Source, end.Index))
		}
	}
	if list == nil {
		return "-"
	}
	return strings.Join(slices.Compact(list), "; ")
}

// reasonOf returns the short form of an error.
func reasonOf(err error) string {
	if f := fault.From(err); f.Kind() != fault.Internal {
		return f.Message()
	}
	return err.Error()
}
