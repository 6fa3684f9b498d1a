package e2e

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/node/nodetest"
	"github.com/raftmetrics/raftmetrics/tests/support/tool"
)

const (
	routingExternalURL = "http://alerts.example"
	// routingConfig sends to an inbox only: it replaces the default URL of each integration that it uses.
	routingConfig = `
global:
  smtp_smarthost: SMTP
  smtp_from: alerts@example.org
  smtp_require_tls: false
  slack_api_url: INBOX/slack/s3cret
  pagerduty_url: INBOX/pagerduty
templates: [templates/*.tmpl]
route:
  receiver: chat
  group_by: [alertname]
  group_wait: 1s
  group_interval: 2s
  routes:
  - {matchers: [severity=critical], receiver: pager, continue: true}
  - {matchers: [severity=critical], receiver: mail, group_by: [site]}
  - {matchers: [team=night], mute_time_intervals: [always]}
inhibit_rules: [{source_matchers: [alertname=NodeDown], target_matchers: [alertname=Slow], equal: [node]}]
time_intervals: [{name: always, time_intervals: [{weekdays: ['sunday:saturday']}]}]
receivers:
- {name: chat, slack_configs: [{channel: '#ops', send_resolved: true, text: '{{ template "summaries" . }}'}]}
- {name: pager, pagerduty_configs: [{routing_key: s3cret, details: {summaries: '{{ template "summaries" . }}'}}]}
- {name: mail, email_configs: [{to: ops@example.org, send_resolved: true, text: '{{ template "summaries" . }}'}]}
`
	routingTemplate = `{{ define "summaries" }}{{ range .Alerts }}{{ .Status | toUpper }} {{ .Annotations.summary ` +
		`}}; {{ end }}{{ end }}`
)

func writeRoutingFile(t *testing.T, path, content string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
}

// writeRoutingConfig returns the path of an alertmanager.yml for an inbox.
func writeRoutingConfig(t *testing.T, in *inbox) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "alertmanager.yml")
	writeRoutingFile(t, path, strings.NewReplacer("SMTP", in.smtp, "INBOX", in.url).Replace(routingConfig))
	writeRoutingFile(t, filepath.Join(filepath.Dir(path), "templates", "own.tmpl"), routingTemplate)
	return path
}

