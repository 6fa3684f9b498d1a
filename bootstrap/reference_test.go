package bootstrap

import (
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/raftmetrics/raftmetrics/adapters/cli"
	"github.com/raftmetrics/raftmetrics/tests/support/docpage"
)

var rewriteReference = flag.Bool("rewrite", false, "write docs/reference/commands.md")

func TestCommandReference(t *testing.T) {
	const columns = 110
	root := &cobra.Command{Use: "raftmetrics"}
	root.AddCommand(clientCommands(os.Getenv, nil)...)
	new(cli.ConnectionFlags).AddTo(root)
	connection := root.Flags().FlagUsagesWrapped(columns)

	var index, entries strings.Builder
	var visit func(*cobra.Command)
	visit = func(c *cobra.Command) {
		if c.Runnable() && !c.Hidden {
			name := strings.TrimPrefix(c.CommandPath(), "raftmetrics ")
			summary := strings.ToUpper(c.Short[:1]) + c.Short[1:] + "."
			fmt.Fprintf(&index, "| [`%s`](#%s) | %s |\n", name, strings.ReplaceAll(name, " ", "-"), summary)
			if hideFlags(c, connection) {
				summary += " Takes the [connection flags](#connection-flags)."
			}
			fmt.Fprintf(&entries, "\n## %s\n\n%s\n\n```text\n%s\n", name, summary, c.UseLine())
			for _, part := range []string{c.Long, c.Example, c.Flags().FlagUsagesWrapped(columns)} {
				if part != "" {
					fmt.Fprintf(&entries, "\n%s\n", strings.Trim(part, "\n"))
				}
			}
			entries.WriteString("```\n")
		}
		for _, sub := range c.Commands() {
			visit(sub)
		}
	}
	visit(root)
	page := docpage.Open(t, "../docs/reference/commands.md")
	page.SetTail("| Command | Purpose |\n|---|---|\n" + index.String() +
		"\n## Connection flags\n\n```text\n" + connection + "```\n" + entries.String())
	page.Check(*rewriteReference)
}

// hideFlags hides the flags of c that a usage text names, and reports whether it has any.
func hideFlags(c *cobra.Command, usage string) (found bool) {
	for word := range strings.FieldsSeq(usage) {
		if name, isFlag := strings.CutPrefix(word, "--"); isFlag && c.Flags().MarkHidden(name) == nil {
			found = true
		}
	}
	return found
}
