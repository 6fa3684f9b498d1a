package e2e

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/node/nodetest"
	"github.com/raftmetrics/raftmetrics/tests/support/oracle"
	"github.com/raftmetrics/raftmetrics/tests/support/tool"
)

const (
	migrationRules = `groups:
- name: app
  rules:
  - {record: "job:requests:rate", expr: "sum by (job) (rate(requests_total[10s]))"}
  - {record: "le:wait:sum", expr: "sum by (le) (wait_seconds_bucket)"}
  - {record: "le:federated:sum", expr: "sum by (le) (federated_bucket)"}
  - {alert: Slow, expr: 'sum(wait_seconds_bucket{le=~"1|1[.]0"}) < 60 unless on () incident == 9', for: 1s}
  - {alert: Silenced, expr: wait_seconds_bucket == 50}
  - {alert: SilencedHere, expr: wait_seconds_bucket == 50 and on () incident > 1}
  - {alert: InTrial, expr: incident == 1}
  - {alert: Switched, expr: incident == 2}
  - {alert: Back, expr: incident == 3}
`
	migrationConfig = `global: {scrape_interval: 1s, evaluation_interval: 1s, external_labels: {site: eu}}
alerting:
  alertmanagers: [{static_configs: [{targets: ['%s']}]}]
rule_files: [rules.yml]
scrape_configs: [{job_name: app, static_configs: [{targets: ['%s']}]}]
`
	migrationRouting = `route: {receiver: mail, group_by: [alertname], group_wait: 0s, group_interval: 1s}
receivers:
- name: mail
  email_configs:
  - {to: a@example.org, from: b@example.org, smarthost: '%s', require_tls: false, send_resolved: true, html: x,
     headers: {Subject: '{{ .Status }} {{ .GroupLabels.alertname }}'}}
`
)

func freeAddress(t *testing.T) string {
	t.Helper()
	address, err := fleet.FreeAddress(t.Context(), fleet.Loopback)
	if err != nil {
		t.Fatal(err)
	}
	return address
}

// serveApplication returns the address of a target with steady, growing and noisy values.
func serveApplication(t *testing.T, incident *atomic.Int64) string {
	t.Helper()
	began := time.Now()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "text/plain; version=0.0.4")
		_, _ = fmt.Fprintf(w, `# TYPE wait_seconds histogram
wait_seconds_bucket{le="1"} 50
wait_seconds_bucket{le="+Inf"} 100
wait_seconds_sum 300
wait_seconds_count 100
# TYPE python_seconds histogram
python_seconds_bucket{le="1.0"} 5
python_seconds_bucket{le="+Inf"} 10
# TYPE federated_bucket untyped
federated_bucket{le="1"} 7
odd{text="a\"b\\c\né"} NaN
requests_total %d
noise %d
incident %d
capacity 10%s
`, time.Since(began).Milliseconds(), time.Now().UnixMicro()%97, incident.Load(), r.FormValue("digit"))
	}))
	t.Cleanup(server.Close)
	return server.Listener.Addr().String()
}

// migration is the machine of docs/migration.md. It stands in for systemctl.
type migration struct {
	*machine
	t                        *testing.T
	prometheus, alertmanager string // addresses
	config                   string
	running                  map[string]*node.Process
	steps                    []string // of the checklist, those that are left
}

func (m *migration) client(address string) *node.Client {
	c := node.NewClient("http://"+address, 1)
	m.t.Cleanup(c.Close)
	return c
}

func awaitResponse(t *testing.T, c *node.Client, path, want string) {
	t.Helper()
	awaitText(t, want, func() string {
		response, _ := c.Do(t.Context(), http.MethodGet, path, "")
		return response.Body
	})
}

func (m *migration) systemctl(action string, services ...string) {
	t := m.t
	for _, name := range services {
		switch {
		case action == "stop":
			if p := m.running[name]; p != nil {
				stop(t, p)
			}
		case name == "prometheus":
			m.running[name] = nodetest.RunPrometheus(t.Context(), t, m.folder, m.prometheus, m.config)
			awaitResponse(t, m.client(m.prometheus), "/api/v1/targets", `"health":"up"`)
		default:
			p, err := node.Spawn(t.Context(), name, nil, "--config.file="+m.folder+"/alertmanager.yml",
				"--storage.path="+m.folder+"/am", "--web.listen-address="+m.alertmanager, "--cluster.listen-address=")
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(p.Kill)
			m.running[name] = p
			awaitResponse(t, m.client(m.alertmanager), "/-/ready", "OK")
		}
	}
}

