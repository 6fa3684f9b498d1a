package promql

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/prometheus/prometheus/storage"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
)

// deltaView is how a selector sees delta series. No view makes a result depend on where the read begins; see DESIGN.md.
type deltaView uint8

const (
	// viewTotal is the sum of all stored samples up to each sample.
	viewTotal deltaView = iota
	// viewCounter is a counter that restarts at each full hour and after each pause of the sender. The restarts have
	// start timestamps, so that the engine loses nothing by them.
	viewCounter
	// viewRelative is the sum since the beginning of the read, for functions in which a constant cancels out.
	viewRelative
	// viewStored is the samples as they are stored.
	viewStored
)

// counterPeriod is the longest time between two restarts of viewCounter, and bounds what it reads before a range.
const counterPeriod millis = 60 * 60 * 1000

// periodOf returns the beginning of the counterPeriod that contains at.
func periodOf(at millis) millis { return at - (at%counterPeriod+counterPeriod)%counterPeriod }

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
			return viewCounter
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

// deltaOrigin returns the time from which the delta series of the set are read.
func (s *seriesSet) deltaOrigin() metric.Timestamp {
	switch s.view {
	case viewTotal:
		return metric.TimestampMin
	case viewCounter:
		return micros(periodOf(s.from), 0)
	default:
		return micros(s.from, 0)
	}
}

// rereadDeltas replaces the samples of the delta series of a source, given by key, with all that their view needs.
func (q *querier) rereadDeltas(ctx context.Context, of *source, keys []string, deltas map[string]*series) error {
	if len(keys) == 0 || of.set.view == viewStored && !of.selector.Newest {
		return nil
	}
	if of.set.view == viewCounter && q.starts == startsOff {
		q.failure = errNeedsStarts
		return errNeedsStarts
	}
	from, to := of.set.deltaOrigin(), of.selector.Range.To()
	span, err := aggregate.NewTimeRange(&from, &to)
	if err != nil {
		return err
	}
	wider := &source{
		set:      of.set,
		selector: rawdata.Selector{Metric: of.selector.Metric, Matchers: of.selector.Matchers, Range: span},
	}
	var requests []request
	for some := range slices.Chunk(keys, batchSeriesMax) {
		requests = append(requests, request{source: wider, keys: some, span: allTime})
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
		}
	}
}

// isDeltaTag reports whether t marks a delta series. PromQL hides it, since what it returns are no longer deltas.
func isDeltaTag(t metric.Tag) bool {
	return t.Key == metric.TemporalityTag && t.Value == metric.TemporalityDelta
}

// withoutDeltaTag returns the key of a series as PromQL shows it.
func withoutDeltaTag(key string) (string, error) {
	if !strings.Contains(key, metric.TemporalityTag) {
		return key, nil
	}
	s, err := metric.ParseSeriesKey(key)
	if err != nil {
		return "", err
	}
	tags, err := metric.NewTags(slices.DeleteFunc(s.Tags().All(), isDeltaTag))
	if err != nil {
		return "", err
	}
	if s, err = metric.NewSeries(s.Name(), tags); err != nil {
		return "", err
	}
	return s.Key(), nil
}
