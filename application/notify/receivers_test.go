package notify_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmetrics/raftmetrics/application/notify"
	"github.com/raftmetrics/raftmetrics/domain/ownership"
)

func TestWebhookDelivery(t *testing.T) {
	inWorld(t, func(w *world) {
		expect := func(when string, want ownership.Delivery) {
			w.t.Helper()
			if got := w.node.Delivery(); got != [ownership.Receivers]ownership.Delivery{ownership.Webhook: want} {
				w.t.Errorf("%s: Delivery = %v, want %v for the webhook only", when, got, want)
			}
		}
		expect("at the start", ownership.Working)
		w.webhook.respondWith(tooMany(0))
		w.fire("a")
		w.evaluate(2)
		expect("when rate-limited", ownership.Working)
		w.webhook.respondWith(errDown)
		w.evaluate(360)
		expect("while retrying", ownership.Failing)
		w.webhook.respondWith(nil)
		w.evaluate(61)
		expect("after a success", ownership.Working)

		w.webhook.respondWith(errDown)
		w.fire("b")
		w.evaluate(2)
		w.kill()
		wait(9 * time.Minute)
		expect("after losing the group", ownership.Failing)
		wait(2 * time.Minute)
		expect("much later", ownership.Working)
	})
}

func TestAlertmanagerDelivery(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		managers := &alertmanagers{count: 2, failing: 2}
		n := notify.New(notify.Config{Alertmanagers: managers, Clock: clock{time.Now()}})
		for i, want := range []ownership.Delivery{ownership.Working, ownership.Failing, ownership.Working} {
			if got := n.Delivery()[ownership.Alertmanagers]; got != want {
				t.Errorf("step %d: Delivery = %v, want %v", i, got, want)
			}
			time.Sleep(5 * time.Second)
			managers.failing = 2 - i
		}
	})
}
