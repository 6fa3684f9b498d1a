package commands

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/cli/client"
	"github.com/raftmetrics/raftmetrics/adapters/cli/show"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
)

const (
	notificationsPath = "/alerts/notifications"
	// alertsNamedMax bounds the alerts that a row of the history names.
	alertsNamedMax = 3
)

// notificationsResponse is the response of GET /alerts/notifications.
type notificationsResponse struct {
	Notifications []notificationResponse
	Truncated     bool
}

type notificationResponse struct {
	Time                                 time.Time
	Receiver, Integration, Result, Cause string
	Attempts                             int
	Alerts                               []struct {
		Labels map[string]string
		Status string
	}
	Unlisted int `json:"unlisted_alerts"`
}

// notified is the last outcome of a firing alert's notifications through one integration.
type notified struct {
	Time        time.Time `json:"time"`
	Receiver    string    `json:"receiver"`
	Integration string    `json:"integration"`
	Result      string    `json:"result"`
	Cause       string    `json:"cause,omitempty"`
}

// addNotified adds to the firing alerts who was told of them, and reports whether anybody was.
func (r *alertsResponse) addNotified(ctx context.Context, s *session) (changed bool) {
	firing := map[string][]*alertResponse{}
	var since time.Time
	for i := range r.Data.Alerts {
		a := &r.Data.Alerts[i]
		if a.routedKey == "" {
			continue
		}
		firing[a.routedKey] = append(firing[a.routedKey], a)
		if since.IsZero() || a.ActiveAt.Before(since) {
			since = a.ActiveAt
		}
	}
	if len(firing) == 0 {
		return false
	}
	query := url.Values{"from": {since.UTC().Format(time.RFC3339Nano)}}
	history, err := fetchJSON[notificationsResponse](ctx, s, client.Request{Path: notificationsPath, Query: query})
	if err != nil {
		s.warn([]string{"notifications are not shown: " + err.Error()})
	}
	if history.Truncated {
		s.warn([]string{"only the newest notifications are shown"})
	}
	for _, n := range history.Notifications {
		for _, sent := range n.Alerts {
			for _, a := range firing[rule.LabelsKey(sent.Labels)] {
				isKnown := slices.ContainsFunc(a.Notified, func(newer notified) bool {
					return newer.Receiver == n.Receiver && newer.Integration == n.Integration
				})
				if !isKnown && sent.Status == "firing" && !n.Time.Before(a.ActiveAt) {
					a.Notified = append(a.Notified, notified{n.Time, n.Receiver, n.Integration, n.Result, n.Cause})
					changed = true
				}
			}
		}
	}
	return changed
}

// notifiedText is as in "chat: delivered, pager: failed".
func notifiedText(list []notified) string {
	texts := make([]string, len(list))
	for i, n := range list {
		texts[i] = n.Receiver + ": " + n.Result
	}
	slices.Sort(texts)
	return strings.Join(slices.Compact(texts), ", ")
}

// listedSilence is a silence of GET /api/v2/silences.
type listedSilence struct {
	exportedSilence
	ID    string `json:"id"`
	Token string `json:"token,omitempty"`
}

// runAlertHistory prints the notifications and the silences of a time range.
func runAlertHistory(ctx context.Context, s *session) error {
	query, err := s.filter()
	if err != nil {
		return err
	}
	from, to, err := s.rangeMillis(ctx, 0, 1<<62)
	if err != nil {
		return err
	}
	text, err := s.Fetch(ctx, client.Request{Path: notificationsPath, Query: query})
	if err != nil {
		return err
	}
	var history notificationsResponse
	var whole map[string]any
	for _, into := range []any{&history, &whole} {
		if err := json.Unmarshal(text, into); err != nil {
			return fmt.Errorf("read the server's response: %w", err)
		}
	}
	silences, err := fetchJSON[[]listedSilence](ctx, s, client.Request{Path: "/api/v2/silences"})
	if err != nil {
		return err
	}
	silences = slices.DeleteFunc(silences, func(one listedSilence) bool {
		start, end := silenceTime(one.StartsAt), silenceTime(one.EndsAt)
		isCancelled := !start.Before(end) // before it began
		return isCancelled || end.UnixMilli() < from || start.UnixMilli() > to
	})
	whole["silences"] = silences
	if text, err = json.Marshal(whole); err != nil {
		return err
	}
	if history.Truncated {
		s.warn([]string{"earlier notifications are missing; choose a shorter range with --from and --to"})
	}
	return s.print(append(text, '\n'), func() *show.Table { return alertHistoryTable(history, silences) })
}

func silenceTime(text string) time.Time {
	at, _ := time.Parse(time.RFC3339, text) // the server has written it
	return at
}

// alertHistoryTable has the oldest event first.
func alertHistoryTable(history notificationsResponse, silences []listedSilence) *show.Table {
	t := &show.Table{Columns: []string{"time", "event", "who", "alerts", "details"}}
	for _, n := range slices.Backward(history.Notifications) {
		details := n.Cause
		if n.Attempts > 1 {
			details += fmt.Sprintf(" (%d attempts)", n.Attempts)
		}
		t.Add(n.Time, n.Result, n.Receiver+"/"+n.Integration, n.alertsText(), details)
	}
	for _, one := range silences {
		var matchers []string
		for _, m := range one.Matchers {
			operator := map[[2]bool]string{
				{true, false}: "=", {false, false}: "!=", {true, true}: "=~", {false, true}: "!~",
			}[[2]bool{m.IsEqual, m.IsRegex}]
			matchers = append(matchers, m.Name+operator+m.Value)
		}
		who := one.CreatedBy
		if one.Token != "" {
			who += " (token " + one.Token + ")"
		}
		details := "until " + silenceTime(one.EndsAt).Format(time.DateTime)
		if one.Comment != "" {
			details += ": " + one.Comment
		}
		t.Add(silenceTime(one.StartsAt), "silenced", who, strings.Join(matchers, " "), details)
	}
	slices.SortStableFunc(t.Rows, func(a, b []any) int {
		first, _ := a[0].(time.Time)
		second, _ := b[0].(time.Time)
		return first.Compare(second)
	})
	return t
}

func (n *notificationResponse) alertsText() string {
	var texts []string
	for _, a := range n.Alerts[:min(len(n.Alerts), alertsNamedMax)] {
		texts = append(texts, strings.TrimSpace(a.Status+" "+a.Labels["alertname"]+" "+labelsText(a.Labels)))
	}
	if more := len(n.Alerts) + n.Unlisted - len(texts); more > 0 {
		texts = append(texts, fmt.Sprintf("%d more", more))
	}
	return strings.Join(texts, ", ")
}

// labelsText omits the name of the alert.
func labelsText(labels map[string]string) string {
	var pairs []string
	for _, name := range slices.Sorted(maps.Keys(labels)) {
		if name != "alertname" {
			pairs = append(pairs, name+"="+labels[name])
		}
	}
	return strings.Join(pairs, " ")
}
