package rules

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/hold"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
)

// revisionAgeMax is how long after it was due a revision is given up. It bounds the queue.
const revisionAgeMax = 15 * time.Minute

// revision is an evaluation whose recording rules are repeated once its late samples have arrived.
type revision struct {
	at  time.Time
	due time.Time
	// stored has the series that each rule last wrote, by its key, as far as they are known.
	stored map[string]seriesSet
	// isPartial is set if stored may lack rules that were evaluated, as after a takeover.
	isPartial bool

	// These belong to the pass that is under way.
	began   time.Time
	revised map[string]bool // by rule key
	written seriesSet
}

// revisions are those that the owner of a group has yet to do.
type revisions struct {
	queue []*revision // oldest first
	// missingFrom is the time from which the journal may have evaluations that belong in the queue, or zero.
	missingFrom time.Time
	outage      hold.Outage // the last one whose evaluations were looked for
	retryAt     time.Time
}

// queueRevision queues a finished evaluation, unless it began so late that it has seen all samples.
func (gr *groupRunner) queueRevision(done *evaluation) {
	p, now, at := gr.currentRevisionPlan(), gr.config.Clock.Now(), done.after.last
	began := now.Add(done.began - gr.config.Clock.Monotonic())
	due := p.dueAfter(began, at, gr.detector.Outage())
	if len(p.rules) == 0 || due.IsZero() {
		return
	}
	// The series of a long catch-up would take too much memory.
	r := &revision{at: at, due: due, stored: map[string]seriesSet{}, isPartial: now.Sub(at) > revisionAgeMax}
	if !r.isPartial {
		for _, i := range p.rules {
			r.stored[gr.plan.keys[i]] = done.after.series[gr.plan.keys[i]]
		}
	}
	gr.revisions.queue = append(gr.revisions.queue, r)
}

// updateRevisions queues the evaluations that a previous owner has left, and those whose samples an outage may have
// kept back. It gives up the revisions that have failed, or found no time, for revisionAgeMax.
func (gr *groupRunner) updateRevisions(ctx context.Context) error {
	q, p, now := &gr.revisions, gr.currentRevisionPlan(), gr.config.Clock.Now()
	if len(p.rules) == 0 {
		*q = revisions{}
		return nil
	}
	if o := gr.detector.Outage(); o != q.outage && now.Before(o.Deadline()) {
		q.outage = o
		from := o.From.Add(time.Microsecond - p.delay) // Earlier ones were due before the outage.
		if q.missingFrom.IsZero() || from.Before(q.missingFrom) {
			q.missingFrom = from
		}
	}
	if !q.missingFrom.IsZero() {
		// After another error, evaluations go on, and the next step tries again.
		if err := gr.queueMissing(ctx, p, now); classOf(err) == classOutage {
			return err
		}
	}
	expired := 0
	for expired < len(q.queue) && gr.isExpired(q.queue[expired], now) {
		expired++
	}
	if expired > 0 {
		gr.config.Observer.TaskFailed("count late samples in the rule group "+gr.key.String(),
			fmt.Errorf("the results from %s to %s were not revised in time; backfill them",
				q.queue[0].at.Format(time.RFC3339), q.queue[expired-1].at.Format(time.RFC3339)))
		q.queue = slices.Delete(q.queue, 0, expired)
	}
	return nil
}

func (gr *groupRunner) isExpired(r *revision, now time.Time) bool {
	oldest := now.Add(-revisionAgeMax)
	return r.due.Before(oldest) && gr.revisionPlan.dueAfter(oldest, r.at, gr.detector.Outage()).IsZero()
}

// queueMissing queues the journal's evaluations since missingFrom.
func (gr *groupRunner) queueMissing(ctx context.Context, p *revisionPlan, now time.Time) error {
	q, g := &gr.revisions, &gr.plan.group
	all := slices.Clone(q.queue)
	add := func(at time.Time) {
		r := &revision{at: at, due: at.Add(p.delay), stored: map[string]seriesSet{}, isPartial: true}
		isRecent := !at.Before(gr.state.last.Add(-max(p.window(), g.Interval)))
		// Each owner in a series of outages would repeat the older ones, so they wait for the last pass.
		if later := p.dueAfter(now, at, gr.detector.Outage()); !isRecent && !later.IsZero() {
			r.due = later
		}
		// In a group with a long interval, the recent ones are long done.
		if g.Slot(at).Equal(at) && !(isRecent && gr.isExpired(r, now)) {
			all = append(all, r)
		}
	}
	from, to := metric.Timestamp(q.missingFrom.UnixMicro()), metric.Timestamp(gr.state.last.UnixMicro())
	err := gr.read(ctx, tagsOf(gr.key), rule.JournalName, false, min(from, to), to, func(s rawdata.Series) {
		for _, micros := range s.Run().Times {
			add(time.UnixMicro(micros).UTC())
		}
	})
	if err != nil {
		return err
	}
	slices.SortStableFunc(all, func(a, b *revision) int { return a.at.Compare(b.at) })
	q.queue = slices.CompactFunc(all, func(a, b *revision) bool { return a.at.Equal(b.at) })
	q.missingFrom = time.Time{}
	return nil
}

// unrevisedSince returns the oldest evaluation that may need a revision. It returns zero if a new owner finds that one
// anyway, in the window before the evaluation at last.
func (gr *groupRunner) unrevisedSince(last time.Time) time.Time {
	q := &gr.revisions
	oldest := q.missingFrom
	if len(q.queue) > 0 && (oldest.IsZero() || q.queue[0].at.Before(oldest)) {
		oldest = q.queue[0].at
	}
	if oldest.Before(last.Add(-gr.revisionPlan.window())) {
		return oldest
	}
	return time.Time{}
}
