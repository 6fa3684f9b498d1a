package rules

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/hold"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/panics"
)

// survey says how the rules of a group depend on the clients that an outage has interrupted.
type survey struct {
	plan    *plan
	outage  hold.Outage
	rules   []dependence
	pushed  []rule.Input // the distinct inputs that select pushed series
	awaited []rule.Input // those that may still lack samples

	nextPoll time.Duration // monotonic
}

// dependence is how a rule depends on clients. Greater values wait for more.
type dependence uint8

const (
	independent dependence = iota
	readsPushed
	readsPostponed // it reads results of rules that may be waiting for clients
)

// dependenceOf returns the dependence of the rule with index i, as far as it is known.
func (s *survey) dependenceOf(i int) dependence {
	if s.plan == nil {
		return independent
	}
	return s.rules[i]
}

// newSurvey reads the series of each distinct input once.
func (gr *groupRunner) newSurvey(ctx context.Context, o hold.Outage) (survey, error) {
	ctx, cancel := context.WithTimeout(ctx, ruleMax)
	defer cancel()
	g, h := &gr.plan.group, gr.holderAtDeadline(o)
	s := survey{plan: gr.plan, outage: o, rules: make([]dependence, len(g.Rules))}
	inputs := make([][]rule.Input, len(g.Rules))
	for i := range g.Rules {
		_ = panics.Catch(func() error { // The rule's evaluation reports it.
			inputs[i] = h.inputs(&g.Rules[i])
			return nil
		})
	}
	states := map[string]clientState{}
	for _, in := range slices.Concat(inputs...) {
		if _, known := states[keyOf(in)]; known {
			continue
		}
		state, err := h.clientsOf(ctx, in)
		if err != nil {
			return survey{}, err
		}
		states[keyOf(in)] = state
		if state >= clientsBack {
			s.pushed = append(s.pushed, in)
		}
		if state == clientsAway {
			s.awaited = append(s.awaited, in)
		}
	}
	for i := range inputs {
		for _, in := range inputs[i] {
			state := states[keyOf(in)]
			if state == noSeries && len(s.pushed) > 0 { // A backlog may bring its first series, as of a rare error.
				state = h.clientsOfMetric(ctx, in)
				states[keyOf(in)] = state
			}
			if IsBookkeeping(in.Metric) || (state >= clientsBack && in.Delay > 0) {
				s.rules[i] = readsPostponed
			} else if state >= clientsBack {
				s.rules[i] = max(s.rules[i], readsPushed)
			}
		}
	}
	return s, nil
}

// keyOf is equal for inputs that read the same samples.
func keyOf(in rule.Input) string {
	return fmt.Sprint(in.Metric, in.Names.List(), in.Tags.List(), in.Range, in.Offset)
}

// poll removes inputs from those that are awaited, up to the first one that still lacks samples.
func (gr *groupRunner) poll(ctx context.Context, s *survey) error {
	ctx, cancel := context.WithTimeout(ctx, probeMax)
	defer cancel()
	for h := gr.holderAtDeadline(s.outage); len(s.awaited) > 0; s.awaited = s.awaited[1:] {
		if state, err := h.clientsOf(ctx, s.awaited[0]); err != nil || state == clientsAway {
			return err
		}
	}
	return nil
}

// holderAtDeadline returns a holder that finds the series which a rule would miss by the end of the wait.
func (gr *groupRunner) holderAtDeadline(o hold.Outage) *holder {
	return gr.newHolder(&gr.plan.group, moment{
		at: o.Deadline(), down: hold.Downtime{From: o.From, Until: o.Until}, outage: o, isEarly: true,
	})
}

// clientState is the state of the clients that push the series of an input.
type clientState uint8

const (
	noSeries  clientState = iota
	noClients             // its series are scraped or recorded
	clientsBack
	clientsAway
)

// clientsOf returns an error only in an outage.
func (h *holder) clientsOf(ctx context.Context, in rule.Input) (clientState, error) {
	pushed, err := h.pushedSeriesOf(ctx, []rule.Input{in})
	switch class := classOf(err); {
	case class == classOutage:
		return noClients, err
	case class != classFinal, pushed.IsAwaited(): // The next poll tries again.
		return clientsAway, nil
	case !pushed.IsEmpty():
		return clientsBack, nil
	case pushed.HasScraped, h.registry.OutputMetrics()[in.Metric.String()]:
		return noClients, nil
	}
	return noSeries, nil // also after a permanent error, which the evaluation reports
}

// clientsOfMetric judges an input without series by the others of its metric. Unless they are all scraped, it may have
// clients, but none to wait for.
func (h *holder) clientsOfMetric(ctx context.Context, in rule.Input) clientState {
	in.Tags = metric.Matchers{}
	if state, err := h.clientsOf(ctx, in); err == nil && state == noClients {
		return noClients
	}
	return clientsBack
}
