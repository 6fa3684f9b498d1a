package commands

import (
	"cmp"
	"context"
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
		ActiveTargets []targetResponse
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
	response, err := fetchAndPrint(ctx, s, client.Request{Path: "/api/v1/targets"}, targetTable)
	if err != nil {
		return err
	}
	down := 0
	for _, t := range response.Data.ActiveTargets {
		if t.Health == "down" {
			down++
		}
	}
	s.warn(response.Warnings)
	switch {
	case down > 0:
		return cli.FoundError(pluralOf(down, "target is down", "targets are down"))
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
