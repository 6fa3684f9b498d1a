package routing_test

import (
	"context"
	"crypto/rand"
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/application/health"
	"github.com/raftmetrics/raftmetrics/application/notify/delivery"
	"github.com/raftmetrics/raftmetrics/application/notify/ledger"
	"github.com/raftmetrics/raftmetrics/application/notify/trial"
	routingservice "github.com/raftmetrics/raftmetrics/application/routing"
	"github.com/raftmetrics/raftmetrics/domain/alerting/routing"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/ownership"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/mocks/outboundmock"
	"github.com/raftmetrics/raftmetrics/tests/support/samplestore"
)

const handover = 3 * time.Second

type clock struct{ began time.Time }

func (clock) Now() time.Time                         { return time.Now() }
func (c clock) Monotonic() time.Duration             { return time.Since(c.began) }
func (clock) After(d time.Duration) <-chan time.Time { return time.After(d) }

// world is a cluster in virtual time, with a real store. Its rule groups 1 and 2 are evaluated every second.
type world struct {
	outbound.NotificationStore
	t  *testing.T
	mu struct {
		sync.Mutex
		owner      string
		generation uint64
		groups     []uint64                    // that are configured
		alerts     map[routing.Source][]string // of the groups that report
		settings   map[string]string           // that all nodes report
		writeErr   error
		nodeErr    error
		beforeSave func() // is called once
		events     []string
		inFlight   []*delivery.InFlight // of all nodes
		terms      map[string]outbound.RoutingTerm
	}
}

func newWorld(t *testing.T) *world {
	t.Helper()
	samples := &samplestore.Store{}
	w := &world{t: t, NotificationStore: ledger.New(samples, samples, samples, clock{time.Now()})}
	w.mu.owner, w.mu.generation, w.mu.groups = "a", 1, []uint64{1, 2}
	w.mu.alerts, w.mu.terms = map[routing.Source][]string{1: nil, 2: nil}, map[string]outbound.RoutingTerm{}
	return w
}

func (w *world) locked(do func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	do()
}

func (w *world) Save(ctx context.Context, kind string, records []outbound.NotificationRecord) (err error) {
	var before func()
	w.locked(func() { err, before, w.mu.beforeSave = w.mu.writeErr, w.mu.beforeSave, nil })
	if before != nil {
		before()
	}
	if err != nil {
		return err
	}
	return w.NotificationStore.Save(ctx, kind, records)
}

func (*world) TaskFailed(string, error)            {}
func (*world) Matching(map[string]string) []string { return nil }

func alert(source routing.Source, name string) routing.Alert {
	return routing.Alert{Source: source, Labels: map[string]string{"alertname": name}, StartsAt: time.Unix(1, 0)}
}

func (w *world) snapshots(_ context.Context, known []uint64) (snapshots []routing.Snapshot, err error) {
	w.locked(func() {
		err = w.mu.nodeErr
		for source, names := range w.mu.alerts {
			var alerts []routing.Alert
			for _, name := range names {
				alerts = append(alerts, alert(source, name))
			}
			s := routing.NewSnapshot(source, time.Now(), time.Second, alerts)
			if slices.Contains(known, s.Digest) {
				s.Alerts = nil
			}
			snapshots = append(snapshots, s)
		}
	})
	return snapshots, err
}

// note records that a node's dispatcher got alerts. A resolved one has a minus.
func (w *world) note(event string, alerts []routing.Alert) {
	var names []string
	for _, a := range alerts {
		names = append(names, map[bool]string{false: "-"}[a.IsFiring()]+a.Labels["alertname"])
	}
	slices.Sort(names)
	w.locked(func() { w.mu.events = append(w.mu.events, strings.Join(append([]string{event}, names...), " ")) })
}

// expect lets time pass, and compares what has happened in it.
func (w *world) expect(d time.Duration, want ...string) {
	w.t.Helper()
	time.Sleep(d)
	synctest.Wait()
	var got []string
	w.locked(func() { got, w.mu.events = w.mu.events, nil })
	if !slices.Equal(got, want) {
		w.t.Errorf("got %q, want %q", got, want)
	}
}

