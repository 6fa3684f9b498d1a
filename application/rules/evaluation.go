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

// State is what a group's next evaluation needs of its last one. It does not change.
type State struct {
	last   time.Time
	alerts map[string]rule.Alerts // by rule
	series map[string]seriesSet   // by rule: those that it has written
	heavy  map[string]bool        // rules that took too long, or too much memory
	blind  map[string]time.Time   // by rule: the last evaluation without anything to read, see bridge
	streak map[string]time.Time   // by rule: since when gaps in scrapes affect it, see holder.held
	down   downtime
}

// seriesSet has series by their keys.
type seriesSet map[string]metric.Series

// evaluation is the evaluation of a group as of one time. What fails for the moment is done again by the next call of run; what was
// stored is not evaluated again, since a rule may read what it has written.
type evaluation struct {
	*Evaluator
	plan   *plan
	before *State
	after  *State
	began  time.Duration // monotonic
	rules  []rule.Status

	stage    int                  // the next one
	outcomes []outcome            // of its rules, as far as they are known
	batch    []metric.Observation // of the stage before, not stored yet
	owners   []int                // by observation: the index of its rule
	written  seriesSet
}

// Evaluate evaluates a group as of a time, whether this node leads or not. before is the state after the evaluation before, nil if there
// was none.
func (e *Evaluator) Evaluate(ctx context.Context, g rule.Group, before *State, at time.Time) (after *State, rules []rule.Status, err error) {
	if before == nil {
		before = &State{}
	}
	v := e.evaluate(newPlan(g, e.config.Engine), before, at)
	err = v.run(ctx)
	return v.after, v.rules, err
}

func (e *Evaluator) evaluate(p *plan, before *State, at time.Time) *evaluation {
	return &evaluation{
		Evaluator: e, plan: p, before: before, began: e.config.Clock.Monotonic(), written: seriesSet{}, rules: make([]rule.Status, len(p.keys)),
		after: &State{
			last: at, alerts: map[string]rule.Alerts{}, series: map[string]seriesSet{}, heavy: map[string]bool{},
			blind:  map[string]time.Time{},
			streak: map[string]time.Time{}, down: e.downtimeAt(&p.group, before, at),
		},
	}
}

// run returns once all results are stored, and then the evaluation in the journal. An error says that it must run again.
func (v *evaluation) run(ctx context.Context) error {
	for {
		if err := v.store(ctx); err != nil {
			return err
		}
		if v.stage == len(v.plan.stages) {
			return v.journal(ctx)
		}
		if err := v.next(ctx); err != nil {
			return err
		}
		v.stage, v.outcomes = v.stage+1, nil
	}
}

// outcome is what a rule has said.
type outcome struct {
	readings []rule.Reading
	alerts   rule.Alerts
	blind    time.Time
	streak   time.Time
	err      error
	took     time.Duration
	known    bool // as it will stay
}

// next evaluates the rules of the next stage. Those that have passed before are not evaluated again.
func (v *evaluation) next(ctx context.Context) error {
	first, end := 0, v.plan.stages[v.stage]
	if v.stage > 0 {
		first = v.plan.stages[v.stage-1]
	}
	if v.outcomes == nil {
		v.outcomes = make([]outcome, end-first)
	}
	holder := v.newHolder(&v.plan.group, v.after.last, v.after.down)
	v.each(ctx, len(v.outcomes), func(i int) {
		if o := &v.outcomes[i]; !o.known {
			*o = v.ask(ctx, first+i, holder)
		}
	})
	if err := ctx.Err(); err != nil {
		return context.Cause(ctx)
	}
	for _, o := range v.outcomes {
		if !o.known {
			return o.err
		}
	}
	if err := v.keep(ctx, first, v.outcomes); err != nil {
		return err
	}
	for i, o := range v.outcomes {
		v.take(first+i, o)
	}
	for i := range v.outcomes {
		v.end(first + i)
	}
	return nil
}

