package httpapi

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/notification"
	"github.com/raftmetrics/raftmetrics/domain/alerting/silence"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// notifications is a use case with one silence, or the one that was set last.
type notifications struct{ silence silence.Silence }

// TryNotifying implements inbound.Notifications.
func (n *notifications) TryNotifying(context.Context) ([]notification.Response, error) {
	return []notification.Response{{Receiver: "good"}, {Receiver: "bad", Err: fault.New(fault.Unavailable, "x", "it answered 500")}, {Receiver: "worse", Err: errors.New("secret")}}, nil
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
	s.ID, s.Updated = "an-id", received.Time()
	n.silence = s
	return s.ID, s.Check()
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
	f("POST", "/api/v2/silences", `{"matchers":[{"name":"alertname","value":"Disk.*","isRegex":true},{"name":"host","value":"b","isRegex":false,"isEqual":false}],"startsAt":"`+
		at(-time.Hour)+`","endsAt":"`+at(time.Hour)+`","createdBy":"ops","comment":"<b>"}`)
	f("GET", "/api/v2/silences", "")
	for _, filter := range []string{`alertname%3D~"Disk.*"`, `host%3Db`, `%7Bhost!%3D"b"%7D`, `zone%3D""`, `zone!%3D""`, `zone`} {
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
	golden(t, "notifying.txt", tr.String())
}
