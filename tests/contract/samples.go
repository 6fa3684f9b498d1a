package contract

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math"
	"reflect"
	"slices"
	"time"

	"pgregory.net/rapid"

	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/rangefunc"
	"github.com/raftmetrics/raftmetrics/domain/shard"
)

// readAny reads the samples of two selectors as they are stored.
func (d *differential) readAny(r *rapid.T) {
	ids, samples := d.scope(r)
	selectors := make([]rawdata.Selector, 2)
	for i := range selectors {
		selectors[i] = rawdata.Selector{Metric: nameOf(r, anyMetric.Draw(r, "metric")), Matchers: anyMatchers(r)}
		if rapid.Bool().Draw(r, "ranged") {
			selectors[i].Range = anyRange(r)
		}
	}
	d.checkSamples(selectors, samples, ids...)
	if len(samples) > 0 {
		d.checkSlots(r, samples, ids)
		d.checkPushdown(r, selectors, samples[rapid.IntRange(0, len(samples)-1).Draw(r, "around")].at, ids)
	}
}

// checkSlots reads slots that have a sample, or just miss it.
func (d *differential) checkSlots(r *rapid.T, samples []sample, shards []shard.ID) {
	want := map[rawdata.Slot][]string{}
	for _, i := range rapid.SliceOfN(rapid.IntRange(0, len(samples)-1), 1, 8).Draw(r, "slots") {
		from := metric.Timestamp(samples[i].at - rapid.SampledFrom([]int64{-1, 0, 500, 999, 1000}).Draw(r, "offset"))
		if from >= metric.TimestampMin && from <= metric.TimestampMax-metric.Millisecond {
			want[rawdata.SlotOf(samples[i].series, from)] = nil
		}
	}
	slots := slices.Collect(maps.Keys(want))
	describe := func(at int64, value float64) string { return fmt.Sprintf("%d=%x", at, math.Float64bits(value)) }
	for _, e := range slices.SortedStableFunc(slices.Values(samples), func(a, b sample) int {
		return cmp.Compare(a.at, b.at)
	}) {
		for _, s := range slots {
			if e.at >= int64(s.From) && e.at < int64(s.From+metric.Millisecond) && s.Key == e.series.Key() {
				want[s] = append(want[s], describe(e.at, e.value))
			}
		}
	}
	got := map[rawdata.Slot][]string{}
	if err := (rawdata.SlotReader{
		Read: func(q rawdata.Query) (rawdata.Result, func(), error) {
			result, err := d.store.ReadSamples(d.ctx, shards, q)
			return result, func() {}, err
		},
		Visit: func(s rawdata.Slot, columns []rawdata.Column) {
			for _, c := range columns {
				for k, value := range c.Values() {
					got[s] = append(got[s], describe(c.At(k), value))
				}
			}
		},
	}).ReadAll(slots); err != nil {
		d.Fatalf("read slots: %v", err)
	}
	for _, s := range slots {
		if !slices.Equal(got[s], want[s]) {
			d.Fatalf("slot %v has %v, want %v", s, got[s], want[s])
		}
	}
}

// checkPushdown compares functions of each series of selectors around a time with those of its samples.
func (d *differential) checkPushdown(r *rapid.T, selectors []rawdata.Selector, at int64, shards []shard.ID) {
	const steps = 4
	width := rapid.SampledFrom([]time.Duration{time.Millisecond, time.Minute, 1000 * time.Hour}).Draw(r, "width")
	parts := make([]rangefunc.Part, len(selectors))
	for i, s := range selectors {
		parts[i] = rangefunc.Part{
			Metric: s.Metric, Matchers: s.Matchers, Range: width, First: at / 1000, Aggregation: rangefunc.Max,
			Without: true,
			Function: rapid.SampledFrom([]rangefunc.Function{
				rangefunc.Newest, rangefunc.CountOverTime, rangefunc.MinOverTime,
			}).Draw(r, "function"),
		}
	}
	q, err := rangefunc.NewQuery(width.Milliseconds(), steps, parts...)
	if err != nil {
		return // beyond the last year
	}
	samples, readErr := d.store.ReadSamples(d.ctx, shards, q.Samples())
	want, computeErr := rangefunc.Compute(q, samples, d.ctx.Err)
	got, err := d.store.Pushdown(d.ctx, shards, q)
	if err := errors.Join(readErr, computeErr, err); err != nil {
		d.Fatalf("Pushdown: %v", err)
	}
	for _, table := range slices.Concat(got, want) {
		slices.SortFunc(table.Groups, func(a, b *rangefunc.Group) int {
			return cmp.Compare(fmt.Sprint(a.Tags), fmt.Sprint(b.Tags))
		})
	}
	for i := range want {
		if got[i].Rejected && want[i].Rejected {
			continue // after any number of samples
		}
		want[i].SamplesRead = min(want[i].SamplesRead, got[i].SamplesRead) // A repeated query may read fewer.
		if !reflect.DeepEqual(got[i], want[i]) {
			d.Fatalf("part %d: Pushdown has %d groups, want %d with the same values",
				i, len(got[i].Groups), len(want[i].Groups))
		}
	}
}

// checkSamples compares stored samples with those that selectors select among samples, which are in log order.
func (s *subject) checkSamples(selectors []rawdata.Selector, samples []sample, shards ...shard.ID) {
	s.Helper()
	q, err := rawdata.NewQuery(selectors...)
	if err != nil {
		s.Fatalf("NewQuery: %v", err)
	}
	response, err := s.store.ReadSamples(s.ctx, shards, q)
	if err != nil {
		s.Fatalf("ReadSamples: %v", err)
	}
	for i, selector := range q.Selectors() {
		want := map[string][]sample{}
		for _, e := range samples {
			if e.series.Name() == selector.Metric && selector.Matchers.Match(e.series.Tags()) &&
				selector.Range.Contains(metric.Timestamp(e.at)) {
				want[e.series.Key()] = append(want[e.series.Key()], e)
			}
		}
		if len(response[i]) != len(want) {
			s.Fatalf("selector %d: %d series, want %d", i, len(response[i]), len(want))
		}
		for _, series := range response[i] {
			of := want[series.Series.Key()]
			slices.SortStableFunc(of, func(a, b sample) int { return cmp.Compare(a.at, b.at) })
			if series.Len() != len(of) {
				s.Fatalf("selector %d: %s has %d samples, want %d", i, series.Series.Key(), series.Len(), len(of))
			}
			for _, column := range series.Columns {
				for k, value := range column.Values() {
					if column.At(k) != of[0].at || math.Float64bits(value) != math.Float64bits(of[0].value) {
						s.Fatalf("selector %d: %s has %v at %d, want %v at %d",
							i, series.Series.Key(), value, column.At(k), of[0].value, of[0].at)
					}
					of = of[1:]
				}
			}
		}
	}
}
