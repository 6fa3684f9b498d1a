package bootstrap

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
)

// suspicion has an alert for each team. No response may show its name to a token without the scope alerts.
const suspicion = `{"groups":[{"name":"sales","interval":"1s","rules":[` +
	`{"alert":"Suspected","expr":"shared > 0","annotations":{"summary":"Suspected of abuse"}}]}]}`

// alertRead is a request that shows something of an alert to a token with the scope alerts.
type alertRead struct{ path, body string }

func queryOf(expression string) alertRead {
	return alertRead{path: "/api/v1/query?query=" + url.QueryEscape(expression)}
}

// namingAlerts are rejected without the scope.
var namingAlerts = []alertRead{
	{path: "/api/v2/alerts"},
	{path: "/api/v2/alerts/groups"},
	{path: "/summary/alerts"},
	{path: "/metrics/ALERTS"},
	{path: "/aggregate?metric=ALERTS&group_by=alertname"},
	{path: "/aggregate?metric=shared&metric=ALERTS&agg=max"},
	{path: "/samples?metric=ALERTS"},
	{path: "/samples?metric=ALERTS_FOR_STATE&format=csv"},
	{path: "/samples?metric=ALERTS&format=parquet"},
	{path: "/samples?metric=ALERTS&format=native&limit=1000"},
	{path: "/series?metric=ALERTS"},
	{path: "/series?metric=ALERTS&list=tag_values&key=alertname"},
	{path: "/sql?q=TABLE+ALERTS"},
	{"/sql", "SELECT alertname, count(*) FROM ALERTS_FOR_STATE GROUP BY ALL"},
	{"/sql", "FROM aggregate('ALERTS', group_by := 'alertname')"},
	{"/sql", "FROM promql('ALERTS')"},
	queryOf("ALERTS"),
	queryOf("ALERTS[1h]"),
	queryOf("shared or ALERTS_FOR_STATE"),
	queryOf("sum by (alertname) (count_over_time(ALERTS[1h]))"),
	queryOf(`aggregate(ALERTS[1h], "count", "group_by=alertname")`),
	queryOf(`{__name__=~"ALERTS|shared"}`),
	{path: "/api/v1/query_range?query=ALERTS&step=60&start=FROM&end=TO"},
	{path: "/api/v1/series?match[]=ALERTS"},
	{path: "/api/v1/labels?match[]=ALERTS"},
	{path: "/api/v1/label/alertname/values?match[]=ALERTS"},
	{path: "/federate?match[]=ALERTS"},
	{"/api/v1/read", promRead("ALERTS")},
}

// aboutAlerts are rejected too, although their responses have no alert here.
var aboutAlerts = []alertRead{
	{path: "/api/v2/receivers"},
	{path: "/api/v1/metadata?metric=ALERTS"},
	{path: "/api/v1/query_exemplars?query=ALERTS"},
}

// includingAlerts succeed without the scope, and omit the alerts.
var includingAlerts = []alertRead{
	{path: "/series"},
	{path: "/series?list=metrics"},
	{path: "/series?list=tag_keys"},
	{path: "/series?list=tag_values&key=alertname"},
	{"/sql", "SHOW ALL TABLES"},
	{"/sql", "FROM information_schema.columns"},
	{"/sql", `FROM promql('{team="alpha"}')`},
	queryOf(`{team="alpha"}`),
	queryOf(`{alertname!=""}`),
	queryOf(`{__name__=~"ALERTS.*"}`),
	{path: "/api/v1/series?match[]=%7Bteam!=%22%22%7D"},
	{path: "/api/v1/labels"},
	{path: "/api/v1/label/__name__/values"},
	{path: "/api/v1/label/alertname/values"},
	{path: "/federate?match[]=%7Bteam!=%22%22%7D"},
}

var showsAlerts = regexp.MustCompile(`Suspected|ALERTS|alertname`).MatchString

