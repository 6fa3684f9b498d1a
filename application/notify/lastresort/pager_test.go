package lastresort_test

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/application/notify/lastresort"
	"github.com/raftmetrics/raftmetrics/domain/alerting/notification"
	"github.com/raftmetrics/raftmetrics/domain/alerting/routing"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/hang"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/ownership"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/mocks/outboundmock"
	"github.com/raftmetrics/raftmetrics/tests/support/states"
)

var (
	errDown  = fault.New(fault.Unavailable, "down", "down")
	firing   = []string{"alertmanagers firing", "router firing", "webhook firing"}
	resolved = []string{"alertmanagers resolved", "router resolved", "webhook resolved"}
)

// world is the node a with a peer and four shards, in virtual time.
type world struct {
	outbound.Alertmanagers
	t     *testing.T
	pager *lastresort.Pager
	// inherited is the node of the saved page, if that is not a.
	inherited string

	noQuorum, diskHangs, diskFull, stalled, peerStores, silenced, webhookDown atomic.Bool

	steps atomic.Pointer[hang.Steps] // of a

	mu      sync.Mutex
	events  []string
	summary string
	saved   string
	fired   time.Time
}

func (w *world) SavePage(_, summary string, fired time.Time) error {
	if w.diskFull.Load() {
		return errDown
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.saved = summary
	w.fired = fired
	return nil
}

func (w *world) InheritedPages() []string { return strings.Fields(w.inherited) }

func (w *world) Page(node string) (string, time.Time) {
	if node != w.inherited {
		return "", time.Time{}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.saved, w.fired
}

func (w *world) Retain(_ context.Context, id shard.ID, _ metric.Cutoffs) error {
	for w.diskHangs.Load() && w.t.Context().Err() == nil { // beyond any deadline
		time.Sleep(time.Second)
	}
	if id == 2 && w.noQuorum.Load() {
		return errDown
	}
	return nil
}

func (w *world) Stalled() []rule.Stall {
	if !w.stalled.Load() {
		return nil
	}
	return []rule.Stall{{Group: rule.Key{File: "f", Name: "g"}, For: time.Minute, Reason: "it hangs"}}
}

func (w *world) View() *ownership.View {
	reports := ownership.Reports{Live: []ownership.Report{
		{Node: states.ID(w.t, "a"), Status: ownership.Status{DiskFull: w.diskFull.Load()}},
		{Node: states.ID(w.t, "b"), Status: ownership.Status{Storing: w.peerStores.Load()}},
	}}
	if steps := w.steps.Load(); steps != nil {
		reports.Live[0].Steps = *steps
	}
	reports.Shortage = states.New(w.t, "a", "b").Shortage(reports.FullNodes())
	return ownership.NewView(reports)
}

func (*world) Labels(own map[string]string) (map[string]string, bool) { return own, true }
func (*world) GeneratorURL(string) string                             { return "" }
func (*world) TaskFailed(string, error)                               {}
func (w *world) Mute(map[string]string) bool                          { return w.silenced.Load() }

func (w *world) Send(list []notification.Notification) {
	if !list[0].Until.After(time.Now().Add(rule.ResendInterval)) {
		w.t.Errorf("the alert ends at %v, before it is resent", list[0].Until)
	}
	w.note("alertmanagers", list[0].Fires(), list[0].Annotations)
}

func (w *world) Post(_ context.Context, n notification.Notification) error {
	if w.webhookDown.Load() {
		return errDown
	}
	if got, want := n.Labels["instance"], cmp.Or(w.inherited, "a"); got != want {
		w.t.Errorf("the instance is %q, want %q", got, want)
	}
	w.note("webhook", n.Fires(), n.Annotations)
	return nil
}

func (w *world) note(receiver string, fires bool, annotations map[string]string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.events = append(w.events, receiver+map[bool]string{true: " firing", false: " resolved"}[fires])
	w.summary = annotations["summary"]
}

// expect lets time pass, and compares what was sent in it. It returns the last summary.
func (w *world) expect(d time.Duration, want ...string) string {
	w.t.Helper()
	time.Sleep(d)
	synctest.Wait()
	w.mu.Lock()
	defer w.mu.Unlock()
	slices.Sort(w.events)
	if !slices.Equal(w.events, want) {
		w.t.Errorf("sent %q, want %q", w.events, want)
	}
	w.events = nil
	return w.summary
}

func (w *world) start() {
	ctrl := gomock.NewController(w.t)
	router := outboundmock.NewMockAlertRouter(ctrl)
	router.EXPECT().Config().Return(routing.Config{Generation: 1}).AnyTimes()
	router.EXPECT().Start(gomock.Any(), gomock.Len(1)).
		DoAndReturn(func(_ outbound.RoutingTerm, alerts []routing.Alert) outbound.Dispatcher {
			w.note("router", alerts[0].IsFiring(), alerts[0].Annotations)
			dispatcher := outboundmock.NewMockDispatcher(ctrl)
			dispatcher.EXPECT().Stop()
			return dispatcher
		}).AnyTimes()
	w.pager = lastresort.New(lastresort.Config{
		Self: states.ID(w.t, "a"), Prober: lastresort.Prober{Writer: w, Shards: 4, Timer: states.Clock{}},
		Evaluator: w, Owners: w, Webhook: w, Alertmanagers: w, Router: router, Decorator: w, Silencer: w,
		Clock: states.Clock{}, Timer: states.Clock{}, Observer: w, Store: w,
	})
	var running sync.WaitGroup
	running.Go(func() { _ = w.pager.Run(w.t.Context()) })
	w.t.Cleanup(running.Wait)
}

// afterStart runs a test on a node that has been healthy for a while.
func afterStart(t *testing.T, test func(w *world)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		w := &world{t: t}
		w.start()
		w.expect(2 * time.Minute)
		test(w)
	})
}

