package monitoring

import (
	"cmp"
	"context"
	"strings"
	"sync/atomic"
	"time"

	"github.com/raftmetrics/raftmetrics/application/health"
	"github.com/raftmetrics/raftmetrics/application/rules"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// matchersInterval is the time between two checks of all rules, and the timeout of one.
const matchersInterval = 20 * time.Second

// MatcherChecker compares expressions with the stored series.
type MatcherChecker interface {
	// OutdatedMatchers describes the matchers on le and quantile that misjudge series which exist at a time.
	OutdatedMatchers(ctx context.Context, expression string, at time.Time) ([]string, error)
}

// ConditionChecker compares the conditions of aggregate() with the stored series.
type ConditionChecker interface {
	// MistakenConditions describes the conditions whose value is meant as a pattern, as of a time.
	MistakenConditions(ctx context.Context, expression string, at time.Time) ([]string, error)
}

// MatcherWatch finds the rules, routes and inhibition rules that miss series without an error: because they were
// written for the bounds of Prometheus 2, or have a value such as 5xx in place of a pattern.
type MatcherWatch struct {
	Registry   *rules.Registry
	Router     outbound.AlertRouter
	Checker    MatcherChecker
	Conditions ConditionChecker
	Clock      outbound.Clock
	Timer      outbound.Timer
	Observer   outbound.TaskObserver

	found atomic.Pointer[matcherReport]
}

// matcherReport is the result of one check.
type matcherReport struct {
	problems []string          // each names its rule or route
	warnings map[string]string // of rules, by expression
}

// Run checks this node's rules regularly and when they change, until ctx ends.
func (w *MatcherWatch) Run(ctx context.Context) error {
	for {
		_, changed := w.Registry.Groups()
		select {
		case <-ctx.Done():
			return nil
		case <-changed:
		case <-w.Timer.After(matchersInterval):
		}
		if err := w.check(ctx); err != nil && ctx.Err() == nil {
			w.Observer.TaskFailed("check the matchers of rules and routes", err)
		}
	}
}

func (w *MatcherWatch) check(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, matchersInterval)
	defer cancel()
	found := matcherReport{warnings: map[string]string{}}
	groups, _ := w.Registry.Groups()
	for _, g := range groups {
		for _, r := range g.Rules {
			advice, err := w.adviceFor(ctx, r.Expression, w.Clock.Now().Add(-g.QueryOffset))
			if err != nil {
				return err
			}
			for _, text := range advice {
				found.problems = append(found.problems, nameOf(&g, &r)+": "+text)
			}
			if len(advice) > 0 {
				found.warnings[r.Expression] = strings.Join(advice, "; ")
			}
		}
	}
	for _, m := range w.Router.Config().BoundMatchers {
		advice, err := w.Checker.OutdatedMatchers(ctx, m.Selector, w.Clock.Now())
		if err != nil {
			return err
		}
		for _, text := range advice {
			found.problems = append(found.problems, m.Owner+" in ALERTMANAGER_CONFIG: "+text)
		}
	}
	w.found.Store(&found)
	return nil
}

func (w *MatcherWatch) adviceFor(ctx context.Context, expression string, at time.Time) ([]string, error) {
	outdated, err := w.Checker.OutdatedMatchers(ctx, expression, at)
	if err != nil {
		return nil, err
	}
	mistaken, err := w.Conditions.MistakenConditions(ctx, expression, at)
	return append(outdated, mistaken...), err
}

// nameOf names a rule in a message.
func nameOf(g *rule.Group, r *rule.Rule) string {
	return r.Record + r.Alert + " (" + g.Name + " in " + g.File + ")"
}

func (w *MatcherWatch) last() *matcherReport { return cmp.Or(w.found.Load(), &matcherReport{}) }

// Problem describes the result of the last complete check, or returns "". It does not block.
func (w *MatcherWatch) Problem() string { return health.MatchersOutdated(w.last().problems) }

// Count returns the number of outdated matchers, without blocking.
func (w *MatcherWatch) Count() float64 { return float64(len(w.last().problems)) }
