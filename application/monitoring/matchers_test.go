package monitoring_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmetrics/raftmetrics/application/monitoring"
	"github.com/raftmetrics/raftmetrics/application/rules"
	"github.com/raftmetrics/raftmetrics/domain/alerting/routing"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// matcherWorld is the router, checker, clock, timer and observer of a MatcherWatch.
type matcherWorld struct {
	outbound.AlertRouter
	failures int
}

func (*matcherWorld) Config() routing.Config { return routing.Config{} }

func (*matcherWorld) Now() time.Time                         { return time.Now() }
func (*matcherWorld) Monotonic() time.Duration               { return 0 }
func (*matcherWorld) After(d time.Duration) <-chan time.Time { return time.After(d) }
func (w *matcherWorld) TaskFailed(string, error)             { w.failures++ }

func (*matcherWorld) OutdatedMatchers(_ context.Context, expression string, _ time.Time) ([]string, error) {
	if expression == "fails" {
		return nil, errors.New("no quorum")
	}
	return strings.Fields(expression), nil
}

func (*matcherWorld) MistakenConditions(_ context.Context, expression string, _ time.Time) ([]string, error) {
	if strings.HasSuffix(expression, "5xx") {
		return []string{"write 5.."}, nil
	}
	return nil, nil
}

func TestOutdatedMatchersAreShownUntilFixed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		world := &matcherWorld{}
		w := &monitoring.MatcherWatch{
			Registry: rules.NewRegistry(), Router: world, Checker: world, Conditions: world,
			Clock: world, Timer: world, Observer: world,
		}
		go func() { _ = w.Run(t.Context()) }()
		f := func(expression string, want float64) {
			t.Helper()
			synctest.Wait()
			group := rule.Group{File: "f", Name: "g", Rules: []rule.Rule{{Alert: "A", Expression: expression}}}
			w.Registry.Set("files", []rule.Group{group})
			synctest.Wait()
			if w.Count() != want || strings.Contains(w.Problem(), "A (g in f): advice") != (want > 0) {
				t.Errorf("%q: %v matchers, want %v: %s", expression, w.Count(), want, w.Problem())
			}
		}
		f("fails", 0)
		f("advice-and-5xx", 2)
		f("advice", 1)
		f("advice more", 2)
		f("fails", 2)
		f("", 0)
		if world.failures != 2 {
			t.Errorf("%d failures were logged, want 2", world.failures)
		}
	})
}
