package console

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"

	"github.com/raftmetrics/raftmetrics/tests/support/tier"
	"github.com/raftmetrics/raftmetrics/tests/support/writesink"
)

// scrapeConfig takes the address of a server, on which the path /flaky can fail.
const scrapeConfig = `global: {scrape_interval: 1s}
scrape_configs:
- job_name: billing
  params: {token: [hunter2]}
  static_configs: [{targets: [%[1]q], labels: {instance: till}}]
- job_name: shop
  static_configs:
  - {targets: [%[1]q], labels: {instance: web-1}}
  - {targets: [%[1]q], labels: {instance: web-2, tier: '<b>"front', __metrics_path__: /flaky}}
`

const targetNames = "[...document.querySelectorAll('.targets tbody th')].map((th) => th.firstChild.data).join(' ')"

func TestTargets(t *testing.T) {
	tier.Long(t)
	var recovered atomic.Bool
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/flaky" && !recovered.Load() {
			w.WriteHeader(http.StatusTeapot)
			return
		}
		_, _ = io.WriteString(w, "a_metric 7\n")
	}))
	defer server.Close()
	config := filepath.Join(t.TempDir(), "prometheus.yml")
	if err := os.WriteFile(config, fmt.Appendf(nil, scrapeConfig, server.Listener.Addr()), 0o600); err != nil {
		t.Fatal(err)
	}
	p := serve(t, "PROMETHEUS_CONFIG="+config)
	load(t, p, "node_uname_info,instance=web-1 value=1")
	u := open(t, p.URL)
	u.hurryTimers()

	u.visit("#/targets")
	u.see("1 of 3 down", "1 of 2 down", `tier=<b>"front`, "418", "by alone", server.URL+"/flaky", "down for")
	u.await(targetNames + " === 'web-2 web-1 till' && !document.body.innerHTML.includes('hunter2')")
	u.await("[...document.querySelectorAll('.targets [href*=Hosts]')].map((a) => a.hash).join() === " +
		"'#/dashboards?name=Hosts&var-instance=web-1'")

	u.write("[name=find]", "teapot front")
	u.await(targetNames + " === 'web-2' && location.hash === '#/targets?find=teapot+front'")
	u.click("Uptime of web-2")
	u.see(`up{instance="web-2"`, "1 line")

	u.visit("#/targets?job=billing&health=down")
	u.see("No targets match")
	u.click("Remove job=billing")
	u.await(targetNames + " === 'web-2'")

	// A poll that reorders the rows keeps the focus and the selection. One that reorders the jobs keeps them closed.
	u.visit("#/targets")
	u.await(targetNames + " === 'web-2 web-1 till'")
	u.await("document.querySelector('[data-key=billing] summary').click() === undefined")
	u.await("document.querySelector('[aria-label=\"Series of web-1\"]').focus() === undefined")
	u.await("getSelection().selectAllChildren(document.activeElement.closest('tr').querySelector('a')) === undefined")
	recovered.Store(true)
	u.see("0 of 3 down")
	u.await(targetNames + " === 'web-1 web-2' && document.querySelector('.job').dataset.key === 'billing'")
	u.await(fmt.Sprintf("%s === 'Series of web-1' && String(getSelection()) === %q", focused, server.URL+"/metrics"))

	u.click("Series of web-1")
	u.see("a_metric", "scrape_duration_seconds", "All rows: instance=web-1, job=shop")
}

// hurryTimers shortens the pauses between polls, until the next page load.
func (u *user) hurryTimers() {
	u.t.Helper()
	u.await("(window.setTimeout = ((later) => (f, ms) => later(f, [5e3, 15e3].includes(ms) ? 300 : ms))" +
		"(setTimeout)) !== null")
}

func TestDestinations(t *testing.T) {
	tier.Long(t)
	sink := writesink.Start(t)
	sink.Status.Store(http.StatusServiceUnavailable)
	text := fmt.Sprintf(scrapeConfig, sink.URL[len("http://"):]) +
		"remote_write: [{name: central, url: '" + sink.URL + "', queue_config: {batch_send_deadline: 1s}}]"
	config := filepath.Join(t.TempDir(), "prometheus.yml")
	if err := os.WriteFile(config, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	u := open(t, serve(t, "PROMETHEUS_CONFIG="+config, "ENABLE_FEATURE=remote-write-sender").URL)
	u.hurryTimers()
	u.visit("#/targets")
	u.see("Remote write", "central", "0 sent", "503 Service Unavailable: not for")
	sink.Status.Store(http.StatusBadRequest)
	u.see("lost samples", "are lost: rejected")
}
