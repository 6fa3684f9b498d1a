// Package alertmanager serves Alertmanager's API v2 to clients such as amtool and Grafana.
package alertmanager

import (
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"runtime"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/access"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/admission"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/response"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/routes"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// dialect sends errors as JSON strings, which these clients expect.
var dialect = &response.Dialect{Fail: func(x *response.Exchange, r *http.Request, e *fault.Error, message string) {
	x.SendJSON(r, response.StatusOf(e), response.AppendText(nil, message))
}}

// API handles the requests of Alertmanager's clients. Its ports are set before an endpoint runs.
type API struct {
	Bodies        *admission.Bodies
	Notifications inbound.Notifications
	Routing       inbound.Routing
	Now           func() time.Time
}

// Routes returns the table of routes. ready makes an endpoint wait for the ports.
func (a *API) Routes(ready func(routes.Endpoint) routes.Endpoint) routes.Table {
	return routes.Table{
		"/api/v2/status":        {Methods: routes.Get(access.Read, ready(a.getStatus)), Dialect: dialect},
		"/api/v2/receivers":     {Methods: routes.Get(access.Read, ready(a.listReceivers)), Dialect: dialect},
		"/api/v2/alerts/groups": {Methods: routes.Get(access.Read, ready(a.listGroups)), Dialect: dialect},
		"/api/v2/alerts": {
			Methods: routes.Get(access.Read, ready(a.listAlerts)).Post(access.Admin, ready(a.postAlerts)),
			Dialect: dialect,
		},
		"/api/v2/silences": {
			Methods: routes.Get(access.ReadAll, ready(a.listSilences)).Post(access.Silence, ready(a.setSilence)),
			Dialect: dialect,
		},
		"/api/v2/silence/{id}": {
			Methods: routes.Get(access.ReadAll, ready(a.getSilence)).Delete(access.Silence, ready(a.expireSilence)),
			Dialect: dialect,
		},
	}
}

type (
	statusJSON struct {
		Cluster     clusterJSON       `json:"cluster"`
		Config      map[string]string `json:"config"`
		Uptime      string            `json:"uptime"`
		VersionInfo map[string]string `json:"versionInfo"`
		Delivery    deliveryJSON      `json:"delivery"` // Alertmanager has no such field
	}
	deliveryJSON struct {
		Router         bool     `json:"router"`
		Webhook        bool     `json:"webhook"`
		Alertmanagers  bool     `json:"alertmanagers"`
		EmptyReceivers []string `json:"emptyReceivers"`
	}
	clusterJSON struct {
		Status string     `json:"status"`
		Peers  []peerJSON `json:"peers"`
	}
	peerJSON struct {
		Name    string `json:"name"`
		Address string `json:"address"`
	}
	receiverJSON struct {
		Name   string            `json:"name"`
		Labels map[string]string `json:"labels,omitempty"`
	}
)

func (a *API) getStatus(x *response.Exchange, r *http.Request, _ map[string]string) error {
	status, err := a.Routing.RoutingStatus(r.Context())
	if err != nil {
		return err
	}
	j := statusJSON{
		Cluster: clusterJSON{Status: "disabled", Peers: []peerJSON{}},
		Config:  map[string]string{"original": status.YAML},
		Uptime:  formatTime(status.StartedAt),
		VersionInfo: map[string]string{
			"version": status.Version, "goVersion": runtime.Version(),
			"revision": "", "branch": "", "buildUser": "", "buildDate": "",
		},
		Delivery: deliveryJSON{
			Router: status.Delivery.Router, Webhook: status.Delivery.Webhook,
			Alertmanagers: status.Delivery.Alertmanagers, EmptyReceivers: append([]string{}, status.EmptyReceivers...),
		},
	}
	for _, node := range status.Nodes {
		j.Cluster.Status, j.Cluster.Peers = "ready", append(j.Cluster.Peers, peerJSON{Name: node})
	}
	return x.SendValue(r, http.StatusOK, j)
}

func (a *API) listReceivers(x *response.Exchange, r *http.Request, _ map[string]string) error {
	wanted, err := onlyFilter(x, r.URL.Query(), "receiver_matchers")
	if err != nil {
		return err
	}
	receivers, err := a.Routing.Receivers(r.Context())
	if err != nil {
		return err
	}
	list := []receiverJSON{}
	for _, receiver := range receivers {
		if wanted.matches(receiver.Labels) {
			list = append(list, receiverJSON{receiver.Name, receiver.Labels})
		}
	}
	return x.SendValue(r, http.StatusOK, list)
}

// decodeBody reads a JSON body of at most bytesMax. message says what it should be.
func (a *API) decodeBody(x *response.Exchange, r *http.Request, bytesMax int64, into any, message string) error {
	body, done := a.Bodies.SmallBody(x, r, bytesMax)
	defer done()
	text, err := io.ReadAll(body)
	if err == nil {
		err = json.Unmarshal(text, into)
		if errors.Is(err, ErrTooManyPosted) {
			return err
		}
	}
	if err != nil {
		return fault.Wrap(err, fault.Invalid, "invalid_json", message)
	}
	return nil
}

// formatTime formats a time as Alertmanager does.
func formatTime(t time.Time) string { return t.UTC().Format("2006-01-02T15:04:05.000Z07:00") }

// timeLayouts are those that Alertmanager accepts. Seconds may have a fraction, and a time without an offset is in UTC.
var timeLayouts = []string{
	time.RFC3339, "2006-01-02T15:04:05Z0700", "2006-01-02T15:04:05", "2006-01-02T15:04Z", "2006-01-02T15:04",
	time.DateTime, time.DateOnly,
}

func parseTime(field, text string) (time.Time, error) {
	for _, layout := range timeLayouts {
		if at, err := time.Parse(layout, text); err == nil {
			return at.UTC().Truncate(time.Millisecond), nil
		}
	}
	return time.Time{}, fault.Field(field, "is not a valid time", "a time such as 2025-11-27T10:30:00Z")
}
