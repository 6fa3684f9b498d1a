package importer

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/raftmetrics/raftmetrics/adapters/cli/show"
	"github.com/raftmetrics/raftmetrics/domain/guess"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// remedyPrinter spells remedies as variants of the running command.
type remedyPrinter struct {
	*session

	roles guess.Roles       // of the last table
	kept  map[string]string // the files with the content of pipes
}

// text returns the meaning of each remedy, and its command if it has one. Each line begins with a newline.
func (p remedyPrinter) text(remedies []guess.Remedy) string {
	var text strings.Builder
	for _, r := range remedies {
		meaning, command := r.Meaning, ""
		if len(r.Flags) > 0 || r.Deletion != nil {
			command = p.importCommand(r)
		}
		if d := r.Deletion; d != nil { // rm asks, and the import runs only if it has succeeded.
			command = p.deletionCommand(d.Selection) + " && " + command
			meaning += fmt.Sprintf(", first delete the %s of %s from %s to %s (rm asks)",
				show.Plural(d.Samples, "sample"), show.Abbreviate(d.Metrics), d.From, d.To)
			if show.Plain(command) != command {
				r.Obstacle = "a name has control characters"
			}
		}
		if r.Obstacle != "" {
			command = ""
			meaning = r.Meaning + ", the stored rows must be deleted before an import" + flagsText(r.Flags) +
				"; there is no safe command for that, because " + r.Obstacle
		}
		text.WriteString("\n" + show.Plain(meaning))
		if command != "" {
			text.WriteString(":\n  " + show.Plain(command))
		}
	}
	return text.String()
}

func flagsText(flags []guess.Flag) string {
	var text strings.Builder
	for _, flag := range flags {
		for _, value := range flag.Values {
			text.WriteString(" --" + flag.Name + "=" + show.QuoteIfNeeded(value))
		}
	}
	return text.String()
}

func (p remedyPrinter) deletionCommand(s guess.Selection) string {
	words := []string{p.cmd.Root().Name(), "rm"}
	if len(s.Metrics) == 1 && !strings.HasPrefix(s.Metrics[0], "-") {
		words = append(words, show.QuoteIfNeeded(s.Metrics[0]))
	} else {
		for _, name := range s.Metrics {
			words = append(words, "--tag", show.QuoteIfNeeded(metric.NameKey+"="+name))
		}
	}
	for _, tag := range s.Tags {
		words = append(words, "--tag", show.QuoteIfNeeded(tag.Key+"="+tag.Value))
	}
	words = append(words, "--from", s.From.String(), "--to", s.To.String())
	for _, name := range []string{"server", "ca", "client-cert", "client-key"} {
		if p.isSet(name) {
			words = append(words, "--"+name, show.QuoteIfNeeded(p.cmd.Flag(name).Value.String()))
		}
	}
	return strings.Join(words, " ")
}

// importCommand returns the running command with the flags of a remedy, and without its tokens.
func (p remedyPrinter) importCommand(r guess.Remedy) string {
	values := map[string][]string{}
	p.cmd.Flags().Visit(func(flag *pflag.Flag) {
		values[flag.Name] = []string{flag.Value.String()}
		if list, is := flag.Value.(pflag.SliceValue); is {
			values[flag.Name] = list.GetSlice()
		}
	})
	namesColumns := slices.ContainsFunc(r.Values("tag"), p.roles.NamesColumn)
	if namesColumns {
		delete(values, "changing-tag")
	}
	for _, change := range r.Flags {
		var kept []string
		if change.Name == "tag" {
			kept = slices.DeleteFunc(slices.Clone(values["tag"]), func(tag string) bool {
				return (namesColumns && p.roles.NamesColumn(tag)) || slices.Contains(change.Values, tag)
			})
		}
		if change.Name == "source" {
			kept = slices.Clone(values["source"])
		}
		values[change.Name] = append(kept, change.Values...)
	}
	values["tag"] = slices.DeleteFunc(values["tag"], func(tag string) bool {
		return slices.Contains(values["changing-tag"], tag)
	})
	words, paths := []string{p.cmd.CommandPath()}, p.args
	if r.File != "" {
		paths = []string{r.File}
	}
	for _, path := range paths {
		if path != "-" {
			path = cmp.Or(p.kept[path], path)
		}
		words = append(words, show.QuoteIfNeeded(path))
	}
	for _, name := range sortedKeys(values) {
		for _, value := range values[name] {
			switch isSwitch := p.cmd.Flag(name).NoOptDefVal != ""; {
			case strings.HasSuffix(name, "token"), isSwitch && value == "false":
			case isSwitch:
				words = append(words, "--"+name)
			default:
				words = append(words, "--"+name, show.QuoteIfNeeded(value))
			}
		}
	}
	if saved := p.kept["-"]; saved != "" && slices.Contains(paths, "-") {
		words = append(words, "<", show.QuoteIfNeeded(saved))
	}
	return strings.Join(words, " ")
}
