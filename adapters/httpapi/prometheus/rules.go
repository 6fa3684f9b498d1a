package prometheus

import (
	"crypto/sha256"
	"encoding/hex"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/raftmetrics/raftmetrics/adapters/httpapi/params"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/response"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// rulesAsked are the parameters of a question about rules. Empty lists ask for all.
type rulesAsked struct {
	kind                 string // alert, record or both: ""
	names, groups, files []string
	selectors            [][]*labels.Matcher
	withoutAlerts        bool
	groupsMax            int // 0: all
	token                string
}

// askedRules reads the parameters of a question about rules.
func (a *API) askedRules(p params.Params) (asked rulesAsked, err error) {
	asked.names, asked.groups, asked.files = p.All("rule_name[]"), p.All("rule_group[]"), p.All("file[]")
	text, _ := p.Get("type")
	if asked.kind = strings.ToLower(text); asked.kind != "" && asked.kind != "alert" && asked.kind != "record" {
		return asked, fault.Field("type", "is "+strconv.Quote(text), "alert or record")
	}
	for _, text := range p.All("match[]") {
		matchers, err := a.promql.Selector(text)
		if err != nil {
			return asked, err
		}
		if !slices.ContainsFunc(matchers, func(m *labels.Matcher) bool { return !m.Matches("") }) {
			return asked, fault.Field("match[]", "selects rules without labels, too", "a selector with a value, such as {severity=\"page\"}")
		}
		asked.selectors = append(asked.selectors, matchers)
	}
	if text, given := p.Get("exclude_alerts"); given && text != "" {
		if asked.withoutAlerts, err = strconv.ParseBool(strings.ToLower(text)); err != nil {
			return asked, fault.Field("exclude_alerts", "is "+strconv.Quote(text), "true or false")
		}
	}
	limit, limited := p.Get("group_limit")
	limited = limited && limit != ""
	if limited {
		if asked.groupsMax, err = strconv.Atoi(limit); err != nil || asked.groupsMax <= 0 {
			return asked, fault.Field("group_limit", "is "+strconv.Quote(limit), "a whole number above 0")
		}
	}
	if asked.token, _ = p.Get("group_next_token"); asked.token != "" && !limited {
		return asked, fault.Field("group_limit", "is missing", "a whole number, as group_next_token is given")
	}
	return asked, nil
}

// wants reports whether a rule is asked for.
func (q *rulesAsked) wants(s *rule.Status) bool {
	kind, name := "record", s.Record
	if s.Alert != "" {
		kind, name = "alert", s.Alert
	}
	if q.kind != "" && q.kind != kind || !among(q.names, name) {
		return false
	}
	return len(q.selectors) == 0 || slices.ContainsFunc(q.selectors, func(matchers []*labels.Matcher) bool {
		return !slices.ContainsFunc(matchers, func(m *labels.Matcher) bool { return !m.Matches(s.Labels[m.Name]) })
	})
}

// among reports whether a list that asks for all if it is empty has text.
func among(list []string, text string) bool { return len(list) == 0 || slices.Contains(list, text) }

// tokenOf returns by what the next request for groups continues with g.
func tokenOf(g *rule.GroupStatus) string {
	sum := sha256.Sum256([]byte(g.File + ";" + g.Name))
	return hex.EncodeToString(sum[:])
}

// choose returns the groups that have rules which are asked for, with only those, and the token for the next page.
func (q *rulesAsked) choose(groups []rule.GroupStatus) (chosen []rule.GroupStatus, next string, err error) {
	if q.token != "" {
		first := slices.IndexFunc(groups, func(g rule.GroupStatus) bool { return tokenOf(&g) == q.token })
		if first < 0 {
			return nil, "", fault.Field("group_next_token", "is of a group that is not there any more", "the one of the last answer; begin again without it")
		}
		groups = groups[first:]
	}
	for _, g := range groups {
		if !among(q.groups, g.Name) || !among(q.files, g.File) {
			continue
		}
		var rules []rule.Status
		for i := range g.Rules {
			if q.wants(&g.Rules[i]) {
				rules = append(rules, g.Rules[i])
			}
		}
		if len(rules) == 0 {
			continue
		}
		if q.groupsMax > 0 && len(chosen) == q.groupsMax {
			return chosen, tokenOf(&g), nil
		}
		g.Rules = rules
		chosen = append(chosen, g)
	}
	return chosen, "", nil
}

// rules answers which rules there are, and what they say.
func (a *API) rules(x *response.Exchange, r *http.Request, _ map[string]string) error {
	p, err := a.formParams(x, r)
	if err != nil {
		return err
	}
	asked, err := a.askedRules(p)
	if err != nil {
		return err
	}
	all, err := a.ports.Rules.Groups(r.Context())
	if err != nil {
		return err
	}
	groups, next, err := asked.choose(all.Groups)
	if err != nil {
		return err
	}
	response := rulesJSON{Groups: make([]groupJSON, len(groups)), Next: next}
	for i := range groups {
		response.Groups[i] = a.groupJSONOf(&groups[i], !asked.withoutAlerts)
	}
	return sendOfAll(x, r, all.Missing, "evaluates", response)
}

// alerts answers which alerts are pending or fire.
func (a *API) alerts(x *response.Exchange, r *http.Request, _ map[string]string) error {
	all, err := a.ports.Rules.Groups(r.Context())
	if err != nil {
		return err
	}
	list := []alertJSON{}
	for _, g := range all.Groups {
		for _, s := range g.Rules {
			list = append(list, alertsJSONOf(s.Alerts)...)
		}
	}
	return sendOfAll(x, r, all.Missing, "evaluates", map[string]any{"alerts": list})
}

// alertmanagers answers where alerts are sent.
func (a *API) alertmanagers(x *response.Exchange, r *http.Request, _ map[string]string) error {
	all, err := a.ports.Rules.Groups(r.Context())
	if err != nil {
		return err
	}
	type server struct {
		URL string `json:"url"`
	}
	active := []server{}
	for _, url := range all.Alertmanagers {
		active = append(active, server{url})
	}
	return sendOfAll(x, r, all.Missing, "evaluates", map[string]any{"activeAlertmanagers": active, "droppedAlertmanagers": []server{}})
}

// sendOfAll sends what all nodes know, with a warning for each that did not answer. does is what it does, and nobody knows of.
func sendOfAll(x *response.Exchange, r *http.Request, missing map[string]string, does string, data any) error {
	response := struct {
		Status   string   `json:"status"`
		Data     any      `json:"data"`
		Warnings []string `json:"warnings,omitempty"`
	}{Status: "success", Data: data}
	for node, reason := range missing {
		response.Warnings = append(response.Warnings, "what node "+node+" "+does+" is missing: "+reason)
	}
	slices.Sort(response.Warnings)
	return x.SendValue(r, http.StatusOK, response)
}
