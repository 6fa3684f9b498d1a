package owners_test

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/ownership"
)

func TestPollsWaitForChanges(t *testing.T) {
	inWorld(t, "abc", func(w *world) {
		w.after(time.Minute, func() { w.polls = 0 })
		if links := 6; w.polls > 5*links {
			t.Errorf("%d polls in a minute without changes", w.polls)
		}
		const peak = 100 * time.Millisecond // too slow to stand in for a slow disk
		w.after(2*time.Second, func() { w.nodes["b"].diskPeak = peak })
		if !slices.ContainsFunc(w.nodes["a"].View().Live, func(r ownership.Report) bool { return r.Disk.Peak > peak }) {
			t.Error("the higher latency of a disk has not arrived")
		}
	})
}

func TestNoPollWaitsAcrossARestart(t *testing.T) {
	inWorld(t, "abc", func(w *world) {
		w.after(5*time.Second, func() {})
		b := w.nodes["b"]
		seen := b.Reports(w.t.Context(), nil, 0)[0].Version
		began := time.Now()
		time.AfterFunc(time.Second, b.stop)
		last := b.Reports(w.t.Context(), nil, seen)[0].Version
		b.Reports(w.t.Context(), nil, last)
		w.start("b").Reports(w.t.Context(), nil, seen)
		if waited := time.Since(began); waited != time.Second {
			t.Errorf("the polls waited %v, want the second until the stop", waited)
		}
	})
}

func TestAnEndedPollMarksNoPeerAsDown(t *testing.T) {
	inWorld(t, "c", func(w *world) {
		w.after(5500*time.Millisecond, func() {})
		w.nodes["b"].stop()
		w.expect("c", 0, 0)
		w.kill("b")
		w.after(5*time.Second, func() {})
		for range 2 { // both directions between a and c
			w.reset <- struct{}{}
			synctest.Wait()
		}
		w.expect("c", 0, 0)
	})
}
