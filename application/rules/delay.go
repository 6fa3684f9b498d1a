package rules

import (
	"context"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/hold"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
)

// noteDelay records that an outage or a wait has delayed the next evaluation until now. A catch-up does so once a second.
func (gr *groupRunner) noteDelay(ctx context.Context, now time.Time) error {
	d := &gr.delay
	if !gr.plan.group.HasAlerts() || now.Sub(d.Until).Abs() < recheckInterval {
		return nil
	}
	if wasReplaced, err := gr.wasReplaced(ctx, now); err != nil || wasReplaced {
		return err
	}
	*d = d.Extend(gr.state.last, wallTime(now))
	// Only another owner needs the record. If writes keep failing, so does the evaluation, which reports it.
	_ = gr.saveTimes(ctx, delayTagsOf(gr.key), d.Until, d.From)
	return nil
}

// delayOf returns the delay of the rule with index i.
func (gr *groupRunner) delayOf(i int) hold.Delay {
	if gr.survey.dependenceOf(i) != independent {
		return gr.delay
	}
	return gr.laneDelays[gr.plan.keys[i]]
}

// restoreDelay continues with the delay that an earlier owner has saved, if it affects evaluations after last.
func (gr *groupRunner) restoreDelay(ctx context.Context, last, now time.Time) error {
	from := metric.Timestamp(last.Add(-hold.LateFiring).UnixMicro())
	to := metric.Timestamp(now.Add(aheadMax).UnixMicro())
	return gr.read(ctx, delayTagsOf(gr.key), rule.StateName, true, from, to, func(s rawdata.Series) {
		until, began := newestOf(s)
		gr.delay = hold.Delay{From: time.UnixMicro(int64(began)), Until: until.Time()}
	})
}
