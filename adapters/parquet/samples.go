package parquet

import (
	"context"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
)

// payloadMicros is the time that a payload can span.
const payloadMicros = 1000

// ArchiveSamples implements outbound.ArchiveReader.
func (a *Archive) ArchiveSamples(ctx context.Context, view archive.View, q rawdata.Query) (rawdata.Result, error) {
	r, budget, planned := a.newReader(view), q.Budget(), q.WithMemoryBudget(nil).Budget()
	result := make(rawdata.Result, len(q.Selectors()))
	for i, selector := range q.Selectors() {
		c := &collector{reader: r, selector: selector, budget: budget, indexes: map[string]int{}}
		var err error
		switch {
		case selector.Newest:
			err = c.readNewest(ctx)
		case q.InlineMax() > 0:
			if err = c.plan(ctx, planned); err == nil {
				err = c.read(ctx)
			}
		default:
			err = c.read(ctx)
		}
		if err != nil {
			return nil, err
		}
		result[i] = slices.DeleteFunc(c.found, func(s rawdata.Series) bool { return s.Summary().Samples == 0 })
	}
	return result, nil
}

// collector gathers the series of one selector.
type collector struct {
	*reader
	selector rawdata.Selector
	budget   *rawdata.Budget
	found    []rawdata.Series
	indexes  map[string]int // in found, by key
}

func (c *collector) selection() *selection {
	s := c.reader.selection(c.selector.Metric, c.selector.Matchers, c.selector.Range.Interval())
	s.keys = slices.Sorted(slices.Values(c.selector.Keys))
	s.exhaustive = !c.selector.Newest
	s.isPage = s.exhaustive && len(s.keys) > 0
	return s
}

// seriesOf returns the entry of a target's series, which is valid until the next call.
func (c *collector) seriesOf(t *target) (*rawdata.Series, error) {
	i, known := c.indexes[t.Key]
	if !known {
		if err := c.budget.TakeSeries(t.series, t.extent().From); err != nil {
			return nil, err
		}
		i = len(c.found)
		c.indexes[t.Key], c.found = i, append(c.found, rawdata.Series{Series: t.series})
	}
	return &c.found[i], nil
}

// plan estimates the samples of each series without reading any. Unless all fit into planned it defers all but the
// shortest: reading some would fetch the files of all days, which the caller may prefer to read in slices.
func (c *collector) plan(ctx context.Context, planned *rawdata.Budget) error {
	if err := c.walk(ctx, c.selection(), forward, func(_ *part, targets []target) error {
		for _, t := range targets {
			series, err := c.seriesOf(&t)
			if err != nil {
				return err
			}
			series.Deferred.Add(c.estimate(&t))
		}
		return nil
	}); err != nil {
		return err
	}
	total := 0
	for i := range c.found {
		total += c.found[i].Deferred.Samples
	}
	fits := !planned.Defers(total)
	if err := planned.Take(total); err != nil {
		return err
	}
	for i := range c.found {
		if summary := &c.found[i].Deferred; fits || !planned.Defers(summary.Samples) {
			*summary = rawdata.Summary{}
		}
	}
	return nil
}

// estimate assumes that the samples of a piece are evenly spread.
func (c *collector) estimate(t *target) rawdata.Summary {
	var share float64
	for _, s := range t.spans {
		share += float64(s.To-s.From+1) / float64(t.last-t.first+1)
	}
	if w := c.selector.Windows; w.HaveGaps() {
		share *= float64(w.Width) / float64(w.Step)
	}
	samples := max(1, int(share*float64(t.samples.to-t.samples.from)))
	return rawdata.Summary{Samples: samples, First: t.extent().From, Last: t.extent().To}
}

// read adds the samples of all series that are not deferred.
func (c *collector) read(ctx context.Context) error {
	add := func(t *target, times []int64, values []float64) error {
		times, values = inWindows(c.selector.Windows, times, values)
		return c.add(t, times, values)
	}
	return c.prefetching(func(f *prefetcher) error {
		return c.walk(ctx, c.selection(), forward, func(p *part, targets []target) error {
			targets = slices.DeleteFunc(targets, func(t target) bool {
				i, known := c.indexes[t.Key]
				return (known && c.found[i].IsDeferred()) || !t.overlaps(c.selector.Windows)
			})
			return f.delaySamples(ctx, p, targets, add)
		})
	})
}

// overlaps reports whether the target may have samples in a window.
func (t *target) overlaps(w rawdata.Windows) bool {
	return w.Overlap(t.extent().From, t.extent().To)
}

// inWindows returns the samples that lie in a window.
func inWindows(w rawdata.Windows, times []int64, values []float64) (keptTimes []int64, keptValues []float64) {
	if !w.HaveGaps() {
		return times, values
	}
	for i, at := range times {
		if w.Overlap(at, at) {
			keptTimes, keptValues = append(keptTimes, at), append(keptValues, values[i])
		}
	}
	return keptTimes, keptValues
}

// add copies samples into the result.
func (c *collector) add(t *target, times []int64, values []float64) error {
	if len(times) == 0 {
		return nil
	}
	series, err := c.seriesOf(t)
	if err == nil {
		err = c.budget.Take(len(times))
	}
	if err != nil {
		return err
	}
	series.Columns = append(series.Columns, rawdata.NewColumn(times, slices.Clone(values)))
	return nil
}

// readNewest adds the last millisecond of each series, which has its newest sample or payload.
func (c *collector) readNewest(ctx context.Context) error {
	return c.walk(ctx, c.selection(), backward, func(p *part, targets []target) error {
		targets = slices.DeleteFunc(targets, func(t target) bool {
			_, known := c.indexes[t.Key]
			return known
		})
		return c.samples(ctx, p, targets, func(t *target, times []int64, values []float64) error {
			from, _ := slices.BinarySearch(times, times[len(times)-1]-payloadMicros+1)
			return c.add(t, times[from:], values[from:])
		})
	})
}
