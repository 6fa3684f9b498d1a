package scrape_test

import (
	"context"
	"encoding/pem"
	"errors"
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

	"github.com/prometheus/prometheus/storage"

	"github.com/raftmetrics/raftmetrics/adapters/promconfig"
	"github.com/raftmetrics/raftmetrics/adapters/scrape"
	"github.com/raftmetrics/raftmetrics/domain/target"
	"github.com/raftmetrics/raftmetrics/tests/support/states"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
)

// fixture is a scraper that runs until its test ends.
type fixture struct {
	*scrape.Scraper
	t      *testing.T
	to     *recordingStorage
	source *promconfig.Source
}

// jobOf returns a job j with further settings, whose one instance i is served by handler.
func jobOf(t *testing.T, settings string, handler http.Handler) string {
	t.Helper()
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	const job = "{job_name: j, static_configs: [{targets: [%q], labels: {instance: i}}], %s}"
	return fmt.Sprintf(job, server.Listener.Addr(), settings)
}

// start scrapes jobs, given as the items of a YAML list.
func start(t *testing.T, jobs string, changes ...func(*scrape.Config)) *fixture {
	t.Helper()
	logger := slog.New(slog.DiscardHandler)
	source := promconfig.NewSource(filepath.Join(t.TempDir(), "prometheus.yml"), logger)
	r := &fixture{t: t, to: newRecordingStorage(), source: source}
	r.use(jobs)
	c := scrape.Config{
		Ownership: states.SoleOwner{}, Nodes: states.NoNodes{},
		Setup: source, Storage: appenders(r.to.inSlot), History: history{}, Logger: logger,
		Clock: states.Clock{}, Cluster: testCluster{},
		ReserveBody: func(func()) (scrape.BodyReservation, bool) { return unlimitedMemory{}, true },
	}
	for _, change := range changes {
		change(&c)
	}
	r.Scraper = scrape.New(c)
	ended := make(chan error)
	go func() { ended <- r.Run(t.Context()) }()
	t.Cleanup(func() {
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
	return r
}

// use replaces the jobs.
func (r *fixture) use(jobs string) {
	r.t.Helper()
	text := "global: {scrape_interval: 500ms}\nscrape_configs: [" + jobs + "]"
	if err := r.source.Use([]byte(text), nil, nil); err != nil {
		r.t.Fatal(err)
	}
}

func (r *fixture) await(what string, holds func() bool) {
	r.t.Helper()
	for deadline := time.After(30 * time.Second); !holds(); {
		select {
		case <-deadline:
			r.t.Fatalf("timed out waiting for %s; targets %+v, failures %v", what, r.Targets().Active, r.Failures())
		case <-time.After(10 * time.Millisecond):
		}
	}
}

// awaitTarget waits until a target of a job has a health, and an error that contains a string.
func (r *fixture) awaitTarget(job string, health target.Health, reason string) (found target.Status) {
	r.t.Helper()
	r.await(fmt.Sprint(job, " ", health, " ", reason), func() bool {
		return slices.ContainsFunc(r.Targets().Active, func(s target.Status) bool {
			found = s
			return s.Job == job && s.Health == health && strings.Contains(s.Error, reason)
		})
	})
	return found
}

// values returns the stored values of a metric of jobOf.
func (r *fixture) values(name string) []string {
	r.to.mu.Lock()
	defer r.to.mu.Unlock()
	return slices.Clone(r.to.values[fmt.Sprintf(`{__name__=%q, instance="i", job="j"}`, name)])
}

func TestJobWithoutClientIsDownAndRetried(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	server := httptest.NewTLSServer(exporter(t, plain, "a 1\n"))
	t.Cleanup(server.Close)
	ca := filepath.Join(t.TempDir(), "ca.pem")
	const job = "{job_name: j, scheme: https, tls_config: {ca_file: %q}, static_configs: [{targets: [%q]}]}"
	r := start(t, fmt.Sprintf(job, ca, server.Listener.Addr()))
	r.awaitTarget("j", target.Down, "ca.pem")
	if failures := r.Failures(); len(failures) != 1 || !strings.HasPrefix(failures[0].Reason, `job "j": `) {
		t.Errorf("failures %v, want one of the job", failures)
	}
	certificate := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	if err := errors.Join(os.WriteFile(ca+".new", certificate, 0o600), os.Rename(ca+".new", ca)); err != nil {
		t.Fatal(err)
	}
	r.awaitTarget("j", target.Up, "")
	r.await("the end of the failure", func() bool { return len(r.Failures()) == 0 })
}

func TestFirstOfEqualSeriesCounts(t *testing.T) {
	t.Parallel()
	const dropID = "metric_relabel_configs: [{action: labeldrop, regex: id}]"
	for name, c := range map[string]struct{ settings, body, metric, dropped string }{
		"relabeling":      {dropID, "a{id=\"1\"} 7\na{id=\"2\"} 8\n", "a", "dropped 1 "},
		"other notation":  {"", "a 7\na{} 8\na{b=\"\"} 9\n", "a", "dropped 2 "},
		"equal timestamp": {"", "a 7 1000\na 7 2000\na 8 1000\n", "a", "dropped 1 "},
		"its own up":      {"", "up 7\n", "up", ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := start(t, jobOf(t, c.settings, exporter(t, plain, c.body)))
			r.await("three scrapes", func() bool { return len(r.values(c.metric)) >= 3 })
			wrong := func(v string) bool { return v != "7" && v != "0" && v != "ended" } // A scrape may time out.
			if values := r.values(c.metric); slices.ContainsFunc(values, wrong) {
				t.Errorf("stored %q, want only 7", values)
			}
			r.awaitTarget("j", target.Up, c.dropped)
		})
	}
}

// failingCommit is an appender whose Commit returns an error.
type failingCommit struct {
	storage.AppenderV2
	err error
}

func (a failingCommit) Commit() error { return a.err }

func TestDroppedSamplesShow(t *testing.T) {
	t.Parallel()
	const three = "a 1\nb 1\nc 1\n"
	rejected := &target.RejectedError{Samples: 2, Reason: errors.New("series limit")}
	ahead := fmt.Sprintf("a 1\nb 1 %d\n", time.Now().Add(time.Hour).UnixMilli())
	for want, c := range map[string]struct {
		body   string
		commit error
	}{
		"dropped 1 of the samples: b: the timestamp is more than 10m ahead": {ahead, nil},
		"dropped 2 of the samples: series limit":                            {three, rejected},
		"dropped 3 of the samples: disk full":                               {three, errors.New("disk full")},
	} {
		t.Run(want, func(t *testing.T) {
			t.Parallel()
			r := start(t, jobOf(t, "", exporter(t, plain, c.body)), func(config *scrape.Config) {
				config.Cluster = testCluster{alone: true}
				config.Storage = appenders(func(ctx context.Context, _ target.Slot) storage.AppenderV2 {
					return failingCommit{newRecordingStorage().AppenderV2(ctx), c.commit}
				})
			})
			r.awaitTarget("j", target.Up, want)
			if r.DroppedSamples() == 0 {
				t.Error("no dropped sample is counted")
			}
		})
	}
}

// TestTargetsCannotExhaustMemory scrapes a small target next to one that exceeds the budget in some way.
func TestTargetsCannotExhaustMemory(t *testing.T) {
	t.Parallel()
	lines := func(format string) string {
		var body strings.Builder
		for i := range 12_000 {
			fmt.Fprintf(&body, format, i)
		}
		return body.String()
	}
	for name, body := range map[string]string{
		"series": lines("a{b=\"%d\"} 1\n"), "samples": lines("a 1 %d\n"), "metadata": lines("# HELP a%d A.\n"),
		"labels": "a{" + lines("b%d=\"c\",") + "} 1\n",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			modest := strings.Replace(jobOf(t, "", exporter(t, plain, "a 1\n")), "job_name: j", "job_name: modest", 1)
			r := start(t, jobOf(t, "", exporter(t, plain, body))+","+modest, func(c *scrape.Config) {
				c.SeriesBytesMax = 1 << 20
			})
			r.awaitTarget("j", target.Down, "memory for scraped series is full")
			r.awaitTarget("modest", target.Up, "")
		})
	}
}

func TestTargetsShowNoSecretsAndShortErrors(t *testing.T) {
	t.Parallel()
	params := `params: {token: [hunter2], target: ["http://me:hunter2@site"]}`
	wrong := jobOf(t, params, exporter(t, plain, `a{b="`+strings.Repeat("x", 100_000)+`"} oops`+"\n"))
	gone := `{job_name: gone, static_configs: [{targets: ["127.0.0.1:1", "me:hunter2@127.0.0.1:1"]}], ` + params + "}"
	r := start(t, wrong+","+gone)
	if status := r.awaitTarget("j", target.Down, "oops"); len(status.Error) > 2*target.ErrorBytesMax {
		t.Errorf("the error has %d bytes", len(status.Error))
	}
	r.awaitTarget("gone", target.Down, "127.0.0.1:1")
	shown := fmt.Sprint(r.Targets(), r.Failures())
	if strings.Contains(shown, "hunter2") || !strings.Contains(shown, "1 of its targets are invalid") {
		t.Error(shown)
	}
}
