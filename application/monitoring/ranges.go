package monitoring

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/raftmetrics/raftmetrics/application/health"
	"github.com/raftmetrics/raftmetrics/application/rules"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/ports/panics"
)

const (
	// rangesInterval is the time between two checks of all rules.
	rangesInterval = time.Minute
	// countTimeout bounds one query.
	countTimeout = 20 * time.Second
	// countDelay lets samples that are sent in batches arrive before they are counted.
	countDelay = time.Minute
	// countLookback is how far back a check reads after a start, an edit or a failure. Long ranges need more.
	countLookback = time.Hour
	// windowsPerQuery bounds the memory of a query.
	windowsPerQuery = 10
	// Other ranges are not checked. Shorter ones take too many steps, and longer ones span any usual interval.
	shortestRange = time.Second
	longestRange  = time.Hour
)

// SampleCounter counts the samples in the ranges of expressions.
type SampleCounter interface {
	// ChangeRanges returns the distinct ranges in which an expression needs two samples of a series.
	ChangeRanges(expression string) []rule.ChangeRange
	// CountSamples calls use with each series that has samples in the adjacent windows of r that end from first to
	// last. use must not retain its argument.
	CountSamples(ctx context.Context, r rule.ChangeRange, first, last time.Time, use func(rule.SeriesWindows)) error
}

// RangeWatch finds the rules with a range that is too short for some of their series, as after a scrape interval was
// raised. Functions such as rate omit those series without an error.
type RangeWatch struct {
	Registry *rules.Registry
	Counter  SampleCounter
	Clock    outbound.Clock
	Timer    outbound.Timer
	Observer outbound.TaskObserver

	ranges map[rangeKey]*watchedRange // belongs to the goroutine of Run
	found  atomic.Pointer[health.RangeReport]
}

// rangeKey identifies the windows that several rules share.
type rangeKey struct {
	rule.ChangeRange
	queryOffset time.Duration
}

type watchedRange struct {
	counted  time.Time // the end of the last window that was added
	failures int       // consecutive checks
	series   rule.SparseSeries
	found    rule.Sparseness
}

// Run checks this node's rules regularly and when they change, until ctx ends.
func (w *RangeWatch) Run(ctx context.Context) error {
	for {
		groups, changed := w.Registry.Groups()
		w.check(ctx, groups)
		select {
		case <-ctx.Done():
			return nil
		case <-changed:
		case <-w.Timer.After(rangesInterval):
		}
	}
}

func (w *RangeWatch) check(ctx context.Context, groups []rule.Group) {
	var report health.RangeReport
	var failure error
	ranges := map[rangeKey]*watchedRange{}
	for _, g := range groups {
		for _, r := range g.Rules {
			for _, c := range w.rangesOf(&r) {
				key := rangeKey{ChangeRange: c, queryOffset: g.QueryOffset}
				if ranges[key] == nil {
					ranges[key] = cmp.Or(w.ranges[key], &watchedRange{series: rule.SparseSeries{}})
					failure = cmp.Or(failure, w.catchUp(ctx, key, ranges[key]))
				}
				if sparse := ranges[key].found; sparse.Series > 0 {
					short := health.ShortRange{Rule: nameOf(&g, &r), Range: c, Sparse: sparse}
					report.Short = append(report.Short, short)
				} else if ranges[key].failures > 1 { // One may be due to a failover.
					report.Unchecked = append(report.Unchecked, c.Selector+" of "+nameOf(&g, &r))
				}
			}
		}
	}
	w.ranges = ranges
	w.found.Store(&report)
	if failure != nil && ctx.Err() == nil {
		w.Observer.TaskFailed("check the ranges of rules", failure)
	}
}

func (w *RangeWatch) rangesOf(r *rule.Rule) []rule.ChangeRange {
	return slices.DeleteFunc(w.Counter.ChangeRanges(r.Expression), func(c rule.ChangeRange) bool {
		return c.Length < shortestRange || c.Length > longestRange
	})
}

// catchUp adds the windows that have ended since the last check, so that each sample is read once. If it fails, the
// range keeps its last result.
func (w *RangeWatch) catchUp(ctx context.Context, key rangeKey, r *watchedRange) error {
	until := w.Clock.Now().Add(-key.queryOffset - countDelay).Truncate(time.Millisecond)
	if r.counted.After(until.Add(countDelay)) { // the clock was set back
		*r = watchedRange{series: rule.SparseSeries{}}
	}
	lookback := max(countLookback.Truncate(key.Length), rule.SparseWindows*key.Length)
	if until.Sub(r.counted) > lookback {
		r.counted = until.Add(-lookback)
	}
	span := windowsPerQuery * key.Length
	if r.failures > 0 {
		span = key.Length // needs about as much memory as the rule
	}
	for until.Sub(r.counted) >= key.Length {
		last := r.counted.Add(min(span, until.Sub(r.counted).Truncate(key.Length)))
		if err := w.count(ctx, key.ChangeRange, r, last); err != nil {
			r.failures++
			return fmt.Errorf("count the samples of %s: %w", key.Selector, err)
		}
		r.counted = last
	}
	r.found, r.failures = r.series.Advance(r.counted), 0
	return nil
}

// count adds the next windows, up to the one that ends at last.
func (w *RangeWatch) count(ctx context.Context, c rule.ChangeRange, r *watchedRange, last time.Time) error {
	ctx, cancel := context.WithTimeout(ctx, countTimeout)
	defer cancel()
	return panics.Catch(func() error {
		return w.Counter.CountSamples(ctx, c, r.counted.Add(c.Length), last, r.series.Add)
	})
}

func (w *RangeWatch) last() *health.RangeReport { return cmp.Or(w.found.Load(), &health.RangeReport{}) }

// Problem describes the result of the last check, or returns "". It does not block.
func (w *RangeWatch) Problem() string { return health.RangesTooShort(w.last()) }

// Count returns the number of ranges that are too short or cannot be checked, without blocking.
func (w *RangeWatch) Count() float64 {
	report := w.last()
	return float64(len(report.Short) + len(report.Unchecked))
}
