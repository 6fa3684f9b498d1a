package monitoring

import (
	"context"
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

// MatcherWatch finds the rules, routes and inhibition rules that were written for the bounds of Prometheus 2. They stop
// matching without an error.
type MatcherWatch struct {
	Registry *rules.Registry
	Router   outbound.AlertRouter
	Checker  MatcherChecker
	Clock    outbound.Clock
	Timer    outbound.Timer
	Observer outbound.TaskObserver

	found atomic.Pointer[[]string]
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
			w.Observer.TaskFailed("check matchers on le and quantile", err)
		}
	}
}

func (w *MatcherWatch) check(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, matchersInterval)
	defer cancel()
	var found []string
	groups, _ := w.Registry.Groups()
	for _, g := range groups {
		for _, r := range g.Rules {
			advice, err := w.Checker.OutdatedMatchers(ctx, r.Expression, w.Clock.Now().Add(-g.QueryOffset))
			if err != nil {
				return err
			}
			for _, text := range advice {
				found = append(found, nameOf(&g, &r)+": "+text)
			}
		}
	}
	for _, m := range w.Router.Config().BoundMatchers {
		advice, err := w.Checker.OutdatedMatchers(ctx, m.Selector, w.Clock.Now())
		if err != nil {
			return err
		}
		for _, text := range advice {
			found = append(found, m.Owner+" in ALERTMANAGER_CONFIG: "+text)
		}
	}
	w.found.Store(&found)
	return nil
}

// nameOf names a rule in a message.
func nameOf(g *rule.Group, r *rule.Rule) string {
	return r.Record + r.Alert + " (" + g.Name + " in " + g.File + ")"
}

func (w *MatcherWatch) last() []string {
	if found := w.found.Load(); found != nil {
		return *found
	}
	return nil
}

// Problem describes the result of the last complete check, or returns "". It does not block.
func (w *MatcherWatch) Problem() string { return health.MatchersOutdated(w.last()) }

// Count returns the number of outdated matchers, without blocking.
func (w *MatcherWatch) Count() float64 { return float64(len(w.last())) }
