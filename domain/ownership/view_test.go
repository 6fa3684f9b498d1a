package ownership_test

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/ownership"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
)

var (
	target = ownership.Task{Kind: ownership.Target, ID: 7}
	group  = ownership.Task{Kind: ownership.AlertingGroup, ID: 8}
)

func id(name string) cluster.NodeID {
	id, _ := cluster.NewNodeID(name) // the zero ID for ""
	return id
}

// report returns the report of a node that has both tasks and a working webhook, unless the words after its name
// differ.
func report(description string) ownership.Report {
	words := strings.Fields(description)
	r := ownership.Report{Node: id(words[0])}
	r.Delivery[ownership.Webhook] = ownership.Working
	r.Inventory = r.Inventory.With(target.Kind, []uint64{target.ID}).With(group.Kind, []uint64{group.ID})
	for _, word := range words[1:] {
		switch word {
		case "empty":
			r.Inventory = ownership.Inventory{}
		case "mute":
			r.Delivery[ownership.Webhook] = ownership.Unconfigured
		case "failing":
			r.Delivery[ownership.Webhook] = ownership.Failing
		case "alertmanager":
			r.Delivery[ownership.Alertmanagers] = ownership.Working
		case "template":
			r.Files = 1
		case "noca":
			r.Inventory = r.Inventory.With(target.Kind, nil).With(ownership.FailingTarget, []uint64{target.ID})
		case "full":
			r.DiskFull = true
		case "stalled":
			r.Disk.State = ownership.DiskFailed
		case "resigned":
			r.Resigned = true
		case "rejected":
			r.Rejected = true
		case "leads":
			r.Leads = map[shard.ID]uint64{0: 1}
		default:
			if step, isStep := lateStep(word); isStep {
				r.Steps = append(r.Steps, step)
			} else {
				r.Cut = append(r.Cut, id(strings.TrimPrefix(word, "cut:")))
			}
		}
	}
	return r
}

// view returns the view of nodes that are described as for report. A description that ends in " down" is of a dead
// node.
func view(descriptions ...string) *ownership.View {
	var all ownership.Reports
	for _, d := range descriptions {
		if d, down := strings.CutSuffix(d, " down"); down {
			all.Down = append(all.Down, report(d).Exclusive(all.Live))
		} else {
			all.Live = append(all.Live, report(d))
		}
	}
	return ownership.NewView(all)
}

func TestOwner(t *testing.T) {
	f := func(leader, ofTarget, ofGroup string, nodes ...string) {
		t.Helper()
		v := view(nodes...)
		got := v.Owner(target, id(leader)).String() + "," + v.Owner(group, id(leader)).String()
		if want := ofTarget + "," + ofGroup; got != want {
			t.Errorf("owners with leader %q of %q: %s, want %s", leader, nodes, got, want)
		}
	}
	f("a", "a", "a", "a", "b", "c")
	f("", "", "", "a", "b", "c")
	f("a", "c", "c", "a empty", "b empty", "c")
	f("a", "a", "b", "a mute", "b")
	f("a", "a", "b", "a", "b alertmanager")
	f("a", "a", "b", "a failing", "b", "c mute")
	f("a", "a", "a", "a failing", "b failing", "c mute")
	f("a", "a", "b", "a", "b template")
	f("a", "b", "b", "a rejected", "b")
	f("a", "b", "b", "a full", "b")
	f("a", "b", "b", "a stalled", "b")
	f("a", "a", "a", "a stalled", "b empty")
	f("a", "b", "b", "a empty", "b noca")
	f("a", "b", "a", "a noca", "b")
	f("a", "b", "a", "a full", "b mute")
	f("a", "a", "a", "a full", "b empty")
	f("a", "a", "a", "a rejected", "b empty")
	f("a", "c", "c", "a leads cut:b", "b leads", "c")
	f("a", "c", "c", "a leads", "b leads cut:a", "c")
	f("c", "c", "a", "a cut:b", "b mute", "c leads mute")
	f("a", "a", "a", "a leads", "b leads empty cut:c", "c")
	f("a", "a", "a", "a leads cut:b", "b leads down")
	f("a", "a", "b", "a empty mute", "b empty") // removed tasks
	f("x", "x", "x", "a", "b")                  // the leader has not reported yet
}

