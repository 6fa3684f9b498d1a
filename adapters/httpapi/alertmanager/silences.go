package alertmanager

import (
	"net/http"
	"slices"

	"github.com/raftmetrics/raftmetrics/adapters/httpapi/response"
	"github.com/raftmetrics/raftmetrics/domain/alerting/silence"
	"github.com/raftmetrics/raftmetrics/domain/query/weight"
)

// silenceBytesMax bounds the body of a silence.
const silenceBytesMax = 1 << 20

type (
	silenceJSON struct {
		ID          string             `json:"id,omitempty"`
		Status      *silenceStatusJSON `json:"status,omitempty"`
		UpdatedAt   string             `json:"updatedAt,omitempty"`
		Matchers    []matcherJSON      `json:"matchers"`
		StartsAt    string             `json:"startsAt"`
		EndsAt      string             `json:"endsAt"`
		CreatedBy   string             `json:"createdBy"`
		Comment     string             `json:"comment"`
		Annotations map[string]string  `json:"annotations,omitempty"`
		Token       string             `json:"token,omitempty"` // ignored in requests; Alertmanager has no such field
	}
	silenceStatusJSON struct {
		State silence.State `json:"state"`
	}
	matcherJSON struct {
		Name    string `json:"name"`
		Value   string `json:"value"`
		IsRegex bool   `json:"isRegex"`
		IsEqual *bool  `json:"isEqual"` // missing: true
	}
)

func (a *API) encodeSilence(s silence.Silence) silenceJSON {
	j := silenceJSON{
		ID: s.ID, Status: &silenceStatusJSON{s.State(a.Now())}, UpdatedAt: formatTime(s.UpdatedAt),
		Matchers: []matcherJSON{}, StartsAt: formatTime(s.StartsAt), EndsAt: formatTime(s.EndsAt),
		CreatedBy: s.CreatedBy, Comment: s.Comment, Annotations: s.Annotations, Token: s.Token,
	}
	for _, m := range s.Matchers {
		j.Matchers = append(j.Matchers, matcherJSON{m.Name, m.Value, m.IsRegex, new(!m.Negated)})
	}
	return j
}

func decodeSilence(j silenceJSON) (s silence.Silence, err error) {
	s = silence.Silence{ID: j.ID, CreatedBy: j.CreatedBy, Comment: j.Comment, Annotations: j.Annotations}
	for _, m := range j.Matchers {
		s.Matchers = append(s.Matchers, silence.Matcher{
			Name: m.Name, Value: m.Value, IsRegex: m.IsRegex, Negated: m.IsEqual != nil && !*m.IsEqual,
		})
	}
	s.StartsAt, err = parseTime("startsAt", j.StartsAt)
	if err != nil {
		return s, err
	}
	s.EndsAt, err = parseTime("endsAt", j.EndsAt)
	return s, err
}

func (a *API) listSilences(x *response.Exchange, r *http.Request, _ map[string]string) error {
	query := r.URL.Query()
	wanted, err := onlyFilter(x, query, "filter")
	if err != nil {
		return err
	}
	all, err := a.Notifications.Silences(r.Context())
	if err != nil {
		return err
	}
	list, creators := []silenceJSON{}, query["creator"]
	for _, s := range all {
		if wanted.selectsSilence(s) && includes(query, string(s.State(a.Now()))) &&
			(len(creators) == 0 || slices.Contains(creators, s.CreatedBy)) {
			list = append(list, a.encodeSilence(s))
		}
	}
	return x.SendValue(r, http.StatusOK, list)
}

func (a *API) getSilence(x *response.Exchange, r *http.Request, vars map[string]string) error {
	s, err := a.Notifications.Silence(r.Context(), vars["id"])
	if err != nil {
		return err
	}
	return x.SendValue(r, http.StatusOK, a.encodeSilence(s))
}

func (a *API) setSilence(x *response.Exchange, r *http.Request, _ map[string]string) error {
	var j silenceJSON
	err := a.decodeBody(x, r, silenceBytesMax, &j,
		"the body is not a silence; send an object with matchers, startsAt, endsAt, createdBy and comment")
	if err != nil {
		return err
	}
	s, err := decodeSilence(j)
	if err != nil {
		return err
	}
	if err := admitSilence(x, s); err != nil {
		return err
	}
	s.Token = x.Caller.Name()
	x.Changes("until", j.EndsAt)
	id, err := a.Notifications.SetSilence(r.Context(), s)
	if err != nil {
		return err
	}
	x.Changes("id", id)
	return x.SendValue(r, http.StatusOK, map[string]string{"silenceID": id})
}

// admitSilence waits until the patterns of a new silence may be compiled.
func admitSilence(x *response.Exchange, s silence.Silence) error {
	if len(s.Matchers) > silence.MatchersMax {
		return nil // it is rejected before that
	}
	var total int64
	for _, m := range s.Matchers {
		x.Ticket.Keep(int64(len(m.Name) + len(m.Value)))
		if m.IsRegex {
			total += weight.OfPattern(m.Value)
		}
	}
	return x.Ticket.Add(total)
}

func (a *API) expireSilence(x *response.Exchange, r *http.Request, vars map[string]string) error {
	if err := a.Notifications.EndSilence(r.Context(), vars["id"]); err != nil {
		return err
	}
	x.WriteHeader(http.StatusOK)
	return nil
}
