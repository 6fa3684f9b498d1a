package ownership_test

import (
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/hang"
	"github.com/raftmetrics/raftmetrics/domain/ownership"
)

// lateStep parses "hung:KIND" and "late:KIND".
func lateStep(word string) (_ hang.Step, isStep bool) {
	state, name, _ := strings.Cut(word, ":")
	for kind := range hang.Kinds {
		if kind.String() == name {
			return hang.Step{Kind: kind, Overdue: state == "hung"}, true
		}
	}
	return hang.Step{}, false
}

// resigns returns the verdict of the first node.
func resigns(d *ownership.HangDetector, now time.Duration, nodes ...string) bool {
	v := view(nodes...)
	d.Self = v.Live[0].Node
	return d.Observe(now, v.Live[0].Steps, v.Reports)
}

func TestHangDetector(t *testing.T) {
	f := func(want bool, nodes ...string) {
		t.Helper()
		if got := resigns(&ownership.HangDetector{}, time.Hour, nodes...); got != want {
			t.Errorf("%q: the first resigns: %v, want %v", nodes, got, want)
		}
	}
	for kind := range hang.Kinds {
		f(kind < hang.Compaction, "a hung:"+kind.String(), "b", "c")
		f(false, "a late:"+kind.String(), "b", "c")
		f(false, "a hung:"+kind.String(), "b late:"+kind.String(), "c late:"+kind.String())
		f(false, "a hung:"+kind.String())
	}
	f(false, "a hung:apply", "b", "c down")
	f(false, "a hung:apply", "b", "c stalled")
	f(false, "a hung:apply", "b late:apply", "c late:apply", "d", "e", "f", "g")
	f(true, "a hung:apply", "b hung:router resigned", "c hung:backup")
	f(false, "b hung:router resigned", "a hung:apply", "c")
	f(false, "a hung:router", "b resigned", "c")
	f(true, "a hung:router", "b hung:flush resigned", "c", "d", "e")
}

func TestRecoveredNodeReturnsLaterUnlessItIsNeeded(t *testing.T) {
	var d ownership.HangDetector
	f := func(second int, want bool, nodes ...string) {
		t.Helper()
		if got := resigns(&d, time.Duration(second)*time.Second, nodes...); got != want {
			t.Errorf("%q at %d s: resigns: %v, want %v", nodes, second, got, want)
		}
	}
	f(100, true, "a hung:apply", "b", "c")
	f(129, true, "a", "b", "c")
	f(130, false, "a", "b", "c")
	f(200, true, "a hung:apply", "b", "c")
	f(201, false, "a", "b", "c down")
	f(202, false, "a", "b", "c")
}

func TestFailedDiskYieldsToHungReplication(t *testing.T) {
	f := func(peer string, want ownership.DiskState) {
		t.Helper()
		reports := view("a", peer, "c").Reports
		for i := range reports.Live {
			reports.Live[i].Disk.Peak = time.Millisecond
		}
		d := ownership.DiskDetector{Self: id("a")}
		var got ownership.Disk
		for range 20 {
			got = d.Observe(ownership.DiskSample{Latency: time.Second}, reports)
		}
		if got.State != want {
			t.Errorf("beside %q the disk is in state %v, want %v", peer, got.State, want)
		}
	}
	f("b hung:router resigned", ownership.DiskFailed)
	f("b hung:apply", ownership.DiskSlow)
}

func TestTasksLeaveAHungNode(t *testing.T) {
	f := func(task ownership.Task, wantOwner string, wantUnreplaced bool, nodes ...string) {
		t.Helper()
		v := view(nodes...)
		owner, unreplaced := v.Owner(task, id("a")), v.Hangs()[0].Unreplaced
		if owner != id(wantOwner) || unreplaced != wantUnreplaced {
			t.Errorf(
				"%q: owner %v and unreplaced %v, want %s and %v",
				nodes,
				owner,
				unreplaced,
				wantOwner,
				wantUnreplaced,
			)
		}
	}
	f(group, "b", false, "a hung:rule_group", "b")
	f(group, "b", false, "a hung:rule_group", "b failing stalled")
	f(group, "a", true, "a hung:rule_group resigned", "b empty", "c empty")
	f(group, "a", true, "a hung:rule_group", "b hung:rule_group")
	f(target, "a", false, "a hung:rule_group", "b")
	f(target, "b", false, "a hung:scraper", "b")
	f(target, "b", false, "a hung:flush resigned", "b", "c empty")
	f(target, "a", true, "a hung:flush", "b")
	f(target, "a", false, "a hung:compaction", "b")
}

func TestOnlyReplicaIsNotReplaced(t *testing.T) {
	v := view("a hung:apply resigned", "b", "c")
	v.HungShortage = cluster.Shortage{Nodes: v.HungReplicaNodes()}
	if hangs := v.Hangs(); len(hangs) != 1 || !hangs[0].Unreplaced {
		t.Errorf("hangs %+v, want one that is unreplaced", hangs)
	}
}
