package commands

import (
	"context"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/cli"
	"github.com/raftmetrics/raftmetrics/adapters/cli/client"
	"github.com/raftmetrics/raftmetrics/adapters/cli/show"
)

type queryResponse struct {
	ID       string
	Node     string
	Route    string
	Query    string
	Span     string // the times that it asks for
	Started  time.Time
	Duration int64  `json:"duration_ms"`
	Samples  *int64 `json:"samples_read"`
}

type queriesResponse struct {
	Running, Slowest []queryResponse
}

func (c connector) queries() cli.Command {
	running := c.completes(func(ctx context.Context, s *session, _ string) (ids []string, err error) {
		found, err := ask[queriesResponse](ctx, s, client.Request{Path: "/queries"})
		for _, q := range found.Running {
			ids = append(ids, q.ID)
		}
		return ids, err
	})
	return cli.Command{
		Name: "queries", Short: "show the running queries, or the slowest ones; end one",
		Options: shown(cli.Option{Name: "SLOW", Flag: true, Switch: true, Help: "the slowest queries of the last half hour or so"}),
		Run: c.run(func(ctx context.Context, s *session) error {
			_, err := printed(ctx, s, client.Request{Path: "/queries"}, func(q queriesResponse) *show.Table {
				if s.Flags["SLOW"] != "" {
					return queryTable(q.Slowest)
				}
				return queryTable(q.Running)
			})
			return err
		}),
		Commands: []cli.Command{{
			Name: "kill", Arguments: []string{"ID"}, Short: "end a running query", Options: with(), Complete: running,
			Run: c.run(func(ctx context.Context, s *session) error {
				if _, err := s.Ask(ctx, client.Request{Method: http.MethodDelete, Path: "/queries/" + url.PathEscape(s.Arguments[0])}); err != nil {
					return err
				}
				return s.say("ended %s", s.Arguments[0])
			}),
		}},
	}
}

func queryTable(queries []queryResponse) *show.Table {
	t := &show.Table{Columns: []string{"id", "node", "started", "took", "samples_read", "query"}}
	for _, q := range queries {
		samples := any(nil)
		if q.Samples != nil {
			samples = *q.Samples
		}
		t.Add(q.ID, q.Node, q.Started, time.Duration(q.Duration)*time.Millisecond, samples, q.text())
	}
	return t
}

func (q queryResponse) text() string {
	if !strings.HasPrefix(q.Route, "/") { // of a rule: an expression, and when it was due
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
