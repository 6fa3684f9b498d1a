package e2e

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/node/nodetest"
)

// Two sites have a target with the same job and instance, and one federates the other.
func TestImportSeparatesFederatedSeries(t *testing.T) {
	nodetest.Long(t)
	t.Parallel()
	nodetest.NeedPrometheus(t)
	began := time.Now().UnixMilli()
	target := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "text/plain; version=0.0.4")
		if r.URL.Path == "/federate" {
			_, _ = fmt.Fprintf(w, `# TYPE wait_bucket untyped
wait_bucket{job="app",instance=%q,site="far",le="1"} 7 %d
up{job="app",instance=%[1]q,site="far"} 1 %d
`, r.Host, began)
			return
		}
		_, _ = fmt.Fprint(w, "# TYPE wait histogram\nwait_bucket{le=\"1\"} 5\n")
	}))
	t.Cleanup(target.Close)
	dir, address := t.TempDir(), freeAddress(t)
	nodetest.RunPrometheus(t.Context(), t, dir, address, fmt.Sprintf(`global: {scrape_interval: 1s}
scrape_configs:
- {job_name: app, static_configs: [{targets: ['%s'], labels: {site: near}}]}
- {job_name: federate, honor_labels: true, metrics_path: /federate, static_configs: [{targets: ['%[1]s']}]}
`, target.Listener.Addr()))
	prometheus := node.NewClient("http://"+address, 1)
	t.Cleanup(prometheus.Close)
	awaitResponse(t, prometheus, "/api/v1/query?query=sum(wait_bucket)", `"12"`)

	p := start(t, t.TempDir())
	cmd := exec.CommandContext(t.Context(), nodetest.Binary(), "import", dir+"/data", "--normalize-bounds",
		"--types-from", "http://"+address)
	cmd.Env = append(cmd.Environ(), "RAFTMETRICS_SERVER="+p.URL, "AUTH_TOKEN="+node.Token)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%s%v", out, err)
	}
	found, err := connect(t, p).PromQL(t.Context(), "wait_bucket[1h]", time.Now())
	if err != nil {
		t.Fatal(err)
	}
	got := map[string]string{}
	for _, s := range found {
		got[s.Metric["site"]] += s.Metric["le"]
	}
	if diff := cmp.Diff(map[string]string{"near": "1.0", "far": "1"}, got); diff != "" {
		t.Errorf("bounds by site:\n%s", diff)
	}
}
