package rules

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/write"
)

const (
	// revisionRetry is the pause after a revision has failed, unless the next evaluation comes first.
	revisionRetry = 10 * time.Second
	// revisionAgeMax is how long after its evaluation a revision is given up. It bounds the queue.
	revisionAgeMax = 15 * time.Minute
)

// revision is an evaluation whose recording rules are repeated once its late samples have arrived.
type revision struct {
	at time.Time
	// first has the series that each rule wrote, by its key. It is nil if another owner did the evaluation.
	first   map[string]seriesSet
	revised map[string]bool // by rule key
	written seriesSet
}

// revisions are those that the owner of a group has yet to do.
type revisions struct {
	queue     []*revision // oldest first
	inherited time.Time   // the last evaluation before the takeover, until those up to it are queued
	retryAt   time.Time
}

// queueRevision queues a finished evaluation, unless it began so late that it has seen all samples.
func (gr *groupRunner) queueRevision(done *evaluation) {
	p := gr.currentRevisionPlan()
	began := gr.config.Clock.Now().Add(done.began - gr.config.Clock.Monotonic())
	if len(p.rules) == 0 || !began.Before(done.after.last.Add(p.delay)) {
		return
	}
	r := &revision{at: done.after.last, first: map[string]seriesSet{}}
	for _, i := range p.rules {
		r.first[gr.plan.keys[i]] = done.after.series[gr.plan.keys[i]]
	}
	gr.revisions.queue = append(gr.revisions.queue, r)
	gr.dropOldRevisions()
}

// dropOldRevisions gives up the revisions that have failed, or found no time, for revisionAgeMax.
func (gr *groupRunner) dropOldRevisions() {
	oldest := gr.config.Clock.Now().Add(-revisionAgeMax)
	for q := &gr.revisions; len(q.queue) > 0 && q.queue[0].at.Before(oldest); q.queue = q.queue[1:] {
		gr.config.Observer.TaskFailed("count late samples in the rule group "+gr.key.String(),
			fmt.Errorf("the results of %s were not revised in time; backfill them", q.queue[0].at.Format(time.RFC3339)))
	}
}

// revise does the oldest revision if it is due, in the time until the next evaluation. It reports whether it has tried.
func (gr *groupRunner) revise(ctx context.Context) (tried bool) {
	q, p, now := &gr.revisions, gr.currentRevisionPlan(), gr.config.Clock.Now()
	if len(p.rules) == 0 {
		*q = revisions{}
	}
	gr.dropOldRevisions()
	isDue := len(q.queue) > 0 && !now.Before(q.queue[0].at.Add(p.delay))
	if (!isDue && q.inherited.IsZero()) || now.Before(q.retryAt) {
		return false
	}
	next := gr.plan.group.Next(gr.state.last)
	ctx, cancel := context.WithTimeout(ctx, next.Sub(now))
	defer cancel()
	var err error
	if !q.inherited.IsZero() {
		err = gr.inheritRevisions(ctx, p, now)
	} else if err = gr.reviseRules(ctx, p, q.queue[0]); err == nil {
		q.queue = q.queue[1:]
	}
	if err != nil {
		q.retryAt = slices.MinFunc([]time.Time{next, gr.config.Clock.Now().Add(revisionRetry)}, time.Time.Compare)
	}
	return true
}

// inheritRevisions queues the evaluations that the previous owner may not have revised.
func (gr *groupRunner) inheritRevisions(ctx context.Context, p *revisionPlan, now time.Time) error {
	q := &gr.revisions
	from := q.inherited.Add(-max(0, p.delay) - revisionRetry)
	var found []*revision
	err := gr.read(ctx, tagsOf(gr.key), rule.JournalName, false,
		metric.Timestamp(from.UnixMicro()), metric.Timestamp(q.inherited.UnixMicro()), func(s rawdata.Series) {
			for _, micros := range s.Run().Times {
				if at := time.UnixMicro(micros).
					UTC(); gr.plan.group.Slot(at).Equal(at) &&
					now.Sub(at) < revisionAgeMax {
					found = append(found, &revision{at: at})
				}
			}
		})
	if err == nil {
		q.queue, q.inherited = append(found, q.queue...), time.Time{}
	}
	return err
}

// reviseRules does what is left of a revision. A rule with a permanent error keeps its first results.
func (gr *groupRunner) reviseRules(ctx context.Context, p *revisionPlan, r *revision) error {
	if r.revised == nil {
		r.revised, r.written = map[string]bool{}, seriesSet{}
	}
	for _, i := range p.rules {
		key := gr.plan.keys[i]
		_, wasEvaluated := r.first[key]
		if r.revised[key] || (r.first != nil && !wasEvaluated) || gr.state.suspended[key] != nil {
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
	o := v.evalRule(ctx, i, nil)
	if o.err != nil {
		return o.err
	}
	v.outcomes = []outcome{o}
	if err := v.findImported(ctx, i); err != nil {
		return err
	}
	at, added := r.at.Add(-g.QueryOffset), seriesSet{}
	for _, sample := range o.samples {
		name := sample.Series.Key()
		r.written[name] = sample.Series
		if v.imported[name] {
			continue
		}
		v.observe(i, sample, at)
		if _, isKnown := r.first[key][name]; !isKnown {
			added[name] = sample.Series
		}
	}
	if err := gr.endAdded(ctx, v, i, added); err != nil {
		return err
	}
	if err := v.store(ctx); err != nil {
		return err
	}
	withdrawn := maps.Clone(r.first[key])
	maps.DeleteFunc(withdrawn, func(name string, _ metric.Series) bool { _, is := r.written[name]; return is })
	v.writeRule = write.Overwrite
	v.observeStale(i, withdrawn, at)
	return v.store(ctx)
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
