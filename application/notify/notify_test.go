package notify_test

import (
	"context"
	"fmt"
	"maps"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmetrics/raftmetrics/application/notify"
	"github.com/raftmetrics/raftmetrics/domain/alerting/notification"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// clock is the time of the test's bubble.
type clock struct{ began time.Time }

func (c clock) Now() time.Time                         { return time.Now() }
func (c clock) Monotonic() time.Duration               { return time.Since(c.began) }
func (c clock) After(d time.Duration) <-chan time.Time { return time.After(d) }

func (c clock) times() outbound.Times {
	return outbound.Times{Cluster: metric.Timestamp(time.Now().UnixMicro())}
}

// store is what all nodes share: the newest sample of each series.
type store struct {
	inbound.Queries
	sync.Mutex
	newest map[string]metric.Sample
	down   atomic.Bool
}

var errDown = fault.New(fault.Unavailable, "no_leader", "no leader")

func (s *store) Record(_ context.Context, req inbound.RecordRequest) (inbound.RecordReply, error) {
	s.Lock()
	defer s.Unlock()
	if s.down.Load() {
		return inbound.RecordReply{}, errDown
	}
	for _, o := range req.Observations {
		one := o.At(0)
		if last, known := s.newest[one.Series().Key()]; !known || one.Timestamp() >= last.Timestamp() {
			s.newest[one.Series().Key()] = one
		}
	}
	return inbound.RecordReply{}, nil
}

func (s *store) Delete(_ context.Context, req inbound.DeleteRequest) (inbound.DeleteReply, error) {
	s.Lock()
	defer s.Unlock()
	maps.DeleteFunc(s.newest, func(_ string, one metric.Sample) bool {
		return one.Series().Name() == req.Metric && req.Range.Contains(one.Timestamp())
	})
	return inbound.DeleteReply{}, nil
}

func (s *store) Samples(_ context.Context, req inbound.SamplesRequest) (rawdata.Result, func(), error) {
	s.Lock()
	defer s.Unlock()
	if s.down.Load() {
		return nil, nil, errDown
	}
	result := make(rawdata.Result, 1)
	for _, one := range s.newest {
		if req.Query.Selectors()[0].Matchers.Match(one.Series().Tags()) {
			result[0] = append(result[0], rawdata.Series{
				Series: one.Series(), Columns: []rawdata.Column{rawdata.NewColumn([]int64{int64(one.Timestamp())}, []float64{one.Value()})},
			})
		}
	}
	return result, func() {}, nil
}

// receiver is a webhook that notes what it takes.
type receiver struct {
	sync.Mutex
	fail  func(n int) error // by the number of the request; nil: never
	posts int
	taken []notification.Notification
}

func (r *receiver) Post(_ context.Context, n notification.Notification) error {
	r.Lock()
	defer r.Unlock()
	r.posts++
	if r.fail != nil {
		if err := r.fail(r.posts); err != nil {
			return err
		}
	}
	r.taken = append(r.taken, n)
	return nil
}

func (r *receiver) failWith(fail func(n int) error) {
	r.Lock()
	defer r.Unlock()
	r.fail = fail
}

// said returns what was taken, as text.
func (r *receiver) said() (texts []string) {
	r.Lock()
	defer r.Unlock()
	for _, n := range r.taken {
		verb := "fires"
		if !n.Fires() {
			verb = "ended"
		}
		texts = append(texts, n.Labels["alertname"]+" "+verb)
	}
	r.taken = nil
	return texts
}

// silent is a set of Alertmanagers that notes what it gets.
type silent struct {
	sync.Mutex
	got []notification.Notification
}

func (s *silent) Send(notifications []notification.Notification) {
	s.Lock()
	defer s.Unlock()
	s.got = append(s.got, notifications...)
}
func (s *silent) Try(context.Context, notification.Notification) []notification.Response { return nil }
func (s *silent) Count() int                                                             { return 0 }
func (s *silent) Failing() []notification.Response                                       { return nil }

// world is a cluster whose nodes share a store and a receiver.
type world struct {
	t        *testing.T
	store    *store
	webhook  *receiver
	managers *silent
	muted    map[string]bool
	mu       sync.Mutex
	leader   int
	removed  bool // the group
	stop     context.CancelFunc
	done     chan struct{}
	node     *notify.Notifier
	began    time.Time
	alerts   map[string]rule.Alert
}

func newWorld(t *testing.T) *world {
	t.Helper()
	w := &world{
		t: t, store: &store{newest: map[string]metric.Sample{}}, webhook: &receiver{}, managers: &silent{}, muted: map[string]bool{},
		began: time.Now(), alerts: map[string]rule.Alert{},
	}
	w.takeOver()
	t.Cleanup(w.kill)
	return w
}

func (w *world) kill() {
	w.mu.Lock()
	w.leader++
	w.mu.Unlock()
	if w.stop != nil {
		w.stop()
		<-w.done
	}
}

// takeOver replaces the node that evaluates.
func (w *world) takeOver() {
	w.kill()
	me := w.leader
	c := clock{w.began}
	w.node = notify.New(notify.Config{
		Alertmanagers: w.managers, Webhook: w.webhook, Ledger: &notify.Ledger{Recorder: w.store, Queries: w.store, Clock: c},
		Leads: func(rule.Key) bool { w.mu.Lock(); defer w.mu.Unlock(); return w.leader == me },
		Removed: func() func(rule.Key) bool {
			w.mu.Lock()
			defer w.mu.Unlock()
			removed := w.removed
			return func(rule.Key) bool { return removed }
		},
		Complete: func(labels map[string]string) (map[string]string, bool) {
			all := maps.Clone(labels)
			all["cluster"] = "eu"
			return all, true
		},
		Silenced: func(labels map[string]string) bool {
			w.mu.Lock()
			defer w.mu.Unlock()
			return w.muted[labels["alertname"]]
		},
		Source: func(expression string) string { return "http://here/graph?g0.expr=" + expression },
		Clock:  c, Timer: c, Times: c.times, Report: func(action string, err error) { w.t.Logf("%s: %v", action, err) },
	})
	ctx, stop := context.WithCancel(w.t.Context())
	w.stop, w.done = stop, make(chan struct{})
	node, done := w.node, w.done
	go func() { defer close(done); _ = node.Run(ctx) }()
}

func (w *world) fire(name string) {
	w.alerts[name] = rule.Alert{Labels: map[string]string{"alertname": name}, State: rule.Firing, FiredAt: time.Now(), ActiveAt: time.Now()}
}

func (w *world) end(name string) {
	a := w.alerts[name]
	a.State, a.ResolvedAt = rule.Inactive, time.Now()
	w.alerts[name] = a
}

// remove removes the group from the node's files, or puts it back.
func (w *world) remove(removed bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.removed = removed
}

// wait lets time pass without evaluations.
func (w *world) wait(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

// evaluate passes so many evaluations, 5 seconds apart.
func (w *world) evaluate(times int) {
	for range times {
		var list []rule.Alert
		for _, a := range w.alerts {
			list = append(list, a)
		}
		w.node.Notify(rule.Group{File: "f", Name: "g", Interval: 5 * time.Second, Rules: []rule.Rule{{Alert: "a", Expression: "x"}}}, time.Now(), list)
		time.Sleep(5 * time.Second)
		synctest.Wait()
	}
}

func (w *world) expect(want ...string) {
	w.t.Helper()
	if got := w.webhook.said(); fmt.Sprint(got) != fmt.Sprint(want) {
		w.t.Fatalf("the webhook took %q, want %q", got, want)
	}
}

func TestEachChangeOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.fire("a")
		w.evaluate(3)
		w.expect("a fires")
		w.takeOver()
		w.evaluate(3)
		w.expect()
		w.end("a")
		w.evaluate(2)
		w.expect("a ended")
		w.takeOver()
		w.evaluate(2)
		w.expect()
		w.fire("a")
		w.evaluate(1)
		w.expect("a fires")
		delete(w.alerts, "a") // as when its rule is removed
		w.takeOver()
		w.evaluate(1)
		w.expect("a ended")
	})
}