func (w *world) term(node string) (term outbound.RoutingTerm) {
	w.locked(func() { term = w.mu.terms[node] })
	return term
}

type owners struct {
	outbound.Ownership
	w    *world
	name string
}

func (owners) Offer(ownership.Kind, []uint64) {}

func (o owners) Owns(ownership.Task) (owns bool) {
	o.w.locked(func() { owns = o.w.mu.owner == o.name })
	return owns
}

func (o owners) View() *ownership.View {
	var report ownership.Report
	report.Node, _ = cluster.NewNodeID(o.name)
	o.w.locked(func() { report.Inventory = report.Inventory.With(ownership.AlertingGroup, o.w.mu.groups) })
	o.w.locked(func() {
		report.Settings = o.w.mu.settings
		for _, f := range o.w.mu.inFlight {
			report.InFlight = append(report.InFlight, f.IDs()...)
		}
	})
	return ownership.NewView(ownership.Reports{Live: []ownership.Report{report}})
}

// start runs a node until the test ends. The node named "trial" is in trial mode.
func (w *world) start(name string) *routingservice.Service {
	ctrl, anything := gomock.NewController(w.t), gomock.Any()
	node, peers := outboundmock.NewMockNode(ctrl), outboundmock.NewMockPeers(ctrl)
	node.EXPECT().Alerts(anything, anything).DoAndReturn(w.snapshots).AnyTimes()
	peers.EXPECT().At(anything).Return(node).AnyTimes()
	dispatcher := outboundmock.NewMockDispatcher(ctrl)
	dispatcher.EXPECT().Put(gomock.Len(0)).AnyTimes()
	dispatcher.EXPECT().Put(anything).Do(func(alerts []routing.Alert) { w.note(name+" puts", alerts) }).AnyTimes()
	dispatcher.EXPECT().Stop().Do(func() { w.note(name+" stops", nil) }).AnyTimes()
	dispatcher.EXPECT().Failures().AnyTimes()
	router := outboundmock.NewMockAlertRouter(ctrl)
	router.EXPECT().Config().DoAndReturn(func() (c routing.Config) {
		w.locked(func() { c = routing.Config{Generation: w.mu.generation, ResolveTimeout: time.Minute} })
		return c
	}).AnyTimes()
	router.EXPECT().Group(anything, anything).
		DoAndReturn(func(_ context.Context, alerts []routing.Alert) ([]routing.Group, error) {
			w.note(name+" lists", alerts)
			return nil, nil
		}).AnyTimes()
	router.EXPECT().Start(anything, anything).
		DoAndReturn(func(term outbound.RoutingTerm, alerts []routing.Alert) outbound.Dispatcher {
			w.locked(func() { w.mu.terms[name] = term })
			w.note(name+" starts", alerts)
			return dispatcher
		}).AnyTimes()
	c := clock{time.Now()}
	inFlight := &delivery.InFlight{Owners: owners{w: w, name: name}, Clock: c}
	w.locked(func() { w.mu.inFlight = append(w.mu.inFlight, inFlight) })
	config := routingservice.Config{
		Node: name, Router: router, Store: w, Owners: owners{w: w, name: name}, Peers: peers, Silences: w,
		Handover: handover, InFlight: inFlight,
		Clock: c, Timer: c, Observer: w,
	}
	if name == "trial" {
		config.TrialLog = trial.Store{Next: w}
	}
	s := routingservice.New(config)
	var running sync.WaitGroup
	running.Go(func() { _ = s.Run(w.t.Context()) })
	w.t.Cleanup(running.Wait)
	return s
}

func inWorld(t *testing.T, test func(w *world)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) { test(newWorld(t)) })
}

func sent(state string, firing ...routing.Alert) routing.LogEntry {
	return routing.LogEntry{
		SentAt: time.Now(), ExpiresAt: time.Now().Add(time.Hour), State: []byte(state), Firing: firing,
	}
}

