package notify_test

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmetrics/raftmetrics/application/notify/ledger"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/support/samplestore"
)

// TestRemovedGroup also expects nothing while a file is replaced, and a new key if the alert comes back.
func TestRemovedGroup(t *testing.T) {
	inWorld(t, func(w *world) {
		w.fire("a")
		w.evaluate(1)
		first := w.expect("a fires")[0].Key()
		w.removed.Store(true)
		wait(3 * time.Minute)
		w.removed.Store(false)
		wait(10 * time.Minute)
		w.expect()
		w.removed.Store(true)
		w.failOver()
		wait(10 * time.Minute)
		w.expect("a resolved")
		w.removed.Store(false)
		w.evaluate(3)
		if w.expect("a fires")[0].Key() == first {
			w.t.Errorf("the key is %s again", first)
		}
		w.failOver()
		w.evaluate(3)
		w.expect()
		w.resolve("a")
		w.evaluate(3)
		w.expect("a resolved")
	})
}

// TestOldEntriesAreDeleted expects that those which are needed stay, even after days without a node.
func TestOldEntriesAreDeleted(t *testing.T) {
	inWorld(t, func(w *world) {
		w.fire("a")
		w.fire("b")
		w.evaluate(1)
		w.resolve("a")
		w.evaluate(1)
		if got, entries := len(w.webhook.take()), w.samples.Count(metric.NotificationLedgerName); got != 3 ||
			entries != 2 {
			w.t.Fatalf("%d notifications and %d entries, want 3 and 2", got, entries)
		}
		w.kill()
		wait(9 * 24 * time.Hour)
		w.failOver()
		wait(2 * time.Hour)
		delete(w.alerts, "a")
		w.evaluate(1)
		w.expect()
		wait(25 * time.Hour)
		for _, name := range []string{metric.NotificationLedgerName, metric.NotificationStoreName} {
			if got := w.samples.Count(name); got != 1 {
				w.t.Errorf("%s has %d series, want that of b", name, got)
			}
		}
		w.resolve("b")
		w.evaluate(1)
		w.expect("b resolved")
	})
}

// TestOldStatesAreDeleted has no webhook. While the clocks are not trusted, nothing is deleted.
func TestOldStatesAreDeleted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		samples, e := &samplestore.Store{}, &environment{}
		l := ledger.New(samples, samples, samples, clock{})
		name, errName := metric.New(metric.AlertStateName)
		series, errSeries := metric.NewSeries(name, metric.Tags{})
		state, errState := metric.NewObservationAt(series, metric.Timestamp(time.Now().UnixMicro()), 1)
		_, errRecord := samples.Record(t.Context(), inbound.RecordRequest{Observations: []metric.Observation{state}})
		errSave := l.Save(t.Context(), "kind", []outbound.NotificationRecord{{Key: "k", Value: []byte("v")}})
		if err := errors.Join(errName, errSeries, errState, errRecord, errSave); err != nil {
			t.Fatal(err)
		}
		c := e.config()
		c.Ledger, c.Groups = l, &groups{}
		start(t, c)
		for _, want := range []int{2, 0} {
			e.trusted.Store(time.Now().UnixMicro())
			wait(40 * 24 * time.Hour)
			got := samples.Count(metric.AlertStateName) + samples.Count(metric.NotificationStoreName)
			if got != want || e.failures.Load() > 0 {
				t.Errorf("%d series are left after %d failures, want %d", got, e.failures.Load(), want)
			}
		}
	})
}
