package httpapi

import (
	"context"
	"encoding/json"
	"net/url"
	"strconv"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/target"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// fakeRules returns fixed overviews of rules and targets.
type fakeRules struct {
	inbound.Rules // for files
	inbound.RuleOverview

	targets inbound.TargetOverview
}

// Groups implements inbound.Rules.
func (b *fakeRules) Groups(context.Context) (inbound.RuleOverview, error) { return b.RuleOverview, nil }

// Targets implements inbound.Targets.
func (b *fakeRules) Targets(context.Context) (inbound.TargetOverview, error) { return b.targets, nil }

func statusOf(r rule.Rule, state rule.State, alerts ...rule.Alert) rule.Status {
	return rule.Status{
		Rule: r, State: state, LastEvaluation: received.Time(), Took: 1500 * time.Microsecond, Alerts: alerts,
	}
}

// TestGoldenRules has one group that is evaluated, one whose rule fails, and one whose node is unreachable.
func TestGoldenRules(t *testing.T) {
	rg := newRig(t, nil)
	var tr transcript
	f := func(path string, parameters ...string) {
		query := url.Values{}
		for i := 0; i < len(parameters); i += 2 {
			query.Add(parameters[i], parameters[i+1])
		}
		if len(parameters) > 0 {
			path += "?" + query.Encode()
		}
		r := request("GET", path, "")
		tr.add(r, "", rg.do(r))
	}
	f("/api/v1/rules")
	f("/api/v1/alerts")
	f("/api/v1/alertmanagers")

	since := received.Time().Add(-90 * time.Second)
	high := rule.Rule{
		Alert: "High", Expression: "sum by(host)(load)>5", Labels: map[string]string{"severity": "page"},
		Annotations: map[string]string{"summary": "{{ $labels.host }} <b>"}, For: time.Minute,
		KeepFiringFor: 5 * time.Minute,
	}
	alert := func(host string, state rule.State) rule.Alert {
		return rule.Alert{
			Labels:      map[string]string{"alertname": "High", "host": host},
			Annotations: map[string]string{"summary": host}, State: state, Value: 7.25, ActiveAt: since,
		}
	}
	kept := alert("b", rule.Firing)
	kept.KeepFiringSince = received.Time()
	failing := statusOf(rule.Rule{Record: "x:sum", Expression: "sum(x"}, rule.Inactive)
	failing.Error = "it cannot be read"
	rg.rules.Report = rule.Report{
		Alertmanagers: []string{"http://alertmanager:9093/api/v2/alerts"},
		Groups: []rule.GroupStatus{
			{
				Group: rule.Group{File: "a.yml", Name: "first", Interval: 15 * time.Second, Limit: 9}, Node: "n1",
				LastEvaluation: received.Time(), Took: time.Second,
				Rules: []rule.Status{
					statusOf(high, rule.Firing, alert("a", rule.Pending), kept, alert("gone", rule.Inactive)),
					statusOf(rule.Rule{
						Record: "load:sum", Expression: "sum(load)", Labels: map[string]string{"team": "a"},
					}, rule.Inactive),
				},
			},
			{Group: rule.Group{
				File: "b.yml", Name: "first", Interval: time.Minute,
			}, Node: "n2", LastEvaluation: received.Time(), Rules: []rule.Status{failing}, Wait: rule.Wait{
				Selector: `up{job="api"}`, Deadline: received.Time().Add(2 * time.Minute),
			}},
			{Group: rule.Group{
				File: "b.yml", Name: "second", Interval: time.Minute,
			}, Rules: []rule.Status{{Rule: high, State: rule.Inactive}}},
		},
	}
	rg.rules.Missing = map[string]string{"n3": "node n3 is unreachable; try again"}
	f("/api/v1/rules")
	f("/api/v1/alerts")
	f("/api/v1/alertmanagers")
	rg.rules.Missing = nil
	f("/api/v1/rules", "type", "record", "rule_name[]", "load:sum", "rule_name[]", "x")
	f("/api/v1/rules", "type", "alert", "exclude_alerts", "true", "file[]", "a.yml", "file", "another",
		"rule_group[]", "first")
	f("/api/v1/rules", "match[]", `{team="a"}`, "match[]", `{team="b"}`)
	f("/api/v1/rules", "rule_name[]", "none")
	for _, wrong := range []string{"type", "exclude_alerts", "group_limit", "group_next_token", "match[]"} {
		f("/api/v1/rules", wrong, "{}")
	}
	f("/api/v1/rules", "group_limit", "1", "group_next_token", "old")
	golden(t, "rules.txt", tr.String())
}

// TestRulesPagination reads the groups one by one.
func TestRulesPagination(t *testing.T) {
	rg := newRig(t, nil)
	for i := range 5 {
		rg.rules.Report.Groups = append(rg.rules.Report.Groups, rule.GroupStatus{
			Group: rule.Group{File: "f", Name: strconv.Itoa(i)}, Rules: []rule.Status{
				{Rule: rule.Rule{Record: "r", Expression: "1"}},
			},
		})
	}
	token, read := "", 0
	for range 10 {
		query := url.Values{"group_limit": {"2"}, "group_next_token": {token}}
		w := rg.do(request("GET", "/api/v1/rules?"+query.Encode(), ""))
		var response struct {
			Data struct {
				Groups []struct{ Name string }
				Next   string `json:"groupNextToken"`
			}
		}
		if err := json.Unmarshal(w.Body.Bytes(), &response); err != nil {
			t.Fatal(err)
		}
		for _, g := range response.Data.Groups {
			if g.Name != strconv.Itoa(read) {
				t.Errorf("group %s, want %d", g.Name, read)
			}
			read++
		}
		token = response.Data.Next
		if token == "" {
			break
		}
	}
	if read != 5 {
		t.Errorf("%d groups in pages of 2, want 5", read)
	}
}

// TestGoldenTargets has one target that is down, one that was not scraped yet, and one that relabeling drops.
func TestGoldenTargets(t *testing.T) {
	rg := newRig(t, nil)
	var tr transcript
	f := func(path string) {
		r := request("GET", path, "")
		tr.add(r, "", rg.do(r))
	}
	f("/api/v1/targets")
	found := map[string]string{"__address__": "db:9100"}
	rg.rules.targets.Report = target.Report{
		Active: []target.Status{
			{
				Job: "node", URL: "http://db:9100/metrics",
				Labels: map[string]string{"instance": "db:9100", "job": "node"}, Discovered: found, Node: "n1",
				Health: target.Down, Error: "connection refused", Since: received.Time().Add(-time.Hour),
				LastScrape: received.Time(), Took: 1500 * time.Microsecond,
				Interval: time.Minute, Timeout: 10 * time.Second,
			},
			{Job: "web", URL: "http://web/metrics", Node: "n2", Health: target.Unknown, Interval: 15 *
				time.Second, Timeout: time.Second},
		},
		Dropped: []target.Dropped{{Job: "node", Discovered: found}}, DroppedCount: map[string]int{"node": 3, "web": 0},
	}
	rg.rules.targets.Missing = map[string]string{"n3": "node n3 is unreachable; try again"}
	f("/api/v1/targets")
	f("/api/v1/targets?state=active&scrapePool=web")
	f("/api/v1/targets?state=dropped&scrapePool=node")
	golden(t, "targets.txt", tr.String())
}
