package e2e

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"
)

// TestStaleMarkersBringNoDeletedSeriesBack drops two metrics of a target by relabeling, and deletes one of them before
// the next scrape. A changed URL ends the target's loop; with the same URL, the next loop inherits its series.
func TestStaleMarkersBringNoDeletedSeriesBack(t *testing.T) {
	t.Parallel()
	const job = `scrape_configs: [{job_name: app, scrape_interval: 5s, fallback_scrape_protocol: PrometheusText0.0.4,
		static_configs: [{targets: [%q]}], %s}]`
	const edit = `authorization: {credentials: edited},
		metric_relabel_configs: [{source_labels: [__name__], regex: "deleted|dropped", action: drop}]`
	for name, edit := range map[string]string{"same URL": edit, "other URL": edit + ", metrics_path: /other"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			requested, deleted := make(chan struct{}), make(chan struct{})
			noteRequest := sync.OnceFunc(func() { close(requested) })
			target := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if r.Header.Get("Authorization") != "" {
					noteRequest()
					select {
					case <-deleted:
					case <-r.Context().Done():
					}
				}
				_, _ = fmt.Fprint(w, "deleted 1\ndropped 1\nkept 1\n")
			}))
			t.Cleanup(target.Close)
			file := filepath.Join(t.TempDir(), "prometheus.yml")
			configure := func(settings string) {
				t.Helper()
				text := strings.ReplaceAll(fmt.Sprintf(job, target.Listener.Addr(), settings), "\t", " ")
				if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
					t.Fatal(err)
				}
			}
			configure("")
			p := start(t, t.TempDir(), "PROMETHEUS_CONFIG="+file, "SHARDS=1")
			c := connect(t, p)
			awaitResponse(t, c, "/api/v1/query?query=dropped", `"value"`)

			configure(edit)
			if err := p.Signal(syscall.SIGHUP); err != nil {
				t.Fatal(err)
			}
			select {
			case <-requested:
			case <-time.After(time.Minute):
				t.Fatal("no scrape has the new settings")
			}
			do(t, c, http.StatusNoContent, http.MethodDelete, "/metrics/deleted", "")
			close(deleted)

			awaitResponse(t, c, "/api/v1/query?query=dropped", `"result":[]`)
			listed := do(t, c, http.StatusOK, http.MethodGet, "/series?list=metrics", "").Body
			if strings.Contains(listed, `"deleted"`) || !strings.Contains(listed, `"dropped"`) {
				t.Errorf("the metrics are %s, want dropped and not deleted", listed)
			}
		})
	}
}

// TestSeriesWithOldTimestampsGetStaleMarkers ends a series whose samples are ten minutes old, as those of an exporter
// for a cloud's metrics are.
func TestSeriesWithOldTimestampsGetStaleMarkers(t *testing.T) {
	t.Parallel()
	const job = "scrape_configs: [{job_name: app, scrape_interval: 1s, track_timestamps_staleness: true, " +
		"fallback_scrape_protocol: PrometheusText0.0.4, static_configs: [{targets: [%q]}], %s}]"
	for name, edit := range map[string]string{
		"dropped":   "metric_relabel_configs: [{source_labels: [__name__], regex: late, action: drop}]",
		"no target": "relabel_configs: [{action: drop}]",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			target := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				_, _ = fmt.Fprintf(w, "late 1 %d\n", time.Now().Add(-10*time.Minute).UnixMilli())
			}))
			t.Cleanup(target.Close)
			file := filepath.Join(t.TempDir(), "prometheus.yml")
			configure := func(settings string) {
				t.Helper()
				text := fmt.Sprintf(job, target.Listener.Addr(), settings)
				if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
					t.Fatal(err)
				}
			}
			configure("")
			p := start(t, t.TempDir(), "PROMETHEUS_CONFIG="+file, "SHARDS=1", "QUERY_LOOKBACK=15m")
			c := connect(t, p)
			awaitResponse(t, c, "/api/v1/query?query=late", `"value"`)

			configure(edit)
			if err := p.Signal(syscall.SIGHUP); err != nil {
				t.Fatal(err)
			}
			awaitResponse(t, c, "/api/v1/query?query=late", `"result":[]`)
		})
	}
}
