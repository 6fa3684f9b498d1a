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
		MixedFrom            time.Time `json:"mixed_from"`
		MixedTo              time.Time `json:"mixed_to"`
	}
}

func (c *factory) senders() *cobra.Command {
	remove := &cobra.Command{Use: "rm ID", Short: "give senders their original series, until they collide again"}
	cmd := &cobra.Command{Use: "senders", Short: "show the senders that were separated because they shared a series"}
	cmd.AddCommand(c.clientCommand(remove, runRemoveSenders))
	return c.tableCommand(cmd, func(ctx context.Context, s *session) error {
		_, err := fetchAndPrint(ctx, s, client.Request{Path: "/senders"}, sendersTable)
		return err
	})
}

func sendersTable(r sendersResponse) *show.Table {
	t := &show.Table{Columns: []string{"id", "sender", "instance", "metric", "by", "mixed_from", "mixed_to"}}
	for _, e := range r.Senders {
		t.Add(e.ID, cmp.Or(e.Job, e.Database, e.Scope), e.Instance, e.Metric, e.By, e.MixedFrom, e.MixedTo)
	}
	return t
}

func runRemoveSenders(ctx context.Context, s *session) error {
	request := client.Request{Method: http.MethodDelete, Path: "/senders/" + url.PathEscape(s.args[0])}
	if _, err := s.Fetch(ctx, request); err != nil {
		return err
	}
	return s.outf("removed %s", s.args[0])
}
