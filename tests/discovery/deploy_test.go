package discovery

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/raftmetrics/raftmetrics/tests/support/kubemock"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

// manifest is what this test needs of the objects in deploy/kubernetes*.yaml.
type manifest struct {
	Data  map[string]string
	Rules []struct{ Resources, Verbs []string }
}

func readManifest(t *testing.T) (m manifest) {
	t.Helper()
	text, err := os.ReadFile("../../deploy/kubernetes.yaml")
	must(t, err)
	config, err := os.ReadFile("../../deploy/kubernetes-config.yaml")
	must(t, err)
	for decoder := yaml.NewDecoder(strings.NewReader(string(text) + "---\n" + string(config))); ; {
		err := decoder.Decode(&m) // Each object adds its fields.
		if errors.Is(err, io.EOF) {
			return m
		}
		must(t, err)
	}
}

func (m manifest) allows(verb, resource string) bool {
	for _, rule := range m.Rules {
		if slices.Contains(rule.Resources, resource) && slices.Contains(rule.Verbs, verb) {
			return true
		}
	}
	return false
}

const alerting = `rule_files: [rules.yml]
alerting:
  alertmanagers:
    - kubernetes_sd_configs:
        - role: endpoints
`

// TestDeployedConfiguration runs the configuration of deploy/kubernetes*.yaml under its RBAC rules, and finds an
// Alertmanager in the same way.
func TestDeployedConfiguration(t *testing.T) {
	t.Parallel()
	k, deployed := newKubernetes(t), readManifest(t)
	k.Allow(deployed.allows)
	var alerted atomic.Bool
	alertmanager := kubemock.Pod("alertmanager", "n1", k.serve(func(_ http.ResponseWriter, r *http.Request) {
		alerted.Store(r.URL.Path == "/api/v2/alerts")
	}))
	alertmanager.Annotations = nil
	custom := kubemock.Pod("custom", "n2", k.serve(http.NotFound))
	custom.Annotations["prometheus.io/port"] = strconv.Itoa(int(k.serve(expose).Port()))
	custom.Annotations["prometheus.io/path"] = "/stats"
	k.Put(k.pod("web", "n1"), custom, alertmanager, kubemock.Endpoints("alertmanager", alertmanager))
	k.write("rules.yml", "groups: [{name: a, interval: 1s, rules: [{alert: Always, expr: vector(1)}]}]")
	f := k.startCluster(k.localize(deployed.Data["prometheus.yml"] + alerting))
	c := f.Nodes[0].Client
	health, err := c.Do(t.Context(), http.MethodGet, "/health", "")
	if err != nil || strings.Contains(health.Body, "file_refused") {
		t.Fatal(health.Body, err)
	}

	expect := func(what string, pods ...string) {
		t.Helper()
		want := append([]string{
			"[job:kubernetes-cadvisor node:n1 path:/metrics/cadvisor]",
			"[job:kubernetes-cadvisor node:n2 path:/metrics/cadvisor]",
			"[job:kubernetes-nodes node:n1 path:/metrics]", "[job:kubernetes-nodes node:n2 path:/metrics]",
		}, pods...)
		await(t, what, func(ctx context.Context) error {
			got, err := series(ctx, c, "count by (job, node, pod, path) (scraped)")
			return errors.Join(err, compare(got, want))
		})
	}
	expect("the first targets", "[job:kubernetes-pods node:n1 path:/metrics pod:web]",
		"[job:kubernetes-pods node:n2 path:/stats pod:custom]")
	await(t, "an alert", func(context.Context) error {
		if !alerted.Load() {
			return errors.New("the Alertmanager has none")
		}
		return nil
	})

	f.Nodes[2].Kill()
	k.Delete(custom)
	web := k.pod("web", "n2")
	k.Put(web)
	expect("a node dies as pods move and go", "[job:kubernetes-pods node:n2 path:/metrics pod:web]")
	awaitHealth(t, c, `"nodes_silent"`, "monitoring_unassigned")

	web.Annotations = map[string]string{"prometheus.io/scrape": "true", "note": "relabeling-ignores-it"}
	k.Put(web)
	await(t, "changed labels before relabeling", func(ctx context.Context) error {
		got, err := targets(ctx, c)
		if err == nil && !strings.Contains(strings.Join(got, ""), "relabeling-ignores-it") {
			err = fmt.Errorf("the targets are %s", got)
		}
		return err
	})

	k.Stop()
	awaitHealth(t, c, "kubernetes_sd_configs: ", "jobs_without_targets")
}

// awaitHealth waits until /health has one text and lacks another.
func awaitHealth(t *testing.T, c *node.Client, has, lacks string) {
	t.Helper()
	await(t, fmt.Sprintf("health with %q and without %q", has, lacks), func(ctx context.Context) error {
		a, err := c.Do(ctx, http.MethodGet, "/health", "")
		if err == nil && (!strings.Contains(a.Body, has) || strings.Contains(a.Body, lacks)) {
			err = errors.New(a.Body)
		}
		return err
	})
}
