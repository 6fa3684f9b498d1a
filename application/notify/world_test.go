package notify_test

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmetrics/raftmetrics/application/notify"
	"github.com/raftmetrics/raftmetrics/application/notify/delivery"
	"github.com/raftmetrics/raftmetrics/application/notify/ledger"
	"github.com/raftmetrics/raftmetrics/domain/alerting/notification"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/ownership"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/support/samplestore"
)

var (
	errDown     = fault.New(fault.Unavailable, "webhook_refused", "503")
	errRejected = fault.New(fault.Unprocessable, "webhook_refused", "400")
	testGroup   = rule.Group{
		File: "f", Name: "g", Interval: 5 * time.Second, Rules: []rule.Rule{{Alert: "a", Expression: "x"}},
	}
)

// clock is the time of the test's bubble.
type clock struct{ began time.Time }

func (c clock) Now() time.Time                         { return time.Now() }
func (c clock) Monotonic() time.Duration               { return time.Since(c.began) }
func (c clock) After(d time.Duration) <-chan time.Time { return time.After(d) }

// environment implements the ports that tests only set up.
type environment struct {
	muted    sync.Map     // by alertname
	trusted  atomic.Int64 // the retention time; 0: the same as the clock
	removed  atomic.Bool  // the group
	failures atomic.Int64
	mu       sync.Mutex
	random   rand.PCG
}

func (*environment) View() *ownership.View { return &ownership.View{} }
func (e *environment) HasLeader() bool     { return true }
func (e *environment) Times() outbound.Times {
	return outbound.Times{
		Cluster:   metric.Timestamp(time.Now().UnixMicro()),
		Retention: outbound.RetentionTime{At: metric.Timestamp(e.trusted.Load())},
	}
}

func (e *environment) Uint64() uint64 {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.random.Uint64()
}

func (e *environment) Labels(own map[string]string) (map[string]string, bool) {
	all := map[string]string{"cluster": "eu"}
	maps.Copy(all, own)
	return all, true
}

func (e *environment) Mute(labels map[string]string) bool {
	_, muted := e.muted.Load(labels["alertname"])
	return muted
}

func (e *environment) GeneratorURL(expr string) string { return "http://here/graph?g0.expr=" + expr }
func (e *environment) TaskFailed(string, error)        { e.failures.Add(1) }

// config returns a configuration without the ports for storage, ownership and the webhook.
func (e *environment) config() notify.Config {
	c := clock{time.Now()}
	return notify.Config{
		Alertmanagers: &alertmanagers{}, Decorator: e, Silencer: e, Clock: c, Timer: c, Times: e, Entropy: e,
		Observer: e, InFlight: &delivery.InFlight{Owners: e, Clock: c},
	}
}

// groups is one node's ownership of all groups.
type groups struct {
	lost    atomic.Bool
	removed *atomic.Bool
}

func (g *groups) Owns(rule.Key) bool { return !g.lost.Load() }
func (g *groups) Owned() []rule.Key {
	if g.lost.Load() || (g.removed != nil && g.removed.Load()) {
		return nil
	}
	return []rule.Key{testGroup.Key()}
}

func (g *groups) Removed(keys []rule.Key) []rule.Key {
	return slices.DeleteFunc(keys, func(rule.Key) bool { return !g.removed.Load() })
}

// receiver is a webhook that records what it accepts.
type receiver struct {
	sync.Mutex
	respond  func(notification.Notification) error // nil: it accepts everything
	requests int
	accepted []notification.Notification
}

func (r *receiver) Post(_ context.Context, n notification.Notification) (err error) {
	r.Lock()
	r.requests++
	respond := r.respond
	r.Unlock()
	if respond != nil {
		err = respond(n)
	}
	r.Lock()
	defer r.Unlock()
	if err == nil {
		r.accepted = append(r.accepted, n)
	}
	return err
}

func (r *receiver) respondBy(respond func(notification.Notification) error) {
	r.Lock()
	defer r.Unlock()
	r.respond = respond
}

