package scrape_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/storage"

	"github.com/raftmetrics/raftmetrics/adapters/promconfig"
	"github.com/raftmetrics/raftmetrics/adapters/scrape"
	"github.com/raftmetrics/raftmetrics/domain/target"
	"github.com/raftmetrics/raftmetrics/tests/support/states"
)

// history is what other nodes have stored.
type history struct {
	last      map[string]time.Time // the epoch for a scrape that failed
	samples   promql.Vector
	continued []labels.Labels // if any, the targets have always just been scraped
	err       error
}

func (h history) LastScrapes(
	_ context.Context, at time.Time, lookback time.Duration,
) (map[string]scrape.Scrape, error) {
	last := map[string]scrape.Scrape{}
	for key, t := range h.last {
		if h.continued != nil {
			t = at
		}
		if t.Unix() == 0 || at.Sub(t) <= lookback {
			last[key] = scrape.Scrape{At: t, Failed: t.Unix() == 0}
		}
	}
	return last, h.err
}

func (h history) SeriesIn(context.Context, string, time.Time, time.Time) ([]labels.Labels, error) {
	return h.continued, h.err
}

func (h history) Absent(context.Context, []labels.Labels, time.Time, time.Duration) ([]labels.Labels, error) {
	return nil, h.err
}

func (h history) SamplesAt(context.Context, string, time.Time) (promql.Vector, error) {
	return h.samples, h.err
}

// TestTakeover starts scraping a target in the middle of a slot, given the time of its last scrape.
func TestTakeover(t *testing.T) {
	t.Parallel()
	now := time.Date(2026, 12, 24, 12, 0, 0, 500e6, time.UTC) // no target is due then
	for name, c := range map[string]struct {
		last           time.Time // zero: the target is new
		unknown, alone bool
		scrapes        bool
	}{
		"a new target waits":         {},
		"the slot is scraped":        {last: now},
		"the slot is not scraped":    {last: now.Add(-time.Hour), scrapes: true},
		"the scrape failed":          {last: time.Unix(0, 0), scrapes: true},
		"the slot before is scraped": {last: now.Add(-61 * time.Minute), scrapes: true},
		"nobody knows":               {unknown: true, scrapes: true},
		"it may be stored in part":   {last: now, alone: true, scrapes: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			server := httptest.NewServer(exporter(t, plain, "a 1\n"))
			defer server.Close()
			source := promconfig.NewSource(filepath.Join(t.TempDir(), "prometheus.yml"), slog.New(slog.DiscardHandler))
			// The second target is always due, and shows when the first one would have been scraped.
			text := "scrape_configs: [{job_name: a, scrape_interval: 1h, static_configs: [{targets: " +
				"[%[1]q], labels: {instance: b}}]}," +
				" {job_name: due, scrape_interval: 1m, static_configs: [{targets: [%[1]q], labels: {instance: b}}]}]"
			if err := source.Use(fmt.Appendf(nil, text, server.Listener.Addr()), nil, nil); err != nil {
				t.Fatal(err)
			}
			past := history{last: map[string]time.Time{`{instance="b", job="due"}`: time.Unix(0, 0)}}
			if !c.last.IsZero() {
				past.last[`{instance="b", job="a"}`] = c.last
			}
			if c.unknown {
				past.err = errors.New("no response")
			}
			to, slots := newRecordingStorage(), make(chan target.Slot, 10)
			s := scrape.New(scrape.Config{
				Ownership: states.SoleOwner{}, Nodes: states.NoNodes{},
				Setup: source, Logger: slog.New(slog.DiscardHandler),
				ReserveBody: func(func()) (scrape.BodyReservation, bool) { return unlimitedMemory{}, true },
				Clock:       fixedClock{now: now}, Cluster: testCluster{alone: c.alone},
				Storage: appenders(func(ctx context.Context, slot target.Slot) storage.AppenderV2 {
					slots <- slot
					return to.AppenderV2(ctx)
				}),
				History: past,
			})
			want := 1
			if c.scrapes {
				want++
			}
			if found := scrapeUntil(t, s, want); len(found) != want || (found["a"].Health == target.Up) != c.scrapes {
				t.Errorf("scraped %v", found)
			}
			close(slots)
			for slot := range slots {
				if !slot.IsValid() || !slot.Succeeded || int64(slot.At) != now.UnixMicro() {
					t.Errorf("a scrape at %d has the slot %+v", now.UnixMicro(), slot)
				}
			}
		})
	}
}

// TestTakeoverMarksEndedSeries takes over a target that has lost one of its two series since its last scrape.
func TestTakeoverMarksEndedSeries(t *testing.T) {
	t.Parallel()
	sample := func(name, job string, v float64) promql.Sample {
		return promql.Sample{Metric: labels.FromStrings("__name__", name, "instance", "i", "job", job), F: v}
	}
	r := start(t, jobOf(t, "", exporter(t, plain, "stays 1\n")), func(c *scrape.Config) {
		c.History = history{
			last: map[string]time.Time{`{instance="i", job="j"}`: time.Now().Add(-time.Minute)},
			samples: promql.Vector{
				sample("up", "j", 1), sample("scrape_samples_post_metric_relabeling", "j", 2),
				sample("stays", "j", 1), sample("gone", "j", 1), sample("gone", "other", 1),
			},
			continued: seriesOf("stays"),
		}
	})
	r.await("the stale marker", func() bool { return len(r.values("gone")) > 0 })
	r.to.mu.Lock()
	defer r.to.mu.Unlock()
	for series, values := range r.to.values {
		if want := series == sample("gone", "j", 0).Metric.String(); slices.Contains(values, "ended") != want {
			t.Errorf("%s is %q", series, values)
		}
	}
}

// The new owner appends the series in each scrape, and then rolls it back.
func TestTakeoverMarksTheSeriesOfARejectedResponse(t *testing.T) {
	t.Parallel()
	past := history{last: map[string]time.Time{targetOfJob: {}}, continued: seriesOf()}
	for _, ls := range seriesOf("a") {
		past.samples = append(past.samples, promql.Sample{Metric: ls, F: 1})
	}
	r := start(t, jobOf(t, "sample_limit: 1", exporter(t, plain, "a 1\nb 1\n")), func(c *scrape.Config) {
		c.History = past
	})
	r.awaitLast("ended", "a")
}
