package commands

import (
	"context"
	"net/http"

	"github.com/spf13/cobra"

	"github.com/raftmetrics/raftmetrics/adapters/cli/client"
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
			return installHostAlerts(ctx, s)
		case string(stored) == hostalerts.Rules:
			return s.outf("the rule file %s already has these alerts", hostalerts.Name)
		}
		return s.outf("kept the rule file %s, which was edited or is from another version; --replace overwrites it",
			hostalerts.Name)
	})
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