func (r *receiver) respondWith(err error) {
	r.respondBy(func(notification.Notification) error { return err })
}

// take returns what was accepted since the last call.
func (r *receiver) take() (accepted []notification.Notification) {
	r.Lock()
	defer r.Unlock()
	accepted, r.accepted = r.accepted, nil
	return accepted
}

// alertmanagers records what is sent. Of its count servers, the first failing ones fail.
type alertmanagers struct {
	got            []notification.Notification
	count, failing int
}

func (a *alertmanagers) Send(list []notification.Notification) { a.got = append(a.got, list...) }
func (a *alertmanagers) Count() int                            { return a.count }
func (a *alertmanagers) Try(context.Context, notification.Notification) []notification.Response {
	return nil
}

func (a *alertmanagers) Failing() []notification.Response {
	return slices.Repeat([]notification.Response{{Err: errDown}}, a.failing)
}

// start runs a notifier until the test ends or stop is called.
func start(t *testing.T, c notify.Config) (_ *notify.Notifier, stop func()) {
	t.Helper()
	n, done := notify.New(c), make(chan struct{})
	ctx, cancel := context.WithCancel(t.Context())
	go func() {
		defer close(done)
		_ = n.Run(ctx)
	}()
	stop = func() { cancel(); <-done }
	t.Cleanup(stop)
	return n, stop
}

// wait lets time pass without evaluations.
func wait(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

// world is a cluster whose nodes share a store and a receiver.
type world struct {
	environment
	t        *testing.T
	samples  samplestore.Store
	ledger   outbound.NotificationLedger
	store    outbound.NotificationStore
	webhook  receiver
	managers alertmanagers
	handover time.Duration
	inFlight *delivery.InFlight // shared, as if reports took no time
	alerts   map[string]rule.Alert
	node     *notify.Notifier
	groups   *groups
	stop     func()
}

// inWorld runs a test in virtual time.
func inWorld(t *testing.T, test func(*world)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		w := &world{t: t, alerts: map[string]rule.Alert{}}
		l := ledger.New(&w.samples, &w.samples, &w.samples, clock{})
		w.ledger, w.store = l, l
		w.inFlight = w.config().InFlight
		w.failOver()
		test(w)
	})
}

func (w *world) kill() {
	if w.stop != nil {
		w.groups.lost.Store(true)
		w.stop()
	}
}

// failOver replaces the node that owns the group.
func (w *world) failOver() {
	w.kill()
	w.groups = &groups{removed: &w.removed}
	c := w.config()
	c.Alertmanagers, c.Webhook, c.Ledger, c.Store = &w.managers, &w.webhook, w.ledger, w.store
	c.Groups, c.Handover = w.groups, w.handover
	c.InFlight = w.inFlight
	w.node, w.stop = start(w.t, c)
}

func firing(name string) rule.Alert {
	return rule.Alert{
		Labels: map[string]string{"alertname": name}, Annotations: map[string]string{"summary": "about " + name},
		State: rule.Firing, FiredAt: time.Now(),
	}
}

func (w *world) fire(name string) { w.alerts[name] = firing(name) }

func (w *world) resolve(name string) {
	a := w.alerts[name]
	a.State, a.ResolvedAt = rule.Inactive, time.Now()
	w.alerts[name] = a
}

// evaluate passes evaluations on, 5 seconds apart.
func (w *world) evaluate(times int) {
	for range times {
		w.node.Notify(testGroup, time.Now(), slices.Collect(maps.Values(w.alerts)))
		wait(testGroup.Interval)
	}
}

// expect checks what the webhook has accepted since the last call, and returns it.
func (w *world) expect(want ...string) []notification.Notification {
	w.t.Helper()
	accepted := w.webhook.take()
	var got []string
	for _, n := range accepted {
		got = append(got, n.Labels["alertname"]+map[bool]string{true: " fires", false: " resolved"}[n.Fires()])
	}
	if fmt.Sprint(got) != fmt.Sprint(want) {
		w.t.Fatalf("the webhook accepted %.60q, want %.60q", got, want)
	}
	return accepted
}
