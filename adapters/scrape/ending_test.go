package scrape_test

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql"

	"github.com/raftmetrics/raftmetrics/adapters/scrape"
	"github.com/raftmetrics/raftmetrics/domain/ownership"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
)

// owner is an ownership that a test decides.
type owner struct{ offered, owns atomic.Bool }

func (o *owner) Offer(_ ownership.Kind, ids []uint64) { o.offered.CompareAndSwap(false, len(ids) > 0) }
func (o *owner) Owns(ownership.Task) bool             { return o.owns.Load() }
func (*owner) Changed() <-chan struct{}               { return nil }
func (*owner) Unassigned(ownership.Kind) bool         { return false }

const targetOfJob = `{instance="i", job="j"}`

// seriesOf returns the reports of the target of jobOf, and more of its series.
func seriesOf(names ...string) (series []labels.Labels) {
	for _, name := range append(names, "up", "scrape_duration_seconds", "scrape_samples_scraped",
		"scrape_samples_post_metric_relabeling", "scrape_series_added") {
		series = append(series, labels.FromStrings("__name__", name, "instance", "i", "job", "j"))
	}
	return series
}

// awaitLast waits until some series of jobOf end with a value.
func (r *fixture) awaitLast(value string, names ...string) {
	r.t.Helper()
	for _, name := range names {
		r.await(name+" "+value, func() bool {
			values := r.values(name)
			return len(values) > 0 && values[len(values)-1] == value
		})
	}
}

func TestTargetEndsWithItsOwner(t *testing.T) {
	t.Parallel()
	o, past := &owner{}, history{last: map[string]time.Time{targetOfJob: time.Now()}}
	for _, ls := range seriesOf("a") {
		past.samples = append(past.samples, promql.Sample{Metric: ls, F: 1})
	}
	r := start(t, jobOf(t, "", exporter(t, plain, "a 1\n")), func(c *scrape.Config) {
		c.Ownership = o
		c.History = past
	})
	r.await("the target", o.offered.Load)
	r.use("")
	r.awaitLast("ended", "a", "up")
}

func TestHandoverEndsOnlyWhatDoesNotContinue(t *testing.T) {
	t.Parallel()
	o := &owner{}
	o.owns.Store(true)
	r := start(t, jobOf(t, "extra_scrape_metrics: true", exporter(t, plain, "a 1\n")), func(c *scrape.Config) {
		c.Ownership = o
		c.History = history{last: map[string]time.Time{targetOfJob: {}}, continued: seriesOf()}
	})
	r.awaitLast("1", "a")
	o.owns.Store(false)
	r.awaitLast("ended", "a", "scrape_sample_limit")
	if values := r.values("scrape_series_added"); slices.Contains(values, "ended") {
		t.Errorf("a series that continues is %q", values)
	}
}

// limitedHistory can read only one metric at a time, and not the metric large.
type limitedHistory struct{ history }

func (limitedHistory) SeriesIn(_ context.Context, selector string, _, _ time.Time) ([]labels.Labels, error) {
	if strings.Count(selector, "__name__") == 1 || strings.Contains(selector, "large") {
		return nil, rawdata.ErrTooMany
	}
	return seriesOf("moved")[:1], nil
}

func TestQueryLimitCausesNoFalseMarkers(t *testing.T) {
	t.Parallel()
	r := start(t, jobOf(t, "", exporter(t, plain, "gone 1\nmoved 1\nlarge 1\n")), func(c *scrape.Config) {
		c.History = limitedHistory{}
	})
	r.awaitLast("1", "gone")
	r.use("")
	r.awaitLast("ended", "gone", "up")
	r.awaitLast("1", "moved", "large")
}

func TestEditsEndSeries(t *testing.T) {
	t.Parallel()
	const extra = "extra_scrape_metrics: true"
	for name, c := range map[string]struct{ old, edited, ended string }{
		"a new label":   {"instance: i", "instance: i, env: prod", "a b up"},
		"a limit":       {extra, "sample_limit: 1", "a b"},
		"a failure":     {extra, "body_size_limit: 1B", "a b"},
		"fewer reports": {extra, "", "scrape_sample_limit"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			job := jobOf(t, extra, exporter(t, plain, "a 1\nb 1\n"))
			r := start(t, job)
			r.awaitLast("1", "a")
			r.use(strings.Replace(job, c.old, c.edited, 1))
			r.awaitLast("ended", strings.Fields(c.ended)...)
		})
	}
}

// TestRejectedResponseEndsSeries differs from Prometheus, which leaves the series that it has parsed before the error.
func TestRejectedResponseEndsSeries(t *testing.T) {
	t.Parallel()
	var body atomic.Value
	body.Store("a 1\n")
	r := start(t, jobOf(t, "sample_limit: 1", http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = fmt.Fprint(w, body.Load())
	})))
	for _, rejected := range []string{"a 2\nb 1\n", "a 2\nb{\n"} {
		body.Store("a 1\n")
		r.awaitLast("1", "a")
		body.Store(rejected)
		r.awaitLast("ended", "a")
	}
}

func TestHiddenLabelsRestartTheLoop(t *testing.T) {
	t.Parallel()
	job := jobOf(t, "extra_scrape_metrics: true", exporter(t, plain, "a 1\n"))
	r := start(t, job)
	r.awaitLast("0.5", "scrape_timeout_seconds")
	r.use(strings.Replace(job, "instance: i", "instance: i, __scrape_timeout__: 400ms", 1))
	r.awaitLast("0.4", "scrape_timeout_seconds")
}
