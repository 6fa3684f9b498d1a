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
		if firing, wait := len(table.Firing()), table.MustWait(view, 0); firing != wantFiring || wait != wantWait {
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
	if table.MustWait(view, routing.WaitMax) {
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
