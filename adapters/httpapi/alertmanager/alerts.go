package alertmanager

import (
	"cmp"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/httpapi/response"
	"github.com/raftmetrics/raftmetrics/domain/alerting/routing"
	"github.com/raftmetrics/raftmetrics/domain/alerting/silence"
)

// alertsBytesMax bounds a body of posted alerts.
const alertsBytesMax = 4 << 20

type (
	postedAlertJSON struct {
		Labels       map[string]string `json:"labels"`
		Annotations  map[string]string `json:"annotations"`
		StartsAt     string            `json:"startsAt"`
		EndsAt       string            `json:"endsAt"`
		GeneratorURL string            `json:"generatorURL,omitempty"`
	}
	alertJSON struct {
		postedAlertJSON
		// RuleLabels are the labels in /api/v1/alerts, if those differ. Alertmanager has no such field.
		RuleLabels  map[string]string `json:"ruleLabels,omitempty"`
		UpdatedAt   string            `json:"updatedAt"`
		Fingerprint string            `json:"fingerprint"`
		Receivers   []receiverJSON    `json:"receivers"`
		Status      alertStatusJSON   `json:"status"`
	}
	alertStatusJSON struct {
		State       string   `json:"state"`
		SilencedBy  []string `json:"silencedBy"`
		InhibitedBy []string `json:"inhibitedBy"`
		MutedBy     []string `json:"mutedBy"`
	}
	groupJSON struct {
		Labels      map[string]string `json:"labels"`
		RouteLabels map[string]string `json:"routeLabels"`
		Receiver    receiverJSON      `json:"receiver"`
		Alerts      []alertJSON       `json:"alerts"`
	}
)

// encodeAlert encodes an alert of a group that the time intervals in mutedBy mute.
func encodeAlert(s routing.Status, mutedBy []string) alertJSON {
	j := alertJSON{
		postedAlertJSON: postedAlertJSON{
			Labels: s.Labels, Annotations: nonNil(s.Annotations), GeneratorURL: s.GeneratorURL,
			StartsAt: formatTime(s.StartsAt), EndsAt: formatTime(s.ValidUntil),
		},
		RuleLabels: s.RuleLabels, UpdatedAt: formatTime(s.UpdatedAt), Fingerprint: s.Fingerprint,
		Status: alertStatusJSON{
			State: "active", SilencedBy: append([]string{}, s.SilencedBy...),
			InhibitedBy: append([]string{}, s.InhibitedBy...), MutedBy: append([]string{}, mutedBy...),
		},
	}
	if len(s.SilencedBy)+len(s.InhibitedBy)+len(mutedBy) > 0 {
		j.Status.State = "suppressed"
	}
	for _, name := range s.Receivers {
		j.Receivers = append(j.Receivers, receiverJSON{Name: name})
	}
	return j
}

func nonNil(labels map[string]string) map[string]string {
	if labels == nil {
		return map[string]string{}
	}
	return labels
}

// selectGroups returns the groups and alerts that the parameters of a request select.
func (a *API) selectGroups(x *response.Exchange, r *http.Request) (selected []routing.Group, err error) {
	query := r.URL.Query()
	wanted, err := parseFilter(query, "filter")
	if err != nil {
		return nil, err
	}
	byName := receiverPattern(query)
	byLabels, err := parseFilter(query, "receiver_matchers")
	if err != nil {
		return nil, err
	}
	if err := compileFilters(x, wanted, byName, byLabels); err != nil {
		return nil, err
	}
	isWantedReceiver, err := a.receiverFilter(r, byName[0].matches, byLabels)
	if err != nil {
		return nil, err
	}
	all, err := a.Routing.AlertGroups(r.Context())
	if err != nil {
		return nil, err
	}
	if all.MissingSources > 0 {
		text := fmt.Sprintf("the alerts of %d rule groups are missing or out of date", all.MissingSources)
		x.Header().Set("Warning", "199 - "+strconv.Quote(text))
	}
	active, silenced, inhibited := includes(query, "active"), includes(query, "silenced"), includes(query, "inhibited")
	for _, g := range all.Groups {
		g.Alerts = slices.DeleteFunc(slices.Clone(g.Alerts), func(s routing.Status) bool {
			isSilenced, isInhibited := len(s.SilencedBy) > 0, len(s.InhibitedBy) > 0
			return !wanted.matches(s.Labels) || isSilenced && !silenced || isInhibited && !inhibited ||
				!isSilenced && !isInhibited && !active
		})
		if len(g.Alerts) > 0 && isWantedReceiver(g.Receiver) {
			selected = append(selected, g)
		}
	}
	return selected, nil
}

