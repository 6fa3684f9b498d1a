package commands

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

// importAdvice words the stops and warnings of an import, and adds their remedies.
type importAdvice struct {
	*session

	adviser inbound.ImportAdviser
	rows    *fileRows
}

func (a importAdvice) text(remedies []guess.Remedy) string {
	return remedyPrinter{session: a.session, columns: a.rows.roles.All}.text(remedies)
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
			plural(m.Count, "row"), show.Abbreviate(m.Tags))
	case m.Other.Source != inbound.StoredSource:
		return plural(m.Count, "event") + " would count twice, because two files have their IDs" + differences(m)
	case d.Doubling == inbound.KnownID:
		return plural(m.Count, "event") + " would count twice, because the server has their IDs" + differences(m)
	case d.Doubling == inbound.OtherSource:
		reason = "the input lacks other events with the stored tags in its time range"
	}
	return "the server has the IDs of " + plural(m.Count, "event") + differences(m) + "; the same events " +
		"would count twice, but these may be another shop's, or payments of refunds: " + reason
}

func differences(m inbound.Matches) string {
	if len(m.Tags) == 0 {
		return " at other times"
	}
	return " with other values of " + strings.Join(m.Tags, ", ")
}

// warnOfMatches names the rows that may have been meant otherwise than they are stored.
func (a importAdvice) warnOfMatches(found inbound.UploadReply) {
	warn := func(text string) { a.notef("%s", show.Escape(text)) }
	shared, elsewhere := a.adviser.AdviseMatches(a.rows, found)
	if m := found.RepeatedInFile; m.Count > 0 {
		warn("the ID, time, tags and value of " + plural(m.Count, "row") + " repeat, and count once; " +
			"if they are items that all count, delete this import, and repeat it without --id" + a.both(m))
	}
	if m := found.Shared; m.Count > 0 {
		warn("the ID and time of " + plural(m.Count, "row") + " repeat" + differences(m) + ", and all count" +
			a.both(m) + a.text(shared))
	}
	if m := found.Elsewhere; m.Count > 0 {
		warn("the ID of " + plural(m.Count, "new row") + " is known at another time, and both count" +
			a.both(m) + a.text(elsewhere))
	}
	if found.Unchecked {
		warn("the IDs of a long pipe are not looked for in other series or at other times; import it from a file")
	}
}

// printAlternatives follows a summary with the commands that read the files in another way. Those that decide a doubt
// go where its warning went.
func (a importAdvice) printAlternatives(ctx context.Context, found inbound.UploadReply) error {
	text := strings.TrimPrefix(a.text(a.adviser.AdviseAlternatives(ctx, a.rows, found)), "\n")
	switch {
	case text == "":
	case len(a.rows.doubts) > 0:
		a.notef("%s", text)
	default:
		return a.outf("%s", text)
	}
	return nil
}

// both returns a line for each side of a match.
func (a importAdvice) both(m inbound.Matches) string {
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