func (w *world) expectEntry(node, want string) {
	w.t.Helper()
	if got, err := w.term(node).LastSent(w.t.Context(), "key"); err != nil || string(got.State) != want {
		w.t.Errorf("the log of %s has %q, %v; want %q", node, got.State, err, want)
	}
}

func (w *world) expectLate(want ...routing.Source) {
	w.t.Helper()
	if got, err := w.term("a").Sync(w.t.Context()); err != nil || !slices.Equal(got, want) {
		w.t.Errorf("Sync = %v, %v; want the late sources %v", got, err, want)
	}
}

func TestWaitIsBounded(t *testing.T) {
	inWorld(t, func(w *world) {
		w.mu.alerts = map[routing.Source][]string{1: {"Slow"}}
		s := w.start("a")
		w.expect(handover+time.Second, "a starts Slow")
		w.expect(routing.WaitMax - 2*time.Second)
		w.expectLate(2)
		w.expect(2 * time.Second)
		w.expectLate()
		w.locked(func() { w.mu.alerts[1] = []string{"Hot"} })
		w.expect(time.Second, "a puts -Slow Hot")
		if listed, err := s.AlertGroups(w.t.Context()); err != nil || listed.MissingSources != 1 {
			w.t.Errorf("the API says %+v, %v; want one missing source", listed, err)
		}
		w.expect(0, "a lists Hot")
	})
}

func TestGroupThatFailsOverIsLate(t *testing.T) {
	inWorld(t, func(w *world) {
		w.start("a")
		w.expect(handover+time.Second, "a starts")
		w.locked(func() { w.mu.alerts = map[routing.Source][]string{1: {"Slow"}} })
		w.expectLate(2)
		w.expect(0, "a puts Slow")
		w.locked(func() { w.mu.alerts[2] = []string{"Down"} })
		w.expectLate()
		w.expect(0, "a puts Down")
	})
}

func TestAlertsResolveOnlyWhenTheirGroupIsRemoved(t *testing.T) {
	inWorld(t, func(w *world) {
		w.mu.alerts = map[routing.Source][]string{1: {"Both"}, 2: {"Both", "Down"}}
		w.start("a")
		w.expect(handover+time.Second, "a starts Both Down")
		w.locked(func() { delete(w.mu.alerts, 2) })
		w.expect(10 * time.Minute)
		w.locked(func() { w.mu.groups = []uint64{1} })
		w.expect(time.Second, "a puts -Down")
	})
}

func TestFailoverAndReload(t *testing.T) {
	inWorld(t, func(w *world) {
		w.mu.alerts[1] = []string{"Down", "Gone"}
		w.start("a")
		w.start("b")
		w.expect(handover+time.Second, "a starts Down Gone")
		w.term("a").Record(w.t.Context(), "key", sent("first", alert(1, "Down"), alert(1, "Gone")))
		w.locked(func() { w.mu.owner, w.mu.alerts[1] = "b", []string{"Down"} })
		if w.term("a").IsOwner() {
			w.t.Error("the previous router may still send")
		}
		w.expect(handover-time.Second, "a stops")
		w.expect(2*time.Second, "b starts -Gone Down")
		w.expectEntry("b", "first")
		w.term("b").Record(w.t.Context(), "key", sent("second", alert(1, "Down")))
		w.expectEntry("a", "second") // as a router that was paused reads it
		w.locked(func() { w.mu.generation++ })
		w.expect(2*time.Second, "b stops", "b starts Down")
	})
}

func TestLateRecordDoesNotReplaceANewerOne(t *testing.T) {
	inWorld(t, func(w *world) {
		w.start("a")
		w.start("b")
		w.expect(handover+time.Second, "a starts")
		late := sent("old")
		w.locked(func() { w.mu.owner = "b" })
		w.expect(handover+time.Second, "a stops", "b starts")
		w.term("b").Record(w.t.Context(), "key", sent("new"))
		w.term("a").Record(w.t.Context(), "key", late)
		w.start("c")
		w.locked(func() { w.mu.owner = "c" })
		w.expect(handover+time.Second, "b stops", "c starts")
		w.expectEntry("c", "new")
	})
}

