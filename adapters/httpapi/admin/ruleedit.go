package admin

import (
	"context"
	"net/http"
	"time"

	"github.com/prometheus/common/model"

	"github.com/raftmetrics/raftmetrics/adapters/format/rulegroups"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/response"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// The JSON forms of groups and rules as a file defines them, with the same names.
type (
	definedGroupsJSON struct {
		Groups []definedGroupJSON `json:"groups"`
	}
	definedGroupJSON struct {
		Name        string            `json:"name"`
		Interval    model.Duration    `json:"interval,omitempty"`
		QueryOffset *model.Duration   `json:"query_offset,omitempty"`
		Limit       int               `json:"limit,omitempty"`
		Labels      map[string]string `json:"labels,omitempty"`
		Rules       []definedRuleJSON `json:"rules"`
	}
	definedRuleJSON struct {
		Record        string            `json:"record,omitempty"`
		Alert         string            `json:"alert,omitempty"`
		Expr          string            `json:"expr"`
		For           string            `json:"for,omitempty"`
		KeepFiringFor string            `json:"keep_firing_for,omitempty"`
		Labels        map[string]string `json:"labels,omitempty"`
		Annotations   map[string]string `json:"annotations,omitempty"`
	}
	ruleEditJSON struct {
		Group    string           `json:"group"`
		Interval string           `json:"interval"`
		Old      *definedRuleJSON `json:"old"`
		New      *definedRuleJSON `json:"new"`
	}
)

func definedGroupsJSONOf(groups []rulegroups.Group) definedGroupsJSON {
	j := definedGroupsJSON{Groups: make([]definedGroupJSON, len(groups))}
	for i, g := range groups {
		rules := make([]definedRuleJSON, len(g.Rules))
		for k, r := range g.Rules {
			rules[k] = definedRuleJSON{
				Record: r.Record, Alert: r.Alert, Expr: r.Expr, Labels: r.Labels, Annotations: r.Annotations,
				For: rulegroups.DurationText(r.For), KeepFiringFor: rulegroups.DurationText(r.KeepFiringFor),
			}
		}
		j.Groups[i] = definedGroupJSON{
			Name: g.Name, Interval: g.Interval, QueryOffset: g.QueryOffset, Limit: g.Limit, Labels: g.Labels,
			Rules: rules,
		}
	}
	return j
}

func (j *ruleEditJSON) edit() (e rule.Edit, err error) {
	e.Group = j.Group
	if e.Group == "" {
		return e, fault.Field("group", "is missing", "the name of a rule group")
	}
	if j.Old == nil && j.New == nil {
		return e, fault.Field("new", "is missing", "new to add a rule, old to remove one, or both to replace one")
	}
	if e.Interval, err = ruleDuration("interval", j.Interval); err != nil {
		return e, err
	}
	if e.Old, err = j.Old.rule(); err != nil {
		return e, err
	}
	e.New, err = j.New.rule()
	return e, err
}

// rule returns nil for nil.
func (j *definedRuleJSON) rule() (r *rule.Rule, err error) {
	if j == nil {
		return nil, nil
	}
	r = &rule.Rule{Record: j.Record, Alert: j.Alert, Expression: j.Expr, Labels: j.Labels, Annotations: j.Annotations}
	if r.For, err = ruleDuration("for", j.For); err != nil {
		return nil, err
	}
	r.KeepFiringFor, err = ruleDuration("keep_firing_for", j.KeepFiringFor)
	return r, err
}

// ruleDuration parses a duration as rule files write it. An empty one is 0.
func ruleDuration(field, text string) (time.Duration, error) {
	if text == "" {
		return 0, nil
	}
	d, err := model.ParseDuration(text)
	if err != nil {
		return 0, fault.Field(field, "is "+fault.Quote(text), "a duration such as 30s, 5m or 1h30m")
	}
	return time.Duration(d), nil
}

// getRuleGroups serves the groups of a rule file as JSON.
func (a *API) getRuleGroups(x *response.Exchange, r *http.Request, vars map[string]string) error {
	name, err := pathName(vars)
	if err != nil {
		return err
	}
	return serveAdmin(x, r, func(ctx context.Context) ([]rulegroups.Group, error) {
		f, err := a.ports.Rules.File(ctx, name)
		if err != nil {
			return nil, err
		}
		return rulegroups.Decode(f.Text)
	}, definedGroupsJSONOf)
}

// postRuleEdit adds, replaces or removes one rule of a file.
func (a *API) postRuleEdit(x *response.Exchange, r *http.Request, vars map[string]string) error {
	name, err := pathName(vars)
	if err != nil {
		return err
	}
	var body ruleEditJSON
	const example = `group, and old, new or both; send {"group":"web","new":{"alert":"Down","expr":"up == 0"}}`
	if err := a.readStrictJSON(x, r, &body, example); err != nil {
		return err
	}
	edit, err := body.edit()
	if err != nil {
		return err
	}
	ctx, cancel, err := adminContext(x, r)
	if err != nil {
		return err
	}
	defer cancel()
	if err := a.ports.Rules.EditRule(ctx, name, edit); err != nil {
		return err
	}
	x.Changes("group", edit.Group)
	x.WriteHeader(http.StatusNoContent)
	return nil
}