// TestNodesAgree checks that the order of the reports, which differs between nodes, does not matter, and that a task
// goes to a node that has it.
func TestNodesAgree(t *testing.T) {
	seed := testseed.Get(t)
	random := rand.New(rand.NewPCG(seed, 0))
	traits := []string{"empty", "mute", "failing", "alertmanager", "rejected", "leads", "cut:a", "cut:b", "cut:c"}
	for range 2000 {
		nodes := []string{"a", "b", "c", "d"}
		leader := id(nodes[random.IntN(len(nodes))])
		for range random.IntN(10) {
			nodes[random.IntN(len(nodes))] += " " + traits[random.IntN(len(traits))]
		}
		want := view(nodes...).Owner(group, leader)
		random.Shuffle(len(nodes), func(i, k int) { nodes[i], nodes[k] = nodes[k], nodes[i] })
		v := view(nodes...)
		if got := v.Owner(group, leader); got != want {
			t.Fatalf("%q: owner %v, in another order %v", nodes, got, want)
		}
		has := func(r ownership.Report) bool { return r.Inventory.Has(group) }
		ownerHas := func(r ownership.Report) bool { return r.Node == want && has(r) }
		if slices.ContainsFunc(v.Live, has) && !slices.ContainsFunc(v.Live, ownerHas) {
			t.Fatalf("%q: the owner %v does not have the task", nodes, want)
		}
	}
}

func TestTasksSpreadOverSubstitutes(t *testing.T) {
	ids := make([]uint64, 1000)
	for i := range ids {
		ids[i] = ownership.ID(strconv.Itoa(i))
	}
	live := []ownership.Report{report("a empty"), report("b"), report("c")}
	for i := 1; i < len(live); i++ {
		live[i].Inventory = live[i].Inventory.With(ownership.Target, ids)
	}
	v, owned := ownership.NewView(ownership.Reports{Live: live}), map[string]int{}
	for _, task := range ids {
		owned[v.Owner(ownership.Task{Kind: ownership.Target, ID: task}, id("a")).String()]++
	}
	if owned["a"] != 0 || owned["b"] < 400 || owned["c"] < 400 {
		t.Errorf("owned = %v, want about half for b and for c", owned)
	}
}

func TestGaps(t *testing.T) {
	gap := func(cause ownership.Cause, targets, groups int, nodes ...string) ownership.Gap {
		g := ownership.Gap{Cause: cause}
		g.Tasks[ownership.Target], g.Tasks[ownership.AlertingGroup] = targets, groups
		for _, name := range nodes {
			g.Nodes = append(g.Nodes, id(name))
		}
		return g
	}
	f := func(v *ownership.View, want ...ownership.Gap) {
		t.Helper()
		if got := v.Gaps(); len(got)+len(want) > 0 && !reflect.DeepEqual(got, want) {
			t.Errorf("Gaps = %+v, want %+v", got, want)
		}
	}
	f(view("a", "b empty mute", "c down"))
	f(view("a mute", "b mute"))
	f(view("a full", "b"))
	f(view("a", "b noca down"))
	f(view("a empty", "b noca down"), gap(ownership.NodeDown, 1, 1, "b"))
	f(view("a full", "b empty"))
	short := view("a", "b full empty", "c full down").Reports
	short.Shortage = cluster.Shortage{Shards: []shard.ID{0}, Nodes: short.FullNodes()}
	f(ownership.NewView(short), gap(ownership.DiskFull, 1, 0, "b", "c"))
	f(view("a leads cut:b", "b leads", "c"))
	f(view("a empty", "b down", "c down"), gap(ownership.NodeDown, 1, 1, "b", "c"))
	f(view("a mute", "b empty"), gap(ownership.NoReceiver, 0, 1, "a"))
	f(view("a mute", "b down"), gap(ownership.NoReceiver, 0, 1, "a"))
	f(view("a", "b mute alertmanager"), gap(ownership.NoReceiver, 0, 1, "a", "b"))
	f(view("a cut:b", "b empty leads"), gap(ownership.NodeCutOff, 1, 1, "a"))
}

func TestRemoved(t *testing.T) {
	f := func(want bool, v *ownership.View) {
		t.Helper()
		if got := v.Removed(group); got != want {
			t.Errorf("Removed = %v, want %v", got, want)
		}
	}
	f(true, view("a empty", "b empty", "c empty down"))
	f(false, view("a empty", "b"))
	f(false, view("a empty", "b down"))
	f(false, view("a empty", "b empty rejected"))
	f(false, ownership.NewView(ownership.Reports{Live: []ownership.Report{report("a empty")}, Unknown: 1}))
}

func TestSenders(t *testing.T) {
	f := func(want string, nodes ...string) {
		t.Helper()
		if got := fmt.Sprint(view(nodes...).Senders(id("a"))); got != want {
			t.Errorf("Senders of %q = %s, want %s", nodes, got, want)
		}
	}
	f("[a b]", "b", "a")
	f("[c b a]", "a mute", "b failing", "c")
	f("[b]", "a empty", "b mute")
	f("[b a]", "a empty mute", "b empty")
}

func TestInventoryDigest(t *testing.T) {
	var empty ownership.Inventory
	one := empty.With(ownership.Target, []uint64{2, 1, 2})
	if same := empty.With(ownership.Target, []uint64{1, 2}); same.Digest != one.Digest {
		t.Error("the digest depends on the order of the tasks")
	}
	if other := empty.With(ownership.RecordingGroup, []uint64{1, 2}); other.Digest == one.Digest {
		t.Error("the digest does not depend on the kind of the tasks")
	}
}
