package e2e

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
)

// TestTrialMode gives a node every kind of receiver. None gets a request until the trial ends, and then each does.
func TestTrialMode(t *testing.T) {
	t.Parallel()
	var requested sync.Map
	receiver := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		requested.Store(r.URL.Path, true)
	}))
	t.Cleanup(receiver.Close)
	paths := func() string {
		var all []any
		for path := range requested.Range {
			all = append(all, path)
		}
		return fmt.Sprint(all...)
	}
	folder, data := t.TempDir(), t.TempDir()
	writeRoutingFile(t, folder+"/prometheus.yml",
		fmt.Sprintf(migrationConfig, receiver.Listener.Addr(), serveApplication(t, &atomic.Int64{})))
	writeRoutingFile(t, folder+"/rules.yml", "groups: [{name: g, rules: [{alert: A, expr: up}]}]")
	writeRoutingFile(t, folder+"/alertmanager.yml", "route: {receiver: routed, group_wait: 0s}\n"+
		"receivers: [{name: routed, webhook_configs: [{url: '"+receiver.URL+"/routed'}]}]")
	options := []string{
		"PROMETHEUS_CONFIG=" + folder + "/prometheus.yml", "ALERTMANAGER_CONFIG=" + folder + "/alertmanager.yml",
		"ALERT_WEBHOOK_URL=" + receiver.URL + "/hook", "ALERT_HEARTBEAT_URL=" + receiver.URL + "/beat",
		"LOG_LEVEL=info",
	}
	p := start(t, data, append(options, "ALERT_TRIAL=true")...)
	for _, want := range []string{
		`"receiver":"routed"`, `"the Alertmanager at`, `"status":"firing"`, "heartbeat withheld",
	} {
		awaitText(t, want, p.Log)
	}
	awaitResponse(t, connect(t, p), "/health", "trial_mode")
	do(t, connect(t, p), http.StatusConflict, http.MethodPost, "/alerts/test", "")
	stop(t, p)
	if paths() != "" || strings.Count(p.Log(), "notification withheld") != 3 {
		t.Fatalf("requests in the trial: %s\n%s", paths(), p.Log())
	}
	start(t, data, options...)
	for _, want := range []string{"/routed", "/api/v2/alerts", "/hook", "/beat"} {
		awaitText(t, want, paths)
	}
}

// TestOutdatedMatchersAreNamed has one metric as a scrape stores it, and one as Prometheus 2 writes it.
func TestOutdatedMatchersAreNamed(t *testing.T) {
	t.Parallel()
	routes := t.TempDir() + "/alertmanager.yml"
	writeRoutingFile(t, routes, `receivers: [{name: a}]
route: {receiver: a, routes: [{matchers: ['le="1"']}, {matchers: ['le=~"1|1[.]0"']}, {matchers: ['le="7"']}]}
inhibit_rules: [{source_match_re: {le: 1|2}, target_matchers: ['le!="1"']}]`)
	p, path := start(t, t.TempDir(), "ALERTMANAGER_CONFIG="+routes), t.TempDir()+"/rules.yml"
	c := connect(t, p)
	do(t, c, http.StatusNoContent, http.MethodPost, "/write", "scraped,le=1.0 value=1\npushed,le=1 value=1")
	writeRoutingFile(t, path,
		`groups: [{name: g, rules: [{alert: Fine, expr: 'pushed{le="1"}'}, {alert: Mute, expr: 'scraped{le="1"}'}]}]`)
	code, _, errs := runClient(t, p, "rules", "set", "f", path)
	if code != 0 || !strings.Contains(errs, `write le=~"1|1[.]0"`) {
		t.Errorf("exit code %d, %s", code, errs)
	}
	awaitResponse(t, c, "/health", "never fire: Mute (g in api/f)")
	awaitResponse(t, c, "/metrics", "raftmetrics_rules_outdated_matchers 4")
}
