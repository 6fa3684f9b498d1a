package commands

import (
	"bytes"
	"context"
	"net/http"
	"slices"

	"github.com/spf13/cobra"

	"github.com/raftmetrics/raftmetrics/adapters/cli/client"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
)

// OwnRules is the name of the rule file with the self-monitoring alerts. The cluster scrapes itself while this file
// exists.
const OwnRules = rule.MonitorName

// OwnAlerts returns the part of deploy/alerts.yml that the cluster evaluates itself.
func OwnAlerts(file []byte) []byte {
	own, _, _ := bytes.Cut(file, []byte("\n      # Only for a Prometheus server"))
	return own
}

func (c *factory) monitor() *cobra.Command {
	var off, replace bool
	cmd := &cobra.Command{
		Use: "monitor", Short: "make the cluster scrape its own nodes and alert on them and on targets that are down",
		Long: "Nodes that join later are scraped too. The alerts are in the cluster's rule file " + OwnRules +
			", which\n" +
			"`raftmetrics rules` shows and changes. An existing file is left unchanged.",
	}
	cmd.Flags().BoolVar(&off, "off", false, "stop self-monitoring; stored samples are kept")
	cmd.Flags().BoolVar(&replace, "replace", false, "install the alerts of this version, even if the file was changed")
	return c.clientCommand(cmd, func(ctx context.Context, s *session) error {
		if off {
			return stopMonitoring(ctx, s)
		}
		return startMonitoring(ctx, s, OwnAlerts(c.alerts), replace)
	})
}

func stopMonitoring(ctx context.Context, s *session) error {
	_, err := s.Fetch(ctx, client.Request{Method: http.MethodDelete, Path: rulesPath(OwnRules)})
	if err != nil && !client.IsAbsent(err) {
		return err
	}
	return s.outf("the cluster does not scrape itself")
}

func startMonitoring(ctx context.Context, s *session, alerts []byte, replace bool) error {
	existing, err := fetchJSON[ruleFilesResponse](ctx, s, client.Request{Path: "/rules"})
	if err != nil {
		return err
	}
	var f ruleFile
	if at := slices.IndexFunc(existing.Files, func(f ruleFile) bool {
		return f.Name == OwnRules
	}); at >= 0 && !replace {
		f = existing.Files[at]
		s.notef("the rule file %s already exists and is unchanged; --replace installs the alerts of this version",
			OwnRules)
	} else if f, err = fetchJSON[ruleFile](ctx, s, client.Request{
		Method: http.MethodPut, Path: rulesPath(OwnRules), Body: alerts, ContentType: "application/yaml",
	}); err != nil {
		return err
	}
	rules := 0
	for _, g := range f.Groups {
		rules += g.Rules
	}
	return s.outf(
		"the cluster scrapes its nodes, and evaluates %s; `raftmetrics alerts test` shows who gets the alerts",
		plural(rules, "rule"))
}
