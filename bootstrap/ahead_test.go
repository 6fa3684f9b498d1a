package bootstrap

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"
)

// TestHealthNamesFutureSamples writes a sample that is a year ahead, and deletes it with the command that /health
// shows. The node stays healthy meanwhile, since the sample could be a forecast.
func TestHealthNamesFutureSamples(t *testing.T) {
	n, log := logged(t, map[string]string{"STORAGE": "memory", "SHARDS": "2", "FUTURE_MAX": "0"})
	if err := during(t, n, func() {
		write := func(name string, ahead time.Duration) {
			t.Helper()
			sample := fmt.Sprintf(`{"metric_name":%q,"value":1,"timestamp":%q}`,
				name, time.Now().Add(ahead).UTC().Format(time.RFC3339))
			if status, body := doRequest(t, n, http.MethodPost, "/metrics", sample); status != http.StatusCreated {
				t.Fatalf("POST: %d %s", status, body)
			}
		}
		write("web load", 0)
		write("web load", 365*24*time.Hour)
		write("tomorrow", 20*time.Hour)
		log.await(t, `"problem":"samples_ahead"`, "a metric has samples that are more than a day ahead")
		names, after := n.member.Load().health.MetricsAhead()
		if len(names) != 1 || names[0] != "web load" {
			t.Fatalf("metrics ahead: %q, want web load only", names)
		}
		status, body := doRequest(t, n, http.MethodGet, "/health", "")
		if status != http.StatusOK || !strings.Contains(body, `"status":"healthy"`) ||
			!strings.Contains(body, "raftmetrics rm --from ") {
			t.Errorf("/health: %d %s", status, body)
		}
		if status, body := doRequest(t, n, http.MethodDelete, "/metrics/web%20load?from="+(after+1).String(),
			""); status != http.StatusNoContent {
			t.Fatalf("DELETE: %d %s", status, body)
		}
		if names, _ := n.member.Load().health.MetricsAhead(); len(names) != 0 {
			t.Errorf("after the deletion: %q", names)
		}
		if status, _ := doRequest(t, n, http.MethodGet, "/metrics/web%20load", ""); status != http.StatusOK {
			t.Errorf("the sample of now is gone, too: %d", status)
		}
	}); err != nil {
		t.Error(err)
	}
}
