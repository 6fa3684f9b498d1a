package contract

import (
	"cmp"
	"math"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/tests/support/overtime"
)

// timed is the model of the aggregations that depend on the time between samples.
type timed struct {
	request    aggregate.Request
	definition overtime.Query
	groups     map[string][]overtime.Series
	seconds    float64 // of the windows so far
}

func newTimed(request aggregate.Request, samples []sample) *timed {
	q := request.Query
	from, to := q.Range().From(), q.Range().To()
	t := &timed{request: request, groups: map[string][]overtime.Series{}, definition: overtime.Query{
		From: int64(from), To: int64(to), OpenFrom: from == metric.TimestampMin, OpenTo: to == metric.TimestampMax,
		Now: int64(request.Now), Hold: request.HoldLimit, Passes: q.Where().Passes,
	}}
	bySeries, groupOfKey := map[string]overtime.Series{}, map[string]string{}
	for _, s := range samples {
		if key := s.series.Key(); s.series.Name() == q.Metric() && q.Matchers().Match(s.series.Tags()) {
			bySeries[key] = append(bySeries[key], overtime.Point{At: s.at, Value: s.value})
			groupOfKey[key] = groupOf(q, s.series)
		}
	}
	for key, series := range bySeries {
		slices.SortStableFunc(series, func(a, b overtime.Point) int { return cmp.Compare(a.At, b.At) })
		t.groups[groupOfKey[key]] = append(t.groups[groupOfKey[key]], series)
		t.definition.Selected = append(t.definition.Selected, series)
	}
	return t
}

// compare compares such values of the reader's window, and returns the others.
func (t *timed) compare(s *subject, group string, r *aggregate.ResultReader) (others []aggregate.Value) {
	s.Helper()
	var w overtime.Window
	if !t.request.Query.Window().IsZero() {
		w = overtime.Window{Start: int64(r.Start), End: int64(r.End)}
	}
	for _, v := range r.Values {
		var want, magnitude float64
		defined := true
		switch v.Aggregation {
		case aggregate.Rate:
			rate := t.definition.Rate(t.groups[group], w)
			want, magnitude, defined = rate.Value, rate.Magnitude, rate.Known
		case aggregate.Integral:
			held := t.definition.Held(t.groups[group], w)
			want, magnitude, defined = held.Integral, held.Largest*held.Seconds, held.Covered
		case aggregate.Duration:
			want = t.definition.Held(t.groups[group], w).Seconds
			magnitude = want
			t.seconds += want
		default:
			others = append(others, v)
			continue
		}
		if v.Null == defined || math.Abs(v.Number-want) > 1e-13*magnitude {
			s.Fatalf("cell %q %d: %v=%v (null %v), want %v (null %v)", group, w.Start, v.Aggregation, v.Number, v.Null,
				want, !defined)
		}
	}
	return others
}

// compareTotal checks that no window with a duration was missing.
func (t *timed) compareTotal(s *subject) {
	s.Helper()
	if !slices.Contains(t.request.Aggregations, aggregate.Duration) {
		return
	}
	if want := t.definition.Held(
		t.definition.Selected,
		overtime.Window{},
	).Seconds; math.Abs(
		t.seconds-want,
	) > 1e-9*want {
		s.Fatalf("the windows have %v seconds with a value, want %v", t.seconds, want)
	}
}
