package cluster

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
)

const (
	monitoredTargets = 16
	monitoredGroups  = 8
	// alertPeriod is how long each alert fires, and then rests. It is longer than any failover.
	alertPeriod = 30 * time.Second
)

// monitored is a fleet of three with targets, rule groups and a webhook. It counts what was due and what was done.
type monitored struct {
	*fleet.Fleet
	t          *testing.T
	config     string // the path of prometheus.yml
	receiver   string // the URL of the server with the paths /hook, /heartbeat and /unreachable
	heartbeats atomic.Int64
	finding    string    // what check has found wrong with the notifications
	lags       *lagWatch // nil unless the test has started one
	mu         struct {
		sync.Mutex
		delivered map[notification][]string // for each delivery, its time and its sender
	}
}

// notification identifies a change of the alert of a group.
type notification struct {
	group, status string
	startsAt      int64 // Unix time
}

// newMonitored returns a fleet whose nodes are neither configured nor running.
func newMonitored(t *testing.T) *monitored {
	t.Helper()
	m := &monitored{t: t, config: clocks(t, monitoredTargets)}
	m.mu.delivered = map[notification][]string{}
	var rules strings.Builder
	rules.WriteString("groups:\n")
	for i := range monitoredGroups {
		fmt.Fprintf(&rules, `- name: g%[1]d
  interval: %[2]v
  rules:
  - {record: "steps:g%[1]d", expr: "steps:g%[1]d + 1 or vector(1)"}
  - {alert: Odd, expr: "floor((vector(time()) + %[3]d) / %[4]v) %% 2 > 0", labels: {group: g%[1]d}}
`, i, scrapeEvery, 7*i, alertPeriod.Seconds())
	}
	jobs, err := os.ReadFile(m.config)
	must(t, err)
	must(t, os.WriteFile(m.config, append(jobs, "rule_files: [rules.yml]\n"...), 0o600))
	must(t, os.WriteFile(filepath.Join(filepath.Dir(m.config), "rules.yml"), []byte(rules.String()), 0o600))
	server := httptest.NewServer(m)
	t.Cleanup(server.Close)
	t.Cleanup(func() { // This follows the nodes' logs, so that the end of the output has the cause.
		if m.finding != "" {
			t.Log(m.finding)
		}
		if m.lags != nil {
			t.Log(m.lags.stop())
		}
	})
	m.receiver, m.Fleet = server.URL, prepare(t, 2)
	return m
}

// ServeHTTP implements the receivers.
func (m *monitored) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	switch r.URL.Path {
	case "/heartbeat":
		m.heartbeats.Add(1)
		return
	case "/unreachable":
		panic(http.ErrAbortHandler)
	}
	var body struct {
		ExternalURL string
		Alerts      []struct {
			Status   string
			Labels   map[string]string
			StartsAt time.Time
		}
	}
	if err := json.NewDecoder(r.Body).Decode(&body); err != nil {
		w.WriteHeader(http.StatusBadRequest)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, a := range body.Alerts {
		n := notification{a.Labels["group"], a.Status, a.StartsAt.Unix()}
		m.mu.delivered[n] = append(m.mu.delivered[n], time.Now().Format("15:04:05.000 from ")+body.ExternalURL)
	}
}

// configure gives a node the complete monitoring configuration for its next start, and then the overrides.
func (m *monitored) configure(n *fleet.Node, overrides ...string) {
	n.Environment = append(n.Environment, "PROMETHEUS_CONFIG="+m.config, "ALERT_WEBHOOK_URL="+m.receiver+"/hook",
		"ALERT_HEARTBEAT_URL="+m.receiver+"/heartbeat")
	n.Environment = append(n.Environment, overrides...)
}

// setRules adds a rule file over the API.
func (m *monitored) setRules(text string) {
	m.t.Helper()
	putRules(m.t, m.Nodes[0], "test", text)
}

// putRules stores a rule file. It sends the file again only while the node asks for that, which the node does when the
// meta group changes its leader or is slow to commit.
func putRules(t *testing.T, n *fleet.Node, name, text string) {
	t.Helper()
	must(t, fleet.Await(t.Context(), healMax, func(ctx context.Context) error {
		response, err := n.Client.Do(ctx, http.MethodPut, "/rules/"+name, text, "Content-Type", "application/yaml")
		if strings.Contains(response.Body, `"outcome_unknown"`) {
			return errors.New(response.Body)
		}
		if err != nil || response.Status >= http.StatusMultipleChoices {
			t.Fatalf("set the rules: %v, %v", response, err)
		}
		return nil
	}))
}

// awaitWorkersLead waits until the cluster is whole and the workers lead all shards, as they do in the long run.
func (m *monitored) awaitWorkersLead() {
	m.t.Helper()
	must(m.t, fleet.Await(m.t.Context(), healMax, func(ctx context.Context) error {
		v, err := m.Nodes[0].View(ctx)
		if leaders := v.Leaders(); err == nil && (leaders["c1"] > 0 || leaders["w1"] == 0 || leaders["w2"] == 0) {
			err = fmt.Errorf("the leaders are %v", leaders)
		}
		return errors.Join(err, v.Whole(3, lagMax))
	}))
}

