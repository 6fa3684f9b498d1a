package e2e

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/node/nodetest"
)

const (
	typesRules = `groups:
- name: g
  rules:
  - {record: by_site, expr: 'sum by (site, le) (wait_bucket)'}
  - {record: chain, expr: 'by_site or chain'}
  - {record: only_far, expr: 'sum by (le) (wait_bucket{site="far"})'}
  - {record: everywhere, expr: 'sum by (le) (wait_bucket{site="near"})'}
  - {record: relabeled, expr: 'label_replace(bare_bucket, "site", "x", "", "")'}
  - {record: fixed, expr: 'sum(wait_bucket)', labels: {le: "1"}}
  - {alert: Wait, expr: wait_bucket, labels: {severity: page}}
`
	typesConfig = `global: {scrape_interval: 1s, evaluation_interval: 1s}
rule_files: [rules.yml]
scrape_configs:
- {job_name: app, static_configs: [{targets: ['%s'], labels: {site: near}}]}
- {job_name: federate, honor_labels: true, metrics_path: /federate, static_configs: [{targets: ['%[1]s']}]}
`
	typesFederated = `# TYPE wait_bucket untyped
wait_bucket{job="app",instance=%q,site="far",le="1"} 7 %d
# TYPE gone_bucket untyped
gone_bucket{job="app",instance=%[1]q,site="far",le="1"} 7 %d
# TYPE everywhere untyped
everywhere{instance="",site="far",le="1"} 7 %[2]d
up{job="app",instance=%[1]q,site="far"} 1 %d
# TYPE pushed histogram
pushed_bucket{job="batch",le="1"} 1
`
)

// Two sites have a target with the same job and instance, and one federates the other.
func TestImportTakesTypesFromPrometheus(t *testing.T) {
	t.Parallel()
	nodetest.NeedPrometheus(t)
	began := time.Now().UnixMilli()
	var ended atomic.Bool
	target := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "text/plain; version=0.0.4")
		if r.URL.Path == "/federate" {
			_, _ = fmt.Fprintf(w, typesFederated, r.Host, began)
			return
		}
		if !ended.Load() {
			_, _ = fmt.Fprint(w, "bare_bucket{le=\"1\"} 1\n# TYPE gone histogram\ngone_bucket{le=\"1\"} 1\n")
		}
		_, _ = fmt.Fprint(w, "# TYPE wait histogram\nwait_bucket{le=\"1\"} 5\n")
	}))
	t.Cleanup(target.Close)
	dir, address := t.TempDir(), freeAddress(t)
	if err := os.WriteFile(dir+"/rules.yml", []byte(typesRules), 0o600); err != nil {
		t.Fatal(err)
	}
	nodetest.RunPrometheus(t.Context(), t, dir, address, fmt.Sprintf(typesConfig, target.Listener.Addr()))
	prometheus := node.NewClient("http://"+address, 1)
	t.Cleanup(prometheus.Close)
	awaitResponse(t, prometheus, "/api/v1/query?query=count(count_over_time(ALERTS[1h])%3E1)", `"2"`)

	p := start(t, t.TempDir())
	want := map[string]string{
		"wait_bucket near": "1.0", "wait_bucket far": "1", "gone_bucket near": "1.0", "gone_bucket far": "1",
		"by_site near": "1.0", "by_site far": "1", "chain near": "1.0", "chain far": "1",
		"ALERTS near": "1.0", "ALERTS far": "1", "everywhere ": "1.0", "everywhere far": "1",
		"bare_bucket near": "1", "pushed_bucket ": "1.0", "only_far ": "1", "relabeled x": "1", "fixed ": "1",
	}
	importHistory := func() string {
		t.Helper()
		cmd := exec.CommandContext(t.Context(), nodetest.Binary(), "import", dir+"/data", "--normalize-bounds",
			"--types-from", "http://"+address, "--tag", "from=old")
		cmd.Env = append(cmd.Environ(), "RAFTMETRICS_SERVER="+p.URL, "AUTH_TOKEN="+node.Token)
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Fatalf("%s%v", out, err)
		}
		found, err := connect(t, p).PromQL(t.Context(), `{le!=""}[1h]`, time.Now())
		if err != nil {
			t.Fatal(err)
		}
		got := map[string]string{}
		for _, s := range found {
			key := s.Metric["__name__"] + " " + s.Metric["site"]
			if want[key] != "" {
				got[key] = strings.TrimSpace(got[key] + " " + s.Metric["le"])
			}
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("bounds by metric and site:\n%s%s", diff, out)
		}
		return string(out)
	}
	if out := importHistory(); strings.Contains(out, "without a known type") {
		t.Errorf("a current series has no type:\n%s", out)
	}
	gone := time.Now()
	ended.Store(true)
	awaitResponse(t, prometheus, "/api/v1/query?query=absent(relabeled)", `"1"`)
	importHistory()

	// Another cluster first sees the untyped series while it has ended, and so normalizes that part of it.
	p = start(t, t.TempDir())
	delete(want, "gone_bucket far") // Its type is ambiguous until Prometheus forgets that of the near one.
	want["bare_bucket near"], want["relabeled x"] = "1.0", "1.0"
	importHistory()
	ended.Store(false)
	awaitResponse(t, prometheus, "/api/v1/query?query=count(relabeled)", `"1"`)
	want["bare_bucket near"], want["relabeled x"] = "1 1.0", "1 1.0"
	importHistory()
	if found, err := connect(t, p).PromQL(t.Context(), "bare_bucket[1h]", gone); err != nil || len(found) != 1 {
		t.Errorf("%v, %v, want the earlier samples once", found, err)
	}
}
