package bootstrap

import (
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/raftmetrics/raftmetrics/adapters/cli"
	"github.com/raftmetrics/raftmetrics/tests/support/docpage"
)

var rewriteReference = flag.Bool("rewrite", false, "write docs/reference/commands.md")

const referenceColumns = 110

func TestCommandReference(t *testing.T) {
	root := &cobra.Command{Use: "raftmetrics"}
	root.AddCommand(clientCommands(os.Getenv, nil)...)
	new(cli.ConnectionFlags).AddTo(root)
	commands := runnableCommands(root)
	shared := sharedFlags(commands, root.Flags())

	var index, offline []string
	var entries strings.Builder
	for _, c := range commands {
		name := strings.TrimPrefix(c.CommandPath(), "raftmetrics ")
		index = append(index, fmt.Sprintf("[`%s`](#%s)", name, strings.ReplaceAll(name, " ", "-")))
		if c.Flags().Lookup("server") == nil {
			offline = append(offline, "`"+name+"`")
		}
		fmt.Fprintf(&entries, "\n## %s\n\n%s", name, commandEntry(c, root.Flags(), shared))
	}
	page := docpage.Open(t, "../docs/reference/commands.md")
	page.SetTail(strings.Join(index, ",\n") +
		"\n\n## Connection flags\n\nAll commands take these, except " + strings.Join(offline, ", ") + ".\n\n" +
		"```text\n" + root.Flags().FlagUsagesWrapped(referenceColumns) + "```\n" +
		"\n## Shared flags\n\nA command's usage line shows which of these it takes.\n\n" +
		"```text\n" + shared.FlagUsagesWrapped(referenceColumns) + "```\n" + entries.String())
	page.Check(*rewriteReference)
}

func runnableCommands(c *cobra.Command) (all []*cobra.Command) {
	if c.Runnable() && !c.Hidden {
		all = append(all, c)
	}
	for _, sub := range c.Commands() {
		all = append(all, runnableCommands(sub)...)
	}
	return all
}

// sharedFlags returns the flags that have the same help in three or more commands, other than options and connection
// flags.
func sharedFlags(commands []*cobra.Command, connection *pflag.FlagSet) *pflag.FlagSet {
	shared := pflag.NewFlagSet("shared", pflag.ContinueOnError)
	uses := map[string]int{}
	for _, c := range commands {
		c.Flags().VisitAll(func(f *pflag.Flag) {
			if f.Hidden || isOptionFlag(f) || hasSameFlag(connection, f) {
				return
			}
			uses[f.Name+f.Usage]++
			if uses[f.Name+f.Usage] == 3 && shared.Lookup(f.Name) == nil {
				shared.AddFlag(f)
			}
		})
	}
	return shared
}

// commandEntry returns the help of a command, in which flags that are described elsewhere are only named.
func commandEntry(c *cobra.Command, connection, shared *pflag.FlagSet) string {
	usage := []string{strings.TrimSuffix(c.UseLine(), " [flags]")}
	own := pflag.NewFlagSet("own", pflag.ContinueOnError)
	var options []string
	c.Flags().VisitAll(func(f *pflag.Flag) {
		switch {
		case f.Hidden, hasSameFlag(connection, f):
		case isOptionFlag(f):
			options = append(options, "`--"+f.Name+"`")
		case hasSameFlag(shared, f):
			value, _ := pflag.UnquoteUsage(f)
			usage = append(usage, "[--"+strings.TrimSpace(f.Name+" "+value)+"]")
		default:
			own.AddFlag(f)
		}
	})
	parts := []string{strings.Join(usage, " ")}
	for _, part := range []string{c.Long, c.Example, own.FlagUsagesWrapped(referenceColumns)} {
		if part != "" {
			parts = append(parts, strings.Trim(part, "\n"))
		}
	}
	entry := strings.ToUpper(c.Short[:1]) + c.Short[1:] + ".\n\n```text\n" + strings.Join(parts, "\n\n") + "\n```\n"
	if len(options) > 0 {
		entry += "\n[Options](../configuration.md): " + strings.Join(options, ", ") + ".\n"
	}
	return entry
}

func hasSameFlag(set *pflag.FlagSet, f *pflag.Flag) bool {
	other := set.Lookup(f.Name)
	return other != nil && other.Usage == f.Usage
}

// isOptionFlag reports whether a flag sets an option of the server. Its help then begins with the option's name.
func isOptionFlag(f *pflag.Flag) bool {
	return strings.HasPrefix(f.Usage, strings.ToUpper(strings.ReplaceAll(f.Name, "-", "_"))+": ")
}
