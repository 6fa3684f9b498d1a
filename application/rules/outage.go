package rules

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/write"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

const (
	// recoveryMax is how long after an outage clients may take to send all of their samples again.
	recoveryMax = 2 * time.Minute
	// failoverMax is the longest interruption that is no outage, since writes wait for the next leader.
	failoverMax = 5 * time.Second
)

// outage is the last period in which clients could not push samples. The zero value means none.
type outage struct {
	from  time.Time // the last evaluation before it
	until time.Time
	// firstUntil is the end of the first one, if several followed each other before clients had recovered.
	firstUntil time.Time
	// returns has the time.Time since which this node has seen the series of an alert present, by the alert's key.
	returns *sync.Map
}

// affects reports whether clients may still owe samples to the evaluation at a time.
func (o outage) affects(at time.Time) bool {
	return at.After(o.from) && !at.After(o.until.Add(recoveryMax))
}

// extend returns the outage given that clients could not push at some time between the last evaluation and now.
func (o outage) extend(last, now time.Time) outage {
	if last.Equal(o.from) || !o.affects(last) || last.Sub(o.firstUntil) > chainMax {
		o = outage{from: last, firstUntil: now}
	}
	o.until = now
	o.returns = &sync.Map{}
	return o
}

// availability is what a runner has seen of outages. Its steps are a second apart, so it also notices one that falls
// between two evaluations.
type availability struct {
	isUp    bool          // false at the start of the node
	upAt    time.Duration // monotonic: the end of the last step that found the cluster working
	wasLate bool          // the last evaluation began late
	outage  outage
	saved   outage
}

// beginStep notices that the cluster has not worked, or that this process has not run.
func (a *availability) beginStep(now time.Duration) {
	if now-a.upAt > failoverMax {
		a.isUp = false
	}
}

func (a *availability) endStep(now time.Duration, err error) {
	if classOf(err) != classOutage && !errors.Is(err, errNoOwner) && !errors.Is(err, errUnsynchronized) {
		a.upAt = now
	}
}

// noteOutage records an outage that has lasted until now, if the owner of the group has a sign of one.
func (gr *groupRunner) noteOutage(ctx context.Context) error {
	a, g, now := &gr.availability, &gr.plan.group, gr.config.Clock.Now()
	if gr.current == nil {
		due := g.Next(gr.state.last)
		late := isLate(g, due, now) && now.Sub(due) > failoverMax
		// A group that stays behind does store its results, so clients can push.
		if late && !a.wasLate && due.After(a.outage.until) {
			a.isUp = false
		}
		a.wasLate = late
	}
	isNew := gr.state.alerts == nil
	if !a.isUp && !isNew && hasAlerts(g) {
		// A process that was paused may still believe that it is the owner, while the others had only a failover.
		newest, err := gr.lastEvaluation(ctx, gr.key, now)
		if err != nil {
			return err
		}
		wasReplaced := newest.After(g.Next(gr.state.last)) || !gr.owns() // The next entry may be its own.
		if !wasReplaced {
			a.outage = a.outage.extend(gr.state.last, gr.config.Clock.Now())
		}
	}
	a.isUp = true
	if a.outage == a.saved || !a.outage.affects(now) {
		return nil
	}
	// Only another owner needs the record, so evaluations continue without it, and the next step tries again.
	if err := gr.saveOutage(ctx, a.outage); err == nil {
		a.saved = a.outage
	}
	return nil
}

// saveOutage stores from and firstUntil next to the alert state, a microsecond apart, at the time until.
func (gr *groupRunner) saveOutage(ctx context.Context, o outage) error {
	series, err := newSeries(rule.StateName, nil, outageTagsOf(gr.key)...)
	if err != nil {
		return err
	}
	batch := make([]metric.Observation, 2)
	for i, value := range []time.Time{o.from, o.firstUntil} {
		at := metric.Timestamp(o.until.UnixMicro() + int64(i))
		if batch[i], err = metric.NewObservationAt(series, at, float64(value.UnixMicro())); err != nil {
			return err
		}
	}
	ctx, cancel := context.WithTimeout(ctx, recheckInterval)
	defer cancel()
	_, err = gr.config.Recorder.Record(ctx, inbound.RecordRequest{
		Observations: batch, Rule: write.Overwrite, Rejections: &inbound.Rejections{},
	})
	return err
}

// restoreOutage continues with the outage that an earlier owner has saved, if it affects evaluations after last.
func (gr *groupRunner) restoreOutage(ctx context.Context, last, now time.Time) error {
	a := &gr.availability
	a.outage = outage{}
	a.wasLate = false
	from, to := metric.Timestamp(last.Add(-recoveryMax).UnixMicro()), metric.Timestamp(now.Add(aheadMax).UnixMicro())
	err := gr.read(ctx, outageTagsOf(gr.key), rule.StateName, false, from, to, func(s rawdata.Series) {
		until, firstUntil := newestOf(s)
		if values := valuesOf(s); len(values) >= 2 {
			a.outage = outage{
				from: time.UnixMicro(int64(values[len(values)-2])), until: until.Time(),
				firstUntil: time.UnixMicro(int64(firstUntil)), returns: &sync.Map{},
			}
		}
	})
	a.saved = a.outage
	return err
}
