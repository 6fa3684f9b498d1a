package commands

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"

	"github.com/spf13/cobra"

	"github.com/raftmetrics/raftmetrics/adapters/cli/client"
	"github.com/raftmetrics/raftmetrics/adapters/cli/show"
	"github.com/raftmetrics/raftmetrics/adapters/format/bounds"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// ruleFile is a rule file of the cluster, as the server describes it.
type ruleFile struct {
	Name   string
	Groups []struct {
		Name     string
		Interval float64
		Rules    int
	}
}

type ruleFilesResponse struct{ Files []ruleFile }

func (c *factory) rules() *cobra.Command {
	names := c.completeFromServer(func(ctx context.Context, s *session, _ string) (names []string, err error) {
		if len(s.args) > 0 {
			return nil, nil
		}
		response, err := fetchJSON[ruleFilesResponse](ctx, s, client.Request{Path: "/rules"})
		for _, f := range response.Files {
			names = append(names, f.Name)
		}
		return names, err
	})
	check := &cobra.Command{
		Use: "check FILE [FILE...]", Short: "validate rule files, without a server", RunE: c.checkRules,
	}

	var history string
	set := c.clientCommand(&cobra.Command{
		Use: "set NAME FILE", Short: "upload a rule file, or standard input (-), to the cluster",
		ValidArgsFunction: names,
		Long: "All nodes apply it within a second. It replaces a file with the same name. " +
			"An invalid file changes nothing. FILE is a Prometheus rule file, a PrometheusRule of Kubernetes, " +
			"or a rule file of Mimir.",
	}, func(ctx context.Context, s *session) error { return c.setRules(ctx, s, history) })
	set.Flags().StringVar(&history, "history", "", "also backfill its recording rules for this `duration`, such as 30d")
	c.addYesFlag(set)

	get := c.tableCommand(&cobra.Command{
		Use: "show [NAME]", Aliases: []string{"ls", "list"},
		Short: "list the rule files of the cluster, or print one", ValidArgsFunction: names,
	}, runShowRules)
	rm := c.clientCommand(&cobra.Command{
		Use: "rm NAME", Short: "remove a rule file from the cluster; its recorded samples are kept",
		ValidArgsFunction: names,
	}, runRemoveRules)
	c.addYesFlag(rm)

	cmd := &cobra.Command{Use: "rules", Short: "check, set and show Prometheus rule files"}
	cmd.AddCommand(check, set, get, rm, c.addHostAlerts())
	return cmd
}

func (c *factory) checkRules(cmd *cobra.Command, paths []string) error {
	var errs []error
	for _, path := range paths {
		text, err := os.ReadFile(path)
		var groups []rule.Group
		if err == nil {
			groups, err = c.parseRules(path, text)
		}
		if err != nil {
			errs = append(errs, err)
			continue
		}
		warnOfMatchers(cmd.ErrOrStderr(), path, groups)
		rules := 0
		for _, g := range groups {
			rules += len(g.Rules)
		}
		if _, err := fmt.Fprintf(cmd.OutOrStdout(), "%s: %s in %s\n", path, plural(rules, "rule"),
			plural(len(groups), "group")); err != nil {
			return err
		}
	}
	if err := errors.Join(errs...); err != nil {
		return fault.New(fault.Unprocessable, "invalid_rules", err.Error())
	}
	return nil
}

// warnOfMatchers names the outdated matchers on le and quantile. They are no errors, since they may be meant for series
// that are not scraped.
func warnOfMatchers(out io.Writer, path string, groups []rule.Group) {
	for _, g := range groups {
		for _, r := range g.Rules {
			for _, o := range bounds.FindOutdated(r.Expression) {
				_, _ = fmt.Fprintf(out, "%s: warning: group %q, rule %q: %s\n", path, g.Name, r.Record+r.Alert, o)
			}
		}
	}
}

func rulesPath(name string) string { return "/rules/" + url.PathEscape(name) }

func (c *factory) setRules(ctx context.Context, s *session, history string) (err error) {
	name, path := s.args[0], s.args[1]
	var text []byte
	if path == "-" {
		text, err = io.ReadAll(s.stdin)
	} else {
		text, err = os.ReadFile(path)
	}
	if err != nil {
		return err
	}
	groups, err := c.parseRules(path, text)
	if err != nil {
		return fault.New(fault.Unprocessable, "invalid_rules", err.Error())
	}
	warnOfMatchers(s.stderr, path, groups)
	f, err := fetchJSON[ruleFile](ctx, s,
		client.Request{Method: http.MethodPut, Path: rulesPath(name), Body: text, ContentType: "application/yaml"})
	if err != nil {
		return err
	}
	if err := s.outf("stored the rule file %s: %s", f.Name, plural(len(f.Groups), "group")); err != nil ||
		history == "" {
		return err
	}
	return s.backfill(ctx, name, history)
}

func runShowRules(ctx context.Context, s *session) error {
	if len(s.args) == 0 {
		_, err := fetchAndPrint(ctx, s, client.Request{Path: "/rules"}, ruleFileTable)
		return err
	}
	text, err := s.Fetch(ctx, client.Request{Path: rulesPath(s.args[0])})
	if err != nil {
		return err
	}
	_, err = s.stdout.Write(text)
	return err
}

func ruleFileTable(response ruleFilesResponse) *show.Table {
	t := &show.Table{Columns: []string{"file", "group", "every", "rules"}}
	for _, f := range response.Files {
		for _, g := range f.Groups {
			t.Add(f.Name, g.Name, fmt.Sprintf("%gs", g.Interval), g.Rules)
		}
	}
	return t
}

func runRemoveRules(ctx context.Context, s *session) error {
	name := s.args[0]
	if err := s.confirmIfTerminal(ctx, "Remove the rule file "+name+"?"); err != nil {
		return err
	}
	if _, err := s.Fetch(ctx, client.Request{Method: http.MethodDelete, Path: rulesPath(name)}); err != nil {
		return err
	}
	return s.outf("removed %s; its recorded samples are kept", name)
}
