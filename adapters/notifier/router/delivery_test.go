package router_test

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/raftmetrics/raftmetrics/domain/alerting/routing"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

func TestNothingIsSentThatCannotBeRecorded(t *testing.T) {
	r := newRig(t, hookConfig)
	r.cutOff.Store(true)
	r.start(slices.Concat(firing("Down", 1), firing("Silenced", 1))...) // the second group keeps flushing
	r.expectNothing()
	r.cutOff.Store(false)
	r.expect("[firing Down:1]")
	if got, want := *r.groupKey.Load(), `prefix:{}:{alertname="Down"}`; got != want {
		t.Errorf("the group key is %s, want %s", got, want)
	}
}

func TestStaleAlertsAreNotRepeated(t *testing.T) {
	r := newRig(t, strings.Replace(hookConfig, "group_by: [alertname], ", "", 1))
	r.stale.Store("Watchdog", true)
	r.start(slices.Concat(firing("Watchdog", 1), firing("Down", 1))...)
	r.expect("[firing Down:1 firing Watchdog:1]") // a first notification is no repeat
	r.expectNothing()
	r.skew.Add(int64(2 * time.Hour))
	r.expect("[firing Down:1]")
	r.expectNothing()
	r.stale.Store("Down", true)
	r.skew.Add(int64(23 * time.Hour))
	r.expectNothing()
	for _, stored := range r.log.Range {
		entry, _ := stored.(routing.LogEntry)
		if entry.ExpiresAt.Sub(r.Now()) < 12*time.Hour || len(entry.Firing) != 2 {
			t.Errorf("the entry expires at %v with %v, want it extended, with both", entry.ExpiresAt, entry.Firing)
		}
	}
	r.stale.Delete("Watchdog")
	r.expect("[firing Watchdog:1]")
}

func (r *rig) awaitMetric(want string) {
	r.t.Helper()
	registry := prometheus.NewRegistry()
	registry.MustRegister(r.Metrics)
	r.await(want, func() bool {
		w := httptest.NewRecorder()
		promhttp.HandlerFor(registry, promhttp.HandlerOpts{}).
			ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/", http.NoBody))
		return strings.Contains(w.Body.String(), want)
	})
}

func TestFailureOfTheStoreIsNotTheReceivers(t *testing.T) {
	r := newRig(t, strings.Replace(hookConfig, "10ms", "1h", 1))
	r.cutOff.Store(true)
	d := r.start(firing("Down", 1)...)
	r.awaitMetric(`alertmanager_notifications_total{integration="webhook"} 1`)
	d.Stop()
	r.awaitMetric(`alertmanager_notifications_failed_total{integration="webhook",reason="contextCanceled"} 1`)
}

func TestFailuresAreCountedAndClassified(t *testing.T) {
	f := func(status int, wantKind fault.Kind, wantReason string) {
		r := newRig(t, strings.Replace(hookConfig, "10ms", "1h", 1))
		r.respond.Store(new(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			http.Error(w, "about the alert", status)
		})))
		d := r.start(firing("Down", 1)...)
		r.awaitMetric(`alertmanager_notifications_failed_total{integration="webhook",reason="` + wantReason + `"} 1`)
		if err := r.result.Load().Err; fault.KindOf(err) != wantKind {
			t.Errorf("%d: the attempt ended with %v of kind %v, want %v", status, err, fault.KindOf(err), wantKind)
		}
		if got := fmt.Sprint(d.Failures()); strings.Contains(got, "about the alert") {
			t.Errorf("/health would show the response: %s", got)
		}
	}
	f(http.StatusForbidden, fault.Unavailable, "authError")
	f(http.StatusTooManyRequests, fault.Exhausted, "rateLimited")
}

func TestReasonHasNoSecret(t *testing.T) {
	file := filepath.Join(t.TempDir(), "key")
	if err := os.WriteFile(file, []byte("s3cret-file\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	f := func(integration, echo string) {
		t.Helper()
		r := newRig(t, "{route: {receiver: a}, receivers: [{name: a, "+integration+"}]}")
		r.respond.Store(new(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			message := "invalid severity\n" + echo + strings.Repeat(" long", 1000)
			w.WriteHeader(http.StatusBadRequest)
			_ = json.NewEncoder(w).Encode(map[string]string{"message": message})
		})))
		got := fault.From(r.Try(t.Context(), firing("Down", 1)[0])[0].Err).Message()
		if !strings.Contains(got, "invalid severity") || !strings.Contains(got, "(hidden)") ||
			strings.Contains(got, "s3") || strings.Contains(got, "\n") || len(got) > 600 {
			t.Errorf("%s: got %q, want a short reason without the secret", integration, got)
		}
	}
	f("webhook_configs: [{url: 'SERVER/s3cret?k=s3%2Fcret'}]", "/s3cret s3/cret s3%2Fcret")
	f("slack_configs: [{api_url: 'SERVER/s3cret'}]", "s3cret")
	f("pagerduty_configs: [{url: 'SERVER', routing_key: s3}]", "s3")
	f("pagerduty_configs: [{url: 'SERVER', routing_key_file: '"+file+"'}]", "s3cret-file")
	f(`pagerduty_configs: [{url: 'SERVER', routing_key: '{{ "S3CRET" | toLower }}'}]`, "s3cret")
	f("opsgenie_configs: [{api_url: 'SERVER', api_key: 's3<', details: {key: s3cret}}]", "s3< s3cret")
	f("webhook_configs: [{url: 'SERVER', http_config: {basic_auth: {username: a, password: s3}}}]", "YTpzMw==")
	f("webhook_configs: [{url: 'SERVER', http_config: {http_headers: {X-Key: {values: [s3cret]}}}}]", "s3cret")
	f("webhook_configs: [{url: 'SERVER'}]", " Bearer s3.issued")
}

func TestDeliveryIsLogged(t *testing.T) {
	r := newRig(t, hookConfig)
	var log strings.Builder
	r.Logger = slog.New(slog.NewTextHandler(&log, nil))
	responses := r.Try(t.Context(), firing("Down", 1)[0])
	if again := r.Try(t.Context(), firing("Down", 1)[0], responses[0].Receiver); len(again) != 0 {
		t.Errorf("got %v from an integration that was to be skipped", again)
	}
	if got := log.String(); strings.Count(got, `INFO msg="notification delivered" receiver=hook`) != 1 ||
		!strings.Contains(got, "alerts=Down firing=1 resolved=0") {
		t.Errorf("the log has %q, want one delivery", got)
	}
}