func TestReturningRouterForgetsWhatAnotherHasDeleted(t *testing.T) {
	f := func(writeErr error, away time.Duration) {
		inWorld(t, func(w *world) {
			w.start("a")
			w.start("b")
			w.expect(handover+time.Second, "a starts")
			w.locked(func() { w.mu.writeErr = writeErr })
			w.term("a").Record(w.t.Context(), "key", sent("firing", alert(1, "Down")))
			w.locked(func() { w.mu.owner = "" })
			w.expect(2*time.Second, "a stops")
			w.locked(func() { w.mu.owner, w.mu.writeErr = "b", nil })
			time.Sleep(handover + time.Second)
			w.term("b").Record(w.t.Context(), "key",
				routing.LogEntry{SentAt: time.Now(), ExpiresAt: time.Now().Add(time.Second)})
			time.Sleep(away)
			w.locked(func() { w.mu.owner, w.mu.events = "a", nil })
			w.expect(handover+time.Second, "b stops", "a starts")
			w.expectEntry("a", "")
		})
	}
	f(nil, time.Minute)
	f(errors.New("no quorum"), 15*time.Minute)
}

func TestNewRouterWaitsForADeliveryInFlight(t *testing.T) {
	inWorld(t, func(w *world) {
		w.start("a")
		w.start("b")
		w.expect(handover+time.Second, "a starts")
		began := time.Now()
		end := w.term("a").BeginAttempt("key")
		defer w.term("a").BeginAttempt("hanging")()
		time.AfterFunc(7*time.Second, func() {
			w.term("a").Record(w.t.Context(), "key", sent("slow"))
			end()
		})
		w.locked(func() { w.mu.owner = "b" })
		w.expect(handover+time.Second, "a stops", "b starts")
		f := func(key, want string, wantAt time.Duration) {
			w.t.Helper()
			got, err := w.term("b").LastSent(w.t.Context(), key)
			if at := time.Since(began).Truncate(time.Second); err != nil || string(got.State) != want || at != wantAt {
				w.t.Errorf("%s: %q, %v after %v; want %q after %v", key, got.State, err, at, want, wantAt)
			}
		}
		f("other", "", handover+time.Second)
		f("key", "slow", 7*time.Second)
		f("hanging", "", delivery.InFlightMax)
	})
}

func TestEntryThatCannotBeStored(t *testing.T) {
	inWorld(t, func(w *world) {
		a := w.start("a")
		w.start("b")
		w.expect(handover+time.Second, "a starts")
		w.locked(func() { w.mu.writeErr = fault.New(fault.Unavailable, "disk_full", "the disk is full") })
		w.term("a").Record(w.t.Context(), "key", sent("kept"))
		w.expect(2 * time.Second)
		w.expectEntry("a", "kept")
		if got := a.Failure(); !strings.Contains(got, "the disk is full") {
			w.t.Errorf("Failure() = %q, want the store's error", got)
		}
		w.locked(func() { w.mu.writeErr = nil })
		w.expect(2 * time.Second)
		if got := a.Failure(); got != "" {
			w.t.Errorf("Failure() = %q after the store has recovered", got)
		}
		w.locked(func() { w.mu.owner = "b" })
		w.expect(handover+time.Second, "a stops", "b starts")
		w.expectEntry("b", "kept")
	})
}

func TestRecordsAreRenewedUntilTheyExpire(t *testing.T) {
	inWorld(t, func(w *world) {
		s := w.start("a")
		w.expect(handover+time.Second, "a starts")
		w.term("a").Record(w.t.Context(), "key", sent("x"))
		posted := routing.Alert{
			Labels: map[string]string{"alertname": "Long"}, ValidUntil: time.Now().Add(40 * time.Minute),
		}
		if err := s.PostAlerts(w.t.Context(), []routing.Alert{posted}); err != nil {
			w.t.Fatal(err)
		}
		f := func(want int) {
			w.t.Helper()
			for _, kind := range []string{"routing/log", "routing/alerts"} {
				records, err := w.Load(w.t.Context(), kind)
				if err != nil || len(records) != want ||
					want > 0 && time.Since(records[0].Version.Time()) > 30*time.Minute {
					w.t.Errorf("%s has %v, %v; want %d recent records", kind, records, err, want)
				}
			}
		}
		w.expect(35*time.Minute, "a puts Long")
		f(1)
		w.expect(30*time.Minute, "a puts -Long")
		f(0)
	})
}

