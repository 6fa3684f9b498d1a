package phase

import (
	"slices"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/hold"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
)

func second(n int) time.Time { return time.Unix(1e9+int64(n), 0) }

// outage lasts for the 100 seconds before second 0.
var outage = hold.Outage{From: second(-100), Until: second(0), FirstUntil: second(0)}

// owner returns the observation of an owner whose next evaluation is due at one second, made at another.
func owner(due, now int) Observation {
	return Observation{
		Owns: true, HasState: true, Due: second(due), Now: second(now), Outage: outage, IsLate: now-due > 60,
	}
}

func TestNext(t *testing.T) {
	f := func(name string, p Phase, o Observation, want Phase, wantActions ...Action) {
		t.Helper()
		if got, actions := Next(p, o); got != want || !slices.Equal(actions, wantActions) {
			t.Errorf("%s: phase %d with the actions %v, want %d with %v", name, got, actions, want, wantActions)
		}
	}
	unnotified, waiting, failed := owner(10, 5), owner(-90, 5), owner(-90, 5)
	unnotified.IsUnnotified = true
	waiting.Wait.Selector = "up"
	following, slow := owner(-90, 500), owner(1000, 1100)
	following.Wait.Group = rule.Key{Name: "other"}
	slow.IsSlow = true
	slow.HasFollowed = true
	released := owner(-90, 500)
	released.HasFollowed = true
	onTime := owner(1000, 1000)
	onTime.HasFollowed = true
	failed.HasFailed = true

	f("another node owns it", Following, Observation{}, Following)
	f("the ownership is lost", Postponed, Observation{HasState: true}, Following)
	f("the ownership is won", Following, Observation{Owns: true}, TakingOver, TakeOver, Announce)
	f("the takeover has failed", TakingOver, Observation{Owns: true}, TakingOver, TakeOver, Announce)
	f("set back", OnSchedule, Observation{Owns: true, HasState: true, IsSetBack: true}, TakingOver, TakeOver)
	f("taken over", TakingOver, unnotified, OnSchedule, Notify, NotifyEarly)
	f("nothing is due", OnSchedule, owner(1000, 999), OnSchedule, NotifyEarly)
	f("due", OnSchedule, owner(1000, 1000), OnSchedule, ForgetSources, NotifyEarly, Evaluate)
	f("late without an outage", OnSchedule, owner(1000, 1100), OnSchedule, NotifyEarly, Evaluate)
	f("on time after an outage", OnSchedule, owner(10, 15), OnSchedule, NotifyEarly, Evaluate)
	f("late after an outage", OnSchedule, owner(10, 16), OnSchedule, NoteDelay, NotifyEarly, Evaluate)
	f("the wait begins", OnSchedule, waiting, Postponed, Discard, RunAhead, NotifyEarly, ShowWait)
	f("the wait resumes", CatchingUp, waiting, Postponed, Discard, RunAhead, NotifyEarly, ShowWait)
	f("the wait is over", Postponed, owner(10, 11), CatchingUp, NoteDelay, RunAhead, NotifyEarly, Evaluate)
	f("catching up", CatchingUp, owner(-90, 121), CatchingUp, NoteDelay, RunAhead, NotifyEarly, Evaluate)
	f("caught up", CatchingUp, owner(130, 122), OnSchedule, NotifyEarly)
	f("a group is behind", OnSchedule, following, Postponed, Discard, RunAhead, RunPushedAhead, NotifyEarly, ShowWait)
	f("catching up for long", CatchingUp, owner(500, 900), CatchingUp, NoteDelay, RunAhead, NotifyEarly, Evaluate)
	f("between two waits for a group", Postponed, released, CatchingUp,
		NoteDelay, RunAhead, RunPushedAhead, NotifyEarly, Evaluate)
	f("on time after following a group", OnSchedule, onTime, OnSchedule, ForgetSources, NotifyEarly, Evaluate)
	f("too slow to catch up", CatchingUp, slow, OnSchedule, NotifyEarly, Evaluate)
	f("the store fails", OnSchedule, failed, OnSchedule, NotifyEarly)
	f("the store fails in the wait", Postponed, failed, CatchingUp, NotifyEarly)
}

func TestOnlyReportsSurviveAFailure(t *testing.T) {
	for a := TakeOver; a <= Evaluate; a++ {
		if got := a.SurvivesFailure(); got != slices.Contains([]Action{NotifyEarly, ShowWait}, a) {
			t.Errorf("action %d: SurvivesFailure=%v", a, got)
		}
	}
}

func TestMayWait(t *testing.T) {
	f := func(name string, o Observation, want bool) {
		t.Helper()
		if got := o.MayWait(); got != want {
			t.Errorf("%s: MayWait=%v, want %v", name, got, want)
		}
	}
	f("in the outage", owner(-90, 0), true)
	f("not due", owner(10, 9), false)
	f("before the outage", owner(-100, -90), false)
	followed, slow := owner(1000, 1000), owner(1000, 1100)
	followed.HasFollowed = true
	slow.IsSlow = true
	f("late", owner(1000, 1100), true)
	f("late, because it is slow", slow, false)
	f("on time after following a group", followed, true)
	f("just after the deadline", owner(179, 179), true)
	f("a minute after it", owner(180, 180), false)
}
