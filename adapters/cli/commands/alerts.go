package commands

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/raftmetrics/raftmetrics/adapters/cli"
	"github.com/raftmetrics/raftmetrics/adapters/cli/client"
	"github.com/raftmetrics/raftmetrics/adapters/cli/show"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// alertsResponse is the response of GET /api/v1/alerts.
type alertsResponse struct {
	Status string `json:"status"`
	Data   struct {
		Alerts []alertResponse `json:"alerts"`
	} `json:"data"`
	Warnings []string `json:"warnings,omitempty"`
}

type alertResponse struct {
	Labels          map[string]string `json:"labels"`
	Annotations     map[string]string `json:"annotations"`
	State           string            `json:"state"`
	ActiveAt        time.Time         `json:"activeAt"`
	KeepFiringSince time.Time         `json:"keepFiringSince,omitzero"`
	Value           string            `json:"value"`
	// Suppressed is added here: any of "silenced", "inhibited" and "muted".
	Suppressed []string `json:"suppressed,omitempty"`
	// Notified is added here too.
	Notified []notified `json:"notified,omitempty"`

	routedKey string // of the labels that receivers see; empty unless the alert is routed
}

// routedAlert is the part that is shown of an alert of GET /api/v2/alerts/groups.
type routedAlert struct {
	Labels, RuleLabels, Annotations map[string]string
	StartsAt                        time.Time
	Status                          struct{ SilencedBy, InhibitedBy, MutedBy []string }
}

// routedGroup is a notification group. Only the list of groups names the time intervals that mute an alert.
type routedGroup struct{ Alerts []routedAlert }

// distinctAlerts returns each alert once. An alert is in a group for each of its routes, and is muted only if all are.
func distinctAlerts(groups []routedGroup) (alerts []routedAlert) {
	indexes := map[string]int{}
	for _, g := range groups {
		for _, a := range g.Alerts {
			key := rule.LabelsKey(a.Labels)
			if i, found := indexes[key]; !found {
				indexes[key] = len(alerts)
				alerts = append(alerts, a)
			} else if len(a.Status.MutedBy) == 0 {
				alerts[i] = a
			}
		}
	}
	return alerts
}

// merge marks the suppressed alerts, and adds those that other programs have posted. It reports whether there were any.
func (r *alertsResponse) merge(routed []routedAlert) (changed bool) {
	indexes := map[string][]int{}
	for i, a := range r.Data.Alerts {
		key := rule.LabelsKey(a.Labels)
		indexes[key] = append(indexes[key], i)
	}
	for _, a := range routed {
		var suppressed []string
		if len(a.Status.SilencedBy) > 0 {
			suppressed = append(suppressed, "silenced")
		}
		if len(a.Status.InhibitedBy) > 0 {
			suppressed = append(suppressed, "inhibited")
		}
		if len(a.Status.MutedBy) > 0 {
			suppressed = append(suppressed, "muted")
		}
		routedKey := rule.LabelsKey(a.Labels)
		if a.RuleLabels != nil {
			a.Labels = a.RuleLabels
		}
		known := indexes[rule.LabelsKey(a.Labels)]
		for _, i := range known {
			r.Data.Alerts[i].Suppressed = suppressed
			r.Data.Alerts[i].routedKey = routedKey
		}
		if len(known) == 0 {
			r.Data.Alerts = append(r.Data.Alerts, alertResponse{
				Labels: a.Labels, Annotations: a.Annotations, State: "firing", ActiveAt: a.StartsAt,
				Suppressed: suppressed, routedKey: routedKey,
			})
		}
		changed = changed || len(known) == 0 || len(suppressed) > 0
	}
	return changed
}

func (c *factory) showAlerts() *cobra.Command {
	cmd := &cobra.Command{
		Use: "alerts", Short: "show the alerts; exit code 0 if none is firing, otherwise 3",
		Long: "With a time range, it lists the notifications and silences of that time instead, and exits with 0.",
	}
	cmd.Flags().StringVar(&c.flags.since, "since", "", "the history of the last `duration`, such as 1h or 7d")
	cmd.Flags().StringVar(&c.flags.from, "from", "", "the history from this `time` on")
	cmd.Flags().StringVar(&c.flags.to, "to", "", "the history up to this `time`")
	cmd.AddCommand(c.testAlert())
	return c.tableCommand(cmd, runAlerts)
}

// fetchAlerts returns the alerts of both of the server's lists, also as JSON.
func fetchAlerts(ctx context.Context, s *session) (response alertsResponse, text []byte, err error) {
	text, err = s.Fetch(ctx, client.Request{Path: "/api/v1/alerts"})
	if err != nil {
		return response, nil, err
	}
	if err := json.Unmarshal(text, &response); err != nil {
		return response, nil, fmt.Errorf("read the server's response: %w", err)
	}
	groups, err := fetchJSON[[]routedGroup](ctx, s, client.Request{Path: "/api/v2/alerts/groups"})
	if err != nil {
		s.warn([]string{"suppressions and posted alerts are not shown: " + err.Error()})
	}
	isMerged := response.merge(distinctAlerts(groups))
	isNotified := response.addNotified(ctx, s)
	if !isMerged && !isNotified {
		return response, text, nil
	}
	text, err = json.Marshal(response)
	return response, append(text, '\n'), err
}

func runAlerts(ctx context.Context, s *session) error {
	if _, err := s.outputFormat(); err != nil {
		return err
	}
	if slices.ContainsFunc([]string{"since", "from", "to"}, s.isSet) {
		return runAlertHistory(ctx, s)
	}
	response, text, err := fetchAlerts(ctx, s)
	if err != nil {
		return err
	}
	if err := s.print(text, func() *show.Table { return alertTable(response) }); err != nil {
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
		return cli.FoundError(show.PluralOf(firing, "alert fires", "alerts fire"))
	case len(response.Warnings) > 0:
		return fault.New(fault.Unavailable, "alerts_unseen",
			"no alert is known to fire, but some nodes did not respond")
	}
	return nil
}

// alertTable lists firing alerts first, and within a state the oldest first.
func alertTable(response alertsResponse) *show.Table {
	alerts := response.Data.Alerts
	slices.SortStableFunc(alerts, func(a, b alertResponse) int {
		return cmp.Or(cmp.Compare(a.State, b.State), a.ActiveAt.Compare(b.ActiveAt))
	})
	t := &show.Table{
		Columns: []string{"state", "alert", "labels", "active_since", "value", "summary", "suppressed", "notified"},
	}
	for _, a := range alerts {
		value := any(a.Value)
		if number, err := strconv.ParseFloat(a.Value, 64); err == nil {
			value = number
		}
		t.Add(a.State, a.Labels["alertname"], labelsText(a.Labels), a.ActiveAt, value,
			cmp.Or(a.Annotations["summary"], a.Annotations["description"]), strings.Join(a.Suppressed, " "),
			notifiedText(a.Notified))
	}
	return t
}
