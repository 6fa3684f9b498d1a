package rules_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/ownership"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

func TestNothingIsEvaluatedWithoutOwnershipOrClusterTime(t *testing.T) {
	for _, owner := range []bool{false, true} {
		inRig(t, func(r *rig) {
			r.notOwner.Store(!owner)
			r.unsynchronized.Store(owner)
			slot := r.configure(groupOf(rule.Rule{Record: "a"}))
			r.runFor(2 * time.Minute)

			r.acceptWrites()
			r.engine.Record(anything, anything, anything, slot.Add(2*time.Minute))
			r.observer.Evaluated(anything)
			r.notOwner.Store(false)
			r.unsynchronized.Store(false)
			r.moved <- struct{}{}
			r.runFor(0)
		})
	}
}

func TestFullDiskRetriesTheSameTimestamp(t *testing.T) {
	inRig(t, func(r *rig) {
		slot := r.configure(groupOf(rule.Rule{Record: "a"}))
		r.engine.Record(anything, anything, anything, slot).Return(r.samples("a"), nil)
		r.recorder.Record(anything, anything).Return(inbound.RecordReply{}, errDiskFull).Times(3)
		r.acceptWrites()
		gomock.InOrder(r.observer.TaskFailed(anything, errDiskFull), r.observer.Evaluated(anything))
		r.runFor(10 * time.Second)
		r.wantWrites("a=1", "__rules__")
	})
}

func TestCatchUpNotifiesOnlyOfTheLatestEvaluation(t *testing.T) {
	inRig(t, func(r *rig) {
		slot := r.configure(groupOf(rule.Rule{Alert: "A"}))
		r.store(journal, slot.Add(-3*time.Minute), 0)
		r.acceptWrites()
		gomock.InOrder(
			r.engine.Alert(anything, anything, anything, slot.Add(-2*time.Minute)).DoAndReturn(active),
			r.engine.Alert(anything, anything, anything, slot.Add(-time.Minute)).DoAndReturn(active),
			r.engine.Alert(anything, anything, anything, slot).DoAndReturn(active),
			r.notifier.Notify(anything, slot, gomock.Len(1)),
		)
		r.observer.Evaluated(anything).Times(3)
		r.runFor(time.Second)
	})
}

// TestStalledOwnerDoesNotNotify sets no expectation on the notifier.
func TestStalledOwnerDoesNotNotify(t *testing.T) {
	inRig(t, func(r *rig) {
		r.configure(groupOf(rule.Rule{Alert: "A"}))
		r.acceptWrites()
		r.engine.Alert(anything, anything, anything, anything).DoAndReturn(active)
		r.observer.Evaluated(anything).Do(func(rule.GroupStatus) { r.store(journal, time.Now(), 0) })
		r.runFor(time.Second)
	})
}

func TestPendingAlertsAreNotNotified(t *testing.T) {
	inRig(t, func(r *rig) {
		slot := r.configure(groupOf(rule.Rule{Alert: "A", For: time.Minute}))
		r.acceptWrites()
		r.engine.Alert(anything, anything, anything, anything).DoAndReturn(active).Times(2)
		r.observer.Evaluated(anything).Times(2)
		r.notifier.Notify(anything, slot, gomock.Len(0))
		r.notifier.Notify(anything, slot.Add(time.Minute), gomock.Len(1))
		r.runFor(time.Minute)
	})
}

