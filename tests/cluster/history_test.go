package cluster

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
)

const historyRoutes = `
route:
  receiver: chat
  group_by: [alertname]
  group_wait: 1s
  routes: [{receiver: chat, continue: true}, {receiver: pager}]
receivers:
- {name: chat, webhook_configs: [{url: '%[1]s/chat/secret-path'}]}
- {name: pager, webhook_configs: [{url: '%[1]s/pager/secret-path'}]}
`

// attempts counts requests, by strings such as "pager failed First".
type attempts map[string]int

// countingReceivers are three receivers, of which all but the chat reject the first two requests for each alert.
type countingReceivers struct {
	mu     sync.Mutex
	got    attempts
	router string // the node that sent last to the chat
}

func (c *countingReceivers) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var m struct {
		ExternalURL  string
		CommonLabels struct{ Alertname string }
	}
	_ = json.NewDecoder(r.Body).Decode(&m) // a wrong name fails the comparison
	receiver, name := strings.Split(r.URL.Path, "/")[1], m.CommonLabels.Alertname
	c.mu.Lock()
	defer c.mu.Unlock()
	if receiver == "chat" {
		c.router = strings.TrimPrefix(m.ExternalURL, "http://")
	} else if failed := receiver + " failed " + name; c.got[failed] < 2 {
		c.got[failed]++
		http.Error(w, "the secret-key is wrong", http.StatusServiceUnavailable)
		return
	}
	c.got[receiver+" delivered "+name]++
}

// compare returns nil once all receivers have an alert, and the history has exactly their requests.
func (c *countingReceivers) compare(ctx context.Context, n *fleet.Node, alert string) error {
	var history struct {
		Notifications []struct {
			Receiver, Result, Cause string
			Attempts                int
			Alerts                  []struct{ Labels struct{ Alertname string } }
		}
	}
	if err := n.Client.Get(ctx, "/alerts/notifications", &history); err != nil {
		return err
	}
	recorded := attempts{}
	for _, e := range history.Notifications {
		if strings.Contains(e.Cause, "secret") || strings.Contains(e.Cause, "503") != (e.Result == "failed") {
			return fmt.Errorf("the cause of %+v is wrong", e)
		}
		recorded[e.Receiver+" "+e.Result+" "+e.Alerts[0].Labels.Alertname] += e.Attempts
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, receiver := range []string{"chat", "pager", "ALERT_WEBHOOK_URL"} {
		if c.got[receiver+" delivered "+alert] == 0 {
			return fmt.Errorf("%s lacks %s", receiver, alert)
		}
	}
	if !maps.Equal(recorded, c.got) {
		return fmt.Errorf("the history has %v, and the receivers got %v", recorded, c.got)
	}
	return nil
}

// TestHistoryEqualsWhatReceiversGot has failing receivers, and kills the router between two alerts.
func TestHistoryEqualsWhatReceiversGot(t *testing.T) {
	t.Parallel()
	receivers := &countingReceivers{got: attempts{}}
	server := httptest.NewServer(receivers)
	t.Cleanup(server.Close)
	path := filepath.Join(t.TempDir(), "alertmanager.yml")
	must(t, os.WriteFile(path, fmt.Appendf(nil, historyRoutes, server.URL), 0o600))
	f := &monitored{t: t}
	f.Fleet = prepare(t, 2, "ALERTMANAGER_CONFIG="+path,
		"ALERT_WEBHOOK_URL="+server.URL+"/ALERT_WEBHOOK_URL/secret-path")
	for _, n := range f.Nodes {
		n.Environment = append(n.Environment, "EXTERNAL_URL=http://"+n.Name)
	}
	must(t, f.Start(t.Context()))
	f.awaitWorkersLead()
	f.setRules("groups: [{name: g, interval: 1s, rules: [" +
		"{alert: First, expr: vector(1)}, {alert: Second, expr: second > 0}]}]")
	await := func(n *fleet.Node, alert string) {
		t.Helper()
		must(t, fleet.Await(t.Context(), healMax, func(ctx context.Context) error {
			return receivers.compare(ctx, n, alert)
		}))
	}
	await(f.Nodes[0], "First")

	receivers.mu.Lock()
	router := f.Node(receivers.router)
	receivers.mu.Unlock()
	router.Kill()
	others := f.Others(router)
	(&routedFleet{monitored: f}).post(others[0], "/metrics", `{"metric_name":"second","value":1}`)
	for _, n := range others {
		await(n, "Second")
	}
	receivers.mu.Lock()
	defer receivers.mu.Unlock()
	t.Logf("history and receivers have %v", receivers.got)
}
