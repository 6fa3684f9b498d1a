// Package commands implements the client commands, such as query, export and status, which call a server's HTTP API.
//
// All returns them as cobra commands; bootstrap adds those that need no server. A command runs with a session, which
// holds its arguments, its streams and a client for the selected server. Most commands pass a client.Request to
// fetchAndPrint, which prints the response as a table, JSON or CSV.
//
// To add a command, write a method of factory next to a similar one, such as flush in admin.go, list it in All, and
// run make reference. A new route needs a row in client/shapes.go. Tests run it against a fake server; see
// commands_test.go.
//
// Package cli builds the root command, client sends requests, and show renders tables and charts. Package
// importer has the command import.
package commands

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/raftmetrics/raftmetrics/adapters/cli"
	"github.com/raftmetrics/raftmetrics/adapters/cli/client"
	"github.com/raftmetrics/raftmetrics/adapters/cli/history"
	"github.com/raftmetrics/raftmetrics/adapters/cli/importer"
	"github.com/raftmetrics/raftmetrics/adapters/cli/show"
	"github.com/raftmetrics/raftmetrics/adapters/format/samplefile"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// Titles of the groups of commands in --help.
const (
	Data    = "Data"
	Cluster = "Cluster"
)

// Connector resolves the connection flags to a server.
type Connector func(cli.ConnectionFlags) (client.Server, error)

// All returns the commands. alerts is the rule file with the alerts about the cluster itself.
func All(
	connect Connector, parseRules RuleParser, newUploader importer.UploaderFactory,
	newResolver history.ResolverFactory, alerts []byte,
) []*cobra.Command {
	c := &factory{connect: connect, parseRules: parseRules, alerts: alerts}
	data := []*cobra.Command{
		c.query(), c.promql(), c.sql(), c.write(), c.list(), importer.Command(connect, newUploader, newResolver),
		c.export(), c.remove(), c.dashboards(), c.demo(), c.prove(),
	}
	cluster := []*cobra.Command{
		c.status(),
		withList(c.showAlerts),
		c.monitor(),
		withList(c.targets),
		c.rules(),
		c.node(),
		c.retention(),
		withList(
			c.queries,
		),
		withList(c.senders),
		c.archive(),
		c.verify(),
		c.flush(),
		c.rebalance(),
		c.upgrade(),
		c.compareCommand(),
		withList(c.tokens),
	}
	for _, cmd := range data {
		cmd.GroupID = Data
	}
	for _, cmd := range cluster {
		cmd.GroupID = Cluster
	}
	return append(data, cluster...)
}

// withList builds a command that prints a list, and lets it accept ls and list, as the other lists do.
func withList(build func() *cobra.Command) *cobra.Command {
	cmd, list := build(), build()
	list.RemoveCommand(list.Commands()...)
	list.Use = "ls"
	list.Aliases = []string{"list"}
	list.Hidden = true
	cmd.AddCommand(list)
	return cmd
}

// factory builds the commands and holds their dependencies.
type factory struct {
	connect    Connector
	parseRules RuleParser
	alerts     []byte
	flags      sharedFlags
}

// sharedFlags holds the flags that several commands have. They can share the variables because only one command runs.
type sharedFlags struct {
	cli.ConnectionFlags
	output          string
	yes             bool
	since, from, to string
	zone            string
	tags            []string
}

// session is one invocation of a command, with a client for its server.
type session struct {
	*client.Client
	cmd            *cobra.Command
	args           []string
	flags          *sharedFlags
	zone           *time.Location // of --timezone, or nil
	stdin          io.Reader
	stdout, stderr io.Writer
}

func (c *factory) newSession(cmd *cobra.Command, args []string, server *client.Client) *session {
	return &session{
		Client: server, cmd: cmd, args: args, flags: &c.flags,
		stdin: cmd.InOrStdin(), stdout: cmd.OutOrStdout(), stderr: cmd.ErrOrStderr(),
	}
}

// runFunc is the body of a client command.
type runFunc func(context.Context, *session) error

// withSession calls run with a session for the server that the flags select.
func (c *factory) withSession(cmd *cobra.Command, args []string, run runFunc) error {
	server, err := c.connect(c.flags.ConnectionFlags)
	if err != nil {
		return err
	}
	s := c.newSession(cmd, args, client.New(server))
	defer s.Close()
	if s.zone, err = cli.ParseZone("--timezone", c.flags.zone); err != nil {
		return err
	}
	return run(cmd.Context(), s)
}

