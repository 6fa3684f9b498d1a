package aggregate

import (
	"errors"

	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// readEnded finds the groups whose series have all been ended by a stale marker or NaN, and the first window in which
// FillPrevious no longer repeats their values. With a HoldLimit, readHolds has found that already. It reads only the
// groups whose last windows are empty, and only the series that were active about as recently.
func (c *computation) readEnded() error {
	req := &c.request
	if !req.repeats() || req.HoldLimit > 0 {
		return nil
	}
	until := min(req.Query.span.To(), req.Now)
	if req.Query.span.To() == metric.TimestampMax && !req.EndsNow { // The windows end with the last sample.
		if c.extent.windows.IsEmpty() {
			return nil
		}
		until = min(until, req.Query.window.End(c.extent.windows.Last())-1)
	}
	silent, since := c.silentGroups(until)
	if len(silent) == 0 || until <= req.Query.span.From() {
		return nil
	}
	q := req.Query.OfGroups(silent).withDetail(DetailHolds | DetailLead)
	q.span, q.where = calendar.Between(max(since, q.span.From()), until), Where{}
	q.hold = Hold{Limit: min(int64(until-since)+1, HoldForever), Now: min(until+1, metric.TimestampMax)}
	held, err := c.read(q)
	if errors.Is(err, ErrDeltaNotHeld) { // Nothing ends a delta series.
		return nil
	}
	if err != nil {
		return err
	}
	c.ended = map[string]metric.Timestamp{}
	for _, tags := range silent {
		g, _ := findGroup(held.Groups, tags)
		if end := q.endOfHeldWindows(g.Timeline); end < until {
			c.ended[groupKey(tags)] = end
		}
	}
	return nil
}

// silentGroups returns the tags of the groups that repeat a value in the window of until, and a time that is not after
// the last sample of any of them.
func (c *computation) silentGroups(until metric.Timestamp) (groups [][]string, since metric.Timestamp) {
	kept, since := c.kept, until
	if len(kept) == 0 && len(c.request.Query.groupBy) == 0 {
		kept = []Group{{}}
	}
	for _, g := range kept {
		last, repeats := c.oldestBefore, c.before[groupKey(g.Tags)] != nil
		if len(g.Cells) > 0 {
			last = g.Cells[len(g.Cells)-1].Start
			repeats = c.request.Query.window.End(last) <= until
		}
		if repeats {
			groups, since = append(groups, g.Tags), min(since, last)
		}
	}
	return groups, max(since, metric.TimestampMin)
}

// endOfHeldWindows returns the end of the last window in which a value of a timeline, which may be nil, holds.
func (q *Query) endOfHeldWindows(t *Timeline) metric.Timestamp {
	if t == nil || len(t.Cells) == 0 {
		return metric.TimestampMin
	}
	last, reader := t.Cells[len(t.Cells)-1].Start, readerOf(t)
	if reader.read(last, 1).micros > 0 {
		return q.window.End(last)
	}
	return last
}
