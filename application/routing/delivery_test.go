package routing_test

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/notification"
	"github.com/raftmetrics/raftmetrics/domain/alerting/routing"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

func TestConfirmWaitsUntilADeliveryCanBeRecorded(t *testing.T) {
	inWorld(t, func(w *world) {
		a := w.start("a")
		w.expect(handover+time.Second, "a starts")
		confirm := func() {
			if entry, err := w.term("a").Confirm(w.t.Context(), "key"); err == nil {
				w.note("confirmed "+string(entry.State), nil)
			}
		}
		w.term("a").Record(w.t.Context(), "key", sent("first"))
		w.locked(func() { w.mu.writeErr = fault.New(fault.Unavailable, "no_leader", "cut off; try again") })
		go confirm()
		w.expect(5 * time.Minute)
		if got := a.Failure(); !strings.HasSuffix(got, "cut off") {
			w.t.Errorf("Failure() = %q, want the store's error", got)
		}
		w.locked(func() { w.mu.writeErr = nil })
		w.expect(time.Second, "confirmed first")
		w.locked(func() { w.mu.writeErr = fault.New(fault.DiskFull, "disk_full", "full") })
		go confirm()
		w.expect(0, "confirmed first")
	})
}

func TestConfirmSeesARecordThatOvertakesItsProbe(t *testing.T) {
	inWorld(t, func(w *world) {
		w.start("a")
		w.start("b")
		w.expect(handover+time.Second, "a starts")
		w.locked(func() { w.mu.owner = "b" })
		w.expect(handover+time.Second, "a stops", "b starts")
		w.locked(func() {
			w.mu.beforeSave = func() {
				w.term("b").Record(w.t.Context(), "key", sent("by b"))
				time.Sleep(5 * time.Minute) // a is paused
			}
		})
		if got, err := w.term("a").Confirm(w.t.Context(), "key"); err != nil || string(got.State) != "by b" {
			w.t.Errorf("Confirm = %q, %v; want the entry of b", got.State, err)
		}
	})
}

func TestFailingIntegrationsOutlastTheTerm(t *testing.T) {
	inWorld(t, func(w *world) {
		a := w.start("a")
		w.expect(handover+time.Second, "a starts")
		f := func(receiver string, err error, after time.Duration, want int) {
			w.t.Helper()
			w.term("a").Attempted(notification.Response{Receiver: receiver, Err: err})
			time.Sleep(after)
			if got := a.FailingIntegrations(); got != want {
				w.t.Errorf("%d integrations fail, want %d", got, want)
			}
		}
		down := errors.New("down")
		f("chat", fault.New(fault.Exhausted, "receiver_fails", "429"), time.Minute, 0)
		f("pager", down, 4*time.Second, 0)
		f("chat", nil, time.Second, 1)
		f("chat", down, 5*time.Second, 2)
		w.locked(func() { w.mu.owner = "b" })
		f("chat", nil, 9*time.Minute, 1)
		f("chat", nil, time.Minute, 0)
	})
}

func TestAlertsOfAMissingGroupAreStale(t *testing.T) {
	inWorld(t, func(w *world) {
		w.mu.alerts = map[routing.Source][]string{1: {"Both"}, 2: {"Both", "Watchdog"}}
		w.start("a")
		w.expect(handover+time.Second, "a starts Both Watchdog")
		isStale := func(name string) bool { return w.term("a").IsStale(new(alert(2, name))) }
		w.locked(func() { delete(w.mu.alerts, 2) })
		w.expect(routing.WaitMax + time.Second)
		if !isStale("Watchdog") || isStale("Both") {
			w.t.Errorf("stale: Watchdog %v, Both %v; want only Watchdog", isStale("Watchdog"), isStale("Both"))
		}
		w.locked(func() { w.mu.alerts[2] = []string{"Watchdog"} })
		w.expect(2 * time.Second)
		if isStale("Watchdog") {
			w.t.Error("Watchdog is stale although its group is back")
		}
	})
}

func TestListingsAreShared(t *testing.T) {
	inWorld(t, func(w *world) {
		w.mu.owner = ""
		w.mu.alerts = map[routing.Source][]string{1: {"Down"}} // so each listing waits for group 2
		s := w.start("a")
		list := func() {
			if _, err := s.AlertGroups(w.t.Context()); err != nil {
				w.t.Error(err)
			}
		}
		impatient, cancel := context.WithTimeout(w.t.Context(), time.Second)
		defer cancel()
		began := time.Now()
		var requests sync.WaitGroup
		requests.Go(func() { _, _ = s.AlertGroups(impatient) })
		synctest.Wait()
		for range 30 {
			requests.Go(list)
		}
		requests.Wait()
		if took := time.Since(began); took != 3*time.Second {
			w.t.Errorf("30 requests took %v, want the wait of one", took)
		}
		list()
		w.expect(0, "a lists Down")
		if err := s.PostAlerts(w.t.Context(), []routing.Alert{alert(routing.Posted, "New")}); err != nil {
			w.t.Fatal(err)
		}
		list()
		w.expect(0, "a lists Down New")
		w.locked(func() { w.mu.generation++ })
		list()
		w.expect(0, "a lists Down New")
	})
}