// awaitWritable waits until every node is ready and accepts a write to all shards.
func (m *monitored) awaitWritable() {
	m.t.Helper()
	var lines strings.Builder
	for i := range 8 * shards {
		fmt.Fprintf(&lines, "probe,i=%d value=1\n", i)
	}
	for _, n := range m.Nodes {
		must(m.t, fleet.Await(m.t.Context(), recoveryMax, func(ctx context.Context) error {
			ready, errReady := n.Client.Do(ctx, http.MethodGet, "/readyz", "")
			write, errWrite := n.Client.Do(ctx, http.MethodPost, "/write", lines.String())
			if ready.Status == http.StatusOK && write.Status == http.StatusNoContent {
				return nil
			}
			return errors.Join(errReady, errWrite, fmt.Errorf("%s: /readyz %v, write %v", n.Name, ready, write))
		}))
	}
}

// awaitProblem waits until /health of each running node has a problem whose message contains text.
func (m *monitored) awaitProblem(code, text string) {
	m.t.Helper()
	for _, n := range m.Nodes {
		if n.Process == nil {
			continue
		}
		must(m.t, fleet.Await(m.t.Context(), healMax, func(ctx context.Context) error {
			var health struct {
				Problems []struct{ Code, Message string }
			}
			response, err := n.Client.Do(ctx, http.MethodGet, "/health", "")
			if err != nil {
				return err
			}
			err = json.Unmarshal([]byte(response.Body), &health)
			for _, p := range health.Problems {
				if p.Code == code && strings.Contains(p.Message, text) {
					return nil
				}
			}
			return errors.Join(err,
				fmt.Errorf("%s has the problems %v, want %s with %q", n.Name, health.Problems, code, text))
		}))
	}
}

// check expects every scrape, evaluation and notification that was due since a time, exactly once. repeatsMax
// notifications may arrive twice: a node can fail between sending one and recording that.
func (m *monitored) check(since time.Time, repeatsMax int) {
	t, ctx, until := m.t, m.t.Context(), time.Now()
	t.Helper()
	wait(t, 2*scrapeEvery)
	scrapes := count(ctx, t, m.Nodes[0].Client.WithTimeout(healMax), []string{"clock_0"}, monitoredTargets,
		since, until, 0)
	t.Logf("scrapes: %d due, %d missing, %d double", scrapes.due, scrapes.missing, scrapes.double)
	if scrapes.missing+scrapes.double > 0 {
		t.Errorf("not every target has one sample in each interval:\n%s", strings.Join(scrapes.examples, "\n"))
	}

	evaluations := 0
	var due []notification
	for i := range monitoredGroups {
		group, done := fmt.Sprint("g", i), 0
		must(t, fleet.Await(ctx, healMax, func(ctx context.Context) (err error) {
			done, err = checkEvaluations(ctx, m.Nodes[0], group, scrapeEvery, since, until)
			return err
		}))
		evaluations += done
		due = append(due, m.notificationsDue(group, since, until)...)
	}
	t.Logf("evaluations: %d due, 0 missing, 0 double", evaluations)

	var repeats []string
	missing := fleet.Await(ctx, notificationMax, func(context.Context) (err error) {
		m.mu.Lock()
		defer m.mu.Unlock()
		var lost []notification
		repeats = nil
		for _, n := range due {
			deliveries := m.mu.delivered[n]
			if len(deliveries) == 0 {
				lost = append(lost, n)
				continue
			}
			for _, again := range deliveries[1:] {
				repeats = append(repeats, fmt.Sprintf("%v at %s, and at %s", n, deliveries[0], again))
			}
		}
		if len(lost) > 0 {
			ofGroup := maps.Clone(m.mu.delivered)
			maps.DeleteFunc(ofGroup, func(n notification, _ []string) bool { return n.group != lost[0].group })
			err = fmt.Errorf("%d missing: %v; the first one's group has delivered %v", len(lost), lost, ofGroup)
		}
		return err
	})
	if missing != nil || len(repeats) > repeatsMax || len(due) == 0 {
		m.finding = fmt.Sprintf("notifications: %d due, %v; double (at most %d allowed): %q",
			len(due), missing, repeatsMax, repeats)
		t.Fatal(m.finding)
	}
	t.Logf("notifications: %d due, 0 missing, %d double", len(due), len(repeats))
}

// notificationsDue derives from the stored ALERTS series which notifications were due for the alerts of a group that
// fired between two times.
func (m *monitored) notificationsDue(group string, since, until time.Time) (due []notification) {
	m.t.Helper()
	stored, err := lastHour(m.t.Context(), m.Nodes[0], `ALERTS{alertstate="firing",group="`+group+`"}`)
	must(m.t, err)
	step := int64(scrapeEvery.Seconds())
	for _, series := range stored {
		lastSeen := map[int64]int64{} // by the start of the alert
		var start int64
		for i := range series.Values {
			at, _ := series.at(i)
			if int64(at)-lastSeen[start] > step {
				start = int64(at)
			}
			lastSeen[start] = int64(at)
		}
		for start, last := range lastSeen {
			if start > until.Unix() || last < since.Add(alertPeriod/2).Unix() {
				continue
			}
			due = append(due, notification{group, "firing", start})
			if last+step < until.Unix() {
				due = append(due, notification{group, "resolved", start})
			}
		}
	}
	return due
}