func TestHugeEntryKeepsItsState(t *testing.T) {
	inWorld(t, func(w *world) {
		w.start("a")
		w.start("b")
		w.expect(handover+time.Second, "a starts")
		var noise strings.Builder // does not compress into a record
		for range 20_000 {
			noise.WriteString(rand.Text())
		}
		wordy := alert(1, "Wordy")
		wordy.Annotations = map[string]string{"text": noise.String()}
		w.term("a").Record(w.t.Context(), "other", sent("", wordy))
		w.term("a").Record(w.t.Context(), "many", sent("", slices.Repeat([]routing.Alert{alert(1, "Many")}, 10_000)...))
		w.term("a").Record(w.t.Context(), "key", sent("huge", alert(1, noise.String())))
		w.locked(func() { w.mu.owner = "b" })
		w.expect(handover+time.Second, "a stops", "b starts -Many -Wordy")
		w.expectEntry("b", "huge")
	})
}

func TestPostedAlerts(t *testing.T) {
	inWorld(t, func(w *world) {
		w.start("a")
		b := w.start("b")
		w.expect(handover+time.Second, "a starts")
		backup := routing.Alert{Labels: map[string]string{"alertname": "Backup"}}
		if err := b.PostAlerts(w.t.Context(), []routing.Alert{{}, backup}); fault.KindOf(err) != fault.Invalid {
			w.t.Errorf("an alert without labels: %v, want Invalid", err)
		}
		w.expect(40*time.Second, "a puts Backup")
		if err := b.PostAlerts(w.t.Context(), []routing.Alert{backup}); err != nil {
			w.t.Fatal(err)
		}
		w.expect(time.Second) // it keeps its start
		w.locked(func() { w.mu.owner = "b" })
		w.expect(50*time.Second, "a stops", "b starts Backup")
		w.expect(10*time.Second, "b puts -Backup")
	})
}

// mapStore keeps the posted alerts in a map, which is faster than samples.
type mapStore struct {
	outbound.NotificationStore
	alerts map[string]outbound.NotificationRecord
}

func (s *mapStore) Load(ctx context.Context, kind string, keys ...string) ([]outbound.NotificationRecord, error) {
	if kind != "routing/alerts" {
		return s.NotificationStore.Load(ctx, kind, keys...)
	}
	return slices.Collect(maps.Values(s.alerts)), nil
}

func (s *mapStore) Save(ctx context.Context, kind string, records []outbound.NotificationRecord) error {
	if kind != "routing/alerts" {
		return s.NotificationStore.Save(ctx, kind, records)
	}
	for _, r := range records {
		s.alerts[r.Key] = r
	}
	return nil
}

func TestLimitOfPostedAlerts(t *testing.T) {
	samples, router := &samplestore.Store{}, outboundmock.NewMockAlertRouter(gomock.NewController(t))
	router.EXPECT().Config().Return(routing.Config{Generation: 1, ResolveTimeout: time.Hour}).AnyTimes()
	store := &mapStore{
		NotificationStore: ledger.New(
			samples,
			samples,
			samples,
			clock{},
		),
		alerts: map[string]outbound.NotificationRecord{},
	}
	stored := store.alerts
	s := routingservice.New(routingservice.Config{Node: "a", Router: router, Store: store, Clock: clock{time.Now()}})
	alerts := make([]routing.Alert, routingservice.PostedAlertsMax+1)
	for i := range alerts {
		alerts[i] = alert(routing.Posted, strconv.Itoa(i))
	}
	err := s.PostAlerts(t.Context(), alerts)
	if !errors.Is(err, routingservice.ErrTooManyAlerts) || len(stored) != routingservice.PostedAlertsMax {
		t.Fatalf("%d stored, %v; want the limit and its error", len(stored), err)
	}
	if err := s.PostAlerts(t.Context(), alerts[len(alerts)-1:]); !errors.Is(err, routingservice.ErrTooManyAlerts) {
		t.Errorf("one more in another request: %v, want the limit's error", err)
	}
	alerts[0].ValidUntil = time.Now().Add(-time.Second)
	if err := s.PostAlerts(t.Context(), []routing.Alert{alerts[0], alerts[1], alerts[len(alerts)-1]}); err != nil {
		t.Errorf("resolving one alert, repeating one and adding one at the limit: %v", err)
	}
}