func TestOnlyVeryOldEvaluationsAreSkipped(t *testing.T) {
	f := func(interval, off time.Duration, skipped int) {
		inRig(t, func(r *rig) {
			g := groupOf(rule.Rule{Record: "a"})
			g.Interval = interval
			slot := r.configure(g)
			r.store(journal, slot.Add(-off), 0)
			r.acceptWrites()
			r.engine.Record(anything, anything, anything, anything).AnyTimes()
			r.observer.TaskFailed(anything, anything).Times(min(skipped, 1))
			r.observer.Evaluated(anything).Times(int((off+time.Hour)/interval) - skipped)
			r.runFor(time.Second)
			if got := r.Local()[0]; got.Skipped != skipped || !got.LastEvaluation.Equal(slot) {
				r.t.Errorf("%d skipped, last at %v; want %d and %v", got.Skipped, got.LastEvaluation, skipped, slot)
			}
			r.runFor(time.Hour)
			if got := r.Local()[0].Skipped; got != 0 {
				r.t.Errorf("%d skipped evaluations are reported after an hour", got)
			}
		})
	}
	f(time.Hour, 60*time.Hour, 0)
	f(time.Hour, 61*24*time.Hour, 24)
	f(30*time.Second, 25*time.Hour, 120)
}

func TestCurrentAlertsGoBeforeDaysOfCatchUp(t *testing.T) {
	inSite(t, 5*time.Minute, func(s *site) {
		s.set(func() { s.mu.begins = time.Now().Add(59 * time.Hour) })
		s.took.Store(int64(time.Second))
		s.Lock()
		s.nodes[0].offset = 60 * time.Hour
		s.Unlock()
		woke := time.Now()
		time.Sleep(5 * time.Second)
		if fired(s.since(woke)).IsZero() || s.evaluators[0].Local()[0].Missing < 700 {
			s.t.Error("the alert was not sent before the catch-up")
		}
	})
}

// TestEarlyNotificationIsSavedInTheReserve has a full disk, which accepts only writes that may use the reserve.
func TestEarlyNotificationIsSavedInTheReserve(t *testing.T) {
	inRig(t, func(r *rig) {
		r.configure(groupOf(rule.Rule{Alert: "A"}))
		r.engine.Alert(anything, anything, anything, anything).DoAndReturn(active).AnyTimes()
		r.observer.TaskFailed(anything, errDiskFull)
		gomock.InOrder(
			r.recorder.Record(anything, gomock.Cond(func(req inbound.RecordRequest) bool {
				return req.UseReserve && strings.Contains(req.Observations[0].Series().Key(), `__early__="g"`)
			})),
			r.notifier.Notify(anything, anything, gomock.Len(1)),
		)
		r.recorder.Record(anything, anything).Return(inbound.RecordReply{}, errDiskFull).AnyTimes()
		r.runFor(90 * time.Second)
	})
}

// TestStaleMarkersOfARemovedGroupWait gives another group two intervals to continue its series.
func TestStaleMarkersOfARemovedGroupWait(t *testing.T) {
	inRig(t, func(r *rig) {
		slot := r.configure(groupOf(rule.Rule{Record: "a"}))
		r.acceptWrites()
		r.engine.Record(anything, anything, anything, anything).Return(r.samples("a", `a{moved="1"}`), nil)
		r.observer.Evaluated(anything)
		r.runFor(time.Second)
		r.registry.Set("files", nil)
		r.runFor(2 * time.Minute)
		r.wantWrites(`a=1 a{moved="1"}=1`, "__rules__")
		r.store("a", slot, 1)
		r.store(`a{moved="1"}`, slot.Add(2*time.Minute), 1)
		r.runFor(time.Minute)
		r.wantWrites("a=stale")
	})
}

// TestGroupsAreOfferedByKind matters because alerting groups move to nodes that can deliver notifications.
func TestGroupsAreOfferedByKind(t *testing.T) {
	for kind, g := range map[ownership.Kind]rule.Group{
		ownership.RecordingGroup: groupOf(rule.Rule{Record: "a"}),
		ownership.AlertingGroup:  groupOf(rule.Rule{Record: "a"}, rule.Rule{Alert: "A"}),
	} {
		inRig(t, func(r *rig) {
			r.notOwner.Store(true)
			r.configure(g)
			r.runFor(time.Second)
			want := []uint64{ownership.ID(g.Key().String())}
			if !slices.Equal(r.offered[kind], want) || len(slices.Concat(r.offered[:]...)) != 1 {
				r.t.Errorf("offered %v, want only %v of kind %v", r.offered, want, kind)
			}
		})
	}
}
