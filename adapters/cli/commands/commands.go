// Package commands has the commands that ask a running server over HTTP, such as query, import and status.
//
// All returns them; bootstrap adds those that need no server. A command is a cli.Command, which names its arguments and
// options. Its Run gets a session: the call, and a client that is connected to the server the user means. Most commands
// build a client.Request and give it to printed, which sends it and prints the answer as a table, JSON or CSV.
//
// To add a command, write a method of connector next to a similar one, such as flush in admin.go, name it in All, and
// describe it in docs/commands.md. Tests run it against a fake server, see commands_test.go.
//
// Package cli parses the command line, client sends requests, and show draws tables and charts.
package commands

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/cli"
	"github.com/raftmetrics/raftmetrics/adapters/cli/client"
	"github.com/raftmetrics/raftmetrics/adapters/cli/show"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// Titles of the groups of commands in --help.
const (
	Data    = "Data"
	Cluster = "Cluster"
)

// Connector returns the server that a call is for.
type Connector func(cli.Call) (client.Server, error)

// Options are the options of all commands that ask a server.
func Options() []cli.Option {
	return []cli.Option{
		{Name: "SERVER", Flag: true, Help: "`URL` of the server; default: RAFTMETRICS_SERVER, or the one on this machine, at PORT"},
		{Name: "TOKEN", Flag: true, Help: "bearer `token`; default: AUTH_TOKEN, for the node on this machine also the one in its token files"},
		{Name: "CA", Flag: true, Help: "`file` with certificates of authorities to trust, in PEM; default: those of this machine"},
	}
}

// All returns the commands. alerts is the rule file with the alerts about a cluster.
func All(connect Connector, decoders Decoders, alerts []byte) []cli.Command {
	c := connector{connect, decoders, alerts}
	data := []cli.Command{c.query(), c.promql(), c.sql(), c.write(), c.list(), c.importing(), c.export(), c.remove(), c.demo(), c.prove()}
	cluster := []cli.Command{c.status(), c.showAlerts(), c.monitor(), c.targets(), c.rules(), c.node(), c.retention(), c.queries(), c.verify(), c.flush(), c.rebalance()}
	for i := range data {
		data[i].Group = Data
	}
	for i := range cluster {
		cluster[i].Group = Cluster
	}
	return append(data, cluster...)
}

// connector makes commands out of functions that need a session.
type connector struct {
	connect  Connector
	decoders Decoders
	alerts   []byte
}

// session is a call with a connection to the server that it is for.
type session struct {
	cli.Call
	*client.Client
}

func (c connector) run(do func(context.Context, *session) error) func(context.Context, cli.Call) error {
	return func(ctx context.Context, call cli.Call) error {
		server, err := c.connect(call)
		if err != nil {
			return err
		}
		s := &session{Call: call, Client: client.New(server)}
		defer s.Close()
		return do(ctx, s)
	}
}

// Forms of output.
const (
	formTable = "table"
	formJSON  = "json"
	formCSV   = "csv"
)

// with returns the options of a command: its own and those of all.
func with(own ...cli.Option) []cli.Option { return append(own, Options()...) }

// shown is with, and the option for the form of the output.
func shown(own ...cli.Option) []cli.Option {
	return with(append(own, cli.Option{
		Name: "OUTPUT", Flag: true, Letter: "o", Help: "`form` of the output: table, json or csv; default: table in a terminal, json elsewhere",
		Complete: cli.Values(formTable, formJSON, formCSV),
	})...)
}

// form returns the form of the output.
func (s *session) form() (string, error) {
	form := s.Flags["OUTPUT"]
	switch {
	case form == "" && cli.IsTerminal(s.Out):
		return formTable, nil
	case form == "":
		return formJSON, nil
	case !slices.Contains([]string{formTable, formJSON, formCSV}, form):
		return "", fault.Field("--output", "is "+form, "table, json or csv")
	}
	return form, nil
}

// say prints a line for the user.
func (s *session) say(format string, args ...any) error {
	_, err := fmt.Fprintf(s.Out, format+"\n", args...)
	return err
}

// printed sends a request, and prints the answer: as the server sent it, or as the table that rows makes of it.
func printed[T any](ctx context.Context, s *session, r client.Request, rows func(T) *show.Table) (response T, err error) {
	if _, err := s.form(); err != nil {
		return response, err
	}
	text, err := s.Ask(ctx, r)
	if err != nil {
		return response, err
	}
	if err := json.Unmarshal(text, &response); err != nil {
		return response, fmt.Errorf("read the server's answer: %w", err)
	}
	return response, s.print(text, func() *show.Table { return rows(response) })
}

// print prints an answer in JSON, or as the table that shows it.
func (s *session) print(text []byte, table func() *show.Table) error {
	form, err := s.form()
	switch {
	case err != nil:
		return err
	case form == formJSON:
		return s.printRaw(bytes.NewReader(text))
	case form == formCSV:
		return table().CSV(s.Out)
	}
	return table().Text(s.Out)
}

// ask sends a request and decodes the answer.
func ask[T any](ctx context.Context, s *session, r client.Request) (response T, err error) {
	_, err = s.Do(ctx, r, decodeInto(&response))
	return response, err
}

// decodeInto reads an answer into value, unless it is empty.
func decodeInto(value any) func(io.Reader) error {
	return func(body io.Reader) error {
		if err := json.NewDecoder(body).Decode(value); err != nil && !errors.Is(err, io.EOF) {
			return fmt.Errorf("read the server's answer: %w", err)
		}
		return nil
	}
}

// completionMax bounds the wait for the server when a shell completes a word.
const completionMax = 2 * time.Second

// completes returns a Completer that asks the server. Nothing is completed when that fails.
func (c connector) completes(list func(context.Context, *session, string) ([]string, error)) cli.Completer {
	return func(ctx context.Context, call cli.Call, typed string) (words []string) {
		ctx, cancel := context.WithTimeout(ctx, completionMax)
		defer cancel()
		_ = c.run(func(ctx context.Context, s *session) (err error) {
			words, err = list(ctx, s, typed)
			return err
		})(ctx, call)
		return slices.DeleteFunc(words, func(word string) bool { return !strings.HasPrefix(word, typed) })
	}
}

// metrics completes the name of a metric as the only argument.
func (c connector) metrics() cli.Completer {
	return c.completes(func(ctx context.Context, s *session, _ string) ([]string, error) {
		if len(s.Arguments) > 0 {
			return nil, nil
		}
		return s.metricNames(ctx)
	})
}
