package scraping

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/config"
	"github.com/prometheus/prometheus/discovery/targetgroup"
	"github.com/prometheus/prometheus/model/histogram"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/storage"

	"github.com/raftmetrics/raftmetrics/domain/target"
)

// nowhere is a storage that keeps nothing.
type nowhere struct{}

func toNowhere(context.Context, target.Slot) storage.AppenderV2 { return nowhere{} }

func (nowhere) Commit() error   { return nil }
func (nowhere) Rollback() error { return nil }
func (nowhere) Append(storage.SeriesRef, labels.Labels, int64, int64, float64, *histogram.Histogram, *histogram.FloatHistogram, storage.AOptions) (storage.SeriesRef, error) {
	return 1, nil
}

// counted is memory for any body.
type counted struct{ closed bool }

func (*counted) Reach(size int64) (int64, bool) { return size, true }
func (*counted) End() bool                      { return true }
func (c *counted) Close()                       { c.closed = true }

// TestNoMemoryBetweenScrapes scrapes a target once and looks at what its loop keeps.
func TestNoMemoryBetweenScrapes(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "a 1\n") }))
	defer server.Close()
	logger := slog.New(slog.DiscardHandler)
	c, err := config.Load(fmt.Sprintf("scrape_configs: [{job_name: a, fallback_scrape_protocol: PrometheusText0.0.4, static_configs: [{targets: [%q]}]}]", server.Listener.Addr()), logger)
	if err != nil {
		t.Fatal(err)
	}
	all := map[string]*found{}
	group := &targetgroup.Group{Targets: []model.LabelSet{{model.AddressLabel: model.LabelValue(server.Listener.Addr().String())}}}
	findTargets(newJob(c.ScrapeConfigs[0], nil), []*targetgroup.Group{group}, all, &target.Report{DroppedCount: map[string]int{}}, logger)
	s := New(Config{Appender: toNowhere, Logger: logger, Now: func() (time.Time, bool) { return time.Now(), true }})
	for _, f := range all {
		share := &counted{}
		l := &loop{found: f, s: s, waiting: make(chan struct{}, 1), cache: newCache(), report: newReport(f)}
		if l.fetcher, err = newFetcher(f, func(func()) (Share, bool) { return share, true }); err != nil {
			t.Fatal(err)
		}
		l.scrape(t.Context(), t.Context())
		s.running.Wait()
		if l.status().Samples != 1 || !share.closed || l.body != nil {
			t.Errorf("status %+v, memory released: %v, the body kept: %v", l.status(), share.closed, l.body != nil)
		}
		return
	}
	t.Fatal("there is no target")
}

// TestCacheIsBounded has answers with other series each time.
func TestCacheIsBounded(t *testing.T) {
	t.Parallel()
	const each = 100
	c, names := newCache(), 0
	answer := func(complete bool) {
		c.begin()
		for range each {
			names++
			name := fmt.Appendf(nil, "a%d", names)
			c.about(name)
			c.pass(c.add(name, labels.FromStrings("a", "b")))
		}
		if !complete {
			c.begin()
		}
		c.ended(complete)
	}
	for _, complete := range []bool{false, true, false} {
		for range 100 {
			answer(complete)
			if kept := len(c.series) + len(c.families); complete && kept != 2*each || kept > 4*each+spareMax {
				t.Fatalf("after %d series, %d series and %d metrics are kept", names, len(c.series), len(c.families))
			}
		}
	}
}
