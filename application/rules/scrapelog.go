package rules

import (
	"context"
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/hold"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/ownership"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/target"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// downtimeAt returns the downtime of a group as of an evaluation that begins now.
func (e *Evaluator) downtimeAt(g *rule.Group, before *State, at time.Time, o hold.Outage) hold.Downtime {
	now := e.config.Clock.Now()
	if e.config.Ownership.Unassigned(ownership.Target) {
		return before.down.Extend(before.last, now)
	}
	if o.Affects(at) { // Targets were scraped while the evaluation was postponed.
		now = o.Until
	}
	return before.down.Observe(g, before.last, at, now)
}

// scrapeGaps returns the gaps that may matter at a time. It has an entry for each target.
func (h *holder) scrapeGaps(ctx context.Context, at time.Time) (map[target.Identity][]target.Gap, error) {
	name, err := metric.New(metric.ScrapeLogName)
	if err != nil {
		return nil, err
	}
	// All recent entries are needed, and the newest one of the periods before and after them.
	now := h.clock.Now()
	bounds := []time.Time{h.down.Oldest(at), at.Add(-rule.GapEffectMax - hold.LateMax), at, now}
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
	err = selectSeries(ctx, h.queries, selectors, func(_ int, s rawdata.Series) {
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
				gap.Until = h.down.End(gap)
			}
			gaps[id] = append(gaps[id], gap)
		}
	}
	return gaps, err
}

// sourcesOf returns the sources of an input. It looks them up only if some target has a gap that would distort it.
func (h *holder) sourcesOf(ctx context.Context, in rule.Input) (s hold.Sources, err error) {
	at := h.readTime(in.Offset)
	all, err := h.gapsAt(ctx, in.Offset)
	if err != nil {
		return s, err
	}
	distorting := map[target.Identity]time.Time{}
	since := metric.Timestamp(h.down.Oldest(at).UnixMicro())
	for id, gaps := range all {
		if i := slices.IndexFunc(gaps, func(gap target.Gap) bool { return in.DistortedBy(gap, at) }); i >= 0 {
			distorting[id] = gaps[i].From
			if gaps[i].From.IsZero() { // The target's series may have ended at any time.
				since = 0
			}
		}
	}
	if len(distorting) == 0 {
		return s, nil
	}
	jobs, err := h.tagValues(ctx, in, target.JobTag, since)
	if err != nil {
		return s, err
	}
	instances, err := h.tagValues(ctx, in, target.InstanceTag, since)
	return hold.NewSources(jobs, instances, distorting), err
}

// gapsAt returns the gaps that may matter to inputs with an offset.
func (h *holder) gapsAt(ctx context.Context, offset time.Duration) (map[target.Identity][]target.Gap, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if gaps, known := h.mu.gaps[offset]; known {
		return gaps, nil
	}
	gaps, err := h.scrapeGaps(ctx, h.readTime(offset))
	if err == nil {
		h.mu.gaps[offset] = gaps
	}
	return gaps, err
}

// tagValues returns the values of a tag in those series of an input that have a sample since a time.
func (h *holder) tagValues(ctx context.Context, in rule.Input, key string, since metric.Timestamp) ([]string, error) {
	listing, err := metric.NewListing(metric.ListingSpec{
		Kind: metric.ListTagValues, Metric: in.Metric, Names: in.Names, Matchers: in.Tags, Key: key,
		Since: since, Limit: metric.ListingMax,
	})
	if err != nil {
		return nil, err
	}
	// Alerts must not wait for the archive, and series that ended so long ago distort none.
	listing = listing.Needing(metric.Timestamp(h.down.Oldest(h.readTime(in.Offset)).UnixMicro()), metric.TimestampMax)
	listed, err := h.queries.ListSeries(ctx, inbound.ListRequest{Listing: listing})
	return listed.Items, err
}
