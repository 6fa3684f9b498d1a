package compare

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"regexp"
	"strings"
	"sync"

	"github.com/prometheus/common/model"
)

// roundingError is the relative difference that the order of a sum can make.
const roundingError = 1e-12

// span is the range of the values that one series of a result has in the window.
type span struct {
	low, high float64 // NaN if all values are
	labels    map[string]string
	points    int // at which it has a value
}

// String returns the range as people read it.
func (s *span) String() string {
	switch {
	case s == nil:
		return absent
	case s.low < s.high:
		return fmt.Sprintf("%.15g to %.15g", s.low, s.high)
	}
	return fmt.Sprintf("%.15g", s.low)
}

// isContinuous reports whether the series has a value at every point. If not, other scrape times may miss it.
func (s *span) isContinuous() bool { return s != nil && s.points > windowParts }

// agree reports whether scrape times can explain the difference between two spans, of which one may be nil. They can if
// the gap between them is no wider than both together, so a steady value must match closely and a noisy one need not.
func agree(a, b *span, tolerance float64) bool {
	switch {
	case a == nil || b == nil:
		return false
	case math.IsNaN(a.low) || math.IsNaN(b.low):
		return math.IsNaN(a.low) == math.IsNaN(b.low)
	}
	from, to := min(a.high, b.high), max(a.low, b.low)
	allowed := (a.high - a.low) + (b.high - b.low) + (tolerance+roundingError)*max(math.Abs(from), math.Abs(to))
	return to <= from || (to-from <= allowed && !math.IsInf(allowed, 0))
}

// evaluate returns the spans of an expression's series. A native histogram has one for its count and one for its sum.
func (r *round) evaluate(ctx context.Context, s *server, expression string) (map[string]*span, error) {
	found, err := r.query(ctx, s, expression, windowParts)
	spans := map[string]*span{}
	var set map[string]string // of the current series
	add := func(key string, points int, value float64) {
		if of := spans[key]; of == nil || math.IsNaN(of.low) {
			spans[key] = &span{low: value, high: value, labels: set}
		} else if !math.IsNaN(value) {
			of.low = min(of.low, value)
			of.high = max(of.high, value)
		}
		spans[key].points = points
	}
	for _, series := range found {
		set = map[string]string{}
		for name, value := range series.Metric {
			set[string(name)] = string(value)
		}
		delete(set, model.MetricNameLabel) // as the rule does
		key, counts := r.keyOf(set)
		if !counts {
			continue
		}
		for _, p := range series.Values {
			add(key, len(series.Values), float64(p.Value))
		}
		for _, p := range series.Histograms {
			add(key+" count", len(series.Histograms), float64(p.Histogram.Count))
			add(key+" sum", len(series.Histograms), float64(p.Histogram.Sum))
		}
	}
	return spans, err
}

// selfMeasured matches the metrics whose values describe the server that has stored them.
var selfMeasured = regexp.MustCompile(`\b(scrape_duration_seconds|scrape_series_added|ALERTS_FOR_STATE)\b`)

// compareResults evaluates a rule on each server.
func (r *round) compareResults(ctx context.Context, name string, a, b *rule) error {
	theirs, err := r.evaluate(ctx, r.theirs, a.Query)
	if err != nil {
		return r.addFailure(Difference{Subject: name, Prometheus: "error"}, err)
	}
	ours, err := r.evaluate(ctx, r.ours, b.Query)
	if err != nil {
		return r.addFailure(Difference{Subject: name, Cluster: "error"}, err)
	}
	cause := sync.OnceValue(func() string { return r.findCause(ctx, a.Query) })
	for _, key := range keysOf(theirs, ours) {
		if !theirs[key].isContinuous() && !ours[key].isContinuous() {
			b.flapping = append(b.flapping, cmp.Or(theirs[key], ours[key]).labels)
			r.addKnown(Difference{
				Kind: "result", Subject: name, Prometheus: "some scrapes", Cluster: "other scrapes",
				Explanation: "series that come and go between scrapes are not compared",
			})
			continue
		}
		if agree(theirs[key], ours[key], r.tolerance) {
			continue
		}
		d := Difference{
			Kind: "result", Subject: name + strings.TrimPrefix(key, "{}"),
			Prometheus: theirs[key].String(), Cluster: ours[key].String(),
		}
		if theirs[key] != nil && ours[key] != nil && selfMeasured.MatchString(a.Query) {
			d.Known = true
			d.Explanation = "each server measures its own " + selfMeasured.FindString(a.Query)
		} else if a.expression == b.expression && cause() != "" {
			d.Known = true
			d.Explanation = cause()
			if cause() == causeTie {
				b.flapping = append(b.flapping, cmp.Or(theirs[key], ours[key]).labels)
			}
		}
		r.add(d)
	}
	return nil
}

// addFailure records a result that could not be compared. It returns the error if no other can be compared either.
func (r *round) addFailure(d Difference, err error) error {
	if !isQueryError(err) {
		return err
	}
	d.Kind = "result"
	d.Explanation = err.Error()
	r.add(d)
	return nil
}