// each calls do for 0 to n-1, side by side as there are turns.
func (e *Evaluator) each(ctx context.Context, n int, do func(i int)) {
	var wg sync.WaitGroup
	defer wg.Wait()
	for i := range n {
		select {
		case <-ctx.Done():
			return
		case e.turns <- struct{}{}:
		}
		wg.Go(func() {
			defer func() { <-e.turns }()
			do(i)
		})
	}
}

// ask evaluates the rule with an index.
func (v *evaluation) ask(ctx context.Context, i int, holder *holder) outcome {
	g, r, key := &v.plan.group, &v.plan.group.Rules[i], v.plan.keys[i]
	o := outcome{alerts: v.before.alerts[key]}
	began := v.config.Clock.Monotonic()
	own, cancel := context.WithTimeout(ctx, ruleMax)
	defer cancel()
	if r.Record != "" {
		o.readings, o.err = v.config.Engine.Record(own, g, r, v.after.last)
		if n := len(o.readings); g.Limit > 0 && n > g.Limit {
			o.readings, o.err = nil, fault.Newf(fault.Unprocessable, "rule_results", "exceeded limit of %d with %d series", g.Limit, n)
		}
	} else {
		o.err = v.alert(own, i, holder, &o)
	}
	o.took = v.config.Clock.Monotonic() - began
	o.known = !isRetryable(o.err) || isHeavy(o.err) && ctx.Err() == nil && (v.before.heavy[key] || v.config.Clock.Monotonic()-v.began > heavyMax)
	return o
}

// alert evaluates the alerting rule with an index. o has the alerts of the evaluation before, and gets those of this
// one.
func (v *evaluation) alert(ctx context.Context, i int, holder *holder, o *outcome) error {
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
	if o.blind, err = v.bridge(ctx, i, found, hold.Alerts); err != nil {
		return err
	}
	o.alerts, err = r.FollowExcept(hold, o.alerts, found, at, g.Limit)
	return err
}

const (
	// ruleMax bounds the time for one rule.
	ruleMax = 20 * time.Second
	// heavyMax is for how long a rule is tried again that takes too long, or too much memory. The next time it is only tried once.
	heavyMax = 30 * time.Second
)

// sightMax is how long it takes, after an outage, until all samples come again.
const sightMax = 2 * time.Minute

// bridge adds to found the alerts that are missing because the rule has no samples at all while it catches up: clients
// could not push any during the outage. It skips held alerts. It returns when the rule last had nothing to read.
func (v *evaluation) bridge(ctx context.Context, i int, found, held rule.Alerts) (blind time.Time, err error) {
	g, at := &v.plan.group, v.after.last
	blind = v.before.blind[v.plan.keys[i]]
	missing := rule.Alerts{}
	for key, a := range v.before.alerts[v.plan.keys[i]].Without(held) {
		if _, there := found[key]; !there && a.State != rule.Inactive && a.KeepFiringSince.IsZero() {
			missing[key] = a
		}
	}
	if len(missing) == 0 {
		return blind, nil
	}
	if g.Due(at, v.config.Clock.Now()) > 0 {
		nothing, err := v.config.Engine.Blind(ctx, g, &g.Rules[i], at)
		if err != nil {
			return blind, err
		}
		if nothing {
			blind = at
		}
	}
	if !blind.IsZero() && at.Sub(blind) <= sightMax {
		maps.Copy(found, missing)
	}
	return blind, nil
}

// isRetryable reports whether an evaluation that failed with err must be repeated. That includes a full disk: the
// results are stored once there is space again, and notifications do not wait for them.
func isRetryable(err error) bool {
	return fault.IsTransient(err) || fault.KindOf(err) == fault.DiskFull
}

// isHeavy reports whether an error may be the rule's fault, or that of much other work.
func isHeavy(err error) bool {
	kind := outbound.FaultOf(err).Kind()
	return kind == fault.Timeout || kind == fault.Exhausted
}
