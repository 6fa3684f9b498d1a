package bootstrap

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// TestOwnMetricsAreScrapedWithoutToken has the job by which Prometheus scraped itself.
func TestOwnMetricsAreScrapedWithoutToken(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "prometheus.yml")
	n := newNode(t, map[string]string{"STORAGE": "memory", "SHARDS": "1", "PROMETHEUS_CONFIG": path})
	const file = "scrape_configs: [{job_name: prometheus, scrape_interval: 1s, static_configs: [{targets: [%q]}]}]"
	if err := os.WriteFile(path, fmt.Appendf(nil, file, n.Addr()), 0o600); err != nil {
		t.Fatal(err)
	}
	err := during(t, n, func() {
		for deadline := time.After(30 * time.Second); ; {
			_, body := doRequest(t, n, http.MethodGet, "/api/v1/query?query=raftmetrics_build_info", "")
			if strings.Contains(body, `"job":"prometheus"`) {
				break
			}
			select {
			case <-deadline:
				t.Errorf("the node is not scraped: %+v", n.member.Load().monitoring.scraper.Targets())
				return
			case <-time.After(50 * time.Millisecond):
			}
		}
		if status, _ := doRequestWith(t, n, "", http.MethodGet, "/metrics", ""); status != http.StatusUnauthorized {
			t.Errorf("GET /metrics without a token: %d, want 401", status)
		}
	})
	if err != nil {
		t.Error(err)
	}
}
