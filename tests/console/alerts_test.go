package console

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp/kb"

	"github.com/raftmetrics/raftmetrics/tests/support/browser"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
)

// alertingFiles relabel alerts, so that the two APIs show different labels. They all go to the receiver without an
// integration; if every route did, the page would say so only once.
var alertingFiles = map[string]string{
	"PROMETHEUS_CONFIG": `
global: {external_labels: {region: eu}}
alerting:
  alert_relabel_configs:
  - {source_labels: [alertname], regex: Dropped, action: drop}
  - {source_labels: [host], target_label: machine}
  - {regex: host, action: labeldrop}`,
	"ALERTMANAGER_CONFIG": `
route: {receiver: void, routes: [{matchers: [team=none], receiver: unused}]}
receivers: [{name: void}, {name: unused, webhook_configs: [{url: "http://127.0.0.1:1"}]}]
inhibit_rules: [{source_matchers: [alertname=Hot], target_matchers: [alertname=Warm], equal: [machine]}]`,
	"TOKENS_FILE": "me admin " + node.Token +
		"\nviewer read viewer-token-0123456789\nshop read,alerts{room=\"b\"} shop-token-0123456789abc\n",
}

const incidentRules = `
groups:
- name: first
  interval: 1s
  rules:
  - {alert: Dropped, expr: vector(1), labels: {severity: info}}
  - {alert: Warm, expr: heat > 20, labels: {severity: warning}}
  - {alert: Later, expr: heat > 35, for: 1h, labels: {severity: critical}}
  - alert: Hot
    expr: heat > 30
    labels: {severity: critical}
    annotations: {description: Open a window., runbook_url: "https://runbooks.test/hot", wiki: "javascript:alert(1)"}`

// TestAlerts follows the person on call from the first rule through an incident.
func TestAlerts(t *testing.T) {
	tier.Long(t)
	environment := make([]string, 0, len(alertingFiles)+1)
	environment = append(environment, "BIND_ADDR=127.0.0.1") // with TOKENS_FILE, the default is all interfaces
	for option, content := range alertingFiles {
		path := filepath.Join(t.TempDir(), "file")
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		environment = append(environment, option+"="+path)
	}
	u := open(t, serve(t, environment...).URL)
	u.expected = []string{"status of 401", "status of 403"}
	u.run("the first alert", theFirstAlert)
	u.run("an incident", anIncident)
	u.run("silences", silenceAndExpire)
	u.run("tokens", alertsWithLesserTokens)
	u.run("failures are no all-clear", noFalseAllClear)
	u.run("matchers", matchersRoundTrip)
	u.run("updates in place", patchKeepsTheFocus)
}

// callAPI sends a request that must succeed.
func (u *user) callAPI(method, path, body string) string {
	u.t.Helper()
	client := node.NewClient(u.node, 1)
	defer client.Close()
	response, err := client.Do(u.t.Context(), method, path, body)
	u.must(err)
	if response.Status >= http.StatusMultipleChoices {
		u.t.Fatalf("%s %s: %d %s", method, path, response.Status, response.Body)
	}
	return response.Body
}

// script runs statements in the page.
func (u *user) script(statements string) {
	u.t.Helper()
	_, err := browser.Evaluate[int](u.page, "{"+statements+"}; 0")
	u.must(err)
}

func theFirstAlert(t *testing.T, u *user) {
	t.Helper()
	u.hurryTimers()
	u.visit("#/alerts")
	u.see("Write your own alert")
	command, err := browser.Evaluate[string](u.page, "document.querySelector('pre').textContent")
	u.must(err)
	shell(t, strings.Replace(command, "10s", "1s", 1))
	u.see("No alerts are firing")
	u.callAPI("POST", "/write", "cpu_usage,host=<b>web-1 value=95.5")
	u.see("1 alert firing", "High", "no severity", "cpu_usage > 90", "machine=<b>web-1", "value 95.5", "Explore it")
	u.await("document.querySelector('.alert .chart').ariaLabel.includes('threshold 90')")

	u.script("document.querySelector('.alert summary').focus()")
	u.press(kb.Enter)
	u.await("!document.querySelector('.alert').open")
	u.press(kb.Enter)
	u.write("[type=search]", "web-2")
	u.see("No alerts match.")
	u.write("[type=search]", `HIGH host=~".*web-1"`)
	u.see("machine=<b>web-1")
	u.await("location.hash.includes('find=HIGH')")
	u.click("Explore it")
	u.await("location.hash.includes('promql=cpu_usage')")
}

