package contract

import (
	"cmp"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/tests/support/aggregatetest"
)

// exec runs all rounds of a query.
func (s *subject) exec(query aggregate.Request, shards ...shard.ID) aggregate.Result {
	s.Helper()
	result, err := aggregatetest.Compute(query, func(q aggregate.Query) (aggregate.Table, error) {
		return s.partials(q, shards...), nil
	})
	if err != nil {
		s.Fatalf("Result: %v", err)
	}
	return result
}

// checkResult compares the result of a query with one computed from samples.
func (s *subject) checkResult(
	spec aggregate.QuerySpec, functions []aggregate.Aggregation, samples []sample, shards ...shard.ID,
) {
	s.Helper()
	q := s.query(spec)
	request := aggregate.Request{Query: q, Aggregations: functions, Now: metric.TimestampMax}
	if request.IsTimeWeighted() {
		request.HoldLimit = (36 * time.Hour).Microseconds()
	}
	result := s.exec(request, shards...)
	cells, timed := naive(q, samples), newTimed(request, samples)
	for r := result.Read(); r.NextGroup(); {
		values := make([]string, len(r.Tags))
		for i, tag := range r.Tags {
			values[i] = tag.Value
		}
		group := strings.Join(values, "\x00")
		for r.NextWindow() {
			key := cellKey{group: group}
			if !q.Window().IsZero() {
				key.start = r.Start
			}
			s.compareValues(key, timed.compare(s, group, r), cells)
		}
	}
	timed.compareTotal(s)
	// A window whose only sample has no time to hold in has no time-weighted result.
	ofSamples := func(f aggregate.Aggregation) bool { return !f.IsTimeWeighted() }
	if len(cells) > 0 && slices.ContainsFunc(functions, ofSamples) {
		s.Fatalf("%d cells are missing: %v", len(cells), cells)
	}
}

// naiveCell is the samples of one cell and the steps that end in it.
type naiveCell struct {
	samples         []sample // by time, then series key, then log order
	increase, delta float64
	steps           float64 // Σ of the magnitudes at the steps' ends
}

// naive returns the samples of a query by cell, in the simplest way.
func naive(q aggregate.Query, samples []sample) map[cellKey]*naiveCell {
	bySeries := map[string][]sample{}
	for _, s := range samples {
		if s.series.Name() == q.Metric() && q.Matchers().Match(s.series.Tags()) &&
			metric.Timestamp(s.at) <= q.Range().To() && metric.IsFinite(s.value) && q.Where().Passes(s.value) {
			bySeries[s.series.Key()] = append(bySeries[s.series.Key()], s)
		}
	}
	cells := map[cellKey]*naiveCell{}
	for _, own := range bySeries {
		slices.SortStableFunc(own, func(a, b sample) int { return cmp.Compare(a.at, b.at) })
		before := 0
		for before < len(own) && metric.Timestamp(own[before].at) < q.Range().From() {
			before++
		}
		own = own[max(0, before-1):] // with the sample from which the first step leads into the range
		for i, s := range own {
			if metric.Timestamp(s.at) < q.Range().From() {
				continue
			}
			key := cellKey{group: groupOf(q, s.series), start: q.Window().Start(metric.Timestamp(s.at))}
			c := cells[key]
			if c == nil {
				c = &naiveCell{}
				cells[key] = c
			}
			c.samples = append(c.samples, s)
			if i > 0 {
				step := s.value - own[i-1].value
				c.delta += step
				c.steps += math.Abs(s.value) + math.Abs(own[i-1].value)
				if step < 0 {
					step = s.value
				}
				c.increase += step
			}
		}
	}
	for _, c := range cells {
		slices.SortStableFunc(c.samples, func(a, b sample) int {
			return cmp.Or(cmp.Compare(a.at, b.at), cmp.Compare(a.series.Key(), b.series.Key()))
		})
	}
	return cells
}

// compareValues compares the values of one cell and removes it.
func (s *subject) compareValues(key cellKey, values []aggregate.Value, cells map[cellKey]*naiveCell) {
	s.Helper()
	c := cells[key]
	delete(cells, key)
	for _, v := range values {
		if c == nil {
			if !v.Null && (v.Aggregation != aggregate.Count || v.Number != 0) {
				s.Fatalf("cell %q: %v=%v of no samples", key.group, v.Aggregation, v.Number)
			}
			continue
		}
		want, tolerance := c.value(v.Aggregation)
		if v.Null || math.Abs(v.Number-want) > tolerance {
			s.Fatalf("cell %q %d: %v=%v (null %v), want %v within %v", key.group, key.start, v.Aggregation, v.Number,
				v.Null, want, tolerance)
		}
	}
}

// value returns the value of f for the cell, and the allowed error.
func (c *naiveCell) value(f aggregate.Aggregation) (want, tolerance float64) {
	values := make([]float64, len(c.samples))
	sum, magnitude := newBig(0), newBig(0)
	for i, s := range c.samples {
		values[i] = s.value
		sum.Add(sum, newBig(s.value))
		magnitude.Add(magnitude, newBig(math.Abs(s.value)))
	}
	total, _ := sum.Float64()
	all, _ := magnitude.Float64()
	n := float64(len(values))
	switch f {
	case aggregate.Count:
		return n, 0
	case aggregate.Sum:
		return total, 2e-15 * all
	case aggregate.Avg:
		return total / n, 2e-15 * all / n
	case aggregate.First:
		return values[0], 0
	case aggregate.Last:
		return values[len(values)-1], 0
	case aggregate.Stddev:
		return c.deviation(total / n), 1e-7*all/n + 1e-150 // Squares of the smallest values vanish.
	case aggregate.Increase:
		return c.increase, 1e-13 * c.steps
	case aggregate.Delta:
		return c.delta, 1e-13 * c.steps
	case aggregate.Min:
		return slices.Min(values), 0
	case aggregate.Max:
		return slices.Max(values), 0
	default:
		slices.Sort(values)
		return values[f.Rank(uint64(len(values)))-1], 0
	}
}

// deviation is the root of the mean squared distance from mean.
func (c *naiveCell) deviation(mean float64) float64 {
	squares := newBig(0)
	for _, s := range c.samples {
		d := newBig(s.value)
		d.Sub(d, newBig(mean))
		squares.Add(squares, d.Mul(d, d))
	}
	variance, _ := squares.Float64()
	return math.Sqrt(variance / float64(len(c.samples)))
}
