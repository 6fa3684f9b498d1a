package cluster

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
)

// TestSomebodyIsPaged first cuts the router off from the receiver, and then leaves one node without a quorum.
func TestSomebodyIsPaged(t *testing.T) {
	t.Parallel()
	f := newRoutedFleet(t)
	postAlert := func(incident string) {
		f.post(f.Nodes[0], "/api/v2/alerts", fmt.Sprintf(`[{"labels":{"alertname":"Down","incident":%q},"endsAt":%q}]`,
			incident, time.Now().Add(time.Hour).Format(time.RFC3339)))
	}
	await := func(name, incident, status string) (found routedMessage) {
		t.Helper()
		must(t, fleet.Await(t.Context(), time.Minute+healMax, func(context.Context) error {
			for _, m := range f.messages() {
				if m.GroupLabels.Alertname == name && m.GroupLabels.Incident == incident &&
					m.Alerts[0].Status == status {
					found = m
					return nil
				}
			}
			return fmt.Errorf("no message says that %s %s is %s", name, incident, status)
		}))
		return found
	}
	postAlert("first")
	first := await("Down", "first", "firing")
	f.inbox.Lock()
	f.inbox.blocked = first.ExternalURL
	f.inbox.Unlock()
	postAlert("second")
	survivor := f.sender(await("Down", "second", "firing"))

	others := f.Others(survivor)
	for _, n := range others {
		n.Kill()
	}
	await("RaftMetricsMonitoringDown", "", "firing")
	response, err := survivor.Client.WithTimeout(healMax).Do(t.Context(), http.MethodPost, "/alerts/test", "")
	if err != nil || !strings.Contains(response.Body, "real alerts are not sent") {
		t.Errorf("a test alert without a quorum: %v, %v; want a failure", response, err)
	}
	must(t, others[0].Restart(t.Context()))
	await("RaftMetricsMonitoringDown", "", "resolved")
}
