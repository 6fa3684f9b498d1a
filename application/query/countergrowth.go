package query

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
)

const (
	day = 24 * time.Hour
	// recentLookback has three samples of a daily counter. Further back, only the range of the query is read, unless
	// the samples suggest a counter: rare events must not read an archive that the query spares.
	recentLookback = 50 * time.Hour
	// tailSamplesMax bounds one read. A series that exceeds it has bursts, which counters have not.
	tailSamplesMax = 20_000
)

// lookbacks are tried in turn for the series that have too few samples, since storage cannot read backwards.
var lookbacks = []time.Duration{time.Minute, 40 * time.Minute, recentLookback, 32 * day, 100 * day, 1000 * day}

// tail has the newest samples of a series that have been read.
type tail struct {
	key         string
	newest      metric.Timestamp
	newestValue float64
	from        metric.Timestamp // of the last read
	samples     []aggregate.Point
	isDone      bool
}

// evidenceOfGrowth looks at the newest samples of some of the series, which may be after the request's range.
func (c *counterCheck) evidenceOfGrowth(ctx context.Context, keys []string) (aggregate.CounterEvidence, error) {
	tails, err := c.findTails(ctx, keys)
	if err != nil {
		return aggregate.NoEvidence, err
	}
	tails = chooseTails(tails)
	name := c.req.Query.Metric()
	var growth aggregate.Growth
	for _, lookback := range lookbacks {
		floor := metric.TimestampMin
		if lookback > recentLookback && !growth.Suggests(name) {
			floor = c.req.Query.Range().From()
		}
		if err := c.extend(ctx, tails, lookback, floor); err != nil {
			return aggregate.NoEvidence, err
		}
		growth = aggregate.Growth{}
		for _, t := range tails {
			growth.Add(t.samples)
		}
		if growth.Excludes(len(tails)) {
			break
		}
	}
	return growth.Evidence(name), nil
}

// chooseTails returns at most aggregate.GrowthSeries of the tails. Half of them have the highest values, since most
// series of a counter may be idle, but not those. The others are evenly spaced among the rest: events that were all
// chosen for a high last value would seem to rise.
func chooseTails(tails []*tail) []*tail {
	const half = aggregate.GrowthSeries / 2
	if len(tails) <= aggregate.GrowthSeries {
		return tails
	}
	slices.SortFunc(tails, func(a, b *tail) int {
		return cmp.Or(cmp.Compare(b.newestValue, a.newestValue), cmp.Compare(a.key, b.key))
	})
	chosen, rest := slices.Clone(tails[:half]), tails[half:]
	for i := range half {
		chosen = append(chosen, rest[(i+1)*len(rest)/half-1])
	}
	return chosen
}

// findTails finds the newest samples.
func (c *counterCheck) findTails(ctx context.Context, keys []string) ([]*tail, error) {
	found, err := c.samples(ctx, 0, rawdata.Selector{
		Metric: c.req.Query.Metric(),
		Keys:   keys,
		Range:  calendar.Between(c.span.From(), metric.TimestampMax),
		Newest: true,
	})
	tails := make([]*tail, len(found))
	for i := range found {
		tails[i] = &tail{
			key: found[i].Series.Key(), newest: metric.Timestamp(found[i].Summary().Last), from: metric.TimestampMax,
		}
		for _, point := range newestNumbers(&found[i], 1) {
			tails[i].newestValue = point.Value
		}
	}
	return tails, err
}

// extend reads the tails that are too short again, from lookback before their ends, but not before floor.
func (c *counterCheck) extend(
	ctx context.Context,
	tails []*tail,
	lookback time.Duration,
	floor metric.Timestamp,
) error {
	var selectors []rawdata.Selector
	for _, t := range tails {
		from := max(floor, t.newest-metric.Timestamp(lookback.Microseconds()))
		if t.isDone || from >= t.from {
			continue
		}
		t.from = from
		selectors = append(selectors, rawdata.Selector{
			Metric: c.req.Query.Metric(), Keys: []string{t.key}, Range: calendar.Between(from, t.newest),
		})
	}
	if len(selectors) == 0 {
		return nil
	}
	found, err := c.samples(ctx, tailSamplesMax, selectors...)
	for _, t := range tails {
		i := slices.IndexFunc(found, func(s rawdata.Series) bool { return s.Series.Key() == t.key })
		switch {
		case i < 0:
		case found[i].IsDeferred():
			t.isDone = true
		default:
			t.samples = newestNumbers(&found[i], aggregate.GrowthSamples)
			t.isDone = len(t.samples) == aggregate.GrowthSamples
		}
	}
	return err
}

// newestNumbers returns the last finite samples of a series, at most count, ascending.
func newestNumbers(s *rawdata.Series, count int) []aggregate.Point {
	points := make([]aggregate.Point, 0, count)
	for _, column := range slices.Backward(s.Columns) {
		values := column.Values()
		for i := len(values) - 1; i >= 0 && len(points) < count; i-- {
			if metric.IsFinite(values[i]) {
				points = append(points, aggregate.Point{At: metric.Timestamp(column.At(i)), Value: values[i]})
			}
		}
	}
	slices.Reverse(points)
	return points
}
