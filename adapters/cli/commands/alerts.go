package commands

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/raftmetrics/raftmetrics/adapters/cli"
	"github.com/raftmetrics/raftmetrics/adapters/cli/client"
	"github.com/raftmetrics/raftmetrics/adapters/cli/show"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// alertsResponse is the displayed part of the response to GET /api/v1/alerts.
type alertsResponse struct {
	Data struct {
		Alerts []alertResponse
	}
	Warnings []string
}

type alertResponse struct {
	Labels, Annotations map[string]string
	State               string
	ActiveAt            time.Time
	Value               string
}

func (c *factory) showAlerts() *cobra.Command {
	cmd := &cobra.Command{Use: "alerts", Short: "show the alerts; exit code 0 if none is firing, otherwise 3"}
	cmd.AddCommand(c.testAlert())
	return c.tableCommand(cmd, runAlerts)
}

func runAlerts(ctx context.Context, s *session) error {
	response, err := fetchAndPrint(ctx, s, client.Request{Path: "/api/v1/alerts"}, alertTable)
	if err != nil {
		return err
	}
	firing := 0
	for _, a := range response.Data.Alerts {
		if a.State == "firing" {
			firing++
		}
	}
	s.warn(response.Warnings)
	switch {
	case firing > 0:
		return cli.FoundError(pluralOf(firing, "alert fires", "alerts fire"))
	case len(response.Warnings) > 0:
		return fault.New(fault.Unavailable, "alerts_unseen", "no alert is known to fire, but some nodes did not respond")
	}
	return nil
}

// alertTable lists firing alerts first, and the oldest first within each state.
func alertTable(response alertsResponse) *show.Table {
	alerts := response.Data.Alerts
	slices.SortStableFunc(alerts, func(a, b alertResponse) int {
		return cmp.Or(cmp.Compare(a.State, b.State), a.ActiveAt.Compare(b.ActiveAt))
	})
	t := &show.Table{Columns: []string{"state", "alert", "labels", "active_since", "value", "summary"}}
	for _, a := range alerts {
		var labels []string
		for _, name := range slices.Sorted(maps.Keys(a.Labels)) {
			if name != "alertname" {
				labels = append(labels, name+"="+a.Labels[name])
			}
		}
		value := any(a.Value)
		if number, err := strconv.ParseFloat(a.Value, 64); err == nil {
			value = number
		}
		t.Add(a.State, a.Labels["alertname"], strings.Join(labels, " "), a.ActiveAt, value, cmp.Or(a.Annotations["summary"], a.Annotations["description"]))
	}
	return t
}
