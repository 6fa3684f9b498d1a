package importer

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/cli/show"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/guess"
	"github.com/raftmetrics/raftmetrics/domain/merge"
	"github.com/raftmetrics/raftmetrics/domain/revision"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// importAdvice words the stops of an import, and adds their remedies.
type importAdvice struct {
	*session

	adviser inbound.ImportAdviser
	rows    *fileRows
	kept    map[string]string // see keepPipes
}

func (a importAdvice) text(remedies []guess.Remedy) string {
	return remedyPrinter{session: a.session, roles: a.rows.roles, kept: a.kept}.text(remedies)
}

// explain adds the remedies to the error that has stopped an import before it has stored a row.
func (a importAdvice) explain(ctx context.Context, err error) error {
	remedies := a.adviser.AdviseStop(ctx, a.rows, err)
	d, is := errors.AsType[*inbound.DoublingError](err)
	if !is {
		return fmt.Errorf("%w%s", err, a.text(remedies))
	}
	if !a.rows.options.dryRun {
		a.kept = a.rows.keepPipes()
	}
	problem, example := doublingProblem(d), a.both(d.Matches)
	if d.Doubling == inbound.Revision && a.rows.options.sync {
		problem = "--sync " + refusalProblem(d.Diff)
	}
	if d.Doubling == inbound.Revision && example == "" && d.Diff.Missing > 0 {
		example = "\n  stored: " + describeRow(d.Diff.Listed[0])
	}
	return fault.New(fault.Invalid, "invalid_file", "nothing was stored: "+show.Plain(problem)+example+a.text(remedies))
}

func revisionProblem(d *revision.Diff, m inbound.Matches) string {
	switch d.Finding {
	case revision.Copy:
		return "the time and value of " + show.Plural(d.Twins, "new row") + " are stored" + differences(m) +
			", and both would count"
	case revision.NewIDs:
		return "the time and value of " + show.Plural(
			d.Twins,
			"new event",
		) + " are stored without IDs, and both would count"
	default:
		return "the input has " + show.Plural(
			d.New,
			"new row",
		) + ", and lacks " + show.Plural(
			d.Missing,
			"stored sample",
		) +
			" of its time range; if rows have changed, they would count twice"
	}
}

func refusalProblem(d *revision.Diff) string {
	deletes := "would delete " + show.Plural(d.Missing, "stored sample") + ", "
	switch d.Refusal {
	case revision.Closed:
		return "would change days that are closed for the archive"
	case revision.Copied:
		return "deletes no samples of another source, but the time and value of " + show.Plural(d.Twins, "new row") +
			" are stored with one"
	case revision.Events:
		return deletes + "among them events with IDs"
	case revision.OtherKeys:
		return deletes + "some with tags that the input does not have"
	case revision.OtherSource:
		return deletes + "some of which may be another source's, by their " + strings.Join(d.SourceKeys, " or ")
	case revision.TooMany:
		return deletes + "which is more than the input has rows of their metric"
	case revision.Edge:
		return deletes + "but the input may have only some rows of its first or last time"
	default:
		return deletes + "but the input has too little in common with them"
	}
}

func doublingProblem(d *inbound.DoublingError) string {
	m := d.Matches
	reason := "their values differ, or several match"
	switch {
	case d.Doubling == inbound.TwoValues:
		return "an ID has two values, of which one would be lost; if the later row is a correction, move it to " +
			"a second file"
	case d.Doubling == inbound.Revision:
		return revisionProblem(d.Diff, m)
	case d.Doubling == inbound.Overlap:
		return overlapProblem(d.Overlaps)
	case d.Doubling == inbound.OtherZone:
		return "rows would count twice, because the server has them with their times read in another zone"
	case d.Doubling == inbound.SharedID:
		return "the ID and time of " + show.Plural(
			m.Count,
			"row",
		) + " repeat" + differences(
			m,
		) + ", and all would count"
	case d.Doubling == inbound.OtherTime:
		return "the ID of " + show.Plural(m.Count, "new row") + " is known at another time, and both would count"
	case m.Other.Source != merge.StoredSource:
		return show.Plural(m.Count, "event") + " would count twice, because two files have their IDs" + differences(m)
	case d.Doubling == inbound.KnownID:
		return show.Plural(m.Count, "event") + " would count twice, because the server has their IDs" + differences(m)
	case d.Doubling == inbound.OtherSource:
		reason = "the input lacks other events with the stored tags in its time range"
	}
	return "the server has the IDs of " + show.Plural(m.Count, "event") + differences(m) + "; the same events " +
		"would count twice, but these may be another shop's, or payments of refunds: " + reason
}

func overlapProblem(o inbound.Overlaps) string {
	var parts clauses
	parts.add(o.Common, "the files have "+show.Plural(o.Common, "row")+" in common")
	parts.add(o.Rival, "an earlier file has other values at the series and time of "+show.Plural(o.Rival, "row"))
	parts.add(o.Repeated, "a pipe appends its rows, but the server has "+show.Plural(o.Repeated, "row")+" already")
	return strings.Join(parts, "; ")
}

func differences(m inbound.Matches) string {
	if len(m.Tags) == 0 {
		return " at other times"
	}
	return " with other values of " + strings.Join(m.Tags, ", ")
}

// noteRepeatedIDs names the rows of a file that count once because of their IDs.
func (a importAdvice) noteRepeatedIDs(m inbound.Matches) {
	if m.Count > 0 {
		a.notef(
			"%s",
			show.Escape("the ID, time, tags and value of "+show.Plural(m.Count, "row")+" repeat, and count once"+
				a.both(m)),
		)
	}
}

// printAlternatives follows a summary with the commands that import the skipped columns.
func (a importAdvice) printAlternatives(ctx context.Context, found inbound.UploadReply) error {
	text := strings.TrimPrefix(a.text(a.adviser.AdviseAlternatives(ctx, a.rows, found)), "\n")
	if text == "" {
		return nil
	}
	return a.outf("%s", text)
}

// both returns a line for each side of a match, if there is one.
func (a importAdvice) both(m inbound.Matches) string {
	if m.Count == 0 {
		return ""
	}
	return "\n  " + a.placeOf(
		m.Other,
	) + ": " + describeRow(
		m.Other,
	) + "\n  " + a.placeOf(
		m.Row,
	) + ": " + describeRow(
		m.Row,
	)
}

func describeRow(r merge.InputRow) string {
	text := fmt.Sprintf("%.300s at %s is %v", show.Plain(r.Series.Key()), r.At, r.Value)
	if !r.ID.IsZero() {
		text += fmt.Sprintf(", with the ID %q", r.ID)
	}
	return text
}

func (a importAdvice) placeOf(r merge.InputRow) string {
	switch {
	case r.Source == merge.StoredSource:
		return "stored"
	case r.Line == 0 && len(a.rows.paths) == 1:
		return "input"
	case r.Line == 0:
		return show.Plain(a.rows.paths[r.Source])
	}
	return lineOf(a.session, a.rows.paths[r.Source], int(r.Line))
}

// lineOf names a line, and its file if the command has several.
func lineOf(s *session, path string, line int) string {
	if len(s.args) == 1 {
		return fmt.Sprint("line ", line)
	}
	return fmt.Sprint("line ", line, " of ", show.Plain(path))
}
