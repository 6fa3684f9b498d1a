package discovery

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/kubemock"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/node/nodetest"
)

// targets returns the active and dropped targets of a server with all of their labels, one on a line, sorted.
func targets(ctx context.Context, c *node.Client) (lines []string, _ error) {
	type target struct {
		ScrapePool, ScrapeURL, Health string
		Labels, DiscoveredLabels      map[string]string
	}
	var response struct {
		Data struct{ ActiveTargets, DroppedTargets []target }
	}
	err := c.Get(ctx, "/api/v1/targets", &response)
	for _, one := range slices.Concat(response.Data.ActiveTargets, response.Data.DroppedTargets) {
		lines = append(lines, fmt.Sprint(one))
	}
	slices.Sort(lines)
	return lines, err
}

// exampleConfiguration returns Prometheus' example for Kubernetes, from the module that this one requires.
func exampleConfiguration(t *testing.T, k *kubernetes) string {
	t.Helper()
	dir, err := exec.CommandContext(t.Context(), "go", "list", "-m", "-f", "{{.Dir}}",
		"github.com/prometheus/prometheus").Output()
	must(t, err)
	text, err := os.ReadFile(
		filepath.Join(strings.TrimSpace(string(dir)), "documentation", "examples", "prometheus-kubernetes.yml"))
	must(t, err)
	const prober = "blackbox-exporter.example.com:9115"
	if !strings.Contains(string(text), prober) {
		t.Fatal("the example would probe services by another host than the test's")
	}
	return k.localize(strings.ReplaceAll(string(text), prober, k.serve(expose).String()))
}

// TestSameTargetsAsPrometheus needs the Prometheus of go.mod, since labels differ between versions.
func TestSameTargetsAsPrometheus(t *testing.T) {
	if f := flag.Lookup("prometheus"); f.Value.String() == f.DefValue {
		t.Skip("runs with -prometheus PATH")
	}
	t.Parallel()
	k := newKubernetes(t)
	a, b, c, d, e := k.pod("a", "n1"), k.pod("b", "n1"), k.pod("c", "n2"), k.pod("d", "n2"), k.pod("e", "n1")
	k.Put(a, b, c, kubemock.Service("web"), kubemock.Endpoints("web", a, b), kubemock.Ingress("web", "web.invalid"),
		kubemock.Service("kubernetes"), kubemock.Endpoints("kubernetes", kubemock.Pod("api", "n1", k.kubelet)))
	config := exampleConfiguration(t, k)
	f := k.startCluster(config)
	address, err := fleet.FreeAddress(t.Context(), fleet.Loopback)
	must(t, err)
	nodetest.RunPrometheus(t.Context(), t, t.TempDir(), address, config)
	prometheus := node.NewClient("http://"+address, 1)
	defer prometheus.Close()

	// same waits until Prometheus scrapes these pods, and every running node agrees with it.
	same := func(what string, pods ...string) {
		t.Helper()
		var all []string
		await(t, what, func(ctx context.Context) (err error) {
			all, err = targets(ctx, prometheus)
			scraped, errScraped := series(ctx, prometheus, `count by (pod, path) (scraped{job="kubernetes-pods"})`)
			stored, errStored := series(ctx, prometheus, `{__name__=~"up|scraped"}`)
			errs := []error{err, errScraped, errStored, compare(scraped, podSeries(pods))}
			for _, n := range f.Nodes {
				if n.Process != nil {
					ourTargets, errTargets := targets(ctx, n.Client)
					ourSeries, errSeries := series(ctx, n.Client, `{__name__=~"up|scraped"}`)
					errs = append(errs, errTargets, errSeries, compare(ourTargets, all), compare(ourSeries, stored))
				}
			}
			return errors.Join(errs...)
		})
		t.Logf("%s: %d equal targets", what, len(all))
	}
	// Endpoints name only pods of earlier steps. With a newer one, its labels depend on which watch is faster.
	same("at the start", "a", "b", "c")
	k.Delete(a)
	k.Put(d, kubemock.Endpoints("web", b, c))
	same("pods come and go", "b", "c", "d")
	f.Nodes[0].Kill()
	k.Put(k.pod("b", "n2"), e, kubemock.Endpoints("web", c, d))
	same("a node dies as a pod moves", "b", "c", "d", "e")
	k.Stop()
	k.Put(kubemock.Endpoints("web", d))
	k.Expire(e, a)
	k.Start()
	same("the API server restarts without its history", "a", "b", "c", "d")
	must(t, f.Nodes[0].Restart(t.Context()))
	same("the node is back", "a", "b", "c", "d")
}

func podSeries(pods []string) (lines []string) {
	for _, pod := range pods {
		lines = append(lines, "[path:/metrics pod:"+pod+"]")
	}
	return lines
}