func TestOutageIsPagedOnceAndResolved(t *testing.T) {
	afterStart(t, func(w *world) {
		f := func(broken *atomic.Bool, quiet time.Duration, want string) {
			w.t.Helper()
			broken.Store(true)
			w.expect(quiet)
			if got := w.expect(10*time.Second, firing...); !strings.Contains(got, want) {
				w.t.Errorf("the summary is %q, want %q in it", got, want)
			}
			w.expect(time.Minute, "alertmanagers firing")
			broken.Store(false)
			w.expect(20*time.Second, resolved...)
			w.expect(5 * time.Minute)
		}
		f(&w.noQuorum, 59*time.Second, "writes to shard 2 fail")
		f(&w.diskHangs, 59*time.Second, "writes to shards 0, 1, 2, 3 fail")
		f(&w.diskFull, 59*time.Second, "the disk is full on a")
		f(&w.stalled, 10*time.Second, "it hangs")
	})
}

func TestHangWithoutATakeoverIsPaged(t *testing.T) {
	afterStart(t, func(w *world) {
		w.steps.Store(&hang.Steps{
			{Kind: hang.Apply, Age: 59 * time.Second, Overdue: true},
			{Kind: hang.Flush, Age: time.Hour, Overdue: true},
			{Kind: hang.Backup, Age: time.Hour, Overdue: true},
		})
		w.expect(time.Minute)
		w.steps.Store(&hang.Steps{{Kind: hang.Apply, Subject: "shard 2", Age: time.Minute, Overdue: true}})
		const want = "on a, applying the log of shard 2 has made no progress for 1m0s; restart a"
		if got := w.expect(10*time.Second, firing...); !strings.HasSuffix(got, want) {
			w.t.Errorf("the summary is %q, want %q at its end", got, want)
		}
		w.steps.Store(nil)
		w.expect(20*time.Second, resolved...)
	})
}

