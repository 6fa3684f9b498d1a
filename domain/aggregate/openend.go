package aggregate

import (
	"math"
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// warningOpenEnd explains a range that ends with its samples, although a state has lasted since then.
const warningOpenEnd = "the range has no end, so it stops at the last sample, and omits the time since then, " +
	"in which a value still holds; to count that time, add to=now, or until := 'now' in SQL"

const (
	// deliveryMax is how long the newest samples of any sender may be under way: a batch every five minutes.
	deliveryMax = metric.Timestamp(6 * time.Minute / time.Microsecond)
	// frequentReachMax covers the reach of hourly series.
	frequentReachMax = metric.Timestamp(2 * time.Hour / time.Microsecond)
	// sampledReachesMax is the longest hold that only bridges missed samples: a week for a daily series.
	sampledReachesMax = 5
	// noticeableShare is the least difference that gets warningOpenEnd: the third nine of an uptime.
	noticeableShare = 0.001
)

// cut is what a range that ends with the samples omits of a group's values that still hold now.
type cut struct {
	counted *Timeline
	length  metric.Timestamp
	omitted integrals
}

// cutsOf returns the cuts of groups whose timelines still have their tails; see closeHolds.
func (q Query) cutsOf(groups []Group, samples metric.Interval) (cuts []cut) {
	now := q.hold.Now
	if samples.Last() >= now-deliveryMax {
		return nil
	}
	for _, g := range groups {
		c := cut{counted: g.Timeline, length: now - max(samples.Last(), q.span.From())}
		for _, tail := range g.Timeline.Tails {
			if tail.Reach == now && q.where.Passes(tail.Value) {
				c.omitted.area += float64(tail.Value * float64(c.length))
				c.omitted.micros += float64(c.length)
			}
		}
		if c.omitted.micros > 0 {
			cuts = append(cuts, c)
		}
	}
	return cuts
}

// isNoticeable reports whether the result of the group, whose timeline is closed, would differ without the cut.
func (c *cut) isNoticeable(req *Request) bool {
	if w := req.Query.window; !w.IsZero() {
		return float64(c.length) > noticeableShare*float64(w.Width())
	}
	reader := readerOf(c.counted)
	counted := reader.read(metric.TimestampMin, 0)
	whole := integrals{area: counted.area + c.omitted.area, micros: counted.micros + c.omitted.micros}
	return slices.ContainsFunc(req.Aggregations, func(fn Aggregation) bool {
		if !fn.IsTimeWeighted() {
			return false
		}
		got, isDefined := aggregations[fn].weighted(&counted)
		upToNow, _ := aggregations[fn].weighted(&whole)
		return !isDefined || math.Abs(got-upToNow) > noticeableShare*math.Abs(upToNow)
	})
}

// warnOfCuts warns if a cut changes the result of a group, unless the senders are merely between two samples.
func (c *computation) warnOfCuts(cuts []cut) {
	if slices.ContainsFunc(cuts, func(one cut) bool { return one.isNoticeable(&c.request) }) && !c.isReporting() {
		c.warn(warningOpenEnd)
	}
}

// isReporting reports whether a selected series is sampled, and not overdue. The tails of a rate show that. Their round
// decides only on a warning, so it cannot fail the request.
func (c *computation) isReporting() bool {
	now := c.request.Now
	q := c.request.Query.WithoutWindows(rateDetails).Within(calendar.Between(now, now))
	q.where, q.groupBy, q.listed = Where{}, nil, nil
	q.hold = Hold{Now: now, Lookback: HoldAfterLast.Microseconds() + int64(deliveryMax)}
	c.Settle(0)
	t, err := c.Read(q)
	if err != nil || len(t.Groups) == 0 {
		return false
	}
	return slices.ContainsFunc(t.Groups[0].Timeline.Tails, func(tail Tail) bool {
		return tail.isAlive(now) && tail.isSampled(c.request.HoldLimit)
	})
}

// isSampled tells a series that is sampled from one that is written on change. A timer changes a state regularly too,
// so a long hold counts as evidence for a state.
func (t Tail) isSampled(holdLimit int64) bool {
	isRegular, reach := t.Grace > 0, t.Reach-t.At
	if reach <= frequentReachMax {
		return isRegular || holdLimit != HoldForever
	}
	return isRegular && holdLimit/sampledReachesMax <= int64(reach)
}
