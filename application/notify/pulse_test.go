package notify_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmetrics/raftmetrics/application/notify"
	"github.com/raftmetrics/raftmetrics/domain/alerting/notification"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// TestPulse counts the calls of ten minutes.
func TestPulse(t *testing.T) {
	f := func(what string, want int, leads bool, owed error, reports ...rule.Report) {
		t.Helper()
		synctest.Test(t, func(t *testing.T) {
			ctx, stop := context.WithCancel(t.Context())
			beats, c := 0, clock{time.Now().Add(-time.Hour)}
			p := notify.NewPulse(notify.PulseConfig{
				Leads: func() bool { return leads },
				Groups: func(context.Context) (inbound.RuleOverview, error) {
					return inbound.RuleOverview{Report: rule.Merge(reports...)}, nil
				},
				Delivering: func(context.Context) error { return owed },
				Beat:       func(context.Context) error { beats++; return nil },
				Clock:      c, Timer: c, Report: func(string, error) {},
			})
			done := make(chan error)
			go func() { done <- p.Run(ctx) }()
			time.Sleep(10*time.Minute - time.Second)
			stop()
			if err := <-done; err != nil || beats != want {
				t.Errorf("%s: %d calls, want %d (%v)", what, beats, want, err)
			}
		})
	}
	of := func(name string, missing int, unsent string) rule.Report {
		return rule.Report{Unsent: unsent, Groups: []rule.GroupStatus{{Group: rule.Group{File: "f", Name: name}, Node: "n", Missing: missing}}}
	}
	f("all is well", 10, true, nil, of("a", 0, ""), of("b", 1, ""))
	f("another node calls", 0, false, nil, of("a", 0, ""))
	f("there are no rules", 0, true, nil)
	f("a group is behind", 0, true, nil, of("a", 0, ""), of("b", 10, ""))
	f("the webhook takes nothing", 0, true, errors.New("owed"), of("a", 0, ""))
	f("the Alertmanagers take nothing from another node", 0, true, nil, of("a", 0, ""), of("b", 0, "connection refused"))
}

// TestOneAlertmanagerIsEnough has two, of which some take nothing.
func TestOneAlertmanagerIsEnough(t *testing.T) {
	for failing, unsent := range []string{"", "", "down"} {
		n := notify.New(notify.Config{Alertmanagers: &broken{failing: failing}})
		if got := n.Unsent(); got != unsent {
			t.Errorf("%d of 2 fail: %q, want %q", failing, got, unsent)
		}
	}
}

// broken is two Alertmanagers, of which some fail.
type broken struct {
	silent
	failing int
}

func (b *broken) Count() int { return 2 }
func (b *broken) Failing() []notification.Response {
	down := notification.Response{Err: fault.New(fault.Unavailable, "test", "down")}
	return []notification.Response{down, down}[:b.failing]
}

// TestPulseReportsFailedCalls has an address that rejects the calls of the first minute.
func TestPulseReportsFailedCalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, fixed := clock{time.Now().Add(-time.Hour)}, time.Now().Add(time.Minute)
		evaluated := inbound.RuleOverview{Report: rule.Report{Groups: []rule.GroupStatus{{Node: "n"}}}}
		p := notify.NewPulse(notify.PulseConfig{
			Leads:      func() bool { return true },
			Groups:     func(context.Context) (inbound.RuleOverview, error) { return evaluated, nil },
			Delivering: func(context.Context) error { return nil },
			Beat: func(context.Context) error {
				if time.Now().Before(fixed) {
					return errors.New("404")
				}
				return nil
			},
			Clock: c, Timer: c, Report: func(string, error) {},
		})
		go func() { _ = p.Run(t.Context()) }()
		for _, fails := range []bool{true, false} {
			time.Sleep(42 * time.Second)
			if err := p.Failure(); (err != nil) != fails {
				t.Errorf("Failure()=%v, want an error: %v", err, fails)
			}
		}
	})
}