func TestNextProcessResolvesThePage(t *testing.T) {
	afterStart(t, func(w *world) {
		w.noQuorum.Store(true)
		want := w.expect(70*time.Second, firing...)
		next := &world{t: w.t}
		next.saved, next.fired = w.Page("")
		next.noQuorum.Store(true)
		next.start()
		if got := next.expect(30*time.Second, firing...); got != want {
			w.t.Errorf("the summary is %q, want %q", got, want)
		}
		next.noQuorum.Store(false)
		next.expect(20*time.Second, resolved...)
		if summary, _ := next.Page(""); summary != "" || next.pager.Outage() != nil {
			w.t.Errorf("after the resolution %q is stored, and Outage is %v", summary, next.pager.Outage())
		}
	})
}

func TestInheritedPageIsResolved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{t: t, inherited: "lost", saved: "lost cannot store", fired: time.Now()}
		w.start()
		w.expect(5*time.Second, firing...)
		w.expect(20*time.Second, resolved...)
		if summary, _ := w.Page("lost"); summary != "" {
			t.Errorf("after the resolution %q is stored", summary)
		}
	})
}

func TestShortOutagesAreNotPaged(t *testing.T) {
	afterStart(t, func(w *world) {
		for range 5 {
			w.noQuorum.Store(true)
			w.expect(45 * time.Second)
			during := w.pager.IsStoring()
			w.noQuorum.Store(false)
			w.expect(10 * time.Second)
			if after := w.pager.IsStoring(); during || !after {
				w.t.Errorf("IsStoring is %v during the outage and %v after it", during, after)
			}
			w.expect(30 * time.Second)
		}
	})
}

func TestFlappingIsPagedOnce(t *testing.T) {
	afterStart(t, func(w *world) {
		resent := firing[:1]
		for _, want := range [][]string{nil, nil, firing, resent, resent} {
			w.diskHangs.Store(true)
			time.Sleep(55 * time.Second)
			w.diskHangs.Store(false)
			w.expect(2*time.Second, want...)
			if err := w.pager.Outage(); (err != nil) != (want != nil) {
				w.t.Errorf("between two stalls Outage is %v, after sending %v", err, want)
			}
		}
		w.expect(40*time.Second, resent...)
		w.expect(20*time.Second, resolved...)
	})
}

func TestNoPageWhileAPeerHasTakenOver(t *testing.T) {
	afterStart(t, func(w *world) {
		w.peerStores.Store(true)
		w.diskHangs.Store(true)
		w.diskFull.Store(true)
		w.expect(10 * time.Minute)
		w.peerStores.Store(false)
		w.expect(3*time.Second, firing...)
	})
}

func TestOnlyAStartThatDoesNotEndIsPaged(t *testing.T) {
	for ends, want := range map[bool][]string{true: nil, false: firing} {
		synctest.Test(t, func(t *testing.T) {
			w := &world{t: t}
			w.noQuorum.Store(true)
			w.stalled.Store(true)
			w.start()
			w.expect(4 * time.Minute)
			w.noQuorum.Store(!ends)
			w.expect(30 * time.Second)
			w.stalled.Store(!ends)
			w.expect(time.Minute, want...)
		})
	}
}

func TestWebhookIsRetriedAndSilenced(t *testing.T) {
	afterStart(t, func(w *world) {
		w.webhookDown.Store(true)
		w.stalled.Store(true)
		w.expect(20*time.Second, firing[:2]...)
		w.webhookDown.Store(false)
		w.expect(10*time.Second, "webhook firing")
		w.stalled.Store(false)
		w.expect(20*time.Second, resolved...)

		w.silenced.Store(true) // which the router applies itself
		w.stalled.Store(true)
		w.expect(20*time.Second, firing[:2]...)
		w.stalled.Store(false)
		w.expect(20*time.Second, resolved[:2]...)
		w.silenced.Store(false)
		w.expect(time.Minute)
	})
}
