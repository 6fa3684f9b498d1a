// Package alertmanager serves clients of Alertmanager that silence alerts, such as amtool and Grafana.
package alertmanager

import (
	"encoding/json"
	"io"
	"net/http"
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/httpapi/access"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/admission"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/response"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/routes"
	"github.com/raftmetrics/raftmetrics/domain/alerting/silence"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// bodyBytesMax bounds a silence as it is sent.
const bodyBytesMax = 128 << 10

// dialect answers errors as texts, which these clients expect.
var dialect = &response.Dialect{Fail: func(x *response.Exchange, r *http.Request, e *fault.Error, message string) {
	x.SendJSON(r, response.StatusOf(e), response.AppendText(nil, message))
}}

// API answers the requests of Alertmanager's clients.
type API struct {
	Bodies *admission.Bodies
	// Notifications is set before an endpoint runs.
	Notifications inbound.Notifications
	Now           func() time.Time
}

// Routes returns the table of routes. ready makes an endpoint wait for the ports.
func (a *API) Routes(ready func(routes.Endpoint) routes.Endpoint) routes.Table {
	return routes.Table{
		"/api/v2/silences":     {Methods: routes.Get(access.ReadAll, ready(a.list)).Post(access.Admin, ready(a.set)), Dialect: dialect},
		"/api/v2/silence/{id}": {Methods: routes.Get(access.ReadAll, ready(a.get)).Delete(access.Admin, ready(a.end)), Dialect: dialect},
	}
}

// The silence, as clients see and send it.
type (
	silenceJSON struct {
		ID        string        `json:"id,omitempty"`
		Status    *statusJSON   `json:"status,omitempty"`
		UpdatedAt string        `json:"updatedAt,omitempty"`
		Matchers  []matcherJSON `json:"matchers"`
		StartsAt  string        `json:"startsAt"`
		EndsAt    string        `json:"endsAt"`
		CreatedBy string        `json:"createdBy"`
		Comment   string        `json:"comment"`
	}
	statusJSON struct {
		State silence.State `json:"state"`
	}
	matcherJSON struct {
		Name    string `json:"name"`
		Value   string `json:"value"`
		IsRegex bool   `json:"isRegex"`
		IsEqual *bool  `json:"isEqual"` // missing: true
	}
)

// milliseconds is how Alertmanager writes times.
const milliseconds = "2006-01-02T15:04:05.000Z07:00"

func (a *API) shown(s silence.Silence) silenceJSON {
	j := silenceJSON{
		ID: s.ID, Status: &statusJSON{s.State(a.Now())}, UpdatedAt: s.Updated.UTC().Format(milliseconds), Matchers: []matcherJSON{},
		StartsAt: s.Starts.UTC().Format(milliseconds), EndsAt: s.Ends.UTC().Format(milliseconds), CreatedBy: s.CreatedBy, Comment: s.Comment,
	}
	for _, m := range s.Matchers {
		like := !m.Unlike
		j.Matchers = append(j.Matchers, matcherJSON{m.Name, m.Value, m.Pattern, &like})
	}
	return j
}

// silence returns what a client has sent.
func (j silenceJSON) silence() (s silence.Silence, err error) {
	s = silence.Silence{ID: j.ID, CreatedBy: j.CreatedBy, Comment: j.Comment}
	for _, m := range j.Matchers {
		s.Matchers = append(s.Matchers, silence.Matcher{Name: m.Name, Value: m.Value, Pattern: m.IsRegex, Unlike: m.IsEqual != nil && !*m.IsEqual})
	}
	if s.Starts, err = moment("startsAt", j.StartsAt); err == nil {
		s.Ends, err = moment("endsAt", j.EndsAt)
	}
	return s, err
}

func moment(name, text string) (time.Time, error) {
	at, err := time.Parse(time.RFC3339Nano, text)
	if err != nil {
		return at, fault.Field(name, "is no time", "a time such as 2025-11-27T10:30:00Z")
	}
	return at.UTC().Truncate(time.Millisecond), nil
}

func (a *API) list(x *response.Exchange, r *http.Request, _ map[string]string) error {
	query := r.URL.Query()
	wanted, err := parseFilter(query["filter"])
	if err != nil {
		return err
	}
	all, err := a.Notifications.Silences(r.Context())
	if err != nil {
		return err
	}
	list := []silenceJSON{}
	for _, s := range all {
		if wanted.has(s) && among(query["creator"], s.CreatedBy) {
			list = append(list, a.shown(s))
		}
	}
	return x.SendValue(r, http.StatusOK, list)
}

func among(list []string, text string) bool { return len(list) == 0 || slices.Contains(list, text) }

func (a *API) get(x *response.Exchange, r *http.Request, vars map[string]string) error {
	s, err := a.Notifications.Silence(r.Context(), vars["id"])
	if err != nil {
		return err
	}
	return x.SendValue(r, http.StatusOK, a.shown(s))
}

func (a *API) set(x *response.Exchange, r *http.Request, _ map[string]string) error {
	body, done := a.Bodies.SmallBody(x, r, bodyBytesMax)
	defer done()
	var j silenceJSON
	text, err := io.ReadAll(body)
	if err == nil {
		err = json.Unmarshal(text, &j)
	}
	if err != nil {
		return fault.Wrap(err, fault.Invalid, "invalid_json", "the body is no silence; send an object with matchers, startsAt, endsAt, createdBy and comment")
	}
	s, err := j.silence()
	if err != nil {
		return err
	}
	x.Changes("until", j.EndsAt)
	id, err := a.Notifications.SetSilence(r.Context(), s)
	if err != nil {
		return err
	}
	return x.SendValue(r, http.StatusOK, map[string]string{"silenceID": id})
}

func (a *API) end(x *response.Exchange, r *http.Request, vars map[string]string) error {
	if err := a.Notifications.EndSilence(r.Context(), vars["id"]); err != nil {
		return err
	}
	x.WriteHeader(http.StatusOK)
	return nil
}
