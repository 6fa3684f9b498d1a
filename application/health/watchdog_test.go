package health_test

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmetrics/raftmetrics/application/health"
	"github.com/raftmetrics/raftmetrics/domain/hang"
	"github.com/raftmetrics/raftmetrics/domain/ownership"
	"github.com/raftmetrics/raftmetrics/ports/progress"
	"github.com/raftmetrics/raftmetrics/tests/support/states"
)

// watched is a running watchdog with its log, and a clock that jumps like that of a paused process.
type watched struct {
	*health.Watchdog
	states.Clock
	t                     *testing.T
	paused, steps, stacks atomic.Int64
}

func (w *watched) Monotonic() time.Duration {
	return w.Clock.Monotonic() + time.Duration(w.paused.Load())
}

func (w *watched) StepOverdue(hang.Step) { w.steps.Add(1) }

func (w *watched) LogStacks() { w.stacks.Add(1) }

func (*watched) LongestGap(hang.Kind, time.Duration, time.Duration) {}

func watch(t *testing.T, test func(w *watched)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		w := &watched{t: t}
		w.Watchdog = health.NewWatchdog(w, w, w)
		ctx, cancel := context.WithCancel(t.Context())
		var running sync.WaitGroup
		running.Go(func() { _ = w.Run(ctx) })
		defer running.Wait()
		defer cancel()
		time.Sleep(time.Second / 2) // between two ticks
		test(w)
	})
}

// expect lets time pass, and compares the overdue steps.
func (w *watched) expect(after time.Duration, want string) {
	w.t.Helper()
	time.Sleep(after)
	if got := fmt.Sprint(w.Late().Overdue()); got != "["+want+"]" {
		w.t.Fatalf("overdue: %s, want [%s]", got, want)
	}
}

func TestWatchdog(t *testing.T) {
	watch(t, func(w *watched) {
		loop := w.Watch(hang.Apply, "shard 3")
		w.expect(time.Hour, "") // idle
		loop.Begin()
		ctx := progress.With(t.Context(), loop)
		for range 100 { // long, but not hung
			w.expect(19*time.Second, "")
			progress.Advance(ctx)
		}
		w.paused.Add(int64(10 * time.Minute))
		w.expect(20*time.Second, "")
		if late := w.Late(); len(late) != 1 {
			t.Errorf("late steps %v, want one that peers learn of early", late)
		}
		w.expect(time.Second, "applying the log of shard 3 has made no progress for 20s")
		loop.End()
		w.expect(time.Second, "")
		loop.Begin()
		loop.Close()
		w.expect(time.Hour, "")
	})
}

func TestWaitIsOverdueAfterItsTimeout(t *testing.T) {
	watch(t, func(w *watched) {
		loop := w.Watch(hang.Scraper, "")
		loop.Begin()
		loop.Await(5 * time.Minute)
		w.expect(5*time.Minute+45*time.Second, "")
		w.expect(time.Second, "scraping has made no progress for 5m45s")
		loop.Advance()
		w.expect(46*time.Second, "scraping has made no progress for 45s")
	})
}

func TestWaitForOtherWorkSharesItsProgress(t *testing.T) {
	watch(t, func(w *watched) {
		var holders progress.Meter
		holder := holders.Track(t.Context())
		loop := w.Watch(hang.Flush, "")
		loop.Begin()
		stop := loop.Follow(&holders)
		for range 10 {
			w.expect(50*time.Second, "")
			progress.Advance(holder)
		}
		w.expect(61*time.Second, "a flush has made no progress for 1m0s")
		stop()
		w.expect(50*time.Second, "")
		progress.Advance(holder)
		w.expect(11*time.Second, "a flush has made no progress for 1m0s")
	})
}

func TestStacksAreLoggedOnceForAHang(t *testing.T) {
	watch(t, func(w *watched) {
		f := func(kind hang.Kind, wantSteps, wantStacks int64) {
			t.Helper()
			w.Watch(kind, "").Begin()
			time.Sleep(time.Hour)
			if steps, stacks := w.steps.Load(), w.stacks.Load(); steps != wantSteps || stacks != wantStacks {
				t.Errorf(
					"%v: %d steps and %d stacks logged, want %d and %d",
					kind,
					steps,
					stacks,
					wantSteps,
					wantStacks,
				)
			}
		}
		f(hang.Backup, 1, 1)
		f(hang.Archive, 2, 1)
		f(hang.Flush, 3, 2)
		f(hang.Flush, 3, 2)
		f(hang.Apply, 4, 2)
	})
}

func TestRestartIsAdvisedLast(t *testing.T) {
	reports := fastNodes(t, "a", "b")
	reports.Live[0].Steps = hang.Steps{{Kind: hang.Flush, Overdue: true}}
	f := func(want string) {
		t.Helper()
		if got := health.StepsOverdue(reports.View()); !strings.HasSuffix(got, want) {
			t.Errorf("%q, want %q at its end", got, want)
		}
	}
	f("; restart a")
	reports.Unknown = 1
	f("; start the nodes that are down first, and then restart a")
	reports.Live[0].Disk.State = ownership.DiskSlow
	f("; fix its disk_failed or disk_slow first, and restart a only if this remains")
}

func TestOverdueStepsNameTheNodeAndStopTheHeartbeat(t *testing.T) {
	f := func(kind hang.Kind, resigned bool, want string) {
		t.Helper()
		reports := fastNodes(t, "a", "b", "c")
		reports.Live[1].Steps = hang.Steps{{Kind: kind, Subject: "shard 3", Age: 21 * time.Second, Overdue: true}}
		reports.Live[1].Resigned = resigned
		got := health.StepsOverdue(reports.View())
		if !strings.HasPrefix(got, "on b, ") ||
			!strings.HasSuffix(got, " of shard 3 has made no progress for 21s; "+want+"; restart b") {
			t.Errorf("%v: %q, want %q", kind, got, want)
		}
		err := health.HangCheck{Reports: reports}.CheckDelivery(t.Context())
		if stops := strings.HasPrefix(want, "no other"); (err != nil) != stops {
			t.Errorf("%v: the heartbeat's check returns %v", kind, err)
		}
	}
	f(hang.Apply, true, "other nodes have taken over")
	f(hang.Apply, false, "no other node can take over")
	f(hang.Compaction, false, "the node keeps serving")
}
