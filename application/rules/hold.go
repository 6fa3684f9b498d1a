package rules

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/target"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

const (
	// chainMax is how long further gaps or outages extend a hold. Otherwise targets that miss scrapes all the time, or
	// a node that keeps restarting, would mute a rule.
	chainMax = 5 * time.Minute
	// inputsMax bounds the inputs of a rule, with those of the recording rules that it reads.
	inputsMax = 1000
)

// holder finds the alerts that must keep their state in one evaluation of a group, because the cluster has failed to
// scrape their series, or to accept them from clients. It is safe for concurrent use.
type holder struct {
	*Evaluator
	at     time.Time // the time of the evaluation minus the query offset
	group  *rule.Group
	down   downtime
	outage outage

	mu struct { // held while the scrape log is read, so that it is read once
		sync.Mutex
		gaps map[time.Duration]map[target.Identity][]target.Gap // by offset
	}
}

func (e *Evaluator) newHolder(g *rule.Group, at time.Time, down downtime, o outage) *holder {
	h := &holder{Evaluator: e, at: at.Add(-g.QueryOffset), group: g, down: down, outage: o}
	h.mu.gaps = map[time.Duration]map[target.Identity][]target.Gap{}
	return h
}

// held returns those of the unsettled alerts of r that depend on a gap. streak is the first of the consecutive
// evaluations in which gaps have affected the rule, or zero; held also returns its next value. Its errors are
// transient.
func (h *holder) held(
	ctx context.Context, r *rule.Rule, unsettled rule.Alerts, streak time.Time,
) (rule.Alerts, time.Time, error) {
	if len(unsettled) == 0 {
		return nil, time.Time{}, nil
	}
	if streak.IsZero() {
		streak = h.at
	}
	held, next := rule.Alerts{}, time.Time{}
	for _, in := range h.inputs(r) {
		sources, err := h.sourcesOf(ctx, in)
		if classOf(err) == classOutage {
			return nil, time.Time{}, err
		}
		if err != nil { // A false alert is better than none.
			h.config.Observer.TaskFailed("look for gaps in the scrapes that the alert "+r.Alert+" reads", err)
			break
		}
		for key, a := range unsettled {
			began, affected := sources.gapOf(a.Labels)
			if !affected {
				continue
			}
			next = streak
			if began.Add(in.Offset).Sub(streak) <= chainMax {
				held[key] = a
			}
		}
	}
	return held, next, nil
}

// inputs returns the inputs of r, and those of the recording rules whose results it reads.
func (h *holder) inputs(r *rule.Rule) []rule.Input {
	inputs := h.config.Engine.Inputs(r)
	groups, _ := h.config.Registry.Groups()
	expanded := map[*rule.Rule]bool{}
	for i := 0; i < len(inputs) && len(inputs) < inputsMax; i++ {
		outer := inputs[i]
		for _, g := range groups {
			for k := range g.Rules {
				recording := &g.Rules[k]
				if outer.Metric.IsZero() || recording.Record != outer.Metric.String() || expanded[recording] {
					continue
				}
				expanded[recording] = true
				for _, inner := range h.config.Engine.Inputs(recording) {
					inputs = append(inputs, outer.Through(inner, g.Interval))
				}
			}
		}
	}
	return inputs
}

// sources are the targets whose series an input selects.
type sources struct {
	jobs, instances []string // ascending
	// gaps has the start of the earliest gap that distorts the input, by target. An empty job or instance matches any.
	gaps map[target.Identity]time.Time
}

// gapOf returns the start of the earliest gap on which an alert depends. Labels that name one source exclude the
// others.
func (s sources) gapOf(labels map[string]string) (began time.Time, affected bool) {
	var id target.Identity
	if job := labels[target.JobTag]; has(s.jobs, job) {
		id.Job = job
	}
	if instance := labels[target.InstanceTag]; has(s.instances, instance) {
		id.Instance = instance
	}
	began, affected = s.gaps[id]
	return began, affected
}

func has(ascending []string, value string) bool {
	_, found := slices.BinarySearch(ascending, value)
	return found
}

// sourcesOf returns the sources of an input. It looks them up only if some target has a gap that would distort it.
func (h *holder) sourcesOf(ctx context.Context, in rule.Input) (s sources, err error) {
	at := h.at.Add(-in.Offset)
	all, err := h.gapsAt(ctx, in.Offset)
	if err != nil {
		return s, err
	}
	distorting := map[target.Identity]time.Time{}
	since := metric.Timestamp(h.down.oldest(at).UnixMicro())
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
	if s.jobs, err = h.tagValues(ctx, in, target.JobTag, since); err != nil {
		return s, err
	}
	if s.instances, err = h.tagValues(ctx, in, target.InstanceTag, since); err != nil {
		return s, err
	}
	s.gaps = map[target.Identity]time.Time{}
	for id, began := range distorting {
		if !has(s.jobs, id.Job) || !has(s.instances, id.Instance) {
			continue
		}
		for _, key := range []target.Identity{id, {Job: id.Job}, {Instance: id.Instance}, {}} {
			if known, ok := s.gaps[key]; !ok || began.Before(known) {
				s.gaps[key] = began
			}
		}
	}
	return s, nil
}

// gapsAt returns the gaps that may matter to inputs with an offset.
func (h *holder) gapsAt(ctx context.Context, offset time.Duration) (map[target.Identity][]target.Gap, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if gaps, known := h.mu.gaps[offset]; known {
		return gaps, nil
	}
	gaps, err := h.scrapeGaps(ctx, h.at.Add(-offset), h.down)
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
	listing = listing.Needing(metric.Timestamp(h.down.oldest(h.at.Add(-in.Offset)).UnixMicro()), metric.TimestampMax)
	listed, err := h.config.Queries.ListSeries(ctx, inbound.ListRequest{Listing: listing})
	return listed.Items, err
}