// follow types the next steps of the checklist.
func (m *migration) follow(steps int) {
	var waiting []example
	flush := func() {
		m.typeAll(m.t, waiting, shows)
		waiting = nil
		if m.t.Failed() {
			m.t.FailNow()
		}
	}
	for _, e := range examples(strings.Join(m.steps[:steps], "\n")) {
		switch words := strings.Fields(e.typed); {
		case words[0] == "systemctl":
			flush()
			m.systemctl(words[1], words[2:]...)
		case strings.HasPrefix(e.typed, "raftmetrics serve"):
			flush()
			m.systemctl("stop", "raftmetrics")
			m.running["raftmetrics"] = m.serve(m.t, e)
			if err := m.running["raftmetrics"].AwaitReady(m.t.Context()); err != nil {
				m.t.Fatal(err)
			}
		default:
			waiting = append(waiting, e)
		}
	}
	flush()
	m.steps = m.steps[steps:]
}

// newMigration starts Alertmanager, with a silence, and Prometheus.
func newMigration(t *testing.T, smtp, target string) *migration {
	t.Helper()
	nodetest.NeedPrometheus(t)
	tool.Find(t, "amtool", "prometheus-alertmanager")
	tool.Find(t, "promtool", "prometheus")
	m := &migration{
		machine: newMachine(t), t: t, prometheus: freeAddress(t), alertmanager: freeAddress(t),
		running: map[string]*node.Process{},
	}
	m.environment = append(m.environment, "DATA_DIR="+t.TempDir())
	m.config = fmt.Sprintf(migrationConfig, m.alertmanager, target)
	m.write(t, "rules.yml", migrationRules)
	m.write(t, "alertmanager.yml", fmt.Sprintf(migrationRouting, smtp))
	isVersion2 := nodetest.HistogramSetting(t) == "" // which only version 3 has
	bound := "1.0"
	if isVersion2 {
		bound = "1"
	}
	m.systemctl("start", "prometheus-alertmanager")
	m.typeAll(t, []example{
		{typed: "amtool --alertmanager.url=http://" + m.alertmanager +
			" silence add Silenced le=" + bound + " -a me -c why\n"},
	}, shows)
	m.systemctl("start", "prometheus")
	page := strings.NewReplacer("/etc/prometheus", m.folder, "/var/lib/prometheus/metrics2", m.folder+"/data",
		"/var/lib/prometheus/alertmanager", m.folder+"/am",
		"localhost:9090", m.prometheus, "localhost:9093", m.alertmanager, "TOKEN", node.Token,
	).Replace(readPage(t, "docs/migration.md"))
	if !isVersion2 {
		page = strings.ReplaceAll(page, " $bounds", "")
	}
	m.steps = strings.Split(page, "\n### ")[1:]
	return m
}

// TestMigration follows docs/migration.md there and back, while one alert fires throughout and two are silenced. The
// inbox gets exactly the e-mails that are due, and Prometheus ends with all samples.
func TestMigration(t *testing.T) {
	t.Parallel()
	var (
		incident atomic.Int64
		due      []string
	)
	in := newInbox(t)
	m := newMigration(t, in.smtp, serveApplication(t, &incident))
	expect := func(state int64, subject string) {
		t.Helper()
		incident.Store(state)
		due = append(due, subject)
		if got := subjectsOf(t, in.await(t, len(due))); !slices.Equal(got, due) {
			t.Fatalf("e-mails %q, want %q", got, due)
		}
	}
	prometheus, here := m.client(m.prometheus), m.client("localhost:"+m.port)
	expect(0, "firing Slow")
	before := time.Now()
	awaitScrapeAfter(t, prometheus, before)
	original := samplesOf(t, prometheus, before)

	m.follow(4)
	expect(1, "firing InTrial")
	awaitText(t, "InTrial", m.running["raftmetrics"].Log)
	expect(0, "resolved InTrial")
	awaitResponse(t, here, "/api/v1/query?query=absent(ALERTS%7Balertname=%22InTrial%22%7D)", "InTrial")
	m.follow(2)
	expect(0, "firing Slow")
	do(t, here, http.StatusOK, http.MethodPost, "/api/v2/silences", `{"createdBy":"me","comment":"why",
		"startsAt":"2020-01-01T00:00:00Z","endsAt":"2200-01-01T00:00:00Z",
		"matchers":[{"name":"alertname","value":"SilencedHere"},{"name":"le","value":"1.0"}]}`)
	expect(2, "firing Switched")
	switched := time.Now()
	expect(0, "resolved Switched")
	awaitScrapeAfter(t, here, switched)
	ours := samplesOf(t, here, switched)

	m.follow(len(m.steps))
	expect(0, "firing Slow")
	expect(3, "firing Back")
	expect(0, "resolved Back")
	expect(9, "resolved Slow")
	for at, want := range map[time.Time]map[string][][2]any{before: original, switched: ours} {
		if diff := cmp.Diff(want, samplesOf(t, prometheus, at)); diff != "" || len(want) < 15 {
			t.Errorf("%d series until %v, which differ after the way back:\n%s", len(want), at, diff)
		}
	}
	samplesOf(t, prometheus, time.Now())
	t.Logf("%d e-mails; %d series are equal after the way back", len(due), len(ours))
}

