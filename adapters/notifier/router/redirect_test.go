package router_test

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/domain/alerting/routing"
)

// redirect responds to /STATUS with that redirect, and accepts anything else, as a login page does.
func redirect(w http.ResponseWriter, r *http.Request) {
	_, _ = io.Copy(io.Discard, r.Body)
	if status, err := strconv.Atoi(r.URL.Path[1:]); err == nil {
		http.Redirect(w, r, "/s3cret", status)
	}
}

func TestRedirectThatDropsTheBodyFails(t *testing.T) {
	plain := httptest.NewServer(http.HandlerFunc(redirect))
	defer plain.Close()
	http2 := httptest.NewUnstartedServer(http.HandlerFunc(redirect))
	http2.EnableHTTP2 = true
	http2.StartTLS()
	defer http2.Close()
	downgrade := httptest.NewTLSServer(http.RedirectHandler(plain.URL+"/s3cret", http.StatusFound))
	defer downgrade.Close()

	r := newRig(t, hookConfig)
	f := func(global, integrations string, wantFailures int) {
		t.Helper()
		const config = "{global: {%s}, route: {receiver: hook}, receivers: [{name: hook, labels: {a: b}, %s}]}"
		if err := r.load(fmt.Sprintf(config, global, integrations)); err != nil {
			t.Fatal(err)
		}
		failures := 0
		for _, response := range r.Try(t.Context(), routing.Alert{Labels: map[string]string{"alertname": "A"}}) {
			if response.Err == nil {
				continue
			}
			failures++
			text := response.Err.Error()
			if !strings.Contains(text, "redirect (301, 302 or 303) to 127.0.0.1") || strings.Contains(text, "s3cret") {
				t.Errorf("%s: the error is %q, want the redirect without its path", integrations, text)
			}
		}
		if failures != wantFailures {
			t.Errorf("{%s} %s: %d failures, want %d", global, integrations, failures, wantFailures)
		}
	}
	const insecure = "http_config: {tls_config: {insecure_skip_verify: true}}"
	const follows = "http_config: {follow_redirects: true}"
	hook := func(url, settings string) string { return "webhook_configs: [{url: '" + url + "', " + settings + "}]" }
	for path, failures := range map[string]int{"/hook": 0, "/301": 1, "/302": 1, "/303": 1, "/307": 0, "/308": 0} {
		f("", hook(plain.URL+path, ""), failures)
		f("", hook(http2.URL+path, insecure), failures)
	}
	f("", hook(downgrade.URL, insecure), 1)
	moved := plain.URL + "/302"
	f("", "discord_configs: [{webhook_url: '"+moved+"'}]", 1)
	f("", "discord_configs: [{webhook_url: '"+moved+"', "+follows+"}]", 0)
	f("", hook(moved, follows), 0)
	f(follows, hook(moved, ""), 0)
	f(follows, hook(moved, insecure), 1)
	f("", "webhook_configs: [{url: '"+moved+"'}, {url: '"+moved+"', "+follows+"}]", 1)
}
