package releases

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

// monitoringFile is the file in the folder of a release that holds its monitoring. Releases without rules have none.
const monitoringFile = "monitoring.json"

// storedRules has an alert in each state that must survive. No expression reads samples, and the pending alert waits
// for a century, so the states are the same after any downtime. A node catches up on at most a day of evaluations.
const storedRules = `groups:
- name: stored
  interval: 5m
  rules:
  - {record: "stored:one", expr: vector(1)}
  - {alert: Pending, expr: vector(1), for: 100y, annotations: {summary: "It has been {{ $value }} for a while."}}
  - {alert: Delivered, expr: vector(2), labels: {severity: page}}
  - {alert: Undelivered, expr: vector(3)}
  - {alert: Silenced, expr: vector(4)}
`

// aggregatingRule continues storedRules. The samples of partly that were not deleted have the sum aggregatedSum.
const (
	aggregatingRule = `  - {record: "stored:sum", expr: 'aggregate(partly[25y], "sum")'}` + "\n"
	aggregatedSum   = "8"
)

const (
	// sharingLevel is the first format level that stores aggregatingRule and sharedDashboardWrite.
	sharingLevel = 8
	storedAlerts = 4
	// evaluationMax bounds the wait for an evaluation of storedRules. A recording waits for up to an interval.
	evaluationMax = 6 * time.Minute
)

// ruleResults are the metrics that storedRules write. They get new samples whenever a node runs.
var ruleResults = []string{"ALERTS", "ALERTS_FOR_STATE", "stored:one", "stored:sum"}

const (
	silenceWrite = `POST /api/v2/silences
{"matchers":[{"name":"alertname","value":"Silen.+","isRegex":true}],` +
		`"startsAt":"2025-11-27T10:00:00Z","endsAt":"2199-01-01T00:00:00Z","createdBy":"ops","comment":"new disks"}`
	// rulesWrite is followed by the text of the rule file.
	rulesWrite           = "PUT /rules/stored\nContent-Type: application/yaml\n"
	sharedDashboardWrite = `PUT /dashboards/shared
{"charts":[{"title":"Orders","questions":"metric=orders"}],"markers":"deploy","shared_with":["acme","globex"]}`
)

// dashboardWrites store the dashboards that every format level has.
var dashboardWrites = []string{
	`PUT /dashboards/rooms
{"charts":[{"title":"Räume","questions":"metric=room&by=host"},{"title":"CPU","questions":"metric=cpu_user"}]}`,
	`POST /dashboards?name=imported
{"templating":{"list":[{"name":"host","type":"query","query":"label_values(room, host)","includeAll":true}]},` +
		`"panels":[{"type":"row","title":"$host","repeat":"host"},{"type":"stat","targets":[{"expr":"room"}]}]}`,
	`POST /dashboards?name=partial
{"panels":[{"type":"gauge","title":"Room","targets":[{"expr":"room"}]},{"type":"text","title":"Help"}]}`,
}

// monitoringPaths list the rules, the alerts with their start times, the silences and the dashboards.
var monitoringPaths = []string{"/rules", "/api/v1/alerts", "/api/v2/silences", "/dashboards"}

// monitoring is what a release was monitoring when it was killed.
type monitoring struct {
	Rules string // the text of the rule file
	// Undelivered is the notification that the webhook had rejected. All others were delivered or silenced.
	Undelivered notification
	// Unrouted is the same for the receiver of routingFile. It is nil for releases without routing.
	Unrouted *notification
}

// notification is what identifies a request to the webhook.
type notification struct {
	Alert, Status, StartsAt, IdempotencyKey string
}

// webhook collects the notifications of a node.
type webhook struct {
	url string
	mu  struct {
		sync.Mutex
		received []notification
	}
}

// startWebhook starts a webhook that accepts all notifications except those of the alert named rejected.
func startWebhook(t *testing.T, rejected string) *webhook {
	t.Helper()
	hook := &webhook{}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var body struct {
			Alerts []struct {
				Status, StartsAt string
				Labels           map[string]string
			}
		}
		if err := json.NewDecoder(r.Body).Decode(&body); err != nil {
			t.Errorf("decode a notification: %v", err)
		}
		hook.mu.Lock()
		defer hook.mu.Unlock()
		for _, alert := range body.Alerts {
			n := notification{alert.Labels["alertname"], alert.Status, alert.StartsAt, r.Header.Get("Idempotency-Key")}
			hook.mu.received = append(hook.mu.received, n)
			if n.Alert == rejected {
				w.WriteHeader(http.StatusServiceUnavailable)
			}
		}
	}))
	t.Cleanup(server.Close)
	hook.url = server.URL
	return hook
}

