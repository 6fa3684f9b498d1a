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
	// deliveryMax is how long the newest samples of any sender may be under way.
	deliveryMax = metric.Timestamp(2 * time.Minute / time.Microsecond)
	// noticeableShare is the least difference that gets warningOpenEnd: the third nine of an uptime.
	noticeableShare = 0.001
)

// cut is what a range that ends with the samples omits of a group's values that still hold now.
type cut struct {
	group   Group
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
		c := cut{group: g, length: now - max(samples.Last(), q.span.From())}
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
	reader := readerOf(c.group.Timeline)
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

// warnOfCuts warns if a cut changes the result of a group, unless that merely waits for its next sample.
func (c *computation) warnOfCuts(cuts []cut) {
	var changed [][]string
	for i := range cuts {
		if cuts[i].isNoticeable(&c.request) {
			changed = append(changed, cuts[i].group.Tags)
		}
	}
	if len(changed) > 0 && !c.areReporting(changed) {
		c.warn(warningOpenEnd)
	}
}

// areReporting reports whether each group has a series that is sampled at regular intervals, at least daily, and is not
// overdue. The tails of a rate show that. Their round decides only on a warning, so it cannot fail the request.
func (c *computation) areReporting(groups [][]string) bool {
	now := c.request.Now
	q := c.request.Query.WithoutWindows(rateDetails).OfGroups(groups).Within(calendar.Between(now, now))
	q.where = Where{}
	q.hold = Hold{Now: now, Lookback: HoldAfterLast.Microseconds() + int64(deliveryMax)}
	c.Settle(0)
	t, err := c.Read(q)
	if err != nil {
		return false
	}
	isRegular := func(tail Tail) bool { return tail.Grace > 0 && tail.isAlive(now) }
	return !slices.ContainsFunc(groups, func(tags []string) bool {
		g, found := findGroup(t.Groups, tags)
		return !found || !slices.ContainsFunc(g.Timeline.Tails, isRegular)
	})
}
