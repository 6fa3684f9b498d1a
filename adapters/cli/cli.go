// Package cli implements the command line. Run builds the cobra root command from a Program, executes it, and maps its
// error to an exit code.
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
	ExitOK     = 0 // success
	ExitFailed = 1 // the command failed
	ExitUsage  = 2 // invalid arguments or configuration
	ExitFound  = 3 // the command succeeded and found a problem, such as a firing alert
)

// FoundError is returned by a command that succeeded and found a problem that needs attention.
type FoundError string

// Error implements error.
func (f FoundError) Error() string { return string(f) }

// Option is a server option: an environment variable and the flag of the same name.
type Option struct {
	Name    string // of the environment variable: DATA_DIR for --data-dir
	Default string
	Help    string
	Hidden  bool // omitted from --help
}

// AddOptions adds a flag for each option to cmd. Parsing stores the flags that are set in the returned map, by option
// name.
func AddOptions(cmd *cobra.Command, options []Option) map[string]string {
	values := map[string]string{}
	for _, o := range options {
		help := o.Name + ": " + o.Help
		if o.Default != "" {
			help += " (default " + o.Default + ")"
		}
		name := strings.ToLower(strings.ReplaceAll(o.Name, "_", "-"))
		cmd.Flags().VarPF(optionValue{values, o.Name}, name, "", help).Hidden = o.Hidden
	}
	return values
}

// optionValue is the pflag.Value of an Option.
type optionValue struct {
	values map[string]string
	name   string
}

func (v optionValue) String() string { return v.values[v.name] }
func (optionValue) Type() string     { return "string" }

func (v optionValue) Set(value string) error {
	v.values[v.name] = value
	return nil
}

// Limit describes a request limit of the server.
type Limit struct {
	Name  string
	Max   string
	Error string // status and error code of a request that exceeds it
}

// Program describes the executable. Serve receives the flags that were set, by option name. Serve and the commands
// return an error of kind Invalid when the user has to correct something.
type Program struct {
	Options []Option
	Limits  []Limit // shown in the help of serve
	Serve   func(ctx context.Context, flags map[string]string) error
	Version string
	// Groups are the titles under which --help lists Commands, in this order.
	Groups []string
	// Commands are added next to serve and version. Their Use lines determine their argument checks.
	Commands []*cobra.Command
}

// usageError is an error in the command line itself.
type usageError struct{ error }

func usagef(format string, args ...any) error { return usageError{fmt.Errorf(format, args...)} }

// Run executes args (without the program name) and returns the exit code. Output goes to stdout, errors to stderr.
func Run(ctx context.Context, args []string, program Program, stdout, stderr io.Writer) int {
	root := program.root() //nolint:contextcheck // the commands take their context when they are executed
	root.SetArgs(args)
	root.SetOut(stdout)
	root.SetErr(stderr)
	cmd, err := root.ExecuteContextC(ctx)
	if err == nil {
		return ExitOK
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
	hidden := slices.Clone(p.Options)
	for i := range hidden {
		hidden[i].Hidden = true // so that the list of commands fits on the screen
	}
	root := p.serveCommand("raftmetrics", "a replicated metrics store", hidden)
	root.Long = "raftmetrics: a replicated metrics store. Without a command it starts the server, as serve does.\n" +
		"raftmetrics serve --help lists the server's limits and options. The options also work without serve."
	root.Args = rootArgs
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
		help(cmd, args)
		if cmd.Name() == serveName {
			p.printLimits(cmd.OutOrStdout())
		}
	})
	root.SetFlagErrorFunc(flagError)
	serve := p.serveCommand(serveName, "start the server", p.Options)
	serve.GroupID = serverGroup
	root.AddCommand(
		serve,
		&cobra.Command{
			Use: "version", Short: "print the version", Args: checkArgs, GroupID: serverGroup,
			RunE: func(cmd *cobra.Command, _ []string) error {
				_, err := fmt.Fprintln(cmd.OutOrStdout(), p.Version)
				return err
			},
		},
	)
	for _, cmd := range p.Commands {
		applyConventions(cmd)
		root.AddCommand(cmd)
	}
	root.InitDefaultCompletionCmd()
	if completion, _, err := root.Find([]string{"completion"}); err == nil {
		completion.Short = "print a shell completion script"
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
		_, _ = fmt.Fprintf(table, "  %s\t%s\t%s\n", l.Name, l.Max, l.Error)
	}
	_ = table.Flush() // fails only when the reader has closed the pipe
}

// serveCommand returns a command that starts the server.
func (p Program) serveCommand(use, short string, options []Option) *cobra.Command {
	cmd := &cobra.Command{Use: use, Short: short, Args: checkArgs}
	cmd.Long = "raftmetrics: " + short + ".\n\n" +
		"Every option is a flag, an environment variable (the name in capitals) or a line of CONFIG_FILE;\n" +
		"a flag overrides a variable, and a variable overrides the file. An empty value counts as unset."
	flags := AddOptions(cmd, options)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error { return p.Serve(cmd.Context(), flags) }
	return cmd
}

// rootArgs rejects an unknown command and suggests similar ones.
func rootArgs(cmd *cobra.Command, args []string) error {
	if len(args) == 0 {
		return nil
	}
	cmd.SuggestionsMinimumDistance = 2 // edit distance
	if near := cmd.SuggestionsFor(args[0]); len(near) > 0 {
		return usagef("unknown command %q; did you mean %s?", args[0], strings.Join(near, " or "))
	}
	return usagef("unknown command %q", args[0])
}
