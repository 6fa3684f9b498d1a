package e2e

import (
	"encoding/json"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/node/nodetest"
)

// runClient runs a command against a node.
func runClient(t *testing.T, p *node.Process, args ...string) (code int, stdout, stderr string) {
	t.Helper()
	var out, errs strings.Builder
	cmd := exec.CommandContext(t.Context(), nodetest.Binary(), args...)
	cmd.Env = []string{"RAFTMETRICS_SERVER=" + p.URL, "AUTH_TOKEN=" + node.Token}
	cmd.Stdout, cmd.Stderr = &out, &errs
	if err := cmd.Run(); cmd.ProcessState == nil {
		t.Fatal(err)
	}
	return cmd.ProcessState.ExitCode(), out.String(), errs.String()
}

// TestCompare holds Prometheus against a node with the same files, and against one with six planted differences.
func TestCompare(t *testing.T) {
	nodetest.NeedPrometheus(t)
	t.Parallel()
	const rules = migrationRules + `  - {record: noisy, expr: noise}
  - {record: growing, expr: requests_total}
  - {record: steady, expr: sum(capacity)}
  - {alert: Flapping, expr: noise > 48, for: 1h}
  - {alert: Late, expr: vector(1), for: 0s}
`
	target, down := serveApplication(t, &atomic.Int64{}), freeAddress(t)
	config := fmt.Sprintf(`global: {scrape_interval: 1s, evaluation_interval: 1s, external_labels: {site: x}}
alerting:
  alert_relabel_configs: [{target_label: a, replacement: ""}, {source_labels: [a, b], regex: c, action: drop}]
rule_files: [rules.yml]
scrape_configs:
- {job_name: app, params: {digit: ["0"]}, static_configs: [{targets: ['%s']}],
   metric_relabel_configs: [{source_labels: [__name__], regex: nothing, action: drop}]}
- {job_name: down, static_configs: [{targets: ['%s'], labels: {zone: a}}]}
`, target, down)
	write := func(changes ...string) string {
		folder, r := t.TempDir(), strings.NewReplacer(changes...)
		writeRoutingFile(t, folder+"/prometheus.yml", r.Replace(config))
		writeRoutingFile(t, folder+"/rules.yml", r.Replace(rules))
		return folder
	}
	address := freeAddress(t)
	nodetest.RunPrometheus(t.Context(), t, write(), address, config)
	same := start(t, t.TempDir(), "PROMETHEUS_CONFIG="+write()+"/prometheus.yml")
	other := start(t, t.TempDir(), "PROMETHEUS_CONFIG="+write("zone: a", "zone: b", "nothing", "odd", `["0"]`, `["3"]`,
		"for: 0s", "for: 1h", "- {alert: Back", "#", "site: x", "site: z")+"/prometheus.yml")
	prometheus := node.NewClient("http://"+address, 1)
	defer prometheus.Close()
	for _, c := range []*node.Client{prometheus, connect(t, same), connect(t, other)} {
		awaitResponse(t, c, "/api/v1/query?query=count_over_time(up[1m])%3E10", `"app"`)
	}
	f := func(p *node.Process, wantCode int, want ...string) {
		t.Helper()
		code, out, errs := runClient(t, p, "compare", address)
		var report struct {
			Differences []struct {
				Kind, Subject string
				Known         bool
			}
		}
		err := json.Unmarshal([]byte(out), &report)
		var got []string
		for _, d := range report.Differences {
			if !d.Known {
				got = append(got, d.Kind+" "+d.Subject)
			}
		}
		if err != nil || code != wantCode || !slices.Equal(got, want) {
			t.Errorf("exit code %d, %v: %s%s\nwant %d and %q", code, err, out, errs, wantCode, want)
		}
	}
	f(same, 0)
	f(other, 3, "config external_labels",
		"config job app metric_relabel_configs", "config job app params", "config job down static_configs",
		`target {instance="`+down+`", job="down", zone="a"}`, `target {instance="`+down+`", job="down", zone="b"}`,
		`series odd{job="app"}`, "rule app/Back", "rule app/Late for", `alert {alertname="Late"}`, "result app/steady")
	if code, _, errs := runClient(t, same, "compare", "http://me:s3cret@"+down); code != 1 ||
		strings.Contains(errs, "s3cret") {
		t.Errorf("without Prometheus: exit code %d, %s", code, errs)
	}
}
