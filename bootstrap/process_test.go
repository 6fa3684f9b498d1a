package bootstrap

import (
	"fmt"
	"net/http"
	"os"
	"strings"
	"sync"
	"testing"
)

// expecter returns a function that sends a request and expects a status and parts of the body.
func expecter(t *testing.T, n *Node) func(request, body string, status int, parts ...string) {
	t.Helper()
	return func(request, body string, want int, parts ...string) {
		t.Helper()
		method, path, _ := strings.Cut(request, " ")
		status, response := doRequest(t, n, method, path, body)
		if status != want {
			t.Errorf("%s: %d %s, want %d", request, status, response, want)
		}
		for _, part := range parts {
			if !strings.Contains(response, part) {
				t.Errorf("%s: %s, want %s", request, response, part)
			}
		}
	}
}

func TestReloadOverHTTP(t *testing.T) {
	path := write(t, "global: {external_labels: {region: eu}}")
	n := newNode(t, map[string]string{
		"STORAGE": "memory", "SHARDS": "1", "PROMETHEUS_CONFIG": path, "RETENTION": "30d",
	})
	f := expecter(t, n)
	reload := func(content string, status int, parts ...string) {
		t.Helper()
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			t.Error(err)
		}
		f("POST /-/reload", "", status, parts...)
		f("GET /api/v1/status/runtimeinfo", "", ok, fmt.Sprintf(`"reloadConfigSuccess":%v`, status == ok))
	}
	if err := during(t, n, func() {
		f("POST /metrics", `{"metric_name":"load","value":7}`, created)
		f("GET /api/v1/status/flags", "", ok, `"storage.tsdb.retention.time":"30d"`, `"config.file":"`+path+`"`)
		f("GET /federate?match[]=load", "", ok, `load{region="eu",instance=""} 7 `)
		reload("global: {external_labels: {region: us}}", ok)
		reload("global: {scrape_interval: often}", http.StatusInternalServerError, "often")
		f("GET /federate?match[]=load", "", ok, `region="us"`)
		f("GET /api/v1/status/config", "", ok, "region: us")
		reload("scrape_configs: [{job_name: a, scheme: [1]}]", http.StatusInternalServerError, "the job is skipped")
		reload("remote_write: []", ok)
	}); err != nil {
		t.Fatal(err)
	}
}

func TestRulerKeepsConcurrentGroups(t *testing.T) {
	n := newNode(t, map[string]string{"STORAGE": "memory", "SHARDS": "1"})
	f := expecter(t, n)
	const namespace, groups = " /prometheus/config/v1/rules/team%2Fa", 8
	if err := during(t, n, func() {
		f("PUT /rules/team%2Fa", "kind: PrometheusRule\nspec: {groups: [{name: old, rules: [{record: r, expr: 1}]}]}",
			created)
		f("GET /rules/team%2Fa", "", ok, "groups:\n- name: old\n")
		var edits sync.WaitGroup
		var names []string
		for i := range groups {
			name := fmt.Sprintf("name: g/%d\n", i)
			names = append(names, name)
			edits.Go(func() { f("POST"+namespace, name+"rules: [{record: r, expr: 1}]", http.StatusAccepted) })
		}
		edits.Go(func() { f("DELETE"+namespace+"/old", "", http.StatusAccepted) })
		edits.Wait()
		f("GET"+namespace, "", ok, names...)
		f("GET"+namespace+"/old", "", unknown, "group does not exist")
		for i := range groups {
			edits.Go(func() { f(fmt.Sprintf("DELETE%s/g%%2F%d", namespace, i), "", http.StatusAccepted) })
		}
		edits.Wait()
		f("GET /rules", "", ok, `"files":[]`)
	}); err != nil {
		t.Fatal(err)
	}
}