func TestGroupsThatCannotBeCollectedAreAFailure(t *testing.T) {
	inWorld(t, func(w *world) {
		a := w.start("a")
		w.expect(handover+time.Second, "a starts")
		f := func(nodeErr error, after time.Duration, want string) {
			w.t.Helper()
			w.locked(func() { w.mu.nodeErr = nodeErr })
			time.Sleep(after)
			if got := a.Failure(); got != want {
				w.t.Errorf("Failure() = %q, want %q", got, want)
			}
		}
		slow := fault.New(fault.Timeout, "slow", "too slow")
		f(slow, routing.WaitMax-2*time.Second, "")
		f(slow, 4*time.Second, "the alerts of 2 rule groups cannot be collected: node a: too slow")
		f(nil, 2*time.Second, "")
	})
}

func TestMaintenanceDoesNotOverwriteAPost(t *testing.T) {
	f := func(lasts time.Duration) {
		inWorld(t, func(w *world) {
			a := w.start("a")
			post := func(url string, lasts time.Duration) {
				posted := alert(routing.Posted, "Backup")
				posted.GeneratorURL, posted.ValidUntil = url, time.Now().Add(lasts)
				if err := a.PostAlerts(w.t.Context(), []routing.Alert{posted}); err != nil {
					w.t.Error(err)
				}
			}
			post("first", lasts)
			time.Sleep(16 * time.Minute)
			w.locked(func() {
				w.mu.beforeSave = func() {
					post("second", time.Hour)
					time.Sleep(time.Second)
				}
			})
			time.Sleep(5 * time.Minute)
			records, err := w.Load(w.t.Context(), "routing/alerts")
			if err != nil || len(records) != 1 || !strings.Contains(string(records[0].Value), "second") {
				w.t.Errorf("got %v, %v; want the second post", records, err)
			}
		})
	}
	f(time.Minute) // is deleted
	f(time.Hour)   // is renewed
}

func TestLateRecordOfTheSameRouter(t *testing.T) {
	inWorld(t, func(w *world) {
		w.start("a")
		late := sent("old")
		w.expect(handover+time.Second, "a starts")
		w.term("a").Record(w.t.Context(), "key", sent("new"))
		w.term("a").Record(w.t.Context(), "key", late)
		w.expectEntry("a", "new")
	})
}

func TestTrialOfAllNodesMakesRepeatsDue(t *testing.T) {
	inWorld(t, func(w *world) {
		f := func(want bool) {
			w.t.Helper()
			got, err := w.term("a").LastSent(w.t.Context(), "key")
			if err != nil || got.RepeatDue != want || len(got.Firing) != 1 {
				w.t.Errorf("LastSent=%+v, %v, want one alert and RepeatDue=%v", got, err, want)
			}
		}
		w.start("a")
		w.start("trial")
		w.expect(handover+time.Second, "a starts")
		w.term("a").Record(w.t.Context(), "key", sent("first", alert(1, "Down")))
		w.locked(func() { w.mu.owner = "trial" })
		w.expect(time.Minute, "a stops", "trial starts")
		f(false)
		w.locked(func() { w.mu.settings = map[string]string{health.OptionTrial: "true"} })
		w.expect(2 * time.Second)
		f(true)
	})
}