func (h *webhook) received() []notification {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.Clone(h.mu.received)
}

// await returns the notifications of an alert once there are at least count of them.
func (h *webhook) await(t *testing.T, alert string, count int) (found []notification) {
	t.Helper()
	must(t, fleet.Await(t.Context(), evaluationMax, func(context.Context) error {
		found = slices.DeleteFunc(h.received(), func(n notification) bool { return n.Alert != alert })
		if len(found) < count {
			return fmt.Errorf("the webhook has %d notifications of %s, want %d", len(found), alert, count)
		}
		return nil
	}))
	return found
}

// storeMonitoring waits until the release has sent the notifications of storedRules, and writes monitoringFile.
func storeMonitoring(t *testing.T, folder, rules string, deps *services) {
	t.Helper()
	deps.hook.await(t, "Delivered", 1)
	// The third attempt comes seconds after the first, so the other delivery has been stored by then.
	attempts := deps.hook.await(t, "Undelivered", 3)
	deps.routed.await(t, "Delivered", 1)
	routed := deps.routed.await(t, "Undelivered", 4)
	recording := monitoring{Rules: rules, Undelivered: attempts[0], Unrouted: &routed[0]}
	text, err := json.MarshalIndent(recording, "", "  ")
	must(t, err)
	must(t, os.WriteFile(filepath.Join(folder, monitoringFile), append(text, '\n'), 0o600))
}

// loadMonitoring returns the monitoring of the release in folder, or nil if it had none.
func loadMonitoring(t *testing.T, folder string) (m *monitoring) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(folder, monitoringFile))
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	must(t, err)
	must(t, json.Unmarshal(text, &m))
	return m
}

// awaitResumed waits until a node shows the release's alerts and has sent the notification that the release could
// not deliver. By then it has evaluated the rules and decided which of their alerts need a notification.
func (m *monitoring) awaitResumed(t *testing.T, s *server, deps *services) {
	t.Helper()
	c := node.NewClient(s.url, 1)
	defer c.Close()
	file, err := c.Do(t.Context(), http.MethodGet, "/rules/stored", "")
	if err != nil || file.Body != m.Rules {
		t.Fatalf("the rule file is %q, %v, want %q", file.Body, err, m.Rules)
	}
	must(t, fleet.Await(t.Context(), requestMax, func(ctx context.Context) error {
		var response struct{ Data struct{ Alerts []any } }
		err := c.Get(ctx, "/api/v1/alerts", &response)
		if err == nil && len(response.Data.Alerts) != storedAlerts {
			err = fmt.Errorf("the alerts are %v, want %d", response.Data.Alerts, storedAlerts)
		}
		return err
	}))
	deps.hook.await(t, m.Undelivered.Alert, 1)
	if m.Unrouted != nil {
		deps.routed.await(t, m.Unrouted.Alert, 1)
	}
	if strings.Contains(m.Rules, aggregatingRule) {
		awaitAggregated(t, c)
	}
}

// awaitAggregated waits for a result of aggregatingRule that is too recent to be one of the release.
func awaitAggregated(t *testing.T, c *node.Client) {
	t.Helper()
	must(t, fleet.Await(t.Context(), requestMax, func(ctx context.Context) error {
		var response struct {
			Data struct{ Result []struct{ Value [2]any } }
		}
		err := c.Get(ctx, "/api/v1/query", &response, "query", "last_over_time(stored:sum[9m])")
		if result := response.Data.Result; err == nil && (len(result) != 1 || result[0].Value[1] != aggregatedSum) {
			err = fmt.Errorf("the rule with aggregate() has recorded %v, want %s", result, aggregatedSum)
		}
		return err
	}))
}

// checkNotified checks that the undelivered notification was the only one, and that it was sent once.
func (m *monitoring) checkNotified(t *testing.T, deps *services) {
	t.Helper()
	if got, want := deps.hook.received(), []notification{m.Undelivered}; !slices.Equal(got, want) {
		t.Errorf("the webhook received %+v, want %+v", got, want)
	}
	if got := deps.routed.received(); m.Unrouted != nil && !slices.Equal(got, []notification{*m.Unrouted}) {
		t.Errorf("the receiver got %+v, want %+v", got, *m.Unrouted)
	}
}
