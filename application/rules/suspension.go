package rules

import (
	"context"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
)

const (
	// trialsMax bounds the trials that a node runs at once, and trialQueueMax those that wait.
	trialsMax     = 4
	trialQueueMax = 1024
	// An evaluation waits for its trials for 1/trialWaitDivisor of the group's interval.
	trialWaitDivisor = 10
)

// suspension is the state of a rule whose error has outlasted its retries. Until it works again, it runs in the
// background, so that its group stays on schedule even if it hangs. A suspension is immutable.
type suspension struct {
	expression string // another one gets a fresh start
	err        error
	took       time.Duration
	trial      *trial // nil if none is queued or running
}

// trial is the query of a suspended rule at one timestamp.
type trial struct {
	plan *plan
	rule int
	at   time.Time

	done   chan struct{} // closed once the remaining fields are set
	result queryResult
	err    error
	took   time.Duration
}

// queryResult is what the engine returns for a recording or an alerting rule.
type queryResult struct {
	samples []rule.Sample
	alerts  rule.Alerts
}

func (e *Evaluator) query(ctx context.Context, p *plan, i int, at time.Time) (result queryResult, err error) {
	if r := &p.group.Rules[i]; r.Record != "" {
		result.samples, err = e.config.Engine.Record(ctx, &p.group, r, at)
	} else {
		result.alerts, err = e.config.Engine.Alert(ctx, &p.group, r, at)
	}
	return result, err
}

// runTrials runs queued trials, one at a time, until ctx ends.
func (e *Evaluator) runTrials(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case t := <-e.trials:
			began := e.config.Clock.Monotonic()
			t.err = e.attempt(ctx, t.plan, t.rule, func(ctx context.Context) (err error) {
				t.result, err = e.query(ctx, t.plan, t.rule, t.at)
				return err
			})
			t.took = e.config.Clock.Monotonic() - began
			close(t.done)
		}
	}
}

// suspensionOf returns the suspension of a rule, or nil if it has none or its trial has ended it.
func (s *State) suspensionOf(p *plan, i int) *suspension {
	found := s.suspended[p.keys[i]]
	if found == nil || found.expression != p.group.Rules[i].Expression {
		return nil
	}
	return found.updated()
}

// updated returns the suspension after its trial, if that is done. It returns nil if the rule needs no more retries.
func (s *suspension) updated() *suspension {
	if s.trial == nil {
		return s
	}
	select {
	case <-s.trial.done:
	default:
		return s
	}
	if classOf(s.trial.err) == classFinal {
		return nil
	}
	return &suspension{expression: s.expression, err: s.trial.err, took: s.trial.took}
}

// queryOrTry returns the result of a rule's query, or its suspension if that continues.
func (v *evaluation) queryOrTry(ctx context.Context, i int) (queryResult, *suspension, error) {
	s := v.before.suspensionOf(v.plan, i)
	if s == nil {
		result, err := v.query(ctx, v.plan, i, v.after.last)
		return result, nil, err
	}
	if s.trial != nil {
		return queryResult{}, s, s.err
	}
	t := &trial{plan: v.plan, rule: i, at: v.after.last, done: make(chan struct{})}
	select {
	case v.trials <- t:
	default:
		return queryResult{}, s, s.err
	}
	select {
	case <-t.done:
	case <-ctx.Done():
	case <-v.config.Timer.After(v.began + v.plan.group.Interval/trialWaitDivisor - v.config.Clock.Monotonic()):
	}
	tried := *s
	tried.trial = t
	if next := tried.updated(); next != nil {
		return queryResult{}, next, next.err
	}
	return t.result, nil, t.err
}
