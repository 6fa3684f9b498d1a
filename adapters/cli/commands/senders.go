package commands

import (
	"cmp"
	"context"
	"net/http"
	"net/url"
	"time"

	"github.com/spf13/cobra"

	"github.com/raftmetrics/raftmetrics/adapters/cli/client"
	"github.com/raftmetrics/raftmetrics/adapters/cli/show"
)

type sendersResponse struct {
	Senders []struct {
		ID, By               string
		Job, Instance, Scope string
		Database, Metric     string
		Selector             string
		MixedFrom            time.Time `json:"mixed_from"`
		MixedTo              time.Time `json:"mixed_to"`
	}
}

func (c *factory) senders() *cobra.Command {
	remove := c.clientCommand(&cobra.Command{
		Use: "rm ID", Short: "undo a separation of senders, until the senders collide again",
		Long: "Running OpenTelemetry processes keep the labels of their counters until they restart, so no total " +
			"changes. The counters of an InfluxDB database jump once, so the command prompts for confirmation in " +
			"that case.",
	}, runRemoveSenders)
	c.addYesFlag(remove)
	cmd := &cobra.Command{Use: "senders", Short: "show senders that got extra labels because they shared a series"}
	cmd.AddCommand(remove)
	return c.tableCommand(cmd, func(ctx context.Context, s *session) error {
		_, err := fetchAndPrint(ctx, s, client.Request{Path: "/senders"}, sendersTable)
		return err
	})
}

func sendersTable(r sendersResponse) *show.Table {
	t := &show.Table{
		Columns: []string{"id", "sender", "instance", "metric", "by", "mixed_from", "mixed_to", "selector"},
	}
	for _, e := range r.Senders {
		t.Add(e.ID, cmp.Or(e.Job, e.Database, e.Scope), e.Instance, e.Metric, e.By, e.MixedFrom, e.MixedTo, e.Selector)
	}
	return t
}

func runRemoveSenders(ctx context.Context, s *session) error {
	listed, err := fetchJSON[sendersResponse](ctx, s, client.Request{Path: "/senders"})
	if err != nil {
		return err
	}
	for _, e := range listed.Senders {
		if e.ID != s.args[0] || e.Database == "" {
			continue
		}
		s.notef("The metric %q of database %q will return to its series without the tag db. Its counters will jump "+
			"there, so increase and rate will count their growth since %s again. That does not happen if the "+
			"database no longer writes those series, or has a tag of its own.",
			e.Metric, e.Database, e.MixedTo.Format(time.RFC3339))
		if err := s.confirm(ctx, "Remove the entry?"); err != nil {
			return err
		}
	}
	request := client.Request{Method: http.MethodDelete, Path: "/senders/" + url.PathEscape(s.args[0])}
	if _, err := s.Fetch(ctx, request); err != nil {
		return err
	}
	return s.outf("removed %s", s.args[0])
}
