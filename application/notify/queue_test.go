package notify_test

import (
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/application/health"
	"github.com/raftmetrics/raftmetrics/domain/alerting/notification"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

func TestEachChangeIsSentOnce(t *testing.T) {
	inWorld(t, func(w *world) {
		w.fire("a")
		w.evaluate(3)
		w.expect("a fires")
		w.failOver()
		w.evaluate(3)
		w.expect()
		w.resolve("a")
		w.evaluate(2)
		w.expect("a resolved")
		w.failOver()
		w.evaluate(2)
		w.expect()
		w.fire("a")
		w.evaluate(1)
		w.expect("a fires")
		delete(w.alerts, "a") // as when its rule is removed
		w.failOver()
		w.evaluate(1)
		w.expect("a resolved")
	})
}

// TestQueueSurvivesFailover has an alert that fires twice and is forgotten by its rule while the receiver is down.
func TestQueueSurvivesFailover(t *testing.T) {
	for _, name := range []string{"a", strings.Repeat("hashed", 1000)} {
		inWorld(t, func(w *world) {
			w.webhook.respondWith(errDown)
			var fired []time.Time
			for range 2 {
				w.fire(name)
				fired = append(fired, time.Now())
				w.evaluate(1)
				w.resolve(name)
				w.evaluate(1)
			}
			ended := w.alerts[name].ResolvedAt
			clear(w.alerts)
			w.failOver()
			w.evaluate(2)
			w.webhook.respondWith(nil)
			w.evaluate(4)
			got := w.expect(name+" fires", name+" fires", name+" resolved")
			for i, n := range got {
				complete := n.Annotations["summary"] == "about "+name && n.Source != "" && n.Labels["cluster"] == "eu"
				if !complete || !n.Fired.Equal(fired[min(i, 1)]) || i == 2 && !n.Ended.Equal(ended) {
					w.t.Errorf("notification %d is %.40v", i, n)
				}
			}
		})
	}
}

// TestChangesDuringHandoverAreKept has an alert that fires and resolves before the new owner may read the ledger.
func TestChangesDuringHandoverAreKept(t *testing.T) {
	inWorld(t, func(w *world) {
		w.handover = 12 * time.Second
		w.failOver()
		w.fire("a")
		w.evaluate(1)
		w.resolve("a")
		w.evaluate(1)
		w.expect()
		w.evaluate(1)
		w.expect("a fires", "a resolved")
	})
}

func TestNewOwnerWaitsForADeliveryInFlight(t *testing.T) {
	inWorld(t, func(w *world) {
		w.webhook.respondBy(func(notification.Notification) error {
			time.Sleep(12 * time.Second)
			return nil
		})
		w.fire("a")
		w.evaluate(1)
		w.webhook.respondWith(nil)
		w.stop = func() {} // The previous owner keeps running.
		w.failOver()
		w.fire("b")
		w.evaluate(3)
		w.expect("b fires", "a fires")
		w.resolve("a")
		w.evaluate(1)
		w.expect("a resolved")
	})
}

func TestReturningGroupWaitsForHandover(t *testing.T) {
	inWorld(t, func(w *world) {
		w.handover = 7 * time.Second
		w.failOver()
		w.evaluate(2)
		w.groups.lost.Store(true)
		wait(w.handover)
		w.groups.lost.Store(false)
		w.fire("a")
		w.evaluate(1)
		w.expect()
		w.evaluate(1)
		w.expect("a fires")
	})
}

// TestLedgerWithoutRecords starts from what release 078e8c6 stores, and expects entries that it can continue from.
func TestLedgerWithoutRecords(t *testing.T) {
	inWorld(t, func(w *world) {
		write := func(name string, phase notification.Phase) {
			key := outbound.LedgerKey{Group: testGroup.Key(), Alert: `{"alertname":"` + name + `"}`}
			entry := outbound.LedgerEntry{
				LedgerKey: key, Progress: notification.Progress{Fired: time.Now(), Phase: phase},
			}
			if err := w.ledger.Write(w.t.Context(), []outbound.LedgerEntry{entry}); err != nil {
				w.t.Fatal(err)
			}
			w.fire(name)
		}
		write("pending", notification.Pending)
		write("delivered", notification.Delivered)
		w.evaluate(1)
		if n := w.expect("pending fires")[0]; n.Annotations["summary"] != "about pending" {
			w.t.Errorf("the annotations are %v", n.Annotations)
		}
		write("gone", notification.Pending)
		delete(w.alerts, "gone")
		w.failOver()
		w.evaluate(1)
		w.expect("gone fires", "gone resolved")

		w.webhook.respondWith(errDown)
		w.fire("new")
		w.evaluate(1)
		entries, err := w.ledger.Read(w.t.Context(), outbound.LedgerKey{Alert: `{"alertname":"new"}`})
		if err != nil || len(entries) != 1 || entries[0].Number() != float64(w.alerts["new"].FiredAt.UnixMilli()*8+1) {
			w.t.Errorf("the entries are %v, %v; want a pending one", entries, err)
		}
	})
}

// TestRetriesHaveTheSameText has an alert whose value changes. Only a rejected text is replaced.
func TestRetriesHaveTheSameText(t *testing.T) {
	for want, failure := range map[string]error{"1": errDown, "2": errRejected} {
		inWorld(t, func(w *world) {
			w.webhook.respondWith(failure)
			w.fire("a")
			a := w.alerts["a"]
			for _, value := range []string{"1", "2"} {
				a.Annotations = map[string]string{"value": value}
				w.alerts["a"] = a
				w.evaluate(1)
			}
			w.webhook.respondWith(nil)
			wait(5 * time.Minute)
			if got := w.expect("a fires")[0].Annotations["value"]; got != want {
				w.t.Errorf("after %v the value is %s, want %s", failure, got, want)
			}
		})
	}
}

func TestNewFiringSupersedesResolution(t *testing.T) {
	for _, failure := range []error{errDown, errRejected} {
		inWorld(t, func(w *world) {
			w.webhook.respondBy(func(n notification.Notification) error {
				if n.Fires() {
					return nil
				}
				return failure
			})
			w.fire("a")
			w.evaluate(1)
			w.resolve("a")
			w.evaluate(20)
			w.fire("a")
			w.evaluate(1)
			w.expect("a fires", "a fires")
			if s := w.node.QueueStatus(); s.Counts[notification.Superseded] != 1 || s.Backlog != 0 || s.Failure != nil {
				w.t.Errorf("the status is %+v", s)
			}
			w.webhook.respondWith(nil)
			w.failOver()
			w.evaluate(100)
			w.expect()
		})
	}
}

func TestRejectionIsRetriedSlowly(t *testing.T) {
	inWorld(t, func(w *world) {
		w.webhook.respondWith(errRejected)
		w.fire("a")
		w.evaluate(100)
		if w.webhook.requests != 2 || len(w.node.Failures()) != 1 {
			w.t.Fatalf("%d requests and the failures %v, want 2 and one", w.webhook.requests, w.node.Failures())
		}
		w.webhook.respondWith(nil)
		wait(5 * time.Minute)
		w.expect("a fires")
		if errs := w.node.Failures(); errs != nil {
			w.t.Errorf("Failures=%v after the delivery", errs)
		}
	})
}

func TestRetriesHaveJitter(t *testing.T) {
	inWorld(t, func(w *world) {
		times := make(chan time.Time, 100)
		w.webhook.respondBy(func(notification.Notification) error { times <- time.Now(); return errDown })
		w.fire("a")
		w.fire("b")
		w.evaluate(1)
		_, _ = <-times, <-times
		if first, second := <-times, <-times; first.Equal(second) {
			w.t.Errorf("both are retried at %v", first)
		}
		w.kill()
	})
}

func TestEmptyNotificationIsDone(t *testing.T) {
	inWorld(t, func(w *world) {
		w.webhook.respondWith(outbound.ErrEmptyNotification)
		w.fire("a")
		w.evaluate(100)
		if s := w.node.QueueStatus(); w.webhook.requests != 1 || s.Counts[notification.Empty] != 1 || s.Failure != nil {
			w.t.Errorf("%d requests, status %+v", w.webhook.requests, s)
		}
	})
}

// TestExpiry has a receiver that is down for more than a day, during which the group fails over.
func TestExpiry(t *testing.T) {
	inWorld(t, func(w *world) {
		w.webhook.respondWith(errDown)
		w.fire("a")
		w.evaluate(1)
		wait(31 * time.Minute) // just after a renewal
		s := w.node.QueueStatus()
		if s.Backlog != 1 || s.Overdue != 1 || health.WebhookBacklog(s) == "" ||
			w.node.CheckDelivery(w.t.Context()) == nil {
			w.t.Errorf("the backlog is not reported: %+v", s)
		}
		w.failOver()
		w.evaluate(1)
		wait(23 * time.Hour)
		if s := w.node.QueueStatus(); s.Backlog != 1 || health.NotificationsDropped(s) != "" {
			w.t.Errorf("within a day the status is %+v", s)
		}
		wait(time.Hour)
		s = w.node.QueueStatus()
		if s.Counts[notification.Expired] != 1 || health.WebhookBacklog(s) != "" ||
			health.NotificationsDropped(s) == "" {
			w.t.Errorf("after a day the status is %+v", s)
		}
		w.resolve("a")
		w.evaluate(1)
		w.webhook.respondWith(nil)
		w.evaluate(2)
		w.expect("a resolved")
	})
}

func TestUntrustedClockExpiresNothing(t *testing.T) {
	inWorld(t, func(w *world) {
		w.trusted.Store(time.Now().UnixMicro())
		w.webhook.respondWith(errDown)
		w.fire("a")
		w.evaluate(1)
		wait(25 * time.Hour)
		w.webhook.respondWith(nil)
		wait(5 * time.Minute)
		w.expect("a fires")
	})
}

func TestFlappingAlertOverflows(t *testing.T) {
	inWorld(t, func(w *world) {
		w.webhook.respondWith(errDown)
		for range notification.FiringsMax + 3 {
			w.fire("a")
			w.evaluate(1)
		}
		w.webhook.respondWith(nil)
		wait(5 * time.Minute)
		got := w.expect(slices.Repeat([]string{"a fires"}, notification.FiringsMax)...)
		s := w.node.QueueStatus()
		if !got[len(got)-1].Fired.Equal(w.alerts["a"].FiredAt) || s.Counts[notification.Overflowed] != 3 {
			w.t.Errorf("the last firing is %v, the status %+v", got[len(got)-1].Fired, s)
		}
	})
}

// TestFailingNotificationsHoldUpNoOther has a receiver that responds to a hundred alerts with 500.
func TestFailingNotificationsHoldUpNoOther(t *testing.T) {
	inWorld(t, func(w *world) {
		w.webhook.respondBy(func(n notification.Notification) error {
			if n.Labels["alertname"] == "good" {
				return nil
			}
			return errDown
		})
		for i := range 100 {
			w.fire(strconv.Itoa(i))
		}
		w.evaluate(24)
		w.fire("good")
		w.evaluate(1)
		w.expect("good fires")
	})
}

func TestSilence(t *testing.T) {
	inWorld(t, func(w *world) {
		w.muted.Store("a", true)
		w.muted.Store("b", true)
		w.fire("a")
		w.fire("b")
		w.evaluate(3)
		w.resolve("b")
		w.evaluate(1)
		w.expect()
		w.muted.Clear()
		w.evaluate(1)
		w.expect("a fires")
	})
}

// TestSilenceKeepsTheLastResolution expects that a receiver which knows of a firing learns of its end.
func TestSilenceKeepsTheLastResolution(t *testing.T) {
	for _, supersededFirst := range []bool{false, true} {
		inWorld(t, func(w *world) {
			w.fire("a")
			w.evaluate(1)
			w.expect("a fires")
			w.webhook.respondWith(errDown)
			w.fire("a")
			if supersededFirst {
				w.evaluate(1)
			}
			w.muted.Store("a", true)
			w.evaluate(1)
			w.resolve("a")
			w.evaluate(1)
			w.webhook.respondWith(nil)
			w.muted.Clear()
			w.evaluate(1)
			w.expect("a resolved")
		})
	}
}

func TestOutage(t *testing.T) {
	inWorld(t, func(w *world) {
		w.fire("a")
		w.fire("b")
		w.evaluate(1)
		if got := w.webhook.take(); len(got) != 2 {
			w.t.Fatalf("the webhook accepted %v, want two", got)
		}
		w.samples.Down.Store(true)
		wait(time.Hour) // Nothing is evaluated.
		w.fire("c")
		w.resolve("c")
		delete(w.alerts, "b")
		w.samples.Down.Store(false)
		w.failOver()
		w.evaluate(3)
		w.expect("b resolved")
	})
}
