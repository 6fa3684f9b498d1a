package bootstrap

import (
	"net/http"
	"strings"
	"testing"
	"time"
)

// TestRulesOverTheAPI sets a rule file on a node that has none, waits until the rule has recorded something, and finds
// the file again after a restart.
func TestRulesOverTheAPI(t *testing.T) {
	t.Parallel()
	environment := map[string]string{"DATA_DIR": t.TempDir(), "SHARDS": "2"}
	const file = "groups:\n- name: web\n  interval: 1s\n  rules:\n  - record: load:max\n    expr: max(load)\n"
	n := newNode(t, environment)
	err := during(t, n, func() {
		if status, body := doRequest(t, n, http.MethodPut, "/rules/a",
			strings.Replace(file, "expr", "exp", 1)); status != http.StatusBadRequest ||
			!strings.Contains(body, "line 6: field exp not found") {
			t.Errorf("a wrong file: %d %s", status, body)
		}
		if status, body := doRequest(t, n, http.MethodPut, "/rules/a", file); status != created {
			t.Fatalf("%d %s", status, body)
		}
		for deadline := time.Now().Add(time.Minute); ; time.Sleep(50 * time.Millisecond) {
			if status, body := doRequest(t, n, http.MethodPost, "/metrics",
				`{"metric_name":"load","value":7}`); status != created {
				t.Fatalf("%d %s", status, body)
			}
			status, body := doRequest(t, n, http.MethodGet, "/metrics/load:max", "")
			if status == ok && strings.Contains(body, `"value":7`) {
				break
			}
			if time.Now().After(deadline) {
				t.Fatalf("nothing is recorded: %d %s", status, body)
			}
		}
		if status, body := doRequest(t, n, http.MethodGet, "/api/v1/rules", ""); status != ok ||
			!strings.Contains(body, `"file":"api/a"`) {
			t.Errorf("%d %s", status, body)
		}
	})
	if err != nil {
		t.Fatal(err)
	}
	n = newNode(t, environment)
	err = during(t, n, func() {
		if status, body := doRequest(t, n, http.MethodGet, "/rules/a", ""); status != ok || body != file {
			t.Errorf("after the restart: %d %s", status, body)
		}
		if status, body := doRequest(t, n, http.MethodDelete, "/rules/a", ""); status != done {
			t.Errorf("%d %s", status, body)
		}
	})
	if err != nil {
		t.Fatal(err)
	}
}

const experimentalRules = `groups: [{name: g, rules: [{alert: A, expr: 'sort_by_label(up, "job")'}]}]`

func TestStoredRulesThatDoNotLoad(t *testing.T) {
	t.Parallel()
	environment := map[string]string{
		"DATA_DIR": t.TempDir(), "SHARDS": "1", "ENABLE_FEATURE": "promql-experimental-functions",
	}
	n := newNode(t, environment)
	if err := during(t, n, func() {
		if status, body := doRequest(t, n, http.MethodPut, "/rules/a", experimentalRules); status != created {
			t.Fatalf("%d %s", status, body)
		}
	}); err != nil {
		t.Fatal(err)
	}
	delete(environment, "ENABLE_FEATURE")
	n, log := logged(t, environment)
	if err := during(t, n, func() {
		log.await(t, "a rule file of the cluster cannot be read")
		m := n.member.Load()
		if problem := m.monitoring.inspector.ConfigurationFails(); !strings.Contains(problem, "api/a") {
			t.Errorf("the problem is %q, want one that names the file", problem)
		}
		if err := m.monitoring.notifying.heartbeat.Check(t.Context()); err == nil ||
			!strings.Contains(err.Error(), "ENABLE_FEATURE") {
			t.Errorf("the heartbeat stops for %v, want the error of the file", err)
		}
		if (monitoringConfiguration{m}).IsLoaded() {
			t.Error("the groups of the file count as removed")
		}
	}); err != nil {
		t.Fatal(err)
	}
}
