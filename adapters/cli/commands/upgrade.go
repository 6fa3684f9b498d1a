package commands

import (
	"context"
	"net/http"

	"github.com/spf13/cobra"

	"github.com/raftmetrics/raftmetrics/adapters/cli/client"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

func (c *factory) upgrade() *cobra.Command {
	cmd := c.clientCommand(&cobra.Command{
		Use: "upgrade", Short: "raise the cluster's format level, once all nodes run the new version",
		Long: "This is the last step of an upgrade, and cannot be undone. It prompts for confirmation.",
	}, runUpgrade)
	c.addYesFlag(cmd)
	return cmd
}

func runUpgrade(ctx context.Context, s *session) error {
	type response struct {
		Level int `json:"format_level"`
	}
	before, err := fetchJSON[response](ctx, s, client.Request{Path: "/cluster"})
	if err != nil {
		return err
	}
	s.notef("The cluster uses format level %d. There is no way back from a higher one: "+
		"versions that do not support it no longer start on this data.", before.Level)
	if err := s.confirm(ctx, "Raise it to the highest level that the nodes support?"); err != nil {
		if fault.KindOf(err) == fault.Canceled {
			return fault.New(fault.Canceled, "not_confirmed", "the format level is unchanged")
		}
		return err
	}
	after, err := fetchJSON[response](ctx, s, client.Request{Method: http.MethodPost, Path: "/cluster/upgrade"})
	if err != nil {
		return err
	}
	if after.Level == before.Level {
		return s.outf("the format level is %d, as before: no node supports a higher one", after.Level)
	}
	return s.outf("the format level is %d", after.Level)
}
