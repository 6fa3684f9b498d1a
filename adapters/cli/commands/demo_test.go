package commands

import (
	"strings"
	"testing"
)

func TestDemo(t *testing.T) {
	f := &fake{t: t, results: map[string]string{
		"GET /series": `{"metrics":["cpu","demo_network_in"]}`, "DELETE /metrics/demo_network_in": "204 ",
		"GET /health": `{"node_id":"a","time":"2026-01-02T03:04:05Z"}`, "POST /metrics": `{"stored":1}`,
		"POST /dashboards":     `{"name":"Demo","panels":9,"converted":9}`,
		"GET /dashboards/Demo": `404 {"error":{"code":"document_unknown","message":"none"}}`,
	}}
	code, out, errs := f.run("demo")
	if code != 0 || !strings.Contains(out, "Stored 28922 samples: two weeks of 7 real servers") ||
		!strings.Contains(out, "demo --live") || !strings.Contains(out, "/ui/#/dashboards?name=Demo") {
		t.Errorf("%d %s %s", code, out, errs)
	}
	if len(f.requests) < 5 || !strings.HasPrefix(f.requests[1], "DELETE /metrics/demo_network_in") ||
		!strings.HasPrefix(f.requests[3],
			`POST /metrics [{"metric_name":"demo_cpu_utilization","value":0.132,"timestamp":"2025-12-19T`) {
		t.Errorf("requested %.300q", f.requests)
	}
	f.expect("demo --remove", 0, "The demo data is deleted.", "GET /series?limit=100000&list=metrics",
		"DELETE /metrics/demo_network_in", "GET /dashboards/Demo")
	f.results["POST /metrics"] = `422 {"error":{"code":"timestamp_expired","message":"too old"}}`
	if code, out, _ := f.run("demo"); code != 0 || !strings.Contains(out, "Stored 0 samples") {
		t.Errorf("with a short retention: %d %s", code, out)
	}
	f.results["POST /metrics"] = `403 {"error":{"code":"missing_scope","message":"the token may only read"}}`
	if code, _, errs := f.run("demo"); code != 1 || !strings.Contains(errs, "may only read") {
		t.Errorf("without the right to write: %d %s", code, errs)
	}
}
