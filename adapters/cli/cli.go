// Package cli is the command line. Run parses the arguments, calls the matching function of a Program, and returns
// the exit code.
package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"github.com/raftmetrics/raftmetrics/adapters/cli/show"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// Exit codes of the program.
const (
	ExitStopped = 0 // success
	ExitFailed  = 1 // tried and failed
	ExitUsage   = 2 // wrong arguments or configuration
	ExitFound   = 3 // success, and there is what needs somebody
)

// FoundError is the error of a command that has worked, and has found what needs somebody.
type FoundError string

// Error implements error.
func (f FoundError) Error() string { return string(f) }

// Option is a setting: an environment variable and the flag of the same name.
type Option struct {
	Name    string // as the environment variable: DATA_DIR; the flag is --data-dir
	Default string
	Help    string

	// These are for commands other than the server.
	Flag     bool   // is no environment variable
	Letter   string // of the short form, such as "o" for -o
	Switch   bool   // takes no value
	Repeated bool   // may be given more than once
	Required bool   // must be given as a flag
	Hidden   bool   // works, but is not in --help
	Complete Completer
}

func (o Option) flag() string {
	return strings.ToLower(strings.ReplaceAll(o.Name, "_", "-"))
}

// Limit is a bound on what requests may ask of the server.
type Limit struct {
	What string
	Most string
	Over string // status and error code of a request beyond it
}

// Program is what the commands do. The functions get the flags that were given, by option name, and
// return an error of kind Invalid when the user has to correct something.
type Program struct {
	Options []Option
	Limits  []Limit // shown in the help of the commands that start the server
	Serve   func(ctx context.Context, flags map[string]string) error
	Version string
	// Groups are the titles under which --help lists Commands, in this order.
	Groups []string
	// Commands are those in addition to serve and version.
	Commands []Command
}

// usageError is a mistake in the arguments themselves.
type usageError struct{ error }

func usage(format string, args ...any) error { return usageError{fmt.Errorf(format, args...)} }

// Run executes args (without the program's name) and returns the exit code. What the user asked
// to see goes to stdout, errors go to stderr.
func Run(ctx context.Context, args []string, program Program, stdout, stderr io.Writer) int {
	root := program.root() //nolint:contextcheck // the commands take their context when they are executed
	root.SetArgs(args)
	root.SetOut(stdout)
	root.SetErr(stderr)
	cmd, err := root.ExecuteContextC(ctx)
	if err == nil {
		return ExitStopped
	}
	_, _ = fmt.Fprintln(stderr, "raftmetrics:", show.Escape(err.Error()))
	if _, found := errors.AsType[FoundError](err); found {
		return ExitFound
	}
	if _, wrong := errors.AsType[usageError](err); wrong || fault.KindOf(err) == fault.Invalid {
		_, _ = fmt.Fprintln(stderr, cmd.CommandPath(), "--help shows how it is used")
		return ExitUsage
	}
	return ExitFailed
}

func (p Program) root() *cobra.Command {
	root := p.command("raftmetrics", "a metrics store that loses nothing", p.Serve)
	root.Long = "raftmetrics: a metrics store that loses nothing. Without a command it starts the server, as serve does.\n" +
		"raftmetrics serve --help lists the options of the server, which this form takes, too, and its limits."
	root.Args = rootArguments
	for _, o := range p.Options {
		root.Flags().Lookup(o.flag()).Hidden = true // so that the commands stay on the screen
	}
	root.Version = p.Version
	root.SetVersionTemplate("{{.Version}}\n")
	root.SilenceErrors = true
	root.SilenceUsage = true
	for _, title := range append(slices.Clone(p.Groups), serverGroup) {
		root.AddGroup(&cobra.Group{ID: title, Title: title + ":"})
	}
	root.SetCompletionCommandGroupID(serverGroup)
	root.SetHelpCommand(&cobra.Command{Use: "no-help", Hidden: true, GroupID: serverGroup})
	help := root.HelpFunc()
	root.SetHelpFunc(func(cmd *cobra.Command, args []string) {
		if help(cmd, args); cmd.Name() == serveName {
			p.printLimits(cmd.OutOrStdout())
		}
	})
	root.SetFlagErrorFunc(func(_ *cobra.Command, err error) error { return usageError{err} })
	serve := p.command(serveName, "start the server", p.Serve)
	serve.GroupID = serverGroup
	root.AddCommand(
		serve,
		&cobra.Command{
			Use: "version", Short: "print the version", Args: noArguments, GroupID: serverGroup,
			RunE: func(cmd *cobra.Command, _ []string) error {
				_, err := fmt.Fprintln(cmd.OutOrStdout(), p.Version)
				return err
			},
		},
	)
	for _, c := range p.Commands {
		root.AddCommand(c.cobra())
	}
	root.InitDefaultCompletionCmd()
	if completion, _, err := root.Find([]string{"completion"}); err == nil {
		completion.Short = "print a script by which a shell completes commands and names"
	}
	return root
}

const (
	serveName   = "serve"
	serverGroup = "Program" // the group of the commands that are defined here
)

// printLimits shows the limits as a table.
func (p Program) printLimits(out io.Writer) {
	_, _ = fmt.Fprintln(out, "\nLimits, with the status and error code of a request that exceeds them:")
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	for _, l := range p.Limits {
		_, _ = fmt.Fprintf(table, "  %s\t%s\t%s\n", l.What, l.Most, l.Over)
	}
	_ = table.Flush() // fails only when the reader has closed the pipe
}

// command makes a command that takes every option as a flag.
func (p Program) command(use, short string, run func(context.Context, map[string]string) error) *cobra.Command {
	cmd := &cobra.Command{Use: use, Short: short, Args: noArguments}
	cmd.Long = "raftmetrics: " + short + ".\n\n" +
		"Every option is a flag, an environment variable (the name in capitals) or a line of CONFIG_FILE;\n" +
		"a flag wins over a variable, a variable over the file. An empty value counts as unset."
	values := make([]string, len(p.Options))
	for i, o := range p.Options {
		cmd.Flags().StringVar(&values[i], o.flag(), "", o.usage())
	}
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		flags := map[string]string{}
		for i, o := range p.Options {
			if cmd.Flags().Changed(o.flag()) {
				flags[o.Name] = values[i]
			}
		}
		return run(cmd.Context(), flags)
	}
	return cmd
}

// usage is the option's line in --help.
func (o Option) usage() string {
	text := o.Help
	if !o.Flag {
		text = o.Name + ": " + text
	}
	if o.Default != "" {
		text += " (default " + o.Default + ")"
	}
	return text
}

func noArguments(cmd *cobra.Command, args []string) error {
	if len(args) > 0 {
		return usage("unknown argument %q for %s", args[0], nameOf(cmd))
	}
	return nil
}

// rootArguments refuses what is no command, and proposes the commands that it may have been meant to be.
func rootArguments(cmd *cobra.Command, args []string) error {
	if len(args) == 0 {
		return nil
	}
	cmd.SuggestionsMinimumDistance = 2 // letters that are wrong
	if near := cmd.SuggestionsFor(args[0]); len(near) > 0 {
		return usage("unknown command %q; did you mean %s?", args[0], strings.Join(near, " or "))
	}
	return usage("unknown command %q", args[0])
}
