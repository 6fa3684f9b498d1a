package routing_test

import (
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/routing"
	"github.com/raftmetrics/raftmetrics/domain/ownership"
)

func TestTableChoosesSnapshots(t *testing.T) {
	now := time.Unix(1e9, 0)
	down := routing.Alert{Source: 1, Labels: map[string]string{"alertname": "Down"}, StartsAt: now.Add(-time.Minute)}
	view := ownership.NewView(ownership.Reports{Live: []ownership.Report{
		{Inventory: ownership.Inventory{}.With(ownership.AlertingGroup, []uint64{1})},
	}})
	at := func(d time.Duration, alerts ...routing.Alert) routing.Snapshot {
		return routing.NewSnapshot(1, now.Add(d), time.Minute, alerts)
	}
	table := routing.NewTable([]routing.Alert{down}, 0)
	f := func(what string, wantFiring int, wantWait bool, snapshots ...routing.Snapshot) {
		t.Helper()
		table.Update(append(snapshots, routing.NewSnapshot(routing.Posted, now, time.Second, nil)), view, now, 0)
		table.Changes(now)
		wait := len(table.Late(view, 0)) > 0
		if firing := len(table.Firing()); firing != wantFiring || wait != wantWait {
			t.Errorf("%s: %d fire, wait: %v; want %d, %v", what, firing, wait, wantFiring, wantWait)
		}
	}
	f("from before the notified alert began", 1, true, at(-2*time.Minute))
	f("two owners", 0, false, at(-time.Minute, down), at(0))
	f("the previous owner alone", 0, true, at(-time.Minute, down))
	f("a clock that is ahead", 1, false, at(time.Hour, down))
	f("the clock is right again", 0, false, at(0))
	now = now.Add(3 * time.Minute)
	f("overdue", 0, true, at(-3*time.Minute))
	f("caught up", 1, false, at(0, down))
	view.Unknown = 1
	f("a member is unknown", 1, true, at(0, down))
	if len(table.Late(view, routing.WaitMax)) > 0 {
		t.Error("the wait for an unknown member is not bounded")
	}
}

func TestNewTableResolves(t *testing.T) {
	now := time.Unix(1e9, 0)
	view := ownership.NewView(ownership.Reports{Live: []ownership.Report{
		{Inventory: ownership.Inventory{}.With(ownership.AlertingGroup, []uint64{1})},
	}})
	removed := routing.Alert{Source: 2, Labels: map[string]string{"alertname": "Removed"}}
	unlisted := routing.Alert{Source: 1, Labels: map[string]string{"alertname": "Unlisted"}, ResolvedAt: now}
	table := routing.NewTable([]routing.Alert{removed}, 0)
	table.Update([]routing.Snapshot{routing.NewSnapshot(1, now, time.Minute, []routing.Alert{unlisted})}, view, now, 0)
	if got := table.Changes(now); len(got) != 2 || got[0].IsFiring() || got[1].IsFiring() || len(table.Firing()) != 0 {
		t.Errorf("got %+v, want both alerts resolved", got)
	}
	unlisted.GeneratorURL = "changed"
	table.Update([]routing.Snapshot{routing.NewSnapshot(1, now, time.Minute, []routing.Alert{unlisted})}, view, now, 0)
	if got := table.Changes(now); len(got) != 0 {
		t.Errorf("got %+v again", got)
	}
}

func TestSlowGroupsAndPostedAlertsAreNotStale(t *testing.T) {
	began := time.Unix(1e9, 0)
	view := ownership.NewView(ownership.Reports{Unknown: 1})
	slow := routing.Alert{Source: 1, Labels: map[string]string{"alertname": "Slow"}}
	table := routing.NewTable([]routing.Alert{{Labels: map[string]string{"alertname": "Posted"}}}, 0)
	f := func(now, evaluated time.Duration, want int) {
		t.Helper()
		snapshot := routing.NewSnapshot(1, began.Add(evaluated), time.Second, []routing.Alert{slow})
		table.Update([]routing.Snapshot{snapshot}, view, began.Add(now), now)
		if got := table.Stale(now); len(got) != want {
			t.Errorf("after %v: %v are stale, want %d", now, got, want)
		}
	}
	f(0, 0, 0)
	f(time.Minute, time.Second, 0)
	f(2*time.Minute, time.Second, 0)
	f(3*time.Minute, time.Second, 1)
}

func TestEndsOfALateFirstReportAreInherited(t *testing.T) {
	now := time.Unix(1e9, 0)
	view := ownership.NewView(ownership.Reports{Unknown: 1})
	gone := routing.Alert{Source: 1, Labels: map[string]string{"alertname": "Gone"}}
	down := routing.Alert{Source: 1, Labels: map[string]string{"alertname": "Down"}}
	unlisted := routing.Alert{Source: 1, Labels: map[string]string{"alertname": "Unlisted"}, ResolvedAt: now}
	table := routing.NewTable([]routing.Alert{gone, down}, 0)
	table.Changes(now)
	report := func(alerts ...routing.Alert) []routing.Alert {
		table.Update([]routing.Snapshot{routing.NewSnapshot(1, now, time.Minute, alerts)}, view, now, 0)
		return table.Changes(now)
	}
	if got := report(down, unlisted); len(got) != 2 || !got[0].Inherited || !got[1].Inherited {
		t.Errorf("got %+v, want two inherited ends", got)
	}
	if got := report(unlisted); len(got) != 1 || got[0].Inherited {
		t.Errorf("got %+v, want one new end", got)
	}
}
