package router

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/alertmanager/alert"
	"github.com/prometheus/alertmanager/notify"

	"github.com/raftmetrics/raftmetrics/domain/alerting/notification"
	"github.com/raftmetrics/raftmetrics/domain/alerting/routing"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// stuckRig is a term with an integration that, like e-mail, ignores its context. It runs in virtual time.
type stuckRig struct {
	outbound.Clock
	release                    chan struct{}
	deposed, exiting, inFlight atomic.Bool
	calls, records             atomic.Int64
	failed                     atomic.Int64
}

func (*stuckRig) Now() time.Time                                     { return time.Now() }
func (*stuckRig) Mute(map[string]string) bool                        { return false }
func (*stuckRig) Sync(context.Context) ([]routing.Source, error)     { return nil, nil }
func (r *stuckRig) IsExiting() bool                                  { return r.exiting.Load() }
func (*stuckRig) SendResolved() bool                                 { return true }
func (r *stuckRig) IsOwner() bool                                    { return !r.deposed.Load() }
func (r *stuckRig) Record(context.Context, string, routing.LogEntry) { r.records.Add(1) }

func (r *stuckRig) BeginAttempt(string) func() {
	r.inFlight.Store(true)
	return func() { r.inFlight.Store(false) }
}

func (*stuckRig) LastSent(context.Context, string) (routing.LogEntry, error) {
	return routing.LogEntry{}, nil
}

func (r *stuckRig) Confirm(ctx context.Context, key string) (routing.LogEntry, error) {
	return r.LastSent(ctx, key)
}

func (*stuckRig) IsStale(*routing.Alert) bool { return false }
func (*stuckRig) GroupKeyPrefix() string      { return "" }

func (r *stuckRig) Attempted(result notification.Response) {
	if result.Err != nil {
		r.failed.Add(1)
	}
}

func (r *stuckRig) Notify(context.Context, ...*alert.Alert) (success notify.NotifyVerdict) {
	r.calls.Add(1)
	<-r.release
	return success
}

// whileStuck runs a test from one second after the first attempt has begun.
func whileStuck(t *testing.T, test func(t *testing.T, r *stuckRig, d outbound.Dispatcher)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		r, c := &stuckRig{release: make(chan struct{})}, newLoadedConfig(defaultConfig().file)
		c.integrations["default"] = []notify.Integration{notify.NewIntegration(r, r, "email", 0, "default")}
		router := &Router{Source: &Source{}, Silencer: r, Clock: r, Logger: slog.New(slog.DiscardHandler)}
		router.Metrics = NewMetrics()
		router.Source.current.Store(c)
		d := router.Start(r,
			[]routing.Alert{{Labels: map[string]string{"alertname": "Down"}, StartsAt: time.Unix(1, 0)}})
		for i := 0; i < 60 && r.calls.Load() == 0; i++ {
			time.Sleep(time.Second)
		}
		test(t, r, d)
		synctest.Wait()
	})
}

func TestHangingReceiverIsShownAndBounded(t *testing.T) {
	whileStuck(t, func(t *testing.T, r *stuckRig, d outbound.Dispatcher) {
		t.Helper()
		time.Sleep(overdueAfter + time.Second)
		if got := d.Failures(); len(got) != 1 {
			t.Errorf("the failures are %v, want one", got)
		}
		slow := r.failed.Load()
		time.Sleep(hangingAfter)
		if hanging := r.failed.Load(); slow != 0 || hanging != 1 {
			t.Errorf("%d failures count against the node while slow and %d when hanging, want 0 and 1", slow, hanging)
		}
		time.Sleep(4 * time.Hour)
		if calls := r.calls.Load(); calls != abandonedMax || len(d.Failures()) != 1 {
			t.Errorf("%d attempts hang, with the failures %v; want %d and one", calls, d.Failures(), abandonedMax)
		}
		close(r.release)
		time.Sleep(10 * time.Minute)
		if got := d.Failures(); len(got) != 0 {
			t.Errorf("the failures are %v after the receiver has recovered", got)
		}
		d.Stop()
	})
}

func TestSlowDeliveryIsRecordedDespiteStop(t *testing.T) {
	f := func(exiting bool, takes, wantStop time.Duration) {
		whileStuck(t, func(t *testing.T, r *stuckRig, d outbound.Dispatcher) {
			t.Helper()
			r.deposed.Store(true)
			r.exiting.Store(exiting)
			before := r.inFlight.Load()
			began := time.Now()
			time.AfterFunc(takes, func() { close(r.release) })
			d.Stop()
			took := time.Since(began)
			if after := r.inFlight.Load(); !before || after {
				t.Errorf("in flight: %v before Stop and %v after it, want only before", before, after)
			}
			time.Sleep(takes)
			if took != wantStop || r.records.Load() != 1 {
				t.Errorf("Stop took %v, with %d records; want %v and one", took, r.records.Load(), wantStop)
			}
		})
	}
	f(false, 7*time.Second, 7*time.Second)
	f(false, time.Minute, attemptGrace)
	f(true, 7*time.Second, exitGrace)
}

func TestRedactDropsResponseBodies(t *testing.T) {
	for text, want := range map[string]string{
		"unexpected status code 404: <pre>\nCannot POST /hooks/s3cret": "unexpected status code 404",
		"received an error response from Slack: s3cret":                "received an error response from Slack",
		"unexpected status code 404: channel_not_found":                "unexpected status code 404: channel_not_found",
		"yaml: unknown anchor 's3cret' referenced":                     "yaml: unknown anchor referenced",
	} {
		if got := redact(errors.New(text)); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestTryWaitsAsARealAlertDoes(t *testing.T) {
	f := func(groupInterval, takes time.Duration, want string) {
		synctest.Test(t, func(t *testing.T) {
			r, c := &stuckRig{release: make(chan struct{})}, newLoadedConfig(defaultConfig().file)
			c.route.RouteOpts.GroupInterval = groupInterval
			c.integrations["default"] = []notify.Integration{notify.NewIntegration(r, r, "email", 0, "default")}
			router := &Router{Source: &Source{}, Logger: slog.New(slog.DiscardHandler)}
			router.Source.current.Store(c)
			time.AfterFunc(takes, func() { close(r.release) })
			if got := fmt.Sprint(router.Try(t.Context(), routing.Alert{})[0].Err); !strings.Contains(got, want) {
				t.Errorf("got %s, want %s", got, want)
			}
			<-r.release
		})
	}
	f(5*time.Minute, 40*time.Second, "<nil>")
	f(time.Second, 40*time.Second, "no response within 10s")
	f(5*time.Minute, time.Hour, "no response within 50s; a real alert waits up to 5m0s")
}