func TestWhatWasNotTakenIsRepeated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.webhook.failWith(func(int) error { return errDown })
		w.fire("a")
		w.evaluate(2)
		w.end("a")
		w.takeOver()
		w.evaluate(2)
		w.expect()
		w.webhook.failWith(nil)
		w.evaluate(4)
		w.expect("a fires", "a ended")
	})
}

// TestRepetitionsAreEqual has an alert whose value changes while the webhook does not answer. What it has refused may be mended.
func TestRepetitionsAreEqual(t *testing.T) {
	for want, failure := range map[string]error{"1": errDown, "2": fault.New(fault.Unprocessable, "webhook_refused", "400")} {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t)
			w.webhook.failWith(func(int) error { return failure })
			w.fire("a")
			a := w.alerts["a"]
			for _, value := range []string{"1", "2"} {
				a.Annotations = map[string]string{"value": value}
				w.alerts["a"] = a
				w.evaluate(1)
			}
			w.webhook.failWith(nil)
			w.wait(5 * time.Minute)
			if len(w.webhook.taken) != 1 || w.webhook.taken[0].Annotations["value"] != want {
				t.Errorf("after %v the webhook took %+v, want the value %s", failure, w.webhook.taken, want)
			}
			w.webhook.said()

			w.webhook.failWith(func(int) error { return errDown })
			w.end("a")
			ended := w.alerts["a"].ResolvedAt
			w.evaluate(1)
			w.fire("a")
			w.evaluate(1)
			w.webhook.failWith(nil)
			w.wait(5 * time.Minute)
			if len(w.webhook.taken) != 2 || !w.webhook.taken[0].Ended.Equal(ended) {
				t.Errorf("the webhook took %+v, want the end at %s and that it fires again", w.webhook.taken, ended)
			}
		})
	}
}

