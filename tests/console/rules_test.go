package console

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp/kb"

	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
)

func TestRules(t *testing.T) {
	tier.Long(t)
	const reader = "a-token-that-only-reads"
	folder := t.TempDir()
	for name, text := range map[string]string{
		"prometheus.yml": "rule_files: [disk.yml]",
		"tokens":         "reader read " + reader,
		"disk.yml":       "groups: [{name: disk, rules: [{alert: OnDisk, expr: heat > 99}]}]",
	} {
		if err := os.WriteFile(filepath.Join(folder, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	p := serve(t, "PROMETHEUS_CONFIG="+filepath.Join(folder, "prometheus.yml"),
		"BIND_ADDR=127.0.0.1", "AUTH_TOKEN="+node.Token, "TOKENS_FILE="+filepath.Join(folder, "tokens"))
	for _, age := range []time.Duration{2 * time.Minute, 0} {
		loadAt(t, p, time.Now().Add(-age), "heat,room=<b>attic value=35", "heat,room=cellar value=12")
	}
	u := open(t, p.URL)
	u.expected = []string{"status of 400", "status of 403", "status of 409"}
	// The console's buttons delete this file, too.
	u.expectDeletion("/rules/console")
	u.ruleRequest(http.MethodPut, "/rules/blink", blinkingRule) // it runs during the first subtests
	u.run("a rule is created and deleted", createAndDeleteRule)
	u.run("the rule of a chart drops ended series, and slow ones are reported", endedAndSlowSeries)
	u.run("an edit keeps the file, the alerts and concurrent changes", editRule)
	u.run("the preview agrees with the evaluator", previewAgreesWithEvaluator)
	u.run("the preview agrees with the state machine", previewAgreesWithAdvance)
	u.run("the preview finds what would fail", failingRules)
	u.run("a closed editor sends no requests", closedEditor)
	u.run("the preview says what it omits", previewOfTooMuch)
	u.run("a thousand rules", manyRules)
	u.run("the preview draws the group's evaluations", previewDrawsEvaluations)
	u.run("the condition of a chart", conditionOfChart)
	u.run("a reopened rule has its condition", reopenedRules)
	u.run("the rules of released consoles reopen unchanged", releasedRules)
	u.run("an update keeps the alerts", updateKeepsAlerts)
	u.run("the rule of an imported panel", importedPanelRules)
	u.run("thresholds in percent", thresholdsInPercent)
	u.run("orders with plain dates", datedOrders)
	u.run("slow gauges", slowGauges)
	u.run("events that stop count as 0", stoppedEvents)
	u.run("the rule of a chart sees all events", busyEvents)
	u.run("failing analysis", failingAnalysis)
	u.run("the rule of a chart sees a late sample", lateSample)
	u.run("expressions", ruleExpressions)
	u.run("a token that may only read saves nothing", func(_ *testing.T, u *user) {
		u.module("base/api")
		u.await(fmt.Sprintf("(api.setToken(%q), true)", reader))
		u.visit("#/alerts?view=rules&file=api/many&group=g0&rule=A0")
		u.write("[name=for]", "5m")
		u.click("Save")
		u.see("Not saved: ", "admin")
	})
}

// ruleRequest sends a request that must succeed, and returns the body of the response.
func (u *user) ruleRequest(method, path, body string) string {
	u.t.Helper()
	if method == http.MethodDelete {
		u.expectDeletion(path)
	}
	client := node.NewClient(u.node, 1)
	defer client.Close()
	response, err := client.Do(u.t.Context(), method, path, body)
	if err != nil || response.Status >= http.StatusMultipleChoices {
		u.t.Fatalf("%s %s: %d %s, %v", method, path, response.Status, response.Body, err)
	}
	return response.Body
}

// expectDeletion lets an open page read a deleted rule file, which the console takes for an empty one.
func (u *user) expectDeletion(path string) {
	u.expected = append(u.expected, "404 (Not Found) "+u.node+path+"/groups")
}

// awaitResponse repeats a GET request until its response contains part, and returns the response.
func (u *user) awaitResponse(path, part string) string {
	u.t.Helper()
	poll := time.NewTicker(50 * time.Millisecond)
	defer poll.Stop()
	for deadline := time.Now().Add(time.Minute); ; <-poll.C {
		body := u.ruleRequest(http.MethodGet, path, "")
		if strings.Contains(body, part) {
			return body
		}
		if time.Now().After(deadline) {
			u.t.Fatalf("GET %s: got %s, want %s in it", path, body, part)
		}
	}
}

func createAndDeleteRule(t *testing.T, u *user) {
	t.Helper()
	u.visit("#/alerts?view=rules&new=alert&expr=haet")
	u.see("Matches no series", "The nearest is heat")
	u.write("[name=expr]", `heat{room="roof"} > 1`)
	u.press(kb.Enter)
	u.see("Matches no series", `No series matches heat{room="roof"}`)
	u.ruleRequest(http.MethodPost, "/write", "fresh value=1") // no evaluation would have seen it yet
	u.write("[name=expr]", "fresh > 50")
	u.press(kb.Enter)
	u.await("/Has no values yet|Would not have fired/.test(document.body.innerText)") // the latter if one was just due
	u.write("[name=expr]", "heat / fresh > 0")
	u.press(kb.Enter)
	u.see("Has no values", "computes nothing")
	u.write("[name=expr]", "heat * 1")
	u.see("Without a threshold")
	u.write("[name=threshold]", "30")
	u.press(kb.Enter)
	u.click("Location")
	u.write("[name=interval]", "1s")
	u.write("[name=name]", "Hot")
	u.see("Would have fired 1 alert", "<b>attic", "threshold 30", "A shorter range is exact")
	u.click("Annotations")
	u.write("[name=summary]", "{{ $nothing }}")
	u.click("Save")
	u.see(`Not saved: annotation "summary"`, "undefined variable")

	u.visit("#/alerts?view=rules") // the draft outlasts this
	u.click("New rule")
	u.visit("#/alerts?view=rules&new=alert&expr=haet")
	u.see("Not saved yet")
	u.click("Annotations")
	u.write("[name=summary]", "#1: {{ $value }}")
	u.write("[name=severity]", "critical")
	u.click("Save")
	u.see("api/console", "heat * 1 > 30")
	const want = `groups:
  - name: default
    interval: 1s
    rules:
      - alert: Hot
        expr: heat * 1 > 30
        labels:
          severity: critical
        annotations:
          summary: '#1: {{ $value }}'
`
	if got := u.ruleRequest(http.MethodGet, "/rules/console", ""); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}

	u.click("Hot")
	u.click("Location")
	u.write("[name=file]", "team/rooms")
	u.see("its active alerts start over")
	u.click("Save")
	u.see("api/team/rooms")
	u.click("Hot")
	u.click("Delete")
	u.click("Delete the rule")
	u.see("2 rules in 2 groups")
	if files := u.ruleRequest(http.MethodGet, "/rules", ""); strings.Contains(files, "default") {
		t.Errorf("after a move and a deletion, the files are %s", files)
	}
}

func editRule(t *testing.T, u *user) {
	t.Helper()
	const file = `# Ask facilities first.
groups:
  - name: rooms
    interval: 1s
    query_offset: 1ms
    limit: 9
    labels: {team: facilities}
    rules:
      - {alert: Warm, expr: heat > 40, labels: {severity: critical}}
      - alert: Warm
        expr: | # in degrees
          heat > 30
        labels: {severity: warning, team: ""}
        annotations: {summary: Warm, dashboard: "a\r\nb "}
`
	const status = "/api/v1/rules?rule_name[]=Warm"
	activeAt := func(body string) string {
		_, rest, _ := strings.Cut(body, `"activeAt":`)
		at, _, _ := strings.Cut(rest, ",")
		return at
	}
	u.ruleRequest(http.MethodPut, "/rules/rooms", file)
	before := activeAt(u.awaitResponse(status, "activeAt"))
	u.visit("#/alerts?view=rules&file=api/rooms&group=rooms&rule=Warm&nth=1")
	u.see("The group adds the labels team=facilities")
	u.write("[name=summary]", "Too warm")
	theirs := strings.Replace(file, "heat > 40", "heat > 45", 1)
	u.ruleRequest(http.MethodPut, "/rules/rooms", theirs)
	u.click("Save")
	u.see("2 of 4 rules")
	want := strings.Replace(theirs, "summary: Warm", "summary: Too warm", 1)
	if got := u.ruleRequest(http.MethodGet, "/rules/rooms", ""); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
	if after := activeAt(u.awaitResponse(status, `"summary":"Too warm"},"state":"firing"`)); after != before {
		t.Errorf("the alert is active since %s, want %s as before the edit", after, before)
	}

	u.visit("#/alerts?view=rules&file=api/rooms&group=rooms&rule=Warm")
	u.write("[name=for]", "5m")
	u.ruleRequest(http.MethodPut, "/rules/rooms", file)
	u.click("Save")
	u.see("somebody has changed this rule", "expr: heat > 40")
	if got := u.ruleRequest(http.MethodGet, "/rules/rooms", ""); got != file {
		t.Errorf("a conflicting edit has changed the file to\n%s", got)
	}
	u.click("Replace it with mine")
	u.see("heat > 45", "for 5 min")

	u.visit("#/alerts?view=rules&file=api/rooms&group=rooms&rule=Warm")
	u.write("[name=for]", "6m")
	critical := "      - {alert: Warm, expr: heat > 40, labels: {severity: critical}}\n"
	u.ruleRequest(http.MethodPut, "/rules/rooms", strings.Replace(file, critical, "", 1))
	u.click("Save")
	u.see("renamed, moved or deleted") // the other rule of that name must not be offered for replacement
	u.ruleRequest(http.MethodDelete, "/rules/rooms", "")
}

func failingRules(t *testing.T, u *user) {
	t.Helper()
	u.ruleRequest(http.MethodPut, "/rules/limited",
		"groups: [{name: g, interval: 30s, limit: 1, rules: [{alert: A, expr: heat > 1}]}]")
	u.visit("#/alerts?view=rules&file=api/limited&group=g&rule=A")
	u.see("Would have failed", "up to 2 alerts at once, and the group's limit is 1")
	u.click("Add label")
	u.write("[name=label-name]", "room")
	u.write("[name=label-value]", "all")
	u.press(kb.Tab)
	u.see("Would have failed", "the same labels")
	u.ruleRequest(http.MethodDelete, "/rules/limited", "")
}

// closedEditor leaves before the pause after typing has passed. The test's longer timer fires after the editor's.
func closedEditor(t *testing.T, u *user) {
	t.Helper()
	u.ruleRequest(http.MethodPut, "/rules/closed", "groups: [{name: g, rules: [{alert: A, expr: heat > 1}]}]")
	u.visit("#/alerts?view=rules&file=api/closed&group=g&rule=A")
	u.see("Would have fired")
	u.script(`const sent = [];
		const send = fetch;
		addEventListener("hashchange", () => {
			window.fetch = (path, options) => (sent.push(String(path)), send(path, options));
			setTimeout(() => Object.assign(window, { fetch: send, sentAfterClosing: sent }), 1000);
		}, { once: true });
		document.querySelector("[name=expr]").dispatchEvent(new Event("input", { bubbles: true }));
		location.hash = "#/metrics"`)
	u.await(`window.sentAfterClosing?.every((path) => !path.includes("/rules/closed"))`)
	u.ruleRequest(http.MethodDelete, "/rules/closed", "")
}

func manyRules(t *testing.T, u *user) {
	t.Helper()
	var file strings.Builder
	file.WriteString("groups:\n")
	for i := range 1000 {
		if i%100 == 0 {
			fmt.Fprintf(&file, "- name: g%d\n  interval: 1y\n  rules:\n", i/100)
		}
		fmt.Fprintf(&file, "  - {alert: A%d, expr: metric_%[1]d > 1}\n", i)
	}
	file.WriteString("- {name: last, interval: 1s, rules: [{record: same, expr: heat, labels: {room: all}}]}\n")
	u.ruleRequest(http.MethodPost, "/write", "heat,room=hall value=20\nheat,room=cellar value=12") // within lookback
	// The preview of a recording rule has a value every 5 minutes, so its last one may be that old.
	u.ruleRequest(http.MethodPost, "/write", fmt.Sprintf("heat,room=hall value=20 %d\nheat,room=cellar value=12 %[1]d",
		time.Now().Add(-10*time.Minute).UnixNano()))
	u.ruleRequest(http.MethodPut, "/rules/many", file.String())
	u.awaitResponse("/api/v1/rules?rule_name[]=same", "lastError")
	u.visit("#/alerts?view=rules")
	u.see("1,002 rules in 12 groups · 1 failing", "same labelset")
	u.await("document.querySelector('.rule-group b').textContent === 'last'")
	u.await("document.querySelectorAll('.rule-group li').length < 100")
	u.write("[type=search]", "METRIC_987")
	u.see("1 of 1,002 rules", "A987")
	u.write("[type=search]", "labelset")
	u.see("1 of 1,002 rules")
	u.click("same")
	u.see("Its last evaluation failed", "Would have failed", "the same labels")
	u.visit("#/alerts?view=rules&find=ondisk")
	u.click("OnDisk")
	u.see("read-only here", "disk.yml", "Would not have fired")
}
