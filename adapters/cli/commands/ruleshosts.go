package commands

import (
	"context"
	"net/http"
	"net/url"

	"github.com/spf13/cobra"

	"github.com/raftmetrics/raftmetrics/adapters/cli/client"
	"github.com/raftmetrics/raftmetrics/adapters/cli/show"
	"github.com/raftmetrics/raftmetrics/adapters/promconfig/hostalerts"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

func (c *factory) addHostAlerts() *cobra.Command {
	var replace bool
	cmd := &cobra.Command{
		Use: "add-host-alerts", Short: "alert on hosts that are down, or short of CPU, memory or disk space",
		Long: "The alerts apply to all targets that run node_exporter. They are in the cluster's rule file " +
			hostalerts.Name + ", which you can edit. An existing file is left unchanged.",
	}
	cmd.Flags().BoolVar(&replace, "replace", false, "install the alerts of this version, even if the file was changed")
	return c.clientCommand(cmd, func(ctx context.Context, s *session) error {
		stored, err := s.Fetch(ctx, client.Request{Path: rulesPath(hostalerts.Name)})
		switch {
		case err != nil && fault.KindOf(err) != fault.NotFound:
			return err
		case err != nil, replace:
			err = installHostAlerts(ctx, s)
		case string(stored) == hostalerts.Rules:
			err = s.outf("the rule file %s already has these alerts", hostalerts.Name)
		default:
			err = s.outf("kept the rule file %s, which was edited or is from another version; --replace overwrites it",
				hostalerts.Name)
		}
		if err == nil {
			s.notef("the alerts need node_exporter, and %s", watchedHosts(ctx, s))
		}
		return err
	})
}

// watchedHosts says how many hosts the alerts watch. They are stored by now, so a failed query is no error.
func watchedHosts(ctx context.Context, s *session) string {
	response, err := fetchJSON[struct{ Data struct{ Result []struct{} } }](ctx, s,
		client.Request{Path: "/api/v1/query", Query: url.Values{"query": {hostalerts.Watched}}})
	switch hosts := len(response.Data.Result); {
	case err != nil:
		return "the number of hosts is unknown: " + show.Escape(err.Error())
	case hosts == 0:
		return "watch no host until one is scraped (docs/tutorials/monitor-a-host.md)"
	default:
		return "watch " + plural(hosts, "host")
	}
}

func installHostAlerts(ctx context.Context, s *session) error {
	if _, err := s.Fetch(ctx, client.Request{
		Method: http.MethodPut, Path: rulesPath(hostalerts.Name), Body: []byte(hostalerts.Rules),
		ContentType: "application/yaml",
	}); err != nil {
		return err
	}
	return s.outf("stored the rule file %s; `raftmetrics alerts test` shows who gets the alerts", hostalerts.Name)
}
