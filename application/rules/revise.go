package rules

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/write"
)

// revisionRetry is the pause after a revision has failed, unless the next evaluation comes first.
const revisionRetry = 10 * time.Second

// revise does the oldest revision that is due, in the time until the next evaluation. It reports whether it has tried.
func (gr *groupRunner) revise(ctx context.Context) (tried bool) {
	q, p, now := &gr.revisions, gr.currentRevisionPlan(), gr.config.Clock.Now()
	i := slices.IndexFunc(q.queue, func(r *revision) bool { return !now.Before(r.due) })
	if i < 0 || now.Before(q.retryAt) {
		return false
	}
	r, next := q.queue[i], gr.plan.group.Next(gr.state.last)
	ctx, cancel := context.WithTimeout(ctx, next.Sub(now))
	defer cancel()
	if r.began.IsZero() {
		r.began = now
		r.revised = map[string]bool{}
		r.written = seriesSet{}
	}
	if err := gr.reviseRules(ctx, p, r); err != nil {
		q.retryAt = slices.MinFunc([]time.Time{next, gr.config.Clock.Now().Add(revisionRetry)}, time.Time.Compare)
	} else if again := p.dueAfter(r.began, r.at, gr.detector.Outage()); again.IsZero() {
		q.queue = slices.Delete(q.queue, i, i+1)
	} else {
		*r = revision{at: r.at, due: again, stored: r.stored, isPartial: r.isPartial}
	}
	return true
}

// reviseRules does what is left of a revision. A rule with a permanent error keeps its results.
func (gr *groupRunner) reviseRules(ctx context.Context, p *revisionPlan, r *revision) error {
	for _, i := range p.rules {
		key := gr.plan.keys[i]
		_, wasEvaluated := r.stored[key]
		if r.revised[key] || (!r.isPartial && !wasEvaluated) || gr.state.suspended[key] != nil {
			continue
		}
		if err := gr.reviseRule(ctx, r, i); classOf(err) != classFinal || (err != nil && ctx.Err() != nil) {
			return err
		}
		r.revised[key] = true
		reportProgress(ctx)
	}
	return nil
}

// reviseRule replaces the results of the rule with index i.
func (gr *groupRunner) reviseRule(ctx context.Context, r *revision, i int) error {
	g, key := &gr.plan.group, gr.plan.keys[i]
	v := gr.newEvaluation(gr.plan, &State{last: r.at.Add(-g.Interval)}, r.at, gr.detector.Outage(), &gr.progress)
	v.recorder = gr.config.Revisions
	if err := gr.findStored(ctx, r, i); err != nil {
		return err
	}
	o := v.evalRule(ctx, i, nil)
	if o.err != nil {
		return o.err
	}
	v.outcomes = []outcome{o}
	if err := v.findImported(ctx, i); err != nil {
		return err
	}
	at, results, added := r.at.Add(-g.QueryOffset), seriesSet{}, seriesSet{}
	for _, sample := range o.samples {
		name := sample.Series.Key()
		r.written[name] = sample.Series
		results[name] = sample.Series
		if v.imported[name] {
			continue
		}
		v.observe(i, sample, at)
		if _, isKnown := r.stored[key][name]; !isKnown {
			added[name] = sample.Series
		}
	}
	if err := gr.endAdded(ctx, v, i, added); err != nil {
		return err
	}
	if err := v.store(ctx); err != nil {
		return err
	}
	withdrawn := maps.Clone(r.stored[key])
	maps.DeleteFunc(withdrawn, func(name string, _ metric.Series) bool { _, is := r.written[name]; return is })
	v.writeRule = write.Overwrite
	v.observeStale(i, withdrawn, at)
	if err := v.store(ctx); err != nil {
		return err
	}
	r.stored[key] = results
	return nil
}

// findStored reads the results of the rule with index i, if a revision does not know them, so that it can withdraw
// those that late samples disprove. Where another rule records the same metric, their results cannot be told apart.
func (gr *groupRunner) findStored(ctx context.Context, r *revision, i int) error {
	key, name := gr.plan.keys[i], gr.plan.group.Rules[i].Record
	if _, isKnown := r.stored[key]; isKnown || gr.countRulesOf(name) > 1 {
		return nil
	}
	at := metric.Timestamp(r.at.Add(-gr.plan.group.QueryOffset).UnixMicro())
	found := seriesSet{}
	err := gr.read(ctx, nil, name, false, at, at, func(s rawdata.Series) {
		if _, value := newestOf(s); !metric.IsStale(value) {
			found[s.Series.Key()] = s.Series
		}
	})
	if err == nil {
		r.stored[key] = found
	}
	return err
}

// countRulesOf returns the number of rules that record a metric.
func (gr *groupRunner) countRulesOf(name string) (count int) {
	groups, _ := gr.config.Registry.Groups()
	for _, g := range groups {
		for i := range g.Rules {
			if g.Rules[i].Record == name {
				count++
			}
		}
	}
	return count
}

// endAdded ends the series that a revision of the rule with index i has added, unless the next evaluation continues
// them. That one has not known them, or has yet to run.
func (gr *groupRunner) endAdded(ctx context.Context, v *evaluation, i int, added seriesSet) error {
	if len(added) == 0 {
		return nil
	}
	if !v.after.last.Before(gr.state.last) {
		gr.state = gr.state.withSeries(gr.plan.keys[i], added)
		return nil
	}
	g := &gr.plan.group
	next := v.after.last.Add(g.Interval - g.QueryOffset)
	from := metric.Timestamp(next.UnixMicro())
	until := from + 999 // a histogram takes several samples
	err := gr.read(ctx, nil, g.Rules[i].Record, true, from, until, func(s rawdata.Series) {
		delete(added, s.Series.Key())
	})
	if err == nil {
		v.observeStale(i, added, next)
	}
	return err
}

func (v *evaluation) observeStale(i int, ended seriesSet, at time.Time) {
	for _, series := range ended {
		v.observe(i, rule.Sample{Series: series, Values: []float64{metric.StaleMarker}}, at)
	}
}

// withSeries returns a state in which the rule with a key has written further series.
func (s *State) withSeries(key string, added seriesSet) *State {
	all := maps.Clone(added)
	maps.Copy(all, s.series[key])
	next := *s
	next.series = map[string]seriesSet{}
	maps.Copy(next.series, s.series)
	next.series[key] = all
	return &next
}
