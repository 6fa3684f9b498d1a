package rules

import (
	"context"
	"maps"
	"sync"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// State is what the next evaluation of a group needs from the previous one. It is immutable.
type State struct {
	last    time.Time
	alerts  map[string]rule.Alerts // by rule key
	series  map[string]seriesSet   // by rule key: the series that it wrote
	heavy   map[string]bool        // rules that exceeded their time or memory
	noInput map[string]time.Time   // by rule key: the last evaluation without input, see holdAlerts
	streak  map[string]time.Time   // by rule key: since when scrape gaps affect it, see holder.held
	down    downtime
}

// seriesSet is a set of series, indexed by series key.
type seriesSet map[string]metric.Series

// evaluation is the evaluation of a group at one timestamp. The next call of run retries what failed with a retryable
// error. Stages that were stored are not evaluated again, because a rule may read its own output.
type evaluation struct {
	*Evaluator
	plan   *plan
	before *State
	after  *State
	began  time.Duration // monotonic
	rules  []rule.Status

	stage    int                  // index of the next stage
	outcomes []outcome            // of that stage's rules, as far as they are final
	batch    []metric.Observation // results of the previous stage that are not stored yet
	ruleOf   []int                // for each observation in batch, the index of its rule
	written  seriesSet
}

// Evaluate evaluates a group at a timestamp, whether or not this node owns it. before is the state after the previous
// evaluation, or nil if there was none.
func (e *Evaluator) Evaluate(
	ctx context.Context, g rule.Group, before *State, at time.Time,
) (after *State, rules []rule.Status, err error) {
	if before == nil {
		before = &State{}
	}
	v := e.newEvaluation(newPlan(g, e.config.Engine), before, at)
	err = v.run(ctx)
	return v.after, v.rules, err
}

func (e *Evaluator) newEvaluation(p *plan, before *State, at time.Time) *evaluation {
	return &evaluation{
		Evaluator: e, plan: p, before: before, began: e.config.Clock.Monotonic(), written: seriesSet{},
		rules: make([]rule.Status, len(p.keys)),
		after: &State{
			last: at, alerts: map[string]rule.Alerts{}, series: map[string]seriesSet{}, heavy: map[string]bool{},
			noInput: map[string]time.Time{},
			streak:  map[string]time.Time{}, down: e.downtimeAt(&p.group, before, at),
		},
	}
}

// run stores all results, and then records the evaluation in the journal. After an error it must be called again.
func (v *evaluation) run(ctx context.Context) error {
	for {
		if err := v.store(ctx); err != nil {
			return err
		}
		if v.stage == len(v.plan.stages) {
			return v.journal(ctx)
		}
		if err := v.evalStage(ctx); err != nil {
			return err
		}
		v.stage, v.outcomes = v.stage+1, nil
	}
}

// outcome is the result of evaluating one rule.
type outcome struct {
	samples []rule.Sample
	alerts  rule.Alerts
	noInput time.Time
	streak  time.Time
	err     error
	took    time.Duration
	final   bool // the rule is not retried
}

// evalStage evaluates the rules of the next stage, except those whose outcome is already final.
func (v *evaluation) evalStage(ctx context.Context) error {
	first, end := 0, v.plan.stages[v.stage]
	if v.stage > 0 {
		first = v.plan.stages[v.stage-1]
	}
	if v.outcomes == nil {
		v.outcomes = make([]outcome, end-first)
	}
	holder := v.newHolder(&v.plan.group, v.after.last, v.after.down)
	v.forEach(ctx, len(v.outcomes), func(i int) {
		if o := &v.outcomes[i]; !o.final {
			*o = v.evalRule(ctx, first+i, holder)
		}
	})
	if err := ctx.Err(); err != nil {
		return context.Cause(ctx)
	}
	for _, o := range v.outcomes {
		if !o.final {
			return o.err
		}
	}
	if err := v.preferStored(ctx, first, v.outcomes); err != nil {
		return err
	}
	for i, o := range v.outcomes {
		v.apply(first+i, o)
	}
	for i := range v.outcomes {
		v.markEnded(first + i)
	}
	return nil
}

// forEach calls do for 0 to n-1, concurrently up to the node's limit.
func (e *Evaluator) forEach(ctx context.Context, n int, do func(i int)) {
	var wg sync.WaitGroup
	defer wg.Wait()
	for i := range n {
		select {
		case <-ctx.Done():
			return
		case e.slots <- struct{}{}:
		}
		wg.Go(func() {
			defer func() { <-e.slots }()
			do(i)
		})
	}
}

// evalRule evaluates the rule with index i.
func (v *evaluation) evalRule(ctx context.Context, i int, holder *holder) outcome {
	g, r, key := &v.plan.group, &v.plan.group.Rules[i], v.plan.keys[i]
	o := outcome{alerts: v.before.alerts[key]}
	began := v.config.Clock.Monotonic()
	own, cancel := context.WithTimeout(ctx, ruleMax)
	defer cancel()
	if r.Record != "" {
		o.samples, o.err = v.config.Engine.Record(own, g, r, v.after.last)
		if n := len(o.samples); g.Limit > 0 && n > g.Limit {
			o.samples, o.err = nil, fault.Newf(fault.Unprocessable, "rule_results",
				"exceeded limit of %d with %d series", g.Limit, n)
		}
	} else {
		o.err = v.evalAlert(own, i, holder, &o)
	}
	o.took = v.config.Clock.Monotonic() - began
	o.final = !isRetryable(o.err) ||
		isHeavy(o.err) && ctx.Err() == nil && (v.before.heavy[key] || v.config.Clock.Monotonic()-v.began > heavyMax)
	return o
}

// evalAlert evaluates the alerting rule with index i. It replaces the alerts in o, which are those of the previous
// evaluation.
func (v *evaluation) evalAlert(ctx context.Context, i int, holder *holder, o *outcome) error {
	g, r, at := &v.plan.group, &v.plan.group.Rules[i], v.after.last
	found, err := v.config.Engine.Alert(ctx, g, r, at)
	if err != nil {
		return err
	}
	hold := rule.Hold{Elapsed: at.Sub(v.before.last)}
	hold.Alerts, o.streak, err = holder.held(ctx, r, rule.Unsettled(o.alerts, found), v.before.streak[v.plan.keys[i]])
	if err != nil {
		return err
	}
	if o.noInput, err = v.holdAlerts(ctx, i, found, hold.Alerts); err != nil {
		return err
	}
	o.alerts, err = r.AdvanceExcept(hold, o.alerts, found, at, g.Limit)
	return err
}

const (
	// ruleMax is the timeout for one rule.
	ruleMax = 20 * time.Second
	// heavyMax is how long a rule that exceeds its time or memory is retried. In the next evaluation it is tried only
	// once.
	heavyMax = 30 * time.Second
)

// recoveryMax is how long after an outage clients may take to send all of their samples again.
const recoveryMax = 2 * time.Minute

// holdAlerts adds to found the alerts that are missing only because the rule has no input at all while it catches up:
// clients could not push samples during the outage. It skips alerts that are already held. It returns when the rule
// last had no input.
func (v *evaluation) holdAlerts(ctx context.Context, i int, found, held rule.Alerts) (noInput time.Time, err error) {
	g, at := &v.plan.group, v.after.last
	noInput = v.before.noInput[v.plan.keys[i]]
	missing := rule.Alerts{}
	for key, a := range v.before.alerts[v.plan.keys[i]].Without(held) {
		if _, present := found[key]; !present && a.State != rule.Inactive && a.KeepFiringSince.IsZero() {
			missing[key] = a
		}
	}
	if len(missing) == 0 {
		return noInput, nil
	}
	if g.Due(at, v.config.Clock.Now()) > 0 {
		empty, err := v.config.Engine.HasNoInput(ctx, g, &g.Rules[i], at)
		if err != nil {
			return noInput, err
		}
		if empty {
			noInput = at
		}
	}
	if !noInput.IsZero() && at.Sub(noInput) <= recoveryMax {
		maps.Copy(found, missing)
	}
	return noInput, nil
}

// isRetryable reports whether an evaluation that failed with err must be repeated. That includes a full disk: the
// results are stored once there is space again, and notifications do not wait for them.
func isRetryable(err error) bool {
	if err == nil {
		return false
	}
	known := outbound.FaultOf(err)
	return fault.IsTransient(known) || known.Kind() == fault.DiskFull
}

// isHeavy reports whether an error may be caused by the cost of the rule, or by other load.
func isHeavy(err error) bool {
	kind := outbound.FaultOf(err).Kind()
	return kind == fault.Timeout || kind == fault.Exhausted
}