// TestAlertsNeedTheirScope compares two tokens with one selector, of which only the team's has the scope alerts.
func TestAlertsNeedTheirScope(t *testing.T) {
	tier.Slow(t)
	tokens := write(t, `root admin token-of-root
customer read,write{team="alpha"} token-of-customer
team read,write,alerts{team="alpha"} token-of-team
billing write{team="alpha"},read token-of-billing
`)
	const root, customer, team = "token-of-root", "token-of-customer", "token-of-team"
	n := newNode(t, map[string]string{"TOKENS_FILE": tokens, "STORAGE": "memory", "SHARDS": "2"})
	send := func(token, method, path, body string) (int, string) {
		now := time.Now()
		times := strings.NewReplacer("FROM", seconds(now.Add(-time.Minute)), "TO", seconds(now.Add(time.Minute)))
		return doRequestWith(t, n, token, method, times.Replace(path), body)
	}
	read := func(token string, r alertRead) (int, string) {
		if r.body == "" {
			return send(token, http.MethodGet, r.path, "")
		}
		return send(token, http.MethodPost, r.path, r.body)
	}
	err := during(t, n, func() {
		send(root, http.MethodPost, "/api/v1/write", promWrite("shared", "alpha", 1))
		send(root, http.MethodPost, "/api/v1/write", promWrite("shared", "bravo", bravoValue))
		send(root, http.MethodPost, "/api/v1/write", promWrite("alpha_only", "alpha", 1))
		send(root, http.MethodPut, "/dashboards/usage", `{"charts":[],"shared_with":["customer"]}`)
		send(root, http.MethodPut, "/rules/sales", suspicion)
		err := fleet.Await(t.Context(), 30*time.Second, func(context.Context) error {
			_, routed := read(team, alertRead{path: "/api/v2/alerts"})
			_, stored := read(team, queryOf("ALERTS and on () ALERTS_FOR_STATE"))
			if !showsAlerts(routed) || !showsAlerts(stored) {
				return fmt.Errorf("the alert does not fire: %s %s", routed, stored)
			}
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
		for _, r := range slices.Concat(namingAlerts, includingAlerts) {
			if status, body := read(team, r); status != ok || !showsAlerts(body) || bravoData.MatchString(body) {
				t.Errorf("%q with the scope: %d %s, want the team's own alert", r, status, body)
			}
			if status, body := read("token-of-billing", r); status != ok || !showsAlerts(body) {
				t.Errorf("%q without a selector for read: %d %s, want the alerts", r, status, body)
			}
		}
		for _, r := range slices.Concat(namingAlerts, aboutAlerts) {
			if status, body := read(customer, r); status != rejected || !strings.Contains(body, "the scope alerts") {
				t.Errorf("%q without the scope: %d %s, want 403 with its name", r, status, body)
			}
		}
		for _, r := range includingAlerts {
			status, body := read(customer, r)
			if body = strings.ReplaceAll(body, `"key":"alertname"`, ""); status != ok || showsAlerts(body) {
				t.Errorf("%q without the scope: %d %s, want no alert", r, status, body)
			}
		}
		// Every other route responds as it does with the scope.
		for operation, list := range attempts {
			method, _, _ := strings.Cut(operation, " ")
			for _, one := range list {
				status, body := send(customer, method, one.path, one.body)
				isOfAlerts := status == rejected && strings.Contains(body, "the scope alerts")
				if showsAlerts(body) || (status != one.status && !isOfAlerts) {
					t.Errorf("%s %s without the scope: %d %s, want %d", method, one.path, status, body, one.status)
				}
			}
		}
		// A customer's own Prometheus sends its alerts by remote write.
		status, body := send(customer, http.MethodPost, "/api/v1/write", promWrite("ALERTS", "alpha", 1))
		if status != done {
			t.Errorf("a write of ALERTS without the scope: %d %s", status, body)
		}
	})
	if err != nil {
		t.Fatal(err)
	}
}