// TestRejected has a webhook that answers 404 until somebody mends it.
func TestRejected(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.webhook.failWith(func(int) error { return fault.New(fault.Unprocessable, "webhook_refused", "404") })
		w.fire("a")
		w.evaluate(100)
		if w.webhook.posts != 2 || w.node.Trouble() == nil {
			t.Fatalf("%d requests, trouble %v; want 2 and why", w.webhook.posts, w.node.Trouble())
		}
		w.webhook.failWith(nil)
		w.wait(5 * time.Minute)
		w.expect("a fires")
		if err := w.node.Trouble(); err != nil {
			t.Errorf("trouble %v is over", err)
		}
	})
}

// TestEndAfterGivingUp has a webhook that takes nothing for more than a day. The next notice is repeated all the same.
func TestEndAfterGivingUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.webhook.failWith(func(int) error { return errDown })
		w.fire("a")
		w.evaluate(1)
		w.wait(25 * time.Hour)
		last := w.webhook.posts + 1
		w.webhook.failWith(func(n int) error {
			if n <= last {
				return errDown
			}
			return nil
		})
		w.end("a")
		w.evaluate(3)
		w.expect("a ended")
	})
}

func TestSilence(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.muted["a"], w.muted["b"] = true, true
		w.fire("a")
		w.fire("b")
		w.evaluate(3)
		w.end("b")
		w.evaluate(1)
		w.expect()
		w.muted = map[string]bool{}
		w.evaluate(1)
		w.expect("a fires")
	})
}

func TestOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.fire("a")
		w.fire("b")
		w.evaluate(1)
		if got := w.webhook.said(); len(got) != 2 {
			t.Fatalf("the webhook took %q, want two", got)
		}
		w.store.down.Store(true)
		time.Sleep(time.Hour) // nothing is evaluated
		w.fire("c")
		w.end("c")
		delete(w.alerts, "b")
		w.store.down.Store(false)
		w.takeOver()
		w.evaluate(3)
		w.expect("b ended")
	})
}

// TestAlertmanagersGetRepetitions expects an alert each minute, with a time in the future, and its end.
func TestAlertmanagersGetRepetitions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.fire("a")
		began := time.Now()
		w.evaluate(24) // 2 minutes
		w.end("a")
		w.evaluate(1)
		if len(w.managers.got) != 3 {
			t.Fatalf("Alertmanagers got %d notices, want 2 that it fires and 1 that it ended", len(w.managers.got))
		}
		for i, n := range w.managers.got {
			if n.Fires() != (i < 2) || !n.Fired.Equal(began) || !n.Until.After(began.Add(4*time.Minute-1)) || n.Labels["cluster"] != "eu" {
				t.Errorf("notice %d is %+v", i, n)
			}
		}
		if source := w.managers.got[0].Source; source != "http://here/graph?g0.expr=x" {
			t.Errorf("the source is %q", source)
		}
	})
}
