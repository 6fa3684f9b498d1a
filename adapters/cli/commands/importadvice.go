package commands

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/raftmetrics/raftmetrics/adapters/cli/show"
	"github.com/raftmetrics/raftmetrics/adapters/format/samplefile"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/merge"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// explain adds the commands that settle it to the error that has stopped an import.
func (f *fileRows) explain(err error) error {
	if d, is := errors.AsType[*samplefile.DoubtError](err); is {
		return fmt.Errorf("%w%s", err, f.advice(d.Choices, f.args))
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
		if len(f.roles.Times) > 0 && f.options.file.ID != "" {
			items := f.withTags("if the rows are items that all count", f.roles.Tags)
			items.Flags = append(items.Flags, samplefile.Flag{Name: "id"}, samplefile.Flag{Name: "replace"})
			advice = f.advice([]samplefile.Choice{items}, f.args)
		}
	case d.Doubling == inbound.NewTag:
		problem = fmt.Sprintf("%s would count twice, because the stored samples lack the tags %s",
			plural(m.Count, "row"), show.Abbreviate(m.Tags))
		advice = f.advice(f.newTagChoices(m), f.args)
	case m.Other.Source != inbound.StoredSource:
		problem = plural(m.Count, "event") + " would count twice, because two files have their IDs" + differences(m)
		advice = f.oneByOne(m) + f.advice(f.distinctChoices(m), f.args)
	case d.Doubling == inbound.KnownID:
		problem = plural(m.Count, "event") + " would count twice, because the server has their IDs" + differences(m)
		choices := append(f.keepingChoices(m), moveChoice("if they are the same events, and the input is right"))
		advice = f.advice(append(choices, f.distinctChoices(m)...), f.args)
	default:
		reason := "their values differ, or several match"
		if d.Doubling == inbound.OtherSource {
			reason = "the input lacks other events with the stored tags in its time range"
		}
		problem = "the server has the IDs of " + plural(m.Count, "event") + differences(m) + "; the same events " +
			"would count twice, but these may be another shop's, or payments of refunds: " + reason
		advice = f.advice(append(f.keepingChoices(m), f.distinctChoices(m)...), f.args) +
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

func moveChoice(meaning string) samplefile.Choice {
	return samplefile.NewChoice(meaning, "move", "true")
}

// oneByOne returns the commands with which each file moves the events of those before it, unless the values differ.
func (f *fileRows) oneByOne(m inbound.Matches) string {
	if m.Row.Value != m.Other.Value {
		return ""
	}
	var commands strings.Builder
	move := []samplefile.Choice{moveChoice("if each file updates those before it")}
	for _, path := range f.paths {
		commands.WriteString(f.advice(move, []string{path}))
	}
	return commands.String()
}

// keepingChoices returns the way to ignore the columns that a file has gained, unless the values differ.
func (f *fileRows) keepingChoices(m inbound.Matches) []samplefile.Choice {
	stored := f.storedTags[m.Row.Series.Name().String()]
	isOld := func(key string) bool { return slices.Contains(stored.keys, key) || !slices.Contains(f.roles.Tags, key) }
	if len(m.Tags) == 0 || slices.ContainsFunc(m.Tags, isOld) || m.Row.Value != m.Other.Value {
		return nil
	}
	return []samplefile.Choice{f.withoutTags(m.Tags)}
}

// distinctChoices returns the way to keep both events of a match.
func (f *fileRows) distinctChoices(m inbound.Matches) []samplefile.Choice {
	const meaning = "if they are different events"
	isShared := func(key string) bool {
		_, inRow := m.Row.Series.Tags().Get(key)
		_, inOther := m.Other.Series.Tags().Get(key)
		return inRow && inOther
	}
	switch {
	case !slices.ContainsFunc(m.Tags, isShared):
		return []samplefile.Choice{againChoice(meaning)}
	case len(f.roles.Times) == 0:
		return []samplefile.Choice{f.withTags(meaning, m.Tags)}
	}
	return []samplefile.Choice{f.withTags(meaning, f.roles.Tags)}
}

func againChoice(meaning string) samplefile.Choice {
	c := samplefile.NewChoice(meaning, "again", "true")
	c.Flags = append(c.Flags, samplefile.Flag{Name: "move"})
	return c
}

func (f *fileRows) newTagChoices(m inbound.Matches) []samplefile.Choice {
	same := f.withoutTags(m.Tags)
	for _, tag := range m.Row.Series.Tags().All() {
		if slices.Contains(m.Tags, tag.Key) && tag.Value == m.Other.ID.String() {
			same.Flags = append(same.Flags, samplefile.Flag{Name: "id", Values: []string{tag.Key}})
		}
	}
	return []samplefile.Choice{same, f.withTags("if the rows are new samples", f.roles.Tags)}
}

func (f *fileRows) withoutTags(keys []string) samplefile.Choice {
	kept := slices.DeleteFunc(slices.Clone(f.roles.Tags), func(key string) bool { return slices.Contains(keys, key) })
	return f.withTags("to keep the stored series", kept)
}

// withTags names all tags. It also names the value column, since the other numeric columns would become values.
func (f *fileRows) withTags(meaning string, keys []string) samplefile.Choice {
	if len(keys) == 0 {
		keys = []string{""}
	}
	c := samplefile.NewChoice(meaning, "tag", keys...)
	if len(f.roles.Values) == 1 && !f.roles.HasColumnTag {
		c.Flags = append(c.Flags, samplefile.Flag{Name: "value", Values: f.roles.Values})
	}
	return c
}

// warnOfMatches names the rows that may have been meant otherwise than they are stored.
func (f *fileRows) warnOfMatches(found inbound.UploadReply) {
	if m := found.RepeatedInFile; m.Count > 0 {
		f.warnOf("the ID, time, tags and value of " + plural(m.Count, "row") + " repeat, and count once; " +
			"without --id all count" + f.both(m))
	}
	if m := found.Shared; m.Count > 0 {
		f.warnOf("the ID and time of "+plural(m.Count, "row")+" repeat"+differences(m)+", and all count"+f.both(m),
			f.distinctChoices(m)...)
	}
	if m := found.Elsewhere; m.Count > 0 {
		choices := f.distinctChoices(m)
		if len(m.Tags) == 0 && m.Row.Value == m.Other.Value {
			choices = []samplefile.Choice{moveChoice("if they are the same events, and the input is right")}
		}
		f.warnOf("the ID of "+plural(m.Count, "new row")+" is known at another time, and both count"+f.both(m),
			choices...)
	}
	if found.Unchecked {
		f.warnOf("the IDs of a long pipe are not looked for in other series or at other times; import it from a file")
	}
}

// warnOf prints a warning, and the commands that decide it.
func (f *fileRows) warnOf(problem string, choices ...samplefile.Choice) {
	f.notef("%s", show.Escape(problem+f.advice(choices, f.args)))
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

// advice returns two lines for each choice: its meaning, and the command for these files.
func (f *fileRows) advice(choices []samplefile.Choice, paths []string) string {
	var text strings.Builder
	for _, c := range choices {
		text.WriteString("\n" + c.Meaning + ":\n  " + show.Plain(f.commandWith(c.Flags, paths)))
	}
	return text.String()
}

// commandWith returns the running command with changed flags, and without its tokens.
func (f *fileRows) commandWith(changes []samplefile.Flag, paths []string) string {
	values := map[string][]string{}
	f.cmd.Flags().Visit(func(flag *pflag.Flag) {
		values[flag.Name] = []string{flag.Value.String()}
		if list, is := flag.Value.(pflag.SliceValue); is {
			values[flag.Name] = list.GetSlice()
		}
	})
	for _, change := range changes {
		var kept []string
		if change.Name == "tag" {
			kept = slices.DeleteFunc(slices.Clone(values["tag"]), func(tag string) bool {
				return !strings.Contains(tag, "=") || slices.Contains(f.roles.Tags, tag)
			})
		}
		values[change.Name] = append(kept, change.Values...)
	}
	words := []string{f.cmd.CommandPath()}
	for _, path := range paths {
		words = append(words, quoteIfNeeded(path))
	}
	for _, name := range sortedKeys(values) {
		for _, value := range values[name] {
			switch isSwitch := f.cmd.Flag(name).NoOptDefVal != ""; {
			case strings.HasSuffix(name, "token"), isSwitch && value == "false":
			case isSwitch:
				words = append(words, "--"+name)
			default:
				words = append(words, "--"+name, quoteIfNeeded(value))
			}
		}
	}
	return strings.Join(words, " ")
}

// plainWord matches what a shell takes as it is.
var plainWord = regexp.MustCompile(`^[\w./:=+,@-]+$`)

func quoteIfNeeded(text string) string {
	if plainWord.MatchString(text) {
		return text
	}
	return shellWord(text)
}
