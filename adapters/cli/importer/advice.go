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
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// importAdvice words the stops of an import, and adds their remedies.
type importAdvice struct {
	*session

	adviser inbound.ImportAdviser
	rows    *fileRows
}

func (a importAdvice) text(remedies []guess.Remedy) string {
	return remedyPrinter{session: a.session, roles: a.rows.roles}.text(remedies)
}

// explain adds the remedies to the error that has stopped an import before it has stored a row.
func (a importAdvice) explain(ctx context.Context, err error) error {
	remedies := a.text(a.adviser.AdviseStop(ctx, a.rows, err))
	if d, is := errors.AsType[*inbound.DoublingError](err); is {
		return fault.New(fault.Invalid, "invalid_file",
			"nothing was stored: "+show.Plain(doublingProblem(d))+a.both(d.Matches)+remedies)
	}
	return fmt.Errorf("%w%s", err, remedies)
}

func doublingProblem(d *inbound.DoublingError) string {
	m := d.Matches
	reason := "their values differ, or several match"
	switch {
	case d.Doubling == inbound.TwoValues:
		return "an ID has two values, of which one would be lost; if the later row is a correction, move it to " +
			"a second file"
	case d.Doubling == inbound.OtherTags:
		return fmt.Sprintf("%s would count twice, because the server has them with other tags (%s)",
			show.Plural(m.Count, "row"), show.Abbreviate(m.Tags))
	case d.Doubling == inbound.ChangedTags:
		return show.Plural(m.Count, "row") + " would count twice, because the server has them" + differences(m)
	case d.Doubling == inbound.Overlap && m.LacksID():
		return "rows without IDs would count beside the events with IDs that the server has at their series and time"
	case d.Doubling == inbound.Overlap:
		return overlapProblem(d.Overlaps)
	case d.Doubling == inbound.OtherZone:
		return "rows would count twice, because the server has them with their times read in another zone"
	case d.Doubling == inbound.SharedID:
		return "the ID and time of " + show.Plural(m.Count, "row") + " repeat" + differences(m) + ", and all would count"
	case d.Doubling == inbound.OtherTime:
		return "the ID of " + show.Plural(m.Count, "new row") + " is known at another time, and both would count"
	case m.Other.Source != inbound.StoredSource:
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
	parts.add(o.Differing, "the server has other values at the series and time of "+show.Plural(o.Differing, "row"))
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
		a.notef("%s", show.Escape("the ID, time, tags and value of "+show.Plural(m.Count, "row")+" repeat, and count once"+
			a.both(m)))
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
	describe := func(r merge.InputRow) string {
		text := fmt.Sprintf("\n  %s: %.300s at %s is %v", a.placeOf(r), show.Plain(r.Series.Key()), r.At, r.Value)
		if !r.ID.IsZero() {
			text += fmt.Sprintf(", with the ID %q", r.ID)
		}
		return text
	}
	return describe(m.Other) + describe(m.Row)
}

func (a importAdvice) placeOf(r merge.InputRow) string {
	switch {
	case r.Source == inbound.StoredSource:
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
