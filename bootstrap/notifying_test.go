package bootstrap

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/notifier/alertmanagers"
	"github.com/raftmetrics/raftmetrics/domain/alerting/notification"
)

// TestNothingWaitsForAlertmanagersThatNobodyNames runs a node without PROMETHEUS_CONFIG: what was sent before would be delivered now.
func TestNothingWaitsForAlertmanagersThatNobodyNames(t *testing.T) {
	t.Parallel()
	got := make(chan string, 1)
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		got <- string(body)
	}))
	defer server.Close()
	address, err := url.Parse(server.URL)
	if err != nil {
		t.Fatal(err)
	}
	m := &member{node: &Node{}, monitoring: &monitor{notifying: &notifying{}}}
	ctx, stop := context.WithCancel(t.Context())
	stop()
	if err := m.runManagers(ctx); err != nil {
		t.Fatal(err)
	}
	managers := &m.monitoring.notifying.managers
	defer managers.Stop()
	send := func(name string) {
		managers.Send([]notification.Notification{{Labels: map[string]string{"alertname": name}, Fired: time.Now(), Until: time.Now().Add(time.Hour)}})
	}
	send("early")
	managers.Use([]alertmanagers.Server{{URL: address, Client: server.Client(), Timeout: 5 * time.Second}})
	send("late")
	if body := <-got; strings.Contains(body, "early") {
		t.Errorf("an Alertmanager got %s", body)
	}
}
