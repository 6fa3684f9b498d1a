package scrape_test

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/promconfig"
	"github.com/raftmetrics/raftmetrics/adapters/scrape"
	"github.com/raftmetrics/raftmetrics/domain/target"
	"github.com/raftmetrics/raftmetrics/tests/support/states"
)

// limitedMemory is a reservation for a small body.
type limitedMemory struct{ unlimitedMemory }

func (limitedMemory) Reach(size int64) (int64, bool) { return size, size < 1000 }

// await scrapes the jobs of a configuration until the last scrape of each target has a result that differs from
// Unknown.
func await(t *testing.T, text string, targets int) map[string]target.Status {
	t.Helper()
	source := promconfig.NewSource(filepath.Join(t.TempDir(), "prometheus.yml"), slog.New(slog.DiscardHandler))
	if err := source.Use([]byte(text), nil, nil); err != nil {
		t.Fatal(err)
	}
	s := scrape.New(scrape.Config{
		Ownership: states.SoleOwner{}, Nodes: states.NoNodes{},
		Node: "one", Setup: source, Storage: appenders(newRecordingStorage().inSlot),
		Logger: slog.New(slog.DiscardHandler),
		Clock:  states.Clock{}, Cluster: testCluster{},
		History:     history{},
		ReserveBody: func(func()) (scrape.BodyReservation, bool) { return limitedMemory{}, true },
	})
	return scrapeUntil(t, s, targets)
}

// scrapeUntil runs a scraper until the given number of targets have a result, and returns them by job.
func scrapeUntil(t *testing.T, s *scrape.Scraper, targets int) map[string]target.Status {
	t.Helper()
	ctx, stop := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- s.Run(ctx) }()
	defer func() {
		stop()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	}()
	deadline := time.After(30 * time.Second)
	for {
		found := map[string]target.Status{}
		for _, status := range s.Targets().Active {
			if status.Health != target.Unknown {
				found[status.Job] = status
			}
		}
		if len(found) >= targets {
			return found
		}
		select {
		case <-deadline:
			t.Fatalf("found %v, want %d targets", found, targets)
		case <-time.After(10 * time.Millisecond):
		}
	}
}

// TestBadTargetsDoNotAffectOthers has a target that never responds, one with an endless response, and a healthy one
// that requires a password over TLS.
func TestBadTargetsDoNotAffectOthers(t *testing.T) {
	t.Parallel()
	hangs := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }))
	defer hangs.Close()
	floods := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		for r.Context().Err() == nil {
			if _, err := fmt.Fprintln(w, "a 1"); err != nil {
				return
			}
		}
	}))
	defer floods.Close()
	good := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if user, password, _ := r.BasicAuth(); user != "me" || password != "secret" {
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		w.Header().Set("Content-Type", plain)
		_, _ = fmt.Fprintln(w, "a 1")
	}))
	defer good.Close()
	host := func(s *httptest.Server) string { return s.Listener.Addr().String() }
	found := await(t, fmt.Sprintf(`global: {scrape_interval: 2s, scrape_timeout: 2s}
scrape_configs:
  - {job_name: hangs, static_configs: [{targets: [%q]}]}
  - {job_name: floods, static_configs: [{targets: [%q]}]}
  - {job_name: good, scheme: https, tls_config: {insecure_skip_verify: true}, basic_auth: {username: me, password: secret}, static_configs: [{targets: [%q]}]}
`, host(hangs), host(floods), host(good)), 3)
	for job, want := range map[string]string{
		"hangs": "deadline exceeded", "floods": "memory for bodies is full", "good": "",
	} {
		got := found[job]
		if want == "" && (got.Health != target.Up || got.Samples != 1) ||
			want != "" && (got.Health != target.Down || !strings.Contains(got.Error, want)) {
			t.Errorf("%s is %s with %d samples: %q, want %q", job, got.Health, got.Samples, got.Error, want)
		}
	}
}

// TestTargetsAreDiscovered uses file and HTTP service discovery.
func TestTargetsAreDiscovered(t *testing.T) {
	t.Parallel()
	exporter := httptest.NewServer(exporter(t, plain, "a 1\n"))
	defer exporter.Close()
	groups := fmt.Sprintf(`[{"targets": [%q], "labels": {"found": "yes"}}]`, exporter.Listener.Addr())
	list := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		_, _ = fmt.Fprint(w, groups)
	}))
	defer list.Close()
	file := filepath.Join(t.TempDir(), "targets.json")
	if err := os.WriteFile(file, []byte(groups), 0o600); err != nil {
		t.Fatal(err)
	}
	found := await(t, fmt.Sprintf(`global: {scrape_interval: 500ms}
scrape_configs:
  - {job_name: file, file_sd_configs: [{files: [%q]}]}
  - {job_name: http, http_sd_configs: [{url: %q}]}
`, file, list.URL), 2)
	for job, status := range found {
		if status.Health != target.Up || status.Labels["found"] != "yes" || status.Labels["job"] != job {
			t.Errorf("%s: %+v", job, status)
		}
	}
}
