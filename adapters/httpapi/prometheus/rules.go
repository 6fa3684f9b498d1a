package prometheus

import (
	"crypto/sha256"
	"encoding/hex"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/raftmetrics/raftmetrics/adapters/format/params"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/response"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// ruleFilter holds the parameters of a request for rules. An empty list matches everything.
type ruleFilter struct {
	kind                 string // "alert", "record", or "" for both
	names, groups, files []string
	selectors            [][]*labels.Matcher
	withoutAlerts        bool
	groupsMax            int // 0: all
	token                string
}

// parseRuleFilter parses the parameters of a request for rules.
func (a *API) parseRuleFilter(p params.Params) (filter ruleFilter, err error) {
	filter.names, filter.groups, filter.files = p.All("rule_name[]"), p.All("rule_group[]"), p.All("file[]")
	text, _ := p.Get("type")
	filter.kind = strings.ToLower(text)
	if filter.kind != "" && filter.kind != "alert" && filter.kind != "record" {
		return filter, fault.Field("type", "is "+fault.Quote(text), "alert or record")
	}
	for _, text := range p.All("match[]") {
		matchers, err := a.promql.Selector(text)
		if err != nil {
			return filter, err
		}
		if !slices.ContainsFunc(matchers, func(m *labels.Matcher) bool { return !m.Matches("") }) {
			return filter, fault.Field("match[]", "selects rules without labels, too",
				"a selector with a value, such as {severity=\"page\"}")
		}
		filter.selectors = append(filter.selectors, matchers)
	}
	if text, given := p.Get("exclude_alerts"); given && text != "" {
		if filter.withoutAlerts, err = strconv.ParseBool(strings.ToLower(text)); err != nil {
			return filter, fault.Field("exclude_alerts", "is "+fault.Quote(text), "true or false")
		}
	}
	limit, limited := p.Get("group_limit")
	limited = limited && limit != ""
	if limited {
		if filter.groupsMax, err = strconv.Atoi(limit); err != nil || filter.groupsMax <= 0 {
			return filter, fault.Field("group_limit", "is "+fault.Quote(limit), "a whole number above 0")
		}
	}
	filter.token, _ = p.Get("group_next_token")
	if filter.token != "" && !limited {
		return filter, fault.Field("group_limit", "is missing", "a whole number, as group_next_token is given")
	}
	return filter, nil
}

// matches reports whether a rule passes the filter.
func (q *ruleFilter) matches(s *rule.Status) bool {
	kind, name := "record", s.Record
	if s.Alert != "" {
		kind, name = "alert", s.Alert
	}
	if q.kind != "" && q.kind != kind || !isAllowed(q.names, name) {
		return false
	}
	return len(q.selectors) == 0 || slices.ContainsFunc(q.selectors, func(matchers []*labels.Matcher) bool {
		return !slices.ContainsFunc(matchers, func(m *labels.Matcher) bool { return !m.Matches(s.Labels[m.Name]) })
	})
}

// isAllowed reports whether list is empty or contains text.
func isAllowed(list []string, text string) bool { return len(list) == 0 || slices.Contains(list, text) }

// pageToken returns the token of the page that starts with g.
func pageToken(g *rule.GroupStatus) string {
	sum := sha256.Sum256([]byte(g.File + ";" + g.Name))
	return hex.EncodeToString(sum[:])
}

// apply returns the groups with matching rules, reduced to those rules, and the token of the next page.
func (q *ruleFilter) apply(groups []rule.GroupStatus) (chosen []rule.GroupStatus, next string, err error) {
	if q.token != "" {
		first := slices.IndexFunc(groups, func(g rule.GroupStatus) bool { return pageToken(&g) == q.token })
		if first < 0 {
			return nil, "", fault.Field("group_next_token", "refers to a group that no longer exists",
				"the token from the previous response; start again without it")
		}
		groups = groups[first:]
	}
	for _, g := range groups {
		if !isAllowed(q.groups, g.Name) || !isAllowed(q.files, g.File) {
			continue
		}
		var rules []rule.Status
		for i := range g.Rules {
			if q.matches(&g.Rules[i]) {
				rules = append(rules, g.Rules[i])
			}
		}
		if len(rules) == 0 {
			continue
		}
		if q.groupsMax > 0 && len(chosen) == q.groupsMax {
			return chosen, pageToken(&g), nil
		}
		g.Rules = rules
		chosen = append(chosen, g)
	}
	return chosen, "", nil
}

// rules serves the rules and their state.
func (a *API) rules(x *response.Exchange, r *http.Request, _ map[string]string) error {
	return a.sendRules(x, r, func(all []rule.GroupStatus) []rule.GroupStatus { return all })
}

// sendRules sends the groups that view returns and the request selects.
func (a *API) sendRules(x *response.Exchange, r *http.Request, view func([]rule.GroupStatus) []rule.GroupStatus) error {
	p, err := a.formParams(x, r)
	if err != nil {
		return err
	}
	filter, err := a.parseRuleFilter(p)
	if err != nil {
		return err
	}
	all, err := a.ports.Rules.Groups(r.Context())
	if err != nil {
		return err
	}
	groups, next, err := filter.apply(view(all.Groups))
	if err != nil {
		return err
	}
	response := rulesJSON{Groups: make([]groupJSON, len(groups)), Next: next}
	for i := range groups {
		response.Groups[i] = a.groupJSONOf(&groups[i], !filter.withoutAlerts)
	}
	return sendWithWarnings(x, r, all.Missing, "evaluates", response)
}

// alerts serves the pending and firing alerts.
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
	return sendWithWarnings(x, r, all.Missing, "evaluates", map[string]any{"alerts": list})
}

// alertmanagers serves the Alertmanagers that alerts are sent to.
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
	return sendWithWarnings(x, r, all.Missing, "evaluates",
		map[string]any{"activeAlertmanagers": active, "droppedAlertmanagers": []server{}})
}

// sendData sends a successful response.
func sendData(x *response.Exchange, r *http.Request, data any) error {
	return sendWithWarnings(x, r, nil, "", data)
}

// sendWithWarnings sends data gathered from all nodes, with a warning for each node that did not respond. verb names
// the work whose results are missing.
func sendWithWarnings(x *response.Exchange, r *http.Request, missing map[string]string, verb string, data any) error {
	response := struct {
		Status   string   `json:"status"`
		Data     any      `json:"data"`
		Warnings []string `json:"warnings,omitempty"`
	}{Status: "success", Data: data}
	for node, reason := range missing {
		response.Warnings = append(response.Warnings, "what node "+node+" "+verb+" is missing: "+reason)
	}
	slices.Sort(response.Warnings)
	return x.SendValue(r, http.StatusOK, response)
}
