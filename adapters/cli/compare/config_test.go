package compare

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"path"
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/cli/client"
)

// shown is what a server shows: its flags, and the keys config, included, retention and problem.
type shown map[string]string

func serveSettings(t *testing.T, settings shown) *server {
	t.Helper()
	flags := shown{"storage.tsdb.retention.size": "0B"}
	maps.Copy(flags, settings)
	for _, key := range []string{"config", "included", "retention", "problem"} {
		delete(flags, key)
	}
	data := map[string]any{
		"/api/v1/status/flags": flags, "/api/v1/status/config": shown{"yaml": settings["config"]},
		"/api/v1/scrape_pools":        section{"scrapePools": []string{"j"}},
		"/api/v1/scrape_pools/config": shown{"yaml": settings["included"]},
	}
	mock := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if settings[path.Base(r.URL.Path)] == "hidden" {
			w.WriteHeader(http.StatusForbidden)
		}
		_ = json.NewEncoder(w).Encode(section{
			"status": "success", "data": data[r.URL.Path], "problems": []shown{{"code": settings["problem"]}},
			"node_id": "a",
		})
	}))
	t.Cleanup(mock.Close)
	s := &server{client: client.New(client.Server{URL: mock.URL})}
	t.Cleanup(s.client.Close)
	s.runtime.StorageRetention = settings["retention"]
	return s
}

func TestSettingsAreEqualHarmlessOrDifferent(t *testing.T) {
	f := func(theirs, ours shown, want string) {
		t.Helper()
		r, ctx := &round{theirs: serveSettings(t, theirs), ours: serveSettings(t, ours)}, t.Context()
		err := errors.Join(r.compareFlags(ctx), r.compareConfigs(ctx), r.checkLoopback(ctx))
		var got []string
		for _, d := range r.Differences {
			got = append(got, d.Subject)
		}
		if err != nil || strings.Join(got, ", ") != want || r.Unexpected() != len(got) ||
			strings.Contains(fmt.Sprint(r.Differences), "hunter2") {
			t.Errorf("got %+v, %v, want %q", r.Differences, err, want)
		}
	}
	f(shown{"log.level": "debug", "query.timeout": "2m", "config": "runtime: {gogc: 1}"}, nil, "")
	f(shown{"query.lookback-delta": "15m"}, shown{"query.lookback-delta": "5m"}, "query.lookback-delta")
	f(shown{"web.new": "1", "config": "new: 1"}, nil, "web.new, new")
	f(shown{"flags": "hidden", "config": "hidden"}, nil, "all flags, all sections")
	f(shown{"enable-feature": "old-ui,exemplar-storage,st-synthesis,promql-experimental-functions"}, nil,
		"enable-feature=st-synthesis, enable-feature=promql-experimental-functions")
	const feature = "promql-experimental-functions"
	f(shown{"enable-feature": feature}, shown{"enable-feature": "exemplar-storage, " + feature}, "")
	f(shown{"enable-feature": feature}, shown{"enable-feature": feature + "-2"}, "enable-feature="+feature)
	f(shown{"retention": "15d or 1GiB"}, shown{"retention": "30d"}, "")
	f(shown{"retention": "1y"}, shown{"retention": "30d"}, "storage.tsdb.retention")
	f(shown{"config": "remote_write: [{url: 'http://a?token=hunter2', headers: {A: hunter2}}]"}, nil, "remote_write")
	managers := shown{"config": "alerting: {alertmanagers: [{static_configs: [{targets: [a]}]}]}"}
	f(managers, nil, "alertmanagers")
	f(managers, shown{"alertmanager.built-in": "true"}, "")
	job := shown{"config": "scrape_configs: [{job_name: j, enable_http2: true, tls_config: {ca_file: /etc/ca}}]"}
	f(shown{"config": "scrape_configs: [{job_name: j, tls_config: {ca_file: ca}}]"}, job, "")
	f(shown{"config": "scrape_config_files: [a]", "included": "job_name: j"}, job, "job j tls_config")
	f(job, nil, "job j")
	f(nil, shown{"problem": "targets_loopback"}, "loopback")
}

func TestRemoteWriteLacksPushedSamples(t *testing.T) {
	theirs := shown{"config": "remote_write: [{url: 'http://a/push'}]"}
	ours := shown{"config": "remote_write: [{url: 'http://a/(hidden)', queue_config: {retry_on_http_429: true}}]"}
	r := &round{theirs: serveSettings(t, theirs), ours: serveSettings(t, ours)}
	err := r.compareConfigs(t.Context())
	if err != nil || r.Unexpected() != 0 || !strings.Contains(fmt.Sprint(r.Differences), "push or import") {
		t.Errorf("got %+v, %v, want a known difference", r.Differences, err)
	}
}
