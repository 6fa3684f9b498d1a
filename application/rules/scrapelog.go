package rules

import (
	"context"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/ownership"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/target"
)

const (
	// openGapGrace is how long a gap stays open without any sign of its target while the cluster is up. After that the
	// target counts as removed, since a target that is removed during an outage gets no stale marker.
	openGapGrace = 2 * time.Minute
	// lateMax is the delay from which an evaluation indicates an outage, unless its interval is shorter.
	lateMax = time.Minute
	// logLookback is how far before a time the last scrape of a target is searched, unless there was an outage.
	logLookback = 15 * time.Minute
)

// downtime is the last period in which a group's evaluations were due but did not run, or in which some targets had no
// node to scrape them. The zero value means none.
type downtime struct{ from, until time.Time }

// isLate reports whether an evaluation for at that starts now indicates an outage.
func isLate(g *rule.Group, at, now time.Time) bool { return now.Sub(at) > min(g.Interval, lateMax) }

// observe returns the downtime given that the evaluation for at starts now. last is the previous evaluation.
func (d downtime) observe(g *rule.Group, last, at, now time.Time) downtime {
	// A group that is always late must not extend its downtime, or open gaps would never end.
	if !isLate(g, at, now) || at.Sub(d.until) <= openGapGrace {
		return d
	}
	return downtime{from: last, until: now}
}

// extend returns the downtime given that it lasts until now. last is the previous evaluation.
func (d downtime) extend(last, now time.Time) downtime {
	if last.IsZero() {
		last = now
	}
	if last.Sub(d.until) > openGapGrace {
		d.from = last
	}
	d.until = now
	return d
}

// downtimeAt returns the downtime of a group as of an evaluation that begins now.
func (e *Evaluator) downtimeAt(g *rule.Group, before *State, at time.Time) downtime {
	now := e.config.Clock.Now()
	if e.config.Ownership.Unassigned(ownership.Target) {
		return before.down.extend(before.last, now)
	}
	return before.down.observe(g, before.last, at, now)
}

// end returns when an open gap ends, unless its target is scraped again before.
func (d downtime) end(gap target.Gap) time.Time {
	grace := 2*gap.Interval + openGapGrace
	end := gap.Until.Add(grace)
	if end.After(d.from) && d.until.After(gap.Until) {
		return d.until.Add(grace)
	}
	return end
}

// oldest returns how far back the scrape log matters at a time.
func (d downtime) oldest(at time.Time) time.Time {
	if !d.from.IsZero() && d.from.Before(at) && at.Sub(d.until) < logLookback {
		at = d.from
	}
	return at.Add(-logLookback)
}

// scrapeGaps returns the gaps that may matter at a time. It has an entry for each target.
func (e *Evaluator) scrapeGaps(
	ctx context.Context, at time.Time, down downtime,
) (map[target.Identity][]target.Gap, error) {
	name, err := metric.New(metric.ScrapeLogName)
	if err != nil {
		return nil, err
	}
	// All recent entries are needed, and the newest one of the periods before and after them.
	now := e.config.Clock.Now()
	bounds := []time.Time{down.oldest(at), at.Add(-rule.GapEffectMax - lateMax), at, now}
	var selectors []rawdata.Selector
	for i := 1; i < len(bounds) && bounds[i].Sub(bounds[i-1]) >= time.Millisecond; i++ {
		from, to := metric.Timestamp(bounds[i-1].UnixMicro()+1), metric.Timestamp(bounds[i].UnixMicro())
		times, err := calendar.NewTimeRange(&from, &to)
		if err != nil {
			return nil, err
		}
		selectors = append(selectors, rawdata.Selector{Metric: name, Range: times, Newest: i != 2})
	}
	logs := map[target.Identity][]target.LogEntry{}
	err = e.selectSeries(ctx, selectors, func(_ int, s rawdata.Series) {
		id := target.IdentityOf(s.Series.Tags())
		for _, column := range s.Columns {
			for k, value := range column.Values() {
				logs[id] = append(logs[id], target.LogEntry{At: time.UnixMicro(column.At(k)), Value: value})
			}
		}
	})
	gaps := map[target.Identity][]target.Gap{}
	for id, log := range logs {
		gaps[id] = nil
		for _, gap := range target.Gaps(log, now) {
			if gap.Open {
				gap.Until = down.end(gap)
			}
			gaps[id] = append(gaps[id], gap)
		}
	}
	return gaps, err
}
