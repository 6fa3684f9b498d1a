package e2e

import (
	"context"
	"fmt"
	"maps"
	"math"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/node/nodetest"
)

// typeMoving follows docs/prometheus.md with a real Prometheus, which runs meanwhile. Afterwards the node has all
// samples that Prometheus had before the node began to scrape, and none of later ones.
func typeMoving(t *testing.T) {
	nodetest.Long(t)
	nodetest.NeedPrometheus(t)
	found := readExamples(t, "docs/prometheus.md", 3)
	address, err := fleet.FreeAddress(t.Context(), fleet.Loopback)
	if err != nil {
		t.Fatal(err)
	}
	folder := t.TempDir()
	nodetest.RunPrometheus(t.Context(), t, folder, address,
		"global: {scrape_interval: 500ms}\nscrape_configs:\n- {job_name: prometheus, static_configs: [{targets: ['"+
			address+"']}]}\n")
	prometheus := node.NewClient("http://"+address, 1)
	defer prometheus.Close()
	var at time.Time // of a scrape that is stored
	if err := fleet.Await(t.Context(), time.Minute, func(ctx context.Context) error {
		up, err := prometheus.PromQL(ctx, "timestamp(up) and count_over_time(up[1m]) > 3", time.Now())
		if err != nil {
			return err
		}
		if len(up) != 1 {
			return fmt.Errorf("%d targets with enough samples", len(up))
		}
		seconds, err := up[0].Number()
		at = time.UnixMilli(int64(math.Round(seconds * 1000)))
		return err
	}); err != nil {
		t.Fatal(err)
	}
	m := newMachine(t)
	// The label shows who has scraped.
	m.write(t, "prometheus.yml",
		"scrape_configs:\n- {job_name: prometheus, scrape_interval: 500ms, static_configs: [{targets: ['"+address+
			"'], labels: {by: node}}]}\n")
	for i := range found {
		found[i].typed = strings.NewReplacer("/etc/prometheus/", m.folder+"/", "/var/lib/prometheus",
			filepath.Join(folder, "data")).Replace(found[i].typed)
	}
	p := m.serve(t, found[0])
	if err := p.AwaitReady(t.Context()); err != nil {
		t.Fatal(err)
	}
	here := node.NewClient("http://localhost:"+m.port, 1)
	defer here.Close()
	if err := fleet.Await(t.Context(), time.Minute, func(ctx context.Context) error {
		up, err := here.PromQL(ctx, "count_over_time(up[1m]) > 3", time.Now())
		if err == nil && len(up) != 1 {
			err = fmt.Errorf("the node has scraped %d targets often enough", len(up))
		}
		return err
	}); err != nil {
		t.Fatal(err)
	}
	m.typeAll(t, found[1:], shows)
	both, err := here.PromQL(t.Context(),
		`max_over_time(timestamp(up{by=""})[5m:100ms]) > ignoring(by) `+
			`min_over_time(timestamp(up{by="node"})[5m:100ms])`, time.Now())
	if err != nil || len(both) > 0 {
		t.Errorf("for some time there are samples of both: %v, %v", both, err)
	}
	want, got := samplesOf(t, prometheus, at), samplesOf(t, here, at)
	if len(want) < 100 || !maps.Equal(got, want) {
		t.Errorf("the node has %d series, and Prometheus %d; they differ", len(got), len(want))
		for series := range want {
			if got[series] != want[series] {
				t.Fatalf("%s has\n%s\nwant\n%s", series, got[series], want[series])
			}
		}
	}
}

// samplesOf returns the samples of each series in the minute before a time.
func samplesOf(t *testing.T, c *node.Client, at time.Time) map[string]string {
	t.Helper()
	found, err := c.PromQL(t.Context(), `{__name__=~".+"}[1m]`, at)
	if err != nil {
		t.Fatal(err)
	}
	samples := map[string]string{}
	for _, s := range found {
		samples[fmt.Sprint(s.Metric)] = fmt.Sprint(s.Values, s.Histograms)
	}
	return samples
}
