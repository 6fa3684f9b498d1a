package commands

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/cli/show"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/guess"
	"github.com/raftmetrics/raftmetrics/domain/merge"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// explain adds the commands that settle it to the error that has stopped an import.
func (f *fileRows) explain(ctx context.Context, err error) error {
	if f.report.Stored() > 0 && !f.options.dryRun { // Another reading would store those rows again.
		return err
	}
	if d, is := errors.AsType[*guess.DoubtError](err); is {
		return fmt.Errorf("%w%s", err, f.advice(f.settle(ctx, d.Choices)))
	}
	d, is := errors.AsType[*inbound.DoublingError](err)
	if !is {
		return err
	}
	m := d.Matches
	var problem, advice string
	switch {
	case d.Doubling == inbound.TwoValues:
		problem = "an ID has two values, of which one would be lost; if the later row is a correction, move it to " +
			"a second file"
		if len(f.roles.Times) > 0 && f.options.file.ID != "" && f.isUnused(ctx, f.inputRegion()) {
			items := f.withTags("if the rows are items that all count", f.roles.Tags)
			items.Flags = append(items.Flags, guess.Flag{Name: "id"}, guess.Flag{Name: "replace"})
			advice = f.advice([]guess.Choice{items})
		}
	case d.Doubling == inbound.OtherTags:
		problem = fmt.Sprintf("%s would count twice, because the server has them with other tags (%s)",
			plural(m.Count, "row"), show.Abbreviate(m.Tags))
		advice = f.otherTagsAdvice(ctx, d)
	case m.Other.Source != inbound.StoredSource:
		problem = plural(m.Count, "event") + " would count twice, because two files have their IDs" + differences(m)
		advice = f.oneByOne(m) + f.advice(f.distinctChoices(m))
	case d.Doubling == inbound.KnownID:
		problem = plural(m.Count, "event") + " would count twice, because the server has their IDs" + differences(m)
		choices := append(f.keepingChoices(m), moveChoice("if they are the same events, and the input is right"))
		advice = f.advice(append(choices, f.distinctChoices(m)...))
	default:
		reason := "their values differ, or several match"
		if d.Doubling == inbound.OtherSource {
			reason = "the input lacks other events with the stored tags in its time range"
		}
		problem = "the server has the IDs of " + plural(m.Count, "event") + differences(m) + "; the same events " +
			"would count twice, but these may be another shop's, or payments of refunds: " + reason
		advice = f.advice(append(f.keepingChoices(m), f.distinctChoices(m)...)) +
			"\nonly if you know that they are the same events: delete the stored ones with rm --id, and import again"
	}
	return fault.New(fault.Invalid, "invalid_file", "nothing was stored: "+show.Plain(problem)+f.both(m)+advice)
}

func differences(m inbound.Matches) string {
	if len(m.Tags) == 0 {
		return " at other times"
	}
	return " with other values of " + strings.Join(m.Tags, ", ")
}

func moveChoice(meaning string) guess.Choice {
	return guess.NewChoice(meaning+" (--move deletes the stored copies)", "move", "true")
}

// oneByOne returns the commands with which each file moves the events of those before it, unless the values differ.
func (f *fileRows) oneByOne(m inbound.Matches) string {
	if m.Row.Value != m.Other.Value {
		return ""
	}
	var commands strings.Builder
	move := moveChoice("if each file updates those before it")
	for _, path := range f.paths {
		commands.WriteString(f.text(guess.Remedy{Choice: move, File: path}))
	}
	return commands.String()
}

// keepingChoices returns the way to ignore the columns that a file has gained, unless the values differ.
func (f *fileRows) keepingChoices(m inbound.Matches) []guess.Choice {
	stored := f.storedTags[m.Row.Series.Name().String()]
	isOld := func(key string) bool { return slices.Contains(stored.keys, key) || !slices.Contains(f.roles.Tags, key) }
	if len(m.Tags) == 0 || slices.ContainsFunc(m.Tags, isOld) || m.Row.Value != m.Other.Value {
		return nil
	}
	return []guess.Choice{f.withoutTags(m.Tags)}
}

// distinctChoices returns the way to keep both events of a match.
func (f *fileRows) distinctChoices(m inbound.Matches) []guess.Choice {
	const meaning = "if they are different events"
	isShared := func(key string) bool {
		_, inRow := m.Row.Series.Tags().Get(key)
		_, inOther := m.Other.Series.Tags().Get(key)
		return inRow && inOther
	}
	switch {
	case !slices.ContainsFunc(m.Tags, isShared):
		return []guess.Choice{{Meaning: onlyIfNew}}
	case len(f.roles.Times) == 0:
		return []guess.Choice{f.withTags(meaning, m.Tags)}
	}
	return []guess.Choice{f.withTags(meaning, f.roles.Tags)}
}

// onlyIfNew has no command, since --again stores the rows once more each time that it is run.
const onlyIfNew = "only if the rows are really new: --again appends them all, each time that it is run"

