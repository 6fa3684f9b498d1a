package commands

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/raftmetrics/raftmetrics/adapters/cli"
	"github.com/raftmetrics/raftmetrics/adapters/cli/client"
	"github.com/raftmetrics/raftmetrics/adapters/cli/show"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// targetsResponse is the displayed part of the response to GET /api/v1/targets.
type targetsResponse struct {
	Data struct {
		ActiveTargets  []targetResponse
		TakenOverNodes []string
	}
	Warnings []string
}

type targetResponse struct {
	Labels                                 map[string]string
	ScrapePool, ScrapeURL, LastError, Node string
	Health                                 string
	HealthSince                            *time.Time
	LastScrape                             time.Time
	LastScrapeDuration                     float64
}

func (c *factory) targets() *cobra.Command {
	return c.tableCommand(&cobra.Command{
		Use: "targets", Short: "show the scrape targets; exit code 0 if none is down, otherwise 3",
	}, runTargets)
}

func runTargets(ctx context.Context, s *session) error {
	if _, err := s.outputFormat(); err != nil {
		return err
	}
	text, err := s.Fetch(ctx, client.Request{Path: "/api/v1/targets"})
	if err != nil {
		return err
	}
	var response targetsResponse
	if err := json.Unmarshal(text, &response); err != nil {
		return fmt.Errorf("read the server's response: %w", err)
	}
	for _, node := range response.Data.TakenOverNodes {
		s.notef("%s is down; the other nodes scrape all targets", show.Escape(node))
	}
	s.warn(response.Warnings)
	if err := s.print(text, func() *show.Table { return targetTable(response) }); err != nil {
		return err
	}
	down := 0
	for _, t := range response.Data.ActiveTargets {
		if t.Health == "down" {
			down++
		}
	}
	switch {
	case down > 0:
		return cli.FoundError(show.PluralOf(down, "target is down", "targets are down"))
	case len(response.Warnings) > 0:
		return fault.New(fault.Unavailable, "targets_unseen",
			"no target is known to be down, but some nodes did not respond")
	}
	return nil
}

// targetTable lists the targets that are down first.
func targetTable(response targetsResponse) *show.Table {
	targets := response.Data.ActiveTargets
	slices.SortStableFunc(targets, func(a, b targetResponse) int { return cmp.Compare(a.Health, b.Health) })
	t := &show.Table{Columns: []string{"health", "job", "instance", "since", "last_scrape", "took", "node", "error"}}
	for _, one := range targets {
		var since, last, took any
		if one.HealthSince != nil {
			since = *one.HealthSince
		}
		if !one.LastScrape.IsZero() {
			last, took = one.LastScrape, time.Duration(one.LastScrapeDuration*float64(time.Second))
		}
		t.Add(one.Health, one.ScrapePool, cmp.Or(one.Labels["instance"], one.ScrapeURL), since, last, took, one.Node,
			one.LastError)
	}
	return t
}
