package notify_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmetrics/raftmetrics/application/notify"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// TestRemovedGroup also expects nothing while a file is replaced, and a notice of its own if an alert fires further after all.
func TestRemovedGroup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.fire("a")
		w.evaluate(1)
		first := w.webhook.taken[0].Key()
		w.expect("a fires")
		w.remove(true)
		w.wait(3 * time.Minute)
		w.remove(false)
		w.wait(10 * time.Minute)
		w.expect()
		w.remove(true)
		w.takeOver()
		w.wait(10 * time.Minute)
		w.expect("a ended")
		w.remove(false)
		w.evaluate(3)
		if taken := w.webhook.taken; len(taken) > 0 && taken[0].Key() == first {
			t.Errorf("the key is %s again", first)
		}
		w.expect("a fires")
		w.takeOver()
		w.evaluate(3)
		w.expect()
		w.end("a")
		w.evaluate(3)
		w.expect("a ended")
	})
}

// TestOldEntriesAreDeleted expects that only those stay which are needed, also after days without a node.
func TestOldEntriesAreDeleted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.fire("a")
		w.fire("b")
		w.evaluate(1)
		w.end("a")
		w.evaluate(1)
		if got := w.webhook.said(); len(got) != 3 || len(w.store.newest) != 2 {
			t.Fatalf("the webhook took %q, there are %d entries", got, len(w.store.newest))
		}
		w.kill()
		w.wait(48 * time.Hour)
		w.takeOver()
		w.wait(2 * time.Hour)
		delete(w.alerts, "a")
		w.evaluate(1)
		w.expect()
		w.wait(25 * time.Hour)
		if len(w.store.newest) != 1 {
			t.Errorf("there are %d entries, want that of b", len(w.store.newest))
		}
		w.end("b")
		w.evaluate(1)
		w.expect("b ended")
	})
}

// TestOldStatesAreDeleted has no webhook, as with Alertmanagers only. While the clocks are not trusted, nothing is deleted.
func TestOldStatesAreDeleted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		states, c := &store{newest: map[string]metric.Sample{}}, clock{time.Now()}
		name, errName := metric.New(rule.StateName)
		series, errSeries := metric.NewSeries(name, metric.Tags{})
		one, err := metric.NewObservationAt(series, metric.Timestamp(time.Now().UnixMicro()), 1)
		if err := errors.Join(errName, errSeries, err); err != nil {
			t.Fatal(err)
		}
		if _, err := states.Record(t.Context(), inbound.RecordRequest{Observations: []metric.Observation{one}}); err != nil {
			t.Fatal(err)
		}
		var trusted atomic.Int64
		trusted.Store(time.Now().UnixMicro())
		node := notify.New(notify.Config{
			Ledger: &notify.Ledger{Recorder: states, Queries: states, Clock: c}, Leads: func(rule.Key) bool { return true },
			Clock: c, Timer: c, Times: func() outbound.Times {
				times := c.times()
				times.Retention.At = metric.Timestamp(trusted.Load())
				return times
			}, Report: func(action string, err error) { t.Errorf("%s: %v", action, err) },
		})
		ctx, stop := context.WithCancel(t.Context())
		done := make(chan error)
		go func() { done <- node.Run(ctx) }()
		for _, want := range []int{1, 0} {
			time.Sleep(40 * 24 * time.Hour)
			synctest.Wait()
			if len(states.newest) != want {
				t.Errorf("%d states are left, want %d", len(states.newest), want)
			}
			trusted.Store(time.Now().UnixMicro())
		}
		stop()
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
}
