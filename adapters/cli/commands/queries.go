package commands

import (
	"context"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/raftmetrics/raftmetrics/adapters/cli/client"
	"github.com/raftmetrics/raftmetrics/adapters/cli/show"
)

type queryResponse struct {
	ID       string
	Node     string
	Caller   string // the name of its token
	Route    string
	Query    string
	Span     string // the queried time range
	Started  time.Time
	Duration int64  `json:"duration_ms"`
	Samples  *int64 `json:"samples_read"`
}

type queriesResponse struct {
	Running, Slowest []queryResponse
}

func (c *factory) queries() *cobra.Command {
	running := c.completeFromServer(func(ctx context.Context, s *session, _ string) (ids []string, err error) {
		found, err := fetchJSON[queriesResponse](ctx, s, client.Request{Path: "/queries"})
		for _, q := range found.Running {
			ids = append(ids, q.ID)
		}
		return ids, err
	})
	kill := &cobra.Command{Use: "kill ID", Short: "cancel a running query", ValidArgsFunction: running}

	var slow bool
	cmd := &cobra.Command{Use: "queries", Short: "show the running or the slowest queries, or cancel one"}
	cmd.Flags().BoolVar(&slow, "slow", false, "show the slowest queries of about the last half hour")
	cmd.AddCommand(c.clientCommand(kill, runKillQuery))
	return c.tableCommand(cmd, func(ctx context.Context, s *session) error {
		_, err := fetchAndPrint(ctx, s, client.Request{Path: "/queries"}, func(q queriesResponse) *show.Table {
			if slow {
				return s.queryTable(q.Slowest)
			}
			return s.queryTable(q.Running)
		})
		return err
	})
}

func runKillQuery(ctx context.Context, s *session) error {
	if _, err := s.Fetch(ctx,
		client.Request{Method: http.MethodDelete, Path: "/queries/" + url.PathEscape(s.args[0])}); err != nil {
		return err
	}
	return s.outf("ended %s", s.args[0])
}

// queryTable has the caller before the query, which may be long. In CSV it comes last, since programs count columns.
func (s *session) queryTable(queries []queryResponse) *show.Table {
	columns := []string{"id", "node", "started", "took", "samples_read", "query"}
	callerAt := slices.Index(columns, "started")
	if s.flags.output == formatCSV {
		callerAt = len(columns)
	}
	t := &show.Table{Columns: slices.Insert(columns, callerAt, "caller")}
	for _, q := range queries {
		samples := any(nil)
		if q.Samples != nil {
			samples = *q.Samples
		}
		row := []any{q.ID, q.Node, q.Started, time.Duration(q.Duration) * time.Millisecond, samples, q.text()}
		t.Add(slices.Insert(row, callerAt, any(q.Caller))...)
	}
	return t
}

func (q queryResponse) text() string {
	if !strings.HasPrefix(q.Route, "/") { // a rule: its expression and evaluation time
		return q.Route + " at " + q.Span + ": " + q.Query
	}
	text := q.Route + "?" + q.Query
	if q.Span != "" {
		text += "&" + q.Span
	}
	if plain, err := url.QueryUnescape(text); err == nil {
		return plain
	}
	return text
}
