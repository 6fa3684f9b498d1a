package notify_test

import (
	"maps"
	"slices"
	"testing"
	"time"
)

func TestNewOwnerSendsTheQueueWithoutAnEvaluation(t *testing.T) {
	inWorld(t, func(w *world) {
		w.handover = 3 * time.Second
		for _, name := range []string{"ended", "lasts"} { // one by one, since alerts are sent in any order
			w.fire(name)
			w.evaluate(1)
			w.expect(name + " fires")
		}
		w.webhook.respondWith(errDown)
		w.resolve("ended")
		w.fire("new")
		w.evaluate(1)
		w.failOver()
		w.webhook.respondWith(nil)
		wait(5 * time.Second)
		got := map[string]bool{}
		for _, n := range w.webhook.take() {
			got[n.Annotations["summary"]] = n.Fires()
		}
		if want := map[string]bool{"about ended": false, "about new": true}; !maps.Equal(got, want) {
			w.t.Errorf("the webhook accepted %v, want %v", got, want)
		}
		wait(10 * time.Minute)
		w.evaluate(2)
		w.expect()
	})
}

// TestStaleObservationEndsNoLaterFiring has a previous owner that evaluates once more, and sees an alert start. The new
// owner passes on the state before that, before or after it has read the queue.
func TestStaleObservationEndsNoLaterFiring(t *testing.T) {
	for _, takeover := range []time.Duration{0, 5 * time.Second} {
		for _, response := range []error{nil, errDown} {
			inWorld(t, func(w *world) {
				w.evaluate(1)
				previous, owned, stored := w.node, w.groups, time.Now()
				w.stop = nil
				w.handover = 3 * time.Second
				w.failOver()
				wait(time.Second)
				w.fire("a")
				previous.Notify(testGroup, time.Now(), slices.Collect(maps.Values(w.alerts)))
				wait(time.Second / 2)
				owned.lost.Store(true)
				first := w.expect("a fires")[0]
				w.webhook.respondWith(response)
				wait(takeover)
				w.node.Notify(testGroup, stored, nil)
				wait(5 * time.Second)
				w.node.Notify(testGroup, stored, nil)
				w.evaluate(1)
				w.webhook.respondWith(nil)
				w.evaluate(3)
				w.expect()
				w.resolve("a")
				w.evaluate(1)
				if end := w.expect("a resolved")[0]; !end.Fired.Equal(first.Fired) {
					w.t.Errorf("the firing of %v is resolved, want that of %v", end.Fired, first.Fired)
				}
			})
		}
	}
}

// TestFiringFromTheFutureResolves has clocks that were an hour ahead.
func TestFiringFromTheFutureResolves(t *testing.T) {
	inWorld(t, func(w *world) {
		a := firing("a")
		a.FiredAt = a.FiredAt.Add(time.Hour)
		w.alerts["a"] = a
		w.evaluate(1)
		w.expect("a fires")
		w.failOver()
		delete(w.alerts, "a")
		w.evaluate(1)
		w.expect("a resolved")
	})
}

func TestTakeoversDelayNoEndOfARemovedGroup(t *testing.T) {
	inWorld(t, func(w *world) {
		w.fire("a")
		w.evaluate(1)
		w.expect("a fires")
		w.removed.Store(true)
		for i := range 6 {
			w.groups.lost.Store(i%2 == 0)
			wait(90 * time.Second)
		}
		w.expect("a resolved")
	})
}
