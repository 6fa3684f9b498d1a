package promql

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/storage"
	"github.com/prometheus/prometheus/util/annotations"

	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
)

// deltaView is how a selector sees delta series. No view makes a result depend on where the read begins; see DESIGN.md.
type deltaView uint8

const (
	// viewTotal is the sum of all stored samples up to each sample.
	viewTotal deltaView = iota
	// viewIntervals is the deltas with the starts of their intervals, for the functions in deltarate.go.
	viewIntervals
	// viewRelative is the sum since the beginning of the read, for functions in which a constant cancels out.
	viewRelative
	// viewStored is the samples as they are stored.
	viewStored
)

// deltaViewOf returns the view for the function around a selector.
func (q *queryable) deltaViewOf(hints *storage.SelectHints) deltaView {
	switch hints.Func {
	case "count", "group", "absent", "timestamp", "absent_over_time", "present_over_time", "count_over_time":
		return viewStored // they ignore values
	}
	if hints.Range == 0 { // a range function gets it through a subquery, if at all
		return viewTotal
	}
	switch hints.Func {
	case "rate", "increase", "irate":
		if q.starts != startsUnavailable {
			return viewIntervals
		}
	case "delta", "idelta", "deriv", "changes", "resets":
		return viewRelative
	case "sum_over_time":
		return viewStored
	}
	return viewTotal
}

// startUse says whether the reader of a queryable takes start timestamps into account.
type startUse uint8

const (
	startsUnavailable startUse = iota // the reader is not this package's engine
	startsOff                         // as long as no series needs them, since they slow the engine down
	startsOn
)

// errNeedsStarts ends an evaluation with startsOff, which is then repeated with startsOn.
var errNeedsStarts = errors.New("the evaluation needs start timestamps")

// warnOfTotals reports a function that has another result for a delta series than its namesake in /aggregate.
func (s *seriesSet) warnOfTotals(name metric.Metric) {
	if s.view == viewTotal && s.ties == tiesAll {
		s.querier.warnings.Add(fmt.Errorf(
			"%w: metric %q is stored as deltas, and %s uses their running total; "+
				"for the deltas themselves use sum_over_time, count_over_time or /aggregate",
			annotations.PromQLWarning, name.String(), s.function))
	}
}

// rereadDeltas gives the delta series of a source all that their view needs. deltas has them by key.
func (q *querier) rereadDeltas(ctx context.Context, of *source, all []metric.Series, deltas map[string]*series) error {
	if len(all) == 0 || of.set.view == viewStored && !of.selector.Newest {
		return nil
	}
	if of.set.view == viewIntervals && q.starts == startsOff {
		q.failure = errNeedsStarts
		return errNeedsStarts
	}
	of.set.warnOfTotals(of.selector.Metric)
	floats := slices.DeleteFunc(slices.Clone(all), func(s metric.Series) bool {
		return of.set.view != viewTotal || deltas[s.Key()].hasHistograms
	})
	for some := range slices.Chunk(floats, batchSeriesMax) {
		histories, err := q.historiesOf(ctx, of, some)
		if err != nil {
			return err
		}
		for key, h := range histories {
			deltas[key].history = h
		}
	}
	var inRange, whole []string
	for _, s := range all {
		if of.set.view == viewTotal && deltas[s.Key()].history == nil {
			whole = append(whole, s.Key())
		} else {
			inRange = append(inRange, s.Key())
		}
	}
	if err := q.rereadSince(ctx, of, micros(of.set.from, 0), inRange, deltas); err != nil {
		return err
	}
	return q.rereadSince(ctx, of, metric.TimestampMin, whole, deltas)
}

// rereadSince replaces the samples of the delta series with the given keys by all from a time on.
func (q *querier) rereadSince(
	ctx context.Context, of *source, from metric.Timestamp, keys []string, deltas map[string]*series,
) error {
	to := of.selector.Range.To()
	span, err := calendar.NewTimeRange(&from, &to)
	if err != nil {
		return err
	}
	wider := &source{
		set:      of.set,
		selector: rawdata.Selector{Metric: of.selector.Metric, Matchers: of.selector.Matchers, Range: span},
	}
	var requests []request
	for some := range slices.Chunk(keys, batchSeriesMax) {
		requests = append(requests, request{source: wider, keys: some, span: metric.AllTime})
	}
	result, err := q.read(ctx, requests, max(1, q.batchSamples-q.deltaSamples), q.memory)
	if err != nil {
		return err
	}
	q.deltaSamples += result.Len()
	for _, key := range keys {
		deltas[key].setSamples(wider, rawdata.Series{}) // unless it is found again, it was deleted meanwhile
	}
	for _, found := range slices.Concat(result...) {
		if s := deltas[found.Series.Key()]; s != nil {
			s.setSamples(wider, found)
			if err := q.takeHistograms(s, found); err != nil {
				return err
			}
		}
	}
	return nil
}

// pairTwins pairs each delta series of the set with the ordinary series that has the same labels, if there is one. A
// sender that changes its temporality thereby continues its series.
func (s *seriesSet) pairTwins() {
	deltas := map[string]*series{}
	var key []byte
	for _, one := range s.series {
		if one.isDelta {
			key = one.labels.Bytes(key)
			deltas[string(key)] = one
		}
	}
	if len(deltas) == 0 {
		return
	}
	for _, one := range s.series {
		key = one.labels.Bytes(key)
		if delta := deltas[string(key)]; delta != nil && !one.isDelta {
			one.twin, delta.isTwin = delta, true
			s.querier.warnings.Add(fmt.Errorf(
				"%w: metric %q has a delta series and a plain one with the same labels, which PromQL merges into "+
					"one sample a millisecond, whereas /aggregate and SQL count both; "+
					`select one with {__temporality__="delta"} or {__temporality__=""}`,
				annotations.PromQLWarning, one.labels.Get(model.MetricNameLabel)))
		}
	}
}

// isDeltaTag reports whether t marks a delta series. PromQL hides it, since what it returns are no longer deltas.
func isDeltaTag(t metric.Tag) bool {
	return t.Key == metric.TemporalityTag && t.Value == metric.TemporalityDelta
}

// shownKey returns the key of a series as PromQL shows it.
func shownKey(key string) (string, error) {
	if !strings.Contains(key, metric.TemporalityTag) && !strings.Contains(key, model.MetricNameLabel) {
		return key, nil
	}
	s, err := metric.ParseSeriesKey(key)
	if err != nil {
		return "", err
	}
	return keyWithout(s.Name(), asLabels(s.Tags().All()), isDeltaTag)
}

// keyWithout returns the key of the series that has all tags but the dropped ones. It overwrites all.
func keyWithout(name metric.Metric, all []metric.Tag, drop func(metric.Tag) bool) (string, error) {
	tags, err := metric.NewTags(slices.DeleteFunc(all, drop))
	if err != nil {
		return "", err
	}
	s, err := metric.NewSeries(name, tags)
	if err != nil {
		return "", err
	}
	return s.Key(), nil
}
