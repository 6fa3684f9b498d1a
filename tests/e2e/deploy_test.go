package e2e

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/node/nodetest"
	"github.com/raftmetrics/raftmetrics/tests/support/tool"
)

// demoWritten counts the jobs whose targets are all up.
const demoWritten = "count(min by (job) (up) == 1)"

// TestDemoPrometheus has promtool check the configuration of `docker-compose --profile demo up`, and a real Prometheus
// use it. One node stands for the three of the containers.
func TestDemoPrometheus(t *testing.T) {
	t.Parallel()
	promtool := tool.Find(t, "promtool", "prometheus")
	nodetest.NeedPrometheus(t)
	ctx, cancel := context.WithTimeout(t.Context(), prometheusDurationMax)
	defer cancel()
	deployed, err := os.ReadFile("../../deploy/demo/prometheus.yml")
	if err != nil {
		t.Fatal(err)
	}
	folder := t.TempDir()
	token := filepath.Join(folder, "token")
	if err := os.WriteFile(token, []byte(node.Token), 0o600); err != nil {
		t.Fatal(err)
	}
	p := start(t, t.TempDir())
	serving := strings.TrimPrefix(p.URL, "http://")
	hosts, _ := exporter(t)
	config := strings.NewReplacer("/prometheus/token", token, "control:8080", serving, "worker-1:8081", serving,
		"worker-2:8082", serving,
		"node-exporter:9100", hosts, "scrape_interval: 15s", "scrape_interval: 1s").Replace(string(deployed))
	address, err := fleet.FreeAddress(ctx, fleet.Loopback)
	if err != nil {
		t.Fatal(err)
	}
	writer := nodetest.RunPrometheus(ctx, t, folder, address, config)
	if out, err := exec.CommandContext(ctx, promtool, "check", "config", filepath.Join(folder, "prometheus.yml")).
		CombinedOutput(); err != nil {
		t.Errorf("promtool check config: %v\n%s", err, out)
	}
	c := connect(t, p)
	for {
		if found := prom(t, c, demoWritten); len(found) == 1 && found[0].Value[1] == "2" {
			return
		}
		if err := fleet.Pause(ctx, 100*time.Millisecond); err != nil {
			t.Fatalf("the node has %v; the log of Prometheus:\n%s", prom(t, c, "up"), writer.Log())
		}
	}
}