func awaitText(t *testing.T, want string, get func() string) {
	t.Helper()
	err := fleet.Await(t.Context(), time.Minute, func(context.Context) error {
		if got := get(); !strings.Contains(got, want) {
			return fmt.Errorf("got %s, want %s in it", got, want)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

// startAlertmanager runs the installed Alertmanager on loopback, without gossip.
func startAlertmanager(t *testing.T, config string) *node.Client {
	t.Helper()
	binary := tool.Find(t, "prometheus-alertmanager", "prometheus-alertmanager")
	address, err := fleet.FreeAddress(t.Context(), fleet.Loopback)
	if err != nil {
		t.Fatal(err)
	}
	p, err := node.Spawn(t.Context(), binary, nil, "--config.file="+config, "--storage.path="+t.TempDir(),
		"--web.listen-address="+address, "--cluster.listen-address=", "--web.external-url="+routingExternalURL)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(p.Kill)
	p.URL = "http://" + address
	c := connect(t, p)
	awaitText(t, "OK", func() string {
		response, _ := c.Do(t.Context(), http.MethodGet, "/-/ready", "")
		return response.Body
	})
	return c
}

// incidentAlerts are alerts that are grouped, inhibited, muted and silenced.
func incidentAlerts(startsAt, endsAt time.Time) string {
	var alerts []string
	for _, labels := range []string{
		`"alertname":"NodeDown","node":"a","severity":"critical","site":"Zürich"`,
		`"alertname":"NodeDown","node":"b","severity":"critical","site":"Zürich"`,
		`"alertname":"Slow","node":"a"`, `"alertname":"Slow","node":"c"`, `"alertname":"Slow","node":"d"`,
		`"alertname":"Muted","team":"night"`, `"alertname":"Silenced"`,
	} {
		alerts = append(alerts, fmt.Sprintf(
			`{"labels":{%s},"annotations":{"summary":"<b>%d & `+
				`more"},"generatorURL":"http://rules.example/g","startsAt":%q,"endsAt":%q}`,
			labels, len(alerts), startsAt.Format(time.RFC3339Nano), endsAt.Format(time.RFC3339Nano)))
	}
	return "[" + strings.Join(alerts, ",") + "]"
}

// pagerDutyDefaults matches the four default details of a PagerDuty event, as an inbox indents them.
var pagerDutyDefaults = regexp.MustCompile(`(?m)^   "(num_)?(firing|resolved)": (\[\n(?s:.*?)\n   \],|.*)\n`)

// withoutVersionDifferences sorts messages, and removes all that has changed since Alertmanager 0.25:
//   - PagerDuty's default details are JSON lists and numbers, not text.
//   - The default e-mail links to schema.org by HTTPS.
func withoutVersionDifferences(messages []string) []string {
	for i, message := range messages {
		messages[i] = strings.ReplaceAll(pagerDutyDefaults.ReplaceAllString(message, ""), "http://schema.org",
			"https://schema.org")
	}
	slices.Sort(messages)
	return messages
}

// TestRoutingAgreesWithAlertmanager gives both the same file, silence and alerts, and compares what arrives.
func TestRoutingAgreesWithAlertmanager(t *testing.T) {
	t.Parallel()
	theirs, ours := newInbox(t), newInbox(t)
	alertmanager := startAlertmanager(t, writeRoutingConfig(t, theirs))
	raftmetrics := connect(t, start(t, t.TempDir(),
		"ALERTMANAGER_CONFIG="+writeRoutingConfig(t, ours), "EXTERNAL_URL="+routingExternalURL))
	post := func(path, body string) {
		t.Helper()
		do(t, alertmanager, http.StatusOK, http.MethodPost, path, body)
		do(t, raftmetrics, http.StatusOK, http.MethodPost, path, body)
	}
	now := time.Now()
	post("/api/v2/silences", fmt.Sprintf(
		`{"matchers":[{"name":"alertname","value":"Sil.*","isRegex":true}],"startsAt":%q,"endsAt":%q,"createdBy":"me","comment":"c"}`,
		now.Format(time.RFC3339),
		now.Add(time.Hour).Format(time.RFC3339),
	))
	now = time.Now()
	post("/api/v2/alerts", incidentAlerts(now, now.Add(time.Hour)))
	theirs.await(t, 3)
	ours.await(t, 3)
	const path = "/api/v2/alerts"
	for _, query := range [][]string{
		nil,
		{"inhibited", "false", "silenced", "false"},
		{"active", "false"},
		{"receiver", "mail"},
		{"filter", `node!~"a|c"`},
	} {
		var want, got []struct {
			Fingerprint         string
			Labels, Annotations map[string]string
			StartsAt, EndsAt    time.Time
			Status              struct {
				State       string
				InhibitedBy []string
			}
		}
		if err := alertmanager.Get(t.Context(), path, &want, query...); err != nil || len(want) == 0 {
			t.Fatalf("the alerts %q of Alertmanager: %v, %v", query, want, err)
		}
		if err := raftmetrics.Get(t.Context(), path, &got, query...); err != nil || !cmp.Equal(want, got) {
			t.Errorf("the alerts %q: %v (-Alertmanager +RaftMetrics):\n%s", query, err, cmp.Diff(want, got))
		}
	}
	post("/api/v2/alerts", incidentAlerts(now, time.Now()))
	want, got := withoutVersionDifferences(theirs.await(t, 6)), withoutVersionDifferences(ours.await(t, 6))
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("the messages differ (-Alertmanager +RaftMetrics):\n%s", diff)
	}
}

// TestAmtool runs each of amtool's commands that talks to a server.
func TestAmtool(t *testing.T) {
	t.Parallel()
	binary, in := tool.Find(t, "amtool", "prometheus-alertmanager"), newInbox(t)
	p := start(t, t.TempDir(), "ALERTMANAGER_CONFIG="+writeRoutingConfig(t, in))
	credentials := filepath.Join(t.TempDir(), "http.yml")
	writeRoutingFile(t, credentials, "authorization: {credentials: "+node.Token+"}")
	f := func(arguments string, want ...string) string {
		t.Helper()
		command := exec.CommandContext(t.Context(), binary,
			append([]string{"--alertmanager.url=" + p.URL, "--http.config.file=" + credentials},
				strings.Fields(arguments)...)...)
		command.Env = []string{"HOME=" + t.TempDir()}
		var warnings strings.Builder // that its version is another one
		command.Stderr = &warnings
		out, err := command.Output()
		if err != nil {
			t.Fatalf("amtool %s: %v\n%s%s", arguments, err, out, &warnings)
		}
		for _, text := range want {
			text, absent := strings.CutPrefix(text, "not ")
			if strings.Contains(string(out), text) == absent {
				t.Errorf("amtool %s: it is %v that the output has %q:\n%s", arguments, absent, text, out)
			}
		}
		return strings.TrimSpace(string(out))
	}
	f("config show", "receiver: pager", "inhibit_rules", "not s3cret", "not "+in.url)
	f("config routes", "receiver: mail")
	f("config routes test severity=critical", "pager,mail")
	f("cluster show", "ready")
	f("alert add NodeDown node=a severity=critical --annotation=summary=gone")
	f("alert add Slow node=a")
	f("alert add Hot")
	f("alert query", "NodeDown", "gone", "Hot", "not Slow")
	f("alert query --inhibited", "Slow", "suppressed", "not Hot")
	f("alert query --receiver=mail -o json", "NodeDown", "not Hot")
	f("alert query node=~a|b", "NodeDown", "not Hot")
	id := f("silence add severity!=critical --author=me --comment=noise")
	f("silence query", id, `severity!="critical"`)
	f("silence query severity!=critical", id)
	f("alert query --silenced", "Hot", "not NodeDown")
	f("silence update --duration=3h "+id, id)
	exported := filepath.Join(t.TempDir(), "silences.json")
	writeRoutingFile(t, exported, f("silence query -o json"))
	f("silence expire " + id)
	f("silence expire " + id)
	f("silence query --expired", id)
	f("alert query", "Hot")
	f("silence import " + exported)
	f("alert query", "not Hot")
}

// TestRoutingReloadsAndRestarts follows one node through a broken file, a changed template, and a restart during which
// a rule disappears.
func TestRoutingReloadsAndRestarts(t *testing.T) {
	t.Parallel()
	in, data := newInbox(t), t.TempDir()
	path := writeRoutingConfig(t, in)
	valid, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	prometheus, rules := filepath.Join(filepath.Dir(path), "prometheus.yml"), filepath.Join(filepath.Dir(path),
		"rules.yml")
	writeRoutingFile(t, prometheus, "{global: {external_labels: {site: x}}, rule_files: [rules.yml]}")
	const group = "groups: [{name: g, interval: 1s, rules: [%s]}]"
	const hot, cold = "{alert: Hot, expr: vector(1)}", "{alert: Cold, expr: vector(1)}"
	writeRoutingFile(t, rules, fmt.Sprintf(group, hot))
	writeRoutingFile(t, path, "route: {receiver: nobody}")
	environment := []string{"ALERTMANAGER_CONFIG=" + path, "PROMETHEUS_CONFIG=" + prometheus}
	p := start(t, data, environment...)
	c := connect(t, p)
	awaitText(t, "routing_fails", func() string {
		response, _ := c.Do(t.Context(), http.MethodGet, "/health", "")
		return response.Body
	})
	do(t, c, http.StatusConflict, http.MethodPost, "/api/v2/alerts", `[{"labels":{"a":"b"}}]`)
	writeRoutingFile(t, path, string(valid))
	in.await(t, 1)

	writeRoutingFile(t, filepath.Join(filepath.Dir(path), "templates", "own.tmpl"),
		`{{ define "summaries" }}changed{{ end }}`)
	awaitText(t, "changed", func() string {
		do(t, c, http.StatusOK, http.MethodPost, "/alerts/test", "")
		messages := in.await(t, 2)
		return messages[len(messages)-1]
	})
	writeRoutingFile(t, rules, fmt.Sprintf(group, hot+","+cold))
	awaitText(t, "[FIRING:1] Cold", func() string { return strings.Join(in.await(t, 1), "") })
	stop(t, p)
	writeRoutingFile(t, rules, fmt.Sprintf(group, hot))
	start(t, data, environment...)
	awaitText(t, "[RESOLVED] Cold (x)", func() string { return strings.Join(in.await(t, 1), "") })
	messages := slices.DeleteFunc(in.await(t, 1), func(m string) bool { return strings.Contains(m, "TestAlert") })
	if len(messages) != 3 {
		t.Errorf("got %d messages, want those of Hot, Cold, and the end of Cold:\n%s", len(messages), messages)
	}
}

func TestAlertsTestNamesUntestedReceivers(t *testing.T) {
	t.Parallel()
	in := newInbox(t)
	f := func(root string, wantUntested int, want string) {
		t.Helper()
		path := filepath.Join(t.TempDir(), "alertmanager.yml")
		writeRoutingFile(t, path, fmt.Sprintf(`
route:
  receiver: %s
  routes: [{matchers: [severity=critical], receiver: pager}, {matchers: [severity=info], receiver: nobody}]
receivers:
- {name: nobody}
- {name: chat, slack_configs: [{api_url: %[2]q}]}
- {name: pager, slack_configs: [{api_url: %[2]q}]}
`, root, in.url+"/slack"))
		p := start(t, t.TempDir(), "ALERTMANAGER_CONFIG="+path)
		var out []byte
		awaitText(t, want, func() string {
			cmd := exec.CommandContext(t.Context(), nodetest.Binary(), "alerts", "test", "--server", p.URL)
			cmd.Env = []string{"AUTH_TOKEN=" + node.Token}
			out, _ = cmd.CombinedOutput() // It fails until the node routes.
			return string(out)
		})
		if got := strings.Count(string(out), "was not tested"); got != wantUntested {
			t.Errorf("%d untested receivers, want %d: %s", got, wantUntested, out)
		}
	}
	f("chat", 1, `"accepted":true,"error":null}],"untested":["pager"]`)
	f("nobody", 0, "to one without integrations")
}
