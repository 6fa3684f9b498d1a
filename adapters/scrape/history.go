package scrape

import (
	"context"
	"fmt"
	"maps"
	"math"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"
	prom "github.com/prometheus/prometheus/promql"

	"github.com/raftmetrics/raftmetrics/adapters/promql"
	"github.com/raftmetrics/raftmetrics/domain/query/consistency"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// lookbackFloor is how far back a node looks for the last scrapes of targets with short intervals.
const lookbackFloor = 5 * time.Minute

// exposedAgeMax is how old a timestamp that a target exposes may be for its series to count as stored. By default,
// Prometheus rejects older samples.
const exposedAgeMax = time.Hour

// History reads the stored results of earlier scrapes. Its methods may be called concurrently, and time out.
type History interface {
	// LastScrapes returns the last scrape by any node within lookback before a time, for each target whose up series is
	// not stale, keyed by its labels. The newest scrapes may be missing.
	LastScrapes(ctx context.Context, at time.Time, lookback time.Duration) (map[string]Scrape, error)
	// SamplesAt returns the samples of a PromQL selector at exactly this millisecond, without the results of rules.
	SamplesAt(ctx context.Context, selector string, at time.Time) (prom.Vector, error)
	// SeriesIn returns the series of a selector that have a sample after one time and up to another.
	SeriesIn(ctx context.Context, selector string, after, until time.Time) ([]labels.Labels, error)
	// Absent returns those of some series that are stale at a time, or have no sample within lookback before it.
	Absent(ctx context.Context, series []labels.Labels, at time.Time, lookback time.Duration) ([]labels.Labels, error)
}

// Scrape is a stored scrape.
type Scrape struct {
	At     time.Time
	Failed bool
}

// lookback returns how far back to look for the target's last scrape, allowing for a missed one.
func (f *activeTarget) lookback() time.Duration { return max(lookbackFloor, 3*f.interval) }

// sampleLookback returns how far back to look for the last samples of the series that get stale markers.
func (f *activeTarget) sampleLookback() time.Duration {
	if f.job.config.TrackTimestampsStaleness {
		return f.lookback() + exposedAgeMax
	}
	return f.lookback()
}

func lookbackOf[T interface{ lookback() time.Duration }](targets []T) (longest time.Duration) {
	for _, f := range targets {
		longest = max(longest, f.lookback())
	}
	return longest
}

// selectorOf returns a PromQL selector for the jobs, instances and more labels of some series, which may lack them.
func selectorOf(series seriesSet, more ...string) string {
	matchers := []string{`__name__=~".+"`}
	for _, name := range append(more, model.JobLabel, model.InstanceLabel) {
		values := map[string]bool{}
		for _, ls := range series {
			values[regexp.QuoteMeta(ls.Get(name))] = true
		}
		matchers = append(matchers, fmt.Sprintf("%s=~%q", name, strings.Join(slices.Sorted(maps.Keys(values)), "|")))
	}
	return "{" + strings.Join(matchers, ",") + "}"
}

// Rules identifies the series that have a target's labels but are written by rules.
type Rules interface {
	// OutputMetrics returns the names of the metrics that rules write. It does not block.
	OutputMetrics() map[string]bool
}

// storedHistory implements History.
type storedHistory struct {
	engine *promql.Engine
	rules  Rules
}

// NewHistory returns a History that reads the stored samples.
func NewHistory(queries inbound.Queries, rules Rules) History {
	return storedHistory{engine: promql.New(queries, promql.Options{}), rules: rules}
}

// LastScrapes does not wait for leaders, because some shards have none right after a failure.
func (h storedHistory) LastScrapes(
	ctx context.Context, at time.Time, lookback time.Duration,
) (map[string]Scrape, error) {
	const signedTime = "timestamp(up) * (2 * (up != bool 0) - 1)"
	q := promql.Query{
		Text: signedTime, Start: at, End: at, Lookback: lookback, Requirement: consistency.Of(consistency.None),
	}
	found := map[string]Scrape{}
	err := h.each(ctx, q, func(s prom.Sample) {
		found[s.Metric.String()] = Scrape{At: time.UnixMilli(int64(math.Abs(s.F)*1000 + 0.5)), Failed: s.F < 0}
	})
	return found, err
}

// SamplesAt looks back one millisecond, the resolution of scrapes.
func (h storedHistory) SamplesAt(ctx context.Context, selector string, at time.Time) (prom.Vector, error) {
	ofRules := h.rules.OutputMetrics()
	q := promql.Query{Text: selector, Start: at, End: at, Lookback: time.Millisecond}
	var found prom.Vector
	err := h.each(ctx, q, func(s prom.Sample) {
		if !ofRules[s.Metric.Get(model.MetricNameLabel)] {
			found = append(found, prom.Sample{Metric: s.Metric, F: s.F})
		}
	})
	return found, err
}

// SeriesIn also returns the series that have become stale again.
func (h storedHistory) SeriesIn(ctx context.Context, selector string, after, until time.Time) ([]labels.Labels, error) {
	text := fmt.Sprintf("last_over_time(%s[%dms])", selector, until.UnixMilli()-after.UnixMilli())
	var found []labels.Labels
	err := h.each(ctx, promql.Query{Text: text, Start: until, End: until}, func(s prom.Sample) {
		found = append(found, s.Metric)
	})
	return found, err
}

// Absent reads only the metrics of the series.
func (h storedHistory) Absent(
	ctx context.Context, series []labels.Labels, at time.Time, lookback time.Duration,
) ([]labels.Labels, error) {
	absent := seriesSet{}
	for _, ls := range series {
		absent[ls.Hash()] = ls
	}
	q := promql.Query{Text: selectorOf(absent, model.MetricNameLabel), Start: at, End: at, Lookback: lookback}
	if err := h.each(ctx, q, func(s prom.Sample) { delete(absent, s.Metric.Hash()) }); err != nil {
		return nil, err
	}
	return slices.Collect(maps.Values(absent)), nil
}

func (h storedHistory) each(ctx context.Context, q promql.Query, use func(prom.Sample)) error {
	result, err := h.engine.Exec(ctx, q)
	if err != nil {
		return err
	}
	defer result.Close()
	vector, _ := result.Value.(prom.Vector)
	for _, s := range vector {
		use(s)
	}
	return nil
}