// receiverPattern returns the parameter receiver as a filter of one condition.
func receiverPattern(query url.Values) filter {
	pattern := cmp.Or(query.Get(receiverParameter), "(?s).*")
	return filter{{parameter: receiverParameter, Matcher: silence.Matcher{Value: pattern, IsRegex: true}}}
}

// receiverFilter returns the test of a receiver by its name, and by the labels that are wanted.
func (a *API) receiverFilter(
	r *http.Request, matchesName func(string) bool, wanted filter,
) (func(name string) bool, error) {
	if len(wanted) == 0 {
		return matchesName, nil
	}
	receivers, err := a.Routing.Receivers(r.Context())
	return func(name string) bool {
		return matchesName(name) && slices.ContainsFunc(receivers, func(receiver routing.Receiver) bool {
			return receiver.Name == name && wanted.matches(receiver.Labels)
		})
	}, err
}

func (a *API) listAlerts(x *response.Exchange, r *http.Request, _ map[string]string) error {
	groups, err := a.selectGroups(x, r)
	if err != nil {
		return err
	}
	list := []alertJSON{}
	for _, g := range groups {
		for _, s := range g.Alerts {
			list = append(list, encodeAlert(s, nil))
		}
	}
	slices.SortFunc(list, func(a, b alertJSON) int { return cmp.Compare(a.Fingerprint, b.Fingerprint) })
	list = slices.CompactFunc(list, func(a, b alertJSON) bool { return a.Fingerprint == b.Fingerprint })
	return x.SendValue(r, http.StatusOK, list)
}

func (a *API) listGroups(x *response.Exchange, r *http.Request, _ map[string]string) error {
	groups, err := a.selectGroups(x, r)
	if err != nil {
		return err
	}
	list, muted := []groupJSON{}, includes(r.URL.Query(), "muted")
	for _, g := range groups {
		if len(g.MutedBy) > 0 && !muted {
			continue
		}
		j := groupJSON{
			Labels: nonNil(g.Labels), RouteLabels: nonNil(g.RouteLabels), Receiver: receiverJSON{Name: g.Receiver},
		}
		for _, s := range g.Alerts {
			j.Alerts = append(j.Alerts, encodeAlert(s, g.MutedBy))
		}
		list = append(list, j)
	}
	return x.SendValue(r, http.StatusOK, list)
}

func (a *API) postAlerts(x *response.Exchange, r *http.Request, _ map[string]string) error {
	var posted postedAlertsJSON
	err := a.decodeBody(x, r, alertsBytesMax, &posted,
		"the body is not a list of alerts; send an array of objects with labels, of at most 4 MiB")
	if err != nil {
		return err
	}
	alerts := make([]routing.Alert, len(posted))
	for i, j := range posted {
		alerts[i] = routing.Alert{Labels: j.Labels, Annotations: j.Annotations, GeneratorURL: j.GeneratorURL}
		alerts[i].StartsAt, err = parseOptionalTime("startsAt", j.StartsAt)
		if err != nil {
			return err
		}
		alerts[i].ValidUntil, err = parseOptionalTime("endsAt", j.EndsAt)
		if err != nil {
			return err
		}
	}
	if err := a.Routing.PostAlerts(r.Context(), alerts); err != nil {
		return err
	}
	x.WriteHeader(http.StatusOK)
	return nil
}

func parseOptionalTime(field, text string) (time.Time, error) {
	if text == "" {
		return time.Time{}, nil
	}
	return parseTime(field, text)
}
