package commands

import (
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/raftmetrics/raftmetrics/adapters/cli/show"
	"github.com/raftmetrics/raftmetrics/domain/guess"
)

// advice returns two lines for each choice: its meaning, and the command for these files. A choice without flags
// has no command.
func (f *fileRows) advice(choices []guess.Choice, paths []string) string {
	var text strings.Builder
	for _, c := range choices {
		text.WriteString("\n" + show.Plain(c.Meaning))
		if len(c.Flags) > 0 {
			text.WriteString(":\n  " + show.Plain(f.commandWith(c.Flags, paths)))
		}
	}
	return text.String()
}

// commandWith returns the running command with changed flags, and without its tokens.
func (f *fileRows) commandWith(changes []guess.Flag, paths []string) string {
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
				return !strings.Contains(tag, "=") || slices.Contains(f.roles.All, tag) ||
					slices.Contains(change.Values, tag)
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