// awaitScrapeAfter waits until all scrapes and evaluations up to a time are stored.
func awaitScrapeAfter(t *testing.T, c *node.Client, at time.Time) {
	t.Helper()
	for _, name := range []string{"up", "le:wait:sum"} {
		awaitResponse(t, c, fmt.Sprintf("/api/v1/query?query=timestamp(%s)%%3E%de-3", name, at.UnixMilli()), `"value"`)
	}
}

func subjectsOf(t *testing.T, messages []string) (subjects []string) {
	t.Helper()
	for _, message := range messages {
		var mail struct{ Subject []string }
		if err := json.Unmarshal([]byte(strings.TrimPrefix(message, "/smtp")), &mail); err != nil {
			t.Fatal(err)
		}
		subjects = append(subjects, mail.Subject...)
	}
	return subjects
}

// samplesOf returns the samples of each series up to a time, which must spell its bound in one way.
func samplesOf(t *testing.T, c *node.Client, at time.Time) map[string][][2]any {
	t.Helper()
	found, err := c.PromQL(t.Context(), `{__name__=~".+"}[1h]`, at)
	if err != nil {
		t.Fatal(err)
	}
	samples := map[string][][2]any{}
	for _, s := range found {
		key := strings.Replace(fmt.Sprint(s.Metric), "le:1.0", "le:1", 1)
		if samples[key] != nil {
			t.Errorf("%s is split into two spellings", key)
		}
		samples[key] = s.Values
	}
	return samples
}

// TestOwnExportImportsUnchanged goes to Prometheus and returns, with events and deltas that Prometheus cannot hold.
func TestOwnExportImportsUnchanged(t *testing.T) {
	t.Parallel()
	tool.Find(t, "promtool", "prometheus")
	p := start(t, t.TempDir())
	c := connect(t, p)
	for i, seconds := range []string{"00", "00", "01.000250", "02.000100", "02.000200"} {
		do(t, c, http.StatusCreated, http.MethodPost, "/metrics", fmt.Sprintf(
			`{"metric_name":"orders","tags":{"shop":"a.(b"},"value":%d,"timestamp":"2026-01-01T00:00:%sZ"}`, i, seconds,
		))
	}
	at := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	deltas := []oracle.Sample{{Host: "a", At: at, Value: 2}, {Host: "a", At: at.Add(time.Second), Value: 3}}
	do(t, c, http.StatusOK, http.MethodPost, "/v1/metrics", oracle.OTLPDeltas(oracle.Deltas, deltas),
		"Content-Type", "application/json")
	samples := func() string {
		return do(t, c, http.StatusOK, http.MethodGet, "/samples?format=csv&metric="+string(oracle.Deltas), "").Body +
			do(t, c, http.StatusOK, http.MethodGet, "/samples?format=csv&metric=orders", "").Body
	}
	before := samples()
	cmd := exec.CommandContext(t.Context(), "sh", "-ec", `"$0" export --all -o openmetrics | grep -v EOF > history.om
printf 'orders{shop="a.(b"} 77 1767225609\n# EOF\n' >> history.om
promtool tsdb create-blocks-from openmetrics history.om data
"$0" import data`, nodetest.Binary())
	cmd.Dir = t.TempDir()
	cmd.Env = append(cmd.Environ(), "RAFTMETRICS_SERVER="+p.URL, "AUTH_TOKEN="+node.Token)
	const summary = "stored 1 of 6 samples of 2 metrics in 2 series; 5 were stored already"
	if out, err := cmd.CombinedOutput(); err != nil || !strings.Contains(string(out), summary) {
		t.Fatalf("%s%v, want %s", out, err, summary)
	}
	added, kept := strings.CutPrefix(samples(), before)
	if !kept || strings.Count(added, "\n") != 1 || !strings.Contains(added, ",77,") {
		t.Errorf("got\n%swant one sample more than\n%s", samples(), before)
	}
}
