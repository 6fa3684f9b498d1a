package cluster_test

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/cluster"
)

// TestEmptyNodesEvictNothingWithoutAQuorum has two of three workers start without their volumes.
func TestEmptyNodesEvictNothingWithoutAQuorum(t *testing.T) {
	w := newWorld(t)
	var hosts []string
	for i := range 6 {
		hosts = append(hosts, fmt.Sprintf("n%d:1", i))
	}
	for i := range 3 {
		w.start(hosts[i], cluster.Control, hosts...)
		w.start(hosts[3+i], cluster.Worker)
	}
	before := w.quiet()
	volume := w.nodes[hosts[4]]
	w.wipe(hosts[4])
	empty := w.wipe(hosts[5])
	w.turns(20)
	_, err := w.nodes[hosts[1]].admin.AddNode(t.Context(), hosts[5])
	wantCode(t, err, "replicas_needed")
	if !reflect.DeepEqual(w.newest().Nodes(), before.Nodes()) ||
		!strings.Contains(strings.Join(empty.rejections, ""), "its former DATA_DIR") {
		t.Fatalf("members %v, rejections %q, want the former ones and advice", w.newest().Nodes(), empty.rejections)
	}
	w.nodes[hosts[4]] = volume
	after := w.quiet()
	for _, n := range []*simNode{volume, empty} {
		if member, _ := after.Node(n.node().ID()); member.Incarnation() != n.incarnation {
			t.Errorf("%s is no member after one volume has returned", n.name)
		}
	}
}

func TestAddNodeReportsARejectedNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := trio(t)
		volume := w.nodes[worker1]
		w.wipe(worker1)
		w.quiet()
		w.nodes[worker1].walled = true
		w.now += time.Minute // without a report
		_, err := w.nodes[control].admin.AddNode(t.Context(), worker1)
		wantCode(t, err, "node_unproven")
		w.nodes[worker1] = volume
		_, err = w.nodes[control].admin.AddNode(t.Context(), worker1)
		wantCode(t, err, "other_incarnation")
	})
}

func TestAddNodeWarnsOfAControlNodeWithoutHosts(t *testing.T) {
	alone := newWorld(t)
	alone.start(control, cluster.Control)
	alone.quiet()
	for w, want := range map[*world]int{alone: 1, trio(t): 0} {
		w.start(worker3, cluster.Worker)
		added, err := w.nodes[control].admin.AddNode(t.Context(), worker3)
		if err != nil || len(added.Warnings) != want {
			t.Errorf("warnings %q, %v, want %d", added.Warnings, err, want)
		}
	}
}
