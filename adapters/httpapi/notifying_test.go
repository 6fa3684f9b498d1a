package httpapi

import (
	"context"
	"errors"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/notification"
	"github.com/raftmetrics/raftmetrics/domain/alerting/routing"
	"github.com/raftmetrics/raftmetrics/domain/alerting/silence"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// notifications is a use case with one silence, or the one that was set last.
type notifications struct{ silence silence.Silence }

// TryNotifying implements inbound.Notifications.
func (n *notifications) TryNotifying(context.Context) ([]notification.Response, error) {
	return []notification.Response{{Receiver: "good"}, {Receiver: "bad", Err: fault.New(fault.Unavailable, "x",
		"it responded with 500")}, {Receiver: "worse", Err: errors.New("secret")}}, nil
}

// History implements inbound.Notifications.
func (*notifications) History(_ context.Context, req inbound.HistoryRequest) (inbound.HistoryReply, error) {
	at := req.Range.To().Time()
	alerts := []notification.SentAlert{{Labels: map[string]string{"alertname": req.Alert}, Resolved: true}}
	return inbound.HistoryReply{Truncated: req.Limit == 1, Entries: []notification.HistoryEntry{{
		Attempts: 3, First: req.Range.From().Time(), Attempt: notification.Attempt{
			Time: at, Node: "a", Receiver: "pager", Integration: "webhook[0]", Result: notification.ResultFailed,
			Cause: "unexpected status code 500", Alerts: alerts, Unlisted: 2,
		},
	}}}, nil
}

// Silences implements inbound.Notifications.
func (n *notifications) Silences(context.Context) ([]silence.Silence, error) {
	return []silence.Silence{n.silence}, nil
}

// Silence implements inbound.Notifications.
func (n *notifications) Silence(_ context.Context, id string) (silence.Silence, error) {
	if id != n.silence.ID {
		return silence.Silence{}, fault.New(fault.NotFound, "silence_unknown", "there is no silence with this id")
	}
	return n.silence, nil
}

// SetSilence implements inbound.Notifications.
func (n *notifications) SetSilence(_ context.Context, s silence.Silence) (string, error) {
	s.ID, s.UpdatedAt = "an-id", received.Time()
	n.silence = s
	return s.ID, s.Validate()
}

// EndSilence implements inbound.Notifications.
func (n *notifications) EndSilence(ctx context.Context, id string) error {
	_, err := n.Silence(ctx, id)
	return err
}

func TestGoldenNotifying(t *testing.T) {
	rg := newRig(t, nil)
	var tr transcript
	f := func(method, path, body string) {
		r := request(method, path, body, "Content-Type", "application/json")
		tr.add(r, body, rg.do(r))
	}
	at := func(d time.Duration) string { return received.Time().Add(d).Format(time.RFC3339Nano) }
	f(
		"POST",
		"/api/v2/silences",
		`{"matchers":[{"name":"alertname","value":"Disk.*","isRegex":true},{"name":"host","value":"b","isRegex":false,"isEqual":false}],"startsAt":"`+
			at(
				-time.Hour,
			)+`","endsAt":"`+at(
			time.Hour,
		)+`","createdBy":"ops","comment":"<b>"}`,
	)
	f("GET", "/api/v2/silences", "")
	for _, filter := range []string{
		`alertname%3D~"Disk.*"`, `host%3Db`, `%7Bhost!%3D"b"%7D`, `zone%3D""`, `zone!%3D""`, `zone`,
	} {
		f("GET", "/api/v2/silences?filter="+filter, "")
	}
	f("GET", "/api/v2/silences?creator=me", "")
	f("GET", "/api/v2/silence/an-id", "")
	f("GET", "/api/v2/silence/other", "")
	f("DELETE", "/api/v2/silence/an-id", "")
	f("POST", "/api/v2/silences", `{"matchers":[],"startsAt":"`+at(0)+`","endsAt":"`+at(time.Hour)+`"}`)
	f("POST", "/api/v2/silences", `{"matchers":[],"startsAt":"soon"}`)
	f("POST", "/api/v2/silences", `[]`)
	f("POST", "/alerts/test", "")
	f("GET", "/alerts/notifications?from=-2h&to=-1h&alertname=Hot&limit=1", "")
	f("GET", "/alerts/notifications?from=2100-01-01", "")
	f("GET", "/alerts/notifications?limit=0", "")
	golden(t, "notifying.txt", tr.String())
}

// routedAlerts is a use case with an active, a silenced and an inhibited alert, and those that were posted.
type routedAlerts struct{ posted []routing.Status }

// RoutingStatus implements inbound.Routing.
func (*routedAlerts) RoutingStatus(context.Context) (inbound.RoutingStatus, error) {
	config := routing.Config{YAML: "route:\n  receiver: chat\n", Version: "0.35.1", EmptyReceivers: []string{"null"}}
	return inbound.RoutingStatus{
		Config: config, Nodes: []string{"a", "b"}, StartedAt: received.Time(), Delivery: inbound.Delivery{Router: true},
	}, nil
}

// Receivers implements inbound.Routing.
func (*routedAlerts) Receivers(context.Context) ([]routing.Receiver, error) {
	return []routing.Receiver{{Name: "chat"}, {Name: "pager", Labels: map[string]string{"team": "ops"}}}, nil
}

// AlertGroups implements inbound.Routing.
func (r *routedAlerts) AlertGroups(context.Context) (inbound.AlertGroups, error) {
	alert := func(fingerprint, name string, receivers ...string) routing.Status {
		at := received.Time()
		return routing.Status{Fingerprint: fingerprint, Receivers: receivers, Alert: routing.Alert{
			Labels: map[string]string{"alertname": name}, StartsAt: at, UpdatedAt: at, ValidUntil: at.Add(time.Hour),
		}}
	}
	down, slow, hot := alert("01", "Down", "chat", "pager"), alert("02", "Slow", "chat"), alert("03", "Hot7", "chat")
	slow.InhibitedBy, hot.SilencedBy = []string{"01"}, []string{"an-id"}
	return inbound.AlertGroups{MissingSources: len(r.posted), Groups: []routing.Group{
		{Receiver: "chat", Alerts: append([]routing.Status{down, hot, slow}, r.posted...)},
		{Receiver: "pager", Labels: down.Labels, MutedBy: []string{"night"}, Alerts: []routing.Status{down}},
	}}, nil
}

// PostAlerts implements inbound.Routing.
func (r *routedAlerts) PostAlerts(_ context.Context, alerts []routing.Alert) error {
	for _, a := range alerts {
		if err := a.Accept(received.Time(), 5*time.Minute); err != nil {
			return err
		}
		r.posted = append(r.posted, routing.Status{Alert: a, Fingerprint: "04", Receivers: []string{"chat"}})
	}
	return nil
}

func TestGoldenRouting(t *testing.T) {
	rg := newRig(t, nil)
	var tr transcript
	f := func(method, path, body string) {
		r := request(method, path, body, "Content-Type", "application/json")
		tr.add(r, body, rg.do(r))
	}
	for _, path := range []string{
		"status", "receivers", "receivers?receiver_matchers=team%3Dops", "alerts",
		"alerts?silenced=false&inhibited=false",
		"alerts?active=false&inhibited=false", `alerts?filter=alertname%3D~"Hot%5Cd"`, "alerts?receiver=pag.*",
		"alerts?receiver=(", "alerts?filter=x", "alerts/groups?receiver_matchers=team%3Dops",
		"alerts/groups?muted=false&filter=alertname%3DDown",
	} {
		f("GET", "/api/v2/"+path, "")
	}
	f("POST", "/api/v2/alerts", `[{"labels":{"alertname":"Backup","empty":""},"annotations":{"summary":"<b>"},`+
		`"startsAt":"0001-01-01T00:00:00.000Z","generatorURL":"http://cron/"}]`)
	f("GET", "/api/v2/alerts?filter=alertname%3DBackup", "")
	f("POST", "/api/v2/alerts", `[{"labels":{}}]`)
	f("POST", "/api/v2/alerts", `[{"labels":{"a":"b"},"endsAt":"soon"}]`)
	f("POST", "/api/v2/alerts", `{}`)
	golden(t, "routing.txt", strings.ReplaceAll(tr.String(), runtime.Version(), "GO"))
}