// clientCommand adds the connection flags to cmd and makes it call run.
func (c *factory) clientCommand(cmd *cobra.Command, run runFunc) *cobra.Command {
	c.flags.AddTo(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error { return c.withSession(cmd, args, run) }
	return cmd
}

// tableCommand is clientCommand for commands that print a table, JSON or CSV.
func (c *factory) tableCommand(cmd *cobra.Command, run runFunc) *cobra.Command {
	c.addOutputFlag(cmd, "output `format`: table, json or csv; default: table in a terminal, json elsewhere",
		formatTable, formatJSON, formatCSV)
	return c.clientCommand(cmd, run)
}

func (c *factory) addOutputFlag(cmd *cobra.Command, help string, formats ...string) {
	cmd.Flags().StringVarP(&c.flags.output, "output", "o", "", help)
	cli.CompleteFlag(cmd, "output", cli.CompleteValues(formats...))
}

// Output formats.
const (
	formatTable = "table"
	formatJSON  = "json"
	formatCSV   = "csv"

	formatNDJSON  = samplefile.FormatJSON
	formatParquet = samplefile.FormatParquet
	formatNative  = samplefile.FormatNative
	formatArrow   = "arrow"
)

// outputFormat returns the selected output format.
func (s *session) outputFormat() (string, error) {
	form := s.flags.output
	switch {
	case form == "" && cli.IsTerminal(s.stdout):
		return formatTable, nil
	case form == "":
		return formatJSON, nil
	case !slices.Contains([]string{formatTable, formatJSON, formatCSV}, form):
		return "", fault.Field("--output", "is "+form, "table, json or csv")
	}
	return form, nil
}

// outf prints a line to standard output.
func (s *session) outf(format string, args ...any) error {
	_, err := fmt.Fprintf(s.stdout, format+"\n", args...)
	return err
}

// fetchAndPrint sends a request and prints the response, either verbatim or as the table that rows builds from it.
func fetchAndPrint[T any](
	ctx context.Context, s *session, r client.Request, rows func(T) *show.Table,
) (response T, err error) {
	if _, err := s.outputFormat(); err != nil {
		return response, err
	}
	text, err := s.Fetch(ctx, r)
	if err != nil {
		return response, err
	}
	if err := json.Unmarshal(text, &response); err != nil {
		return response, fmt.Errorf("read the server's response: %w", err)
	}
	return response, s.print(text, func() *show.Table { return rows(response) })
}

// print prints a JSON response, or its table, in the selected output format.
func (s *session) print(text []byte, table func() *show.Table) error {
	form, err := s.outputFormat()
	switch {
	case err != nil:
		return err
	case form == formatJSON:
		return s.printRaw(bytes.NewReader(text))
	case form == formatCSV:
		return table().CSV(s.stdout)
	}
	return table().Text(s.stdout)
}

// fetchJSON sends a request and decodes the response.
func fetchJSON[T any](ctx context.Context, s *session, r client.Request) (response T, err error) {
	return client.FetchJSON[T](ctx, s.Client, r)
}

// completionTimeout bounds the wait for the server during shell completion.
const completionTimeout = 2 * time.Second

// completeFromServer returns a completion function that gets its words from the server. It offers none if that fails.
func (c *factory) completeFromServer(
	list func(context.Context, *session, string) ([]string, error),
) cobra.CompletionFunc {
	return func(cmd *cobra.Command, args []string, prefix string) ([]string, cobra.ShellCompDirective) {
		var words []string
		_ = c.withSession(cmd, args, func(ctx context.Context, s *session) (err error) {
			ctx, cancel := context.WithTimeout(ctx, completionTimeout)
			defer cancel()
			words, err = list(ctx, s, prefix)
			return err
		})
		// The shell prints the words, and takes a tab or a line feed for the end of one.
		words = slices.DeleteFunc(words, func(word string) bool { return show.Plain(word) != word })
		return cli.CompleteValues(words...)(cmd, args, prefix)
	}
}

// completeMetrics completes a metric name as the only argument.
func (c *factory) completeMetrics() cobra.CompletionFunc {
	return c.completeFromServer(func(ctx context.Context, s *session, _ string) ([]string, error) {
		if len(s.args) > 0 {
			return nil, nil
		}
		return s.metricNames(ctx)
	})
}