// otherTagsAdvice returns the ways to count rows once that are stored with other tag keys.
func (f *fileRows) otherTagsAdvice(ctx context.Context, d *inbound.DoublingError) (advice string) {
	const ifSame = "if they are the same rows, "
	m := d.Matches
	hasIDs := !m.Other.ID.IsZero()
	stored, isPossible := f.storedRoles(&d.Stored.Footprint)
	same := stored.Choice(ifSame + "to keep the stored series")
	for _, tag := range m.Row.Series.Tags().All() {
		if slices.Contains(m.Tags, tag.Key) && tag.Value == m.Other.ID.String() {
			same = same.With(guess.Flag{Name: "id", Values: []string{tag.Key}})
		}
	}
	switch {
	case hasIDs && !same.Sets("id"):
		advice = "\nthe stored rows have IDs, so name their column with --id"
	case isPossible && m.Row.ID.IsZero() && (hasIDs || !d.NeedsNewTags):
		advice = f.advice([]guess.Choice{same})
	}
	switch both := stored.WithTags(f.roles.Tags...); {
	case hasIDs:
	case d.HasOtherConstant:
		advice += "\n" + ifSame + "to store them with other tags, delete the first import with rm"
	case isPossible && len(both.Tags) > len(stored.Tags):
		added := both.Choice(ifSame + "to add the tags " + show.Abbreviate(both.Tags[len(stored.Tags):]))
		advice += f.afterDeletion(f.planDeletion(ctx, &d.Stored), added)
	default:
		own := f.keepingRoles(guess.Choice{Meaning: ifSame + "to store them as this command reads them"})
		advice += f.afterDeletion(f.planDeletion(ctx, &d.Stored), own)
	}
	return advice + "\nif they are another source's, such as a second shop's, add a tag such as --tag source=south\n" +
		onlyIfNew
}

// storedRoles returns the roles that give the rows the tags of stored series, if the table or constants supply them.
func (f *fileRows) storedRoles(stored *merge.Footprint) (roles guess.Roles, isPossible bool) {
	roles = f.roles
	roles.Tags = nil
	for _, key := range stored.Keys() {
		switch values := stored.Values(key); {
		case slices.Contains(f.roles.All, key):
			roles = roles.WithTags(key)
		case f.report.Tags[key]: // The command adds it already.
		case len(values) == 1:
			roles = roles.WithTags(key + "=" + values[0])
		default:
			return roles, false
		}
	}
	return roles, !f.rolesDiffer && !roles.AreFixed
}

func (f *fileRows) withoutTags(keys []string) guess.Choice {
	kept := slices.DeleteFunc(slices.Clone(f.roles.Tags), func(key string) bool { return slices.Contains(keys, key) })
	return f.withTags("to keep the stored series", kept)
}

// withTags names all tags, and the values.
func (f *fileRows) withTags(meaning string, keys []string) guess.Choice {
	roles := f.roles
	roles.Tags = keys
	return roles.Choice(meaning)
}

// warnOfMatches names the rows that may have been meant otherwise than they are stored.
func (f *fileRows) warnOfMatches(found inbound.UploadReply) {
	if m := found.RepeatedInFile; m.Count > 0 {
		f.warnOf("the ID, time, tags and value of " + plural(m.Count, "row") + " repeat, and count once; " +
			"if they are items that all count, delete this import, and repeat it without --id" + f.both(m))
	}
	if m := found.Shared; m.Count > 0 {
		f.warnOf("the ID and time of "+plural(m.Count, "row")+" repeat"+differences(m)+", and all count"+f.both(m),
			f.distinctChoices(m)...)
	}
	if m := found.Elsewhere; m.Count > 0 {
		choices := f.distinctChoices(m)
		if len(m.Tags) == 0 && m.Row.Value == m.Other.Value {
			choices = []guess.Choice{moveChoice("if they are the same events, and the input is right")}
		}
		f.warnOf("the ID of "+plural(m.Count, "new row")+" is known at another time, and both count"+f.both(m),
			choices...)
	}
	if found.Unchecked {
		f.warnOf("the IDs of a long pipe are not looked for in other series or at other times; import it from a file")
	}
}

// warnOf prints a warning, and the commands that decide it.
func (f *fileRows) warnOf(problem string, choices ...guess.Choice) {
	f.notef("%s", show.Escape(problem+f.advice(choices)))
}

// both returns a line for each side of a match.
func (f *fileRows) both(m inbound.Matches) string {
	describe := func(r merge.InputRow) string {
		text := fmt.Sprintf("\n  %s: %.300s at %s is %v", f.placeOf(r), show.Plain(r.Series.Key()), r.At, r.Value)
		if !r.ID.IsZero() {
			text += fmt.Sprintf(", with the ID %q", r.ID)
		}
		return text
	}
	return describe(m.Other) + describe(m.Row)
}

func (f *fileRows) placeOf(r merge.InputRow) string {
	switch {
	case r.Source == inbound.StoredSource:
		return "stored"
	case r.Line == 0:
		return show.Plain(f.paths[r.Source])
	}
	return lineOf(f.session, f.paths[r.Source], int(r.Line))
}

// lineOf names a line, and its file if the command has several.
func lineOf(s *session, path string, line int) string {
	if len(s.args) == 1 {
		return fmt.Sprint("line ", line)
	}
	return fmt.Sprint("line ", line, " of ", show.Plain(path))
}
