package cluster

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
)

// TestAnyNodeShowsAllRulesAndTargets queries each of three nodes for the rules and targets of the whole cluster, also
// after one was killed.
func TestAnyNodeShowsAllRulesAndTargets(t *testing.T) {
	t.Parallel()
	exporter := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = io.WriteString(w, "load 7\n")
	}))
	defer exporter.Close()
	folder := t.TempDir()
	const groups = 12 // so that every node leads the shard of some
	var rules strings.Builder
	rules.WriteString("groups:\n")
	for i := range groups {
		fmt.Fprintf(&rules, "- {name: g%d, interval: 1s, rules: [{alert: Loaded%d, expr: load > %d}]}\n", i, i, i)
	}
	config := "global: {scrape_interval: 1s}\nrule_files: [rules.yml]\nscrape_configs:\n- job_name: " +
		"app\n  static_configs: [{targets: ['" +
		strings.TrimPrefix(exporter.URL, "http://") + "']}]\n"
	for name, text := range map[string]string{"prometheus.yml": config, "rules.yml": rules.String()} {
		if err := os.WriteFile(filepath.Join(folder, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	f := prepare(t, 2)
	for _, n := range f.Nodes {
		n.Environment = append(n.Environment, "PROMETHEUS_CONFIG="+filepath.Join(folder, "prometheus.yml"))
	}
	if err := f.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	type response struct {
		Data struct {
			Alerts        []struct{ State string }
			ActiveTargets []struct{ Health, Node string }
		}
		Warnings []string
	}
	// see waits until a node shows all alerts and the target.
	see := func(i int) {
		t.Helper()
		err := fleet.Await(t.Context(), healMax, func(ctx context.Context) error {
			var alerts, targets response
			err := errors.Join(f.Nodes[i].Client.Get(ctx, "/api/v1/alerts", &alerts),
				f.Nodes[i].Client.Get(ctx, "/api/v1/targets", &targets))
			if err != nil || len(alerts.Data.Alerts) == 7 && len(targets.Data.ActiveTargets) == 1 &&
				targets.Data.ActiveTargets[0].Health == "up" && len(alerts.Warnings)+len(targets.Warnings) == 0 {
				return err
			}
			return fmt.Errorf("node %s shows %+v and %+v, want 7 alerts, a target that is up, and no warning",
				f.Nodes[i].Name, alerts, targets)
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	for i := range f.Nodes {
		see(i)
	}
	f.Nodes[2].Kill()
	see(0)
	see(1)
}

// TestClusterScrapesItself sets the rule file of `raftmetrics monitor`. Nodes that join later are scraped, too, and one
// that is killed is down, until the file is gone.
func TestClusterScrapesItself(t *testing.T) {
	t.Parallel()
	f := form(t, 2)
	through := f.Node("c1").Client
	expect := func(want string) {
		t.Helper()
		must(t, fleet.Await(t.Context(), healMax, func(ctx context.Context) error {
			var response struct {
				Data struct {
					ActiveTargets []struct {
						Health string
						Labels map[string]string
					}
				}
			}
			if err := through.Get(ctx, "/api/v1/targets", &response); err != nil {
				return err
			}
			var found strings.Builder
			for _, target := range response.Data.ActiveTargets {
				fmt.Fprintln(&found, target.Labels["job"], target.Labels["instance"], target.Health)
			}
			if got := found.String(); got != want {
				return fmt.Errorf("targets\n%swant\n%s", got, want)
			}
			return nil
		}))
	}
	alerts, err := os.ReadFile(filepath.Join("..", "..", "deploy", "alerts.yml"))
	must(t, err)
	putRules(t, f.Node("c1"), "raftmetrics", string(alerts))
	expect("raftmetrics c1 up\nraftmetrics w1 up\nraftmetrics w2 up\n")
	later, err := f.AddWorker(t.Context(), "w3")
	must(t, err)
	must(t, later.Launch(t.Context()))
	expectLog(t, later, "waits to be adopted")
	addNode(t, f.Node("c1"), later.Peers, http.StatusCreated)
	expect("raftmetrics c1 up\nraftmetrics w1 up\nraftmetrics w2 up\nraftmetrics w3 up\n")
	later.Kill()
	expect("raftmetrics c1 up\nraftmetrics w1 up\nraftmetrics w2 up\nraftmetrics w3 down\n")
	if a, err := through.Do(t.Context(), http.MethodDelete, "/rules/raftmetrics", ""); err != nil || a.Status >= 300 {
		t.Fatalf("remove the rules: %v %v", a, err)
	}
	expect("")
}