func anIncident(t *testing.T, u *user) {
	t.Helper()
	u.callAPI("POST", "/write", "heat,host=a,room=a,instance=a:9100 value=40\nheat,host=b,room=b value=33\n"+
		"heat,host=c,room=c value=25\nnode_uname_info,instance=a:9100 value=1")
	u.callAPI("PUT", "/rules/first", incidentRules)
	u.callAPI("POST", "/api/v2/alerts", `[{"labels": {"alertname": "Backup", "severity": "ERROR"}}]`)
	u.hurryTimers()
	u.visit("#/alerts")
	u.see("5 alerts firing · 2 suppressed · 1 pending")
	u.counts("5", "")
	u.await("[...document.querySelectorAll('.alert summary b')].map((b) => b.textContent).join() === " +
		"'Hot,Backup,Warm,Dropped,Later'")
	u.see("2 inhibited")
	u.script("for (const card of document.querySelectorAll('.alert')) card.open = true")
	u.see("by Hot on a:9100", "Open a window.", "region=eu", "A program has posted them",
		"reaches no receiver (void has no integration)", "wiki: javascript:alert(1)")
	u.await(`document.querySelector('.alert a[href="https://runbooks.test/hot"][rel=noreferrer]') !== null`)
	u.await(`document.querySelector('a[href^="javascript"]') === null`)
	u.await(`document.querySelector('a[href*="name=Hosts&var-instance=a%3A9100&from="]') !== null`)

	// A new alert arrives above the row that has the focus and the selection.
	u.script(`window.row = document.querySelectorAll('.alert-list li')[1];
		row.querySelector('button').focus();
		getSelection().selectAllChildren(row.querySelector('code'))`)
	u.callAPI("POST", "/write", "heat,host=0,room=0 value=31")
	u.see("machine=0")
	u.await("row.contains(document.activeElement) && String(getSelection()) === 'machine=b'")

	u.visit("#/alerts?receiver=other")
	u.see("Only alerts for the receiver other", "No alerts match.")
}

func silenceAndExpire(t *testing.T, u *user) {
	t.Helper()
	count := func(want int) {
		t.Helper()
		if list := u.callAPI("GET", "/api/v2/silences", ""); strings.Count(list, `"id"`) != want {
			t.Fatalf("the silences are %s, want %d", list, want)
		}
	}
	u.visit("#/alerts?find=Hot+room%3Db")
	u.click("Silence: Hot")
	u.see("Matches 1 alert now")
	u.write("[name=author]", "<i>Kim")
	u.script("const form = document.querySelector('dialog form'); form.requestSubmit(); form.requestSubmit()")
	u.see("silenced by <i>Kim until")
	count(1)

	// The response to the first attempt is lost, so the user tries again.
	u.visit("#/alerts")
	u.click("Silence all: Warm")
	u.see("Matches 4 alerts now")
	u.await("document.querySelector('[name=author]').value === '<i>Kim'")
	u.script(`const real = fetch;
		window.fetch = async (address, options) => {
			const response = await real(address, options);
			if (options.method !== "POST") return response;
			window.fetch = real;
			throw new TypeError("lost");
		}`)
	u.click("Create the silence")
	u.see("This node is unreachable")
	u.click("Create the silence")
	u.see("4 silenced")
	count(2)

	u.visit("#/alerts?view=silences&find=Warm")
	u.see("Silences 4 alerts")
	u.click("Extend or edit")
	u.click("+1d")
	u.click("Save")
	u.see("ends in 1.1 d")
	count(2)
	u.click("Expire")
	u.see("Expired", "Would match 4 alerts", "Recreate")

	// Routing never sees this alert, but its silence clears the header too.
	u.visit("#/alerts")
	u.click("Silence: Dropped")
	u.click("Create the silence")
	u.see("4 alerts firing · 5 suppressed")
	u.counts("4", "")

	// A link of a notification opens a tab that has no token yet.
	u.module("base/api")
	u.script("api.setToken('unknown')")
	u.must(u.page.Go("about:blank"))
	u.must(u.page.Go(u.node + `/#/silences/new?filter=%7Balertname%3D~%22Hot%7CLater%22%7D`))
	u.see("Which token?")
	u.write("dialog input", node.Token)
	u.press(kb.Enter)
	u.see("Matches 4 alerts now, of which 1 pending")
	u.write("[name=start]", time.Now().Add(time.Hour).UTC().Format(time.RFC3339))
	u.write("[name=end]", "soon")
	u.see("The end must be a duration")
	u.click("8h")
	u.click("Create the silence")
	u.see("Pending", "starts in")
}

func alertsWithLesserTokens(t *testing.T, u *user) {
	t.Helper()
	u.module("base/api")
	defer u.script("sessionStorage.clear()")
	u.script("api.setToken('viewer-token-0123456789')")
	u.visit("#/alerts?view=silences&find=machine")
	u.click("Expire")
	u.see("This token may not change silences", "scope silence")
	u.script("api.setToken('shop-token-0123456789abc')")
	u.visit("#/alerts")
	u.see("This token is restricted", "2 suppressed", "silenced")
}

func noFalseAllClear(t *testing.T, u *user) {
	t.Helper()
	ended := time.Now().Format(time.RFC3339Nano)
	u.callAPI("POST", "/api/v2/alerts",
		`[{"labels": {"alertname": "Backup", "severity": "ERROR"}, "endsAt": "`+ended+`"}]`)
	u.callAPI("PUT", "/rules/first",
		`{groups: [{name: first, interval: 1s, rules: [{alert: Broken, expr: "heat + on () heat"}]}]}`)
	u.hurryTimers()
	u.visit("#/alerts")
	u.see("The rule Broken fails", "Alerts may be missing")
	u.callAPI("PUT", "/rules/first", `{groups: [{name: first, interval: 1s, rules: [{alert: No, expr: heat > 99}]}]}`)
	u.see("No alerts are firing")
	u.script("window.realFetch = fetch; window.fetch = () => Promise.reject(new TypeError('down'))")
	defer u.script("window.fetch = realFetch")
	u.see("The alerts cannot be loaded", "Alerts may be missing")
}
