package admin

import (
	"cmp"
	"net/http"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/format/params"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/response"
	"github.com/raftmetrics/raftmetrics/domain/alerting/notification"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// The default and the greatest limit of GET /alerts/notifications.
const (
	historyEntriesDefault = 1000
	historyEntriesMax     = 10_000
)

// The JSON form of the history of notifications.
type (
	notificationsJSON struct {
		Notifications []notificationJSON `json:"notifications"`
		Truncated     bool               `json:"truncated"`
	}
	notificationJSON struct {
		Time         time.Time           `json:"time"`
		Node         string              `json:"node"`
		Receiver     string              `json:"receiver"`
		Integration  string              `json:"integration"`
		Result       notification.Result `json:"result"`
		Cause        string              `json:"cause,omitempty"`
		Attempts     int                 `json:"attempts"`
		FirstAttempt time.Time           `json:"first_attempt"`
		Alerts       []sentAlertJSON     `json:"alerts"`
		Unlisted     int                 `json:"unlisted_alerts,omitempty"`
	}
	sentAlertJSON struct {
		Labels map[string]string `json:"labels"`
		Status string            `json:"status"`
	}
)

// getNotifications lists the outcomes of notifications, newest first.
func (a *API) getNotifications(x *response.Exchange, r *http.Request, _ map[string]string) error {
	p, err := params.ParseTimed(
		r.URL.RawQuery,
		a.ports.Now(),
		"from",
		"to",
		"timezone",
		"alertname",
		"limit",
		"timeout",
	)
	if err != nil {
		return err
	}
	times, errRange := p.TimeRange()
	limit, errLimit := p.PositiveInt("limit", historyEntriesMax)
	if err := cmp.Or(errRange, errLimit); err != nil {
		return err
	}
	ctx, cancel, err := adminContextFromParams(x, p, r, TimeoutDefault)
	if err != nil {
		return err
	}
	defer cancel()
	// The clock of the node that sends may be a little ahead of this one.
	last := min(times.Interval().Last(), metric.Timestamp(p.Now.Add(time.Minute).UnixMicro()))
	first := max(times.Interval().First(), 0)
	result := notificationsJSON{Notifications: []notificationJSON{}}
	if first > last {
		return x.SendValue(r, http.StatusOK, result)
	}
	req := inbound.HistoryRequest{Range: calendar.Between(first, last), Limit: cmp.Or(limit, historyEntriesDefault)}
	req.Alert, _ = p.Get("alertname")
	reply, err := a.ports.Notifications.History(ctx, req)
	if err != nil {
		return err
	}
	result.Truncated = reply.Truncated
	for _, e := range reply.Entries {
		result.Notifications = append(result.Notifications, notificationJSONOf(e))
	}
	return x.SendValue(r, http.StatusOK, result)
}

func notificationJSONOf(e notification.HistoryEntry) notificationJSON {
	j := notificationJSON{
		Time: e.Time, Node: e.Node, Receiver: e.Receiver, Integration: e.Integration, Result: e.Result, Cause: e.Cause,
		Attempts: e.Attempts, FirstAttempt: e.First, Alerts: make([]sentAlertJSON, len(e.Alerts)), Unlisted: e.Unlisted,
	}
	for i, a := range e.Alerts {
		j.Alerts[i] = sentAlertJSON{Labels: a.Labels, Status: "firing"}
		if a.Resolved {
			j.Alerts[i].Status = "resolved"
		}
	}
	return j
}
