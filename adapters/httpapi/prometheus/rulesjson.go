package prometheus

import (
	"strconv"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
)

// These types mirror Prometheus' responses. Clients depend on the JSON names.
type (
	rulesJSON struct {
		Groups []groupJSON `json:"groups"`
		Next   string      `json:"groupNextToken,omitempty"`
	}
	groupJSON struct {
		Name           string    `json:"name"`
		File           string    `json:"file"`
		Rules          []any     `json:"rules"`
		Interval       float64   `json:"interval"`
		Limit          int       `json:"limit"`
		QueryOffset    float64   `json:"queryOffset,omitempty"` // not in Prometheus
		EvaluationTime float64   `json:"evaluationTime"`
		LastEvaluation time.Time `json:"lastEvaluation"`
		WaitingFor     waitJSON  `json:"waitingFor,omitzero"` // not in Prometheus
	}
	waitJSON struct {
		Selector string    `json:"selector,omitempty"`
		Deadline time.Time `json:"deadline,omitzero"`
		File     string    `json:"file,omitempty"`
		Group    string    `json:"group,omitempty"`
	}
	recordingJSON struct {
		Name           string            `json:"name"`
		Query          string            `json:"query"`
		Labels         map[string]string `json:"labels"`
		Health         string            `json:"health"`
		LastError      string            `json:"lastError,omitempty"`
		Warning        string            `json:"warning,omitempty"` // not in Prometheus
		EvaluationTime float64           `json:"evaluationTime"`
		LastEvaluation time.Time         `json:"lastEvaluation"`
		Type           string            `json:"type"`
	}
	alertingJSON struct {
		State         string  `json:"state"`
		Duration      float64 `json:"duration"`
		KeepFiringFor float64 `json:"keepFiringFor"`
		recordingJSON
		Annotations map[string]string `json:"annotations"`
		Alerts      []alertJSON       `json:"alerts"` // null if excluded by the request
	}
	alertJSON struct {
		Labels          map[string]string `json:"labels"`
		Annotations     map[string]string `json:"annotations"`
		State           string            `json:"state"`
		ActiveAt        time.Time         `json:"activeAt"`
		KeepFiringSince *time.Time        `json:"keepFiringSince,omitempty"`
		Value           string            `json:"value"`
	}
)

// unknown is the state and health of a rule that no responding node has evaluated yet.
const unknown = "unknown"

func (a *API) groupJSONOf(g *rule.GroupStatus, withAlerts bool) groupJSON {
	response := groupJSON{
		Name: g.Name, File: g.File, Rules: make([]any, len(g.Rules)), Interval: g.Interval.Seconds(), Limit: g.Limit,
		EvaluationTime: g.Took.Seconds(), LastEvaluation: g.LastEvaluation, QueryOffset: g.QueryOffset.Seconds(),
		WaitingFor: waitJSON{
			Selector: g.Wait.Selector,
			Deadline: g.Wait.Deadline.UTC(),
			File:     g.Wait.Group.File,
			Group:    g.Wait.Group.Name,
		},
	}
	for i := range g.Rules {
		response.Rules[i] = a.ruleJSONOf(&g.Rules[i], withAlerts)
	}
	return response
}

func (a *API) ruleJSONOf(s *rule.Status, withAlerts bool) any {
	shown := recordingJSON{
		Name: s.Record, Query: a.promql.Plain(s.Expression), Labels: notNull(s.Labels), Health: "ok",
		LastError: s.Error, Warning: s.Warning,
		EvaluationTime: s.Took.Seconds(), LastEvaluation: s.LastEvaluation, Type: "recording",
	}
	state := string(s.State)
	switch {
	case s.LastEvaluation.IsZero():
		shown.Health, state = unknown, unknown
	case s.Error != "":
		shown.Health = "err"
	}
	if s.Alert == "" {
		return shown
	}
	shown.Name, shown.Type = s.Alert, "alerting"
	alerting := alertingJSON{
		recordingJSON: shown, State: state, Duration: s.For.Seconds(), KeepFiringFor: s.KeepFiringFor.Seconds(),
		Annotations: notNull(s.Annotations),
	}
	if withAlerts {
		alerting.Alerts = alertsJSONOf(s.Alerts)
	}
	return alerting
}

// alertsJSONOf returns the pending and firing alerts.
func alertsJSONOf(alerts []rule.Alert) []alertJSON {
	list := []alertJSON{}
	for _, a := range alerts {
		if a.State == rule.Inactive {
			continue
		}
		shown := alertJSON{
			Labels: notNull(a.Labels), Annotations: notNull(a.Annotations), State: string(a.State),
			ActiveAt: a.ActiveAt,
			Value:    strconv.FormatFloat(a.Value, 'e', -1, 64),
		}
		if !a.KeepFiringSince.IsZero() {
			shown.KeepFiringSince = &a.KeepFiringSince
		}
		list = append(list, shown)
	}
	return list
}

func notNull(m map[string]string) map[string]string {
	if m == nil {
		return map[string]string{}
	}
	return m
}
