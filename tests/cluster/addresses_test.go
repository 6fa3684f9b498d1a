package cluster

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
)

// hostsOf sets the control node's WORKER_HOSTS to the workers' addresses.
func hostsOf(f *fleet.Fleet, control *fleet.Node) {
	var hosts []string
	for _, n := range f.Others(control) {
		hosts = append(hosts, n.Peers)
	}
	control.Environment = append(control.Environment, "WORKER_HOSTS="+strings.Join(hosts, ","))
}

// TestGrow starts a single node on loopback and stores samples. Then it becomes the control node of two workers, each
// on a host of its own.
func TestGrow(t *testing.T) {
	t.Parallel()
	f := prepare(t, 2)
	first := f.Node("c1")
	first.Role, first.Environment = "", []string{"ADVERTISE_ADDR="}
	must(t, first.Restart(t.Context()))
	for i := range 20 {
		write(t, first, fmt.Sprintf(`{"metric_name":"m%d","value":1}`, i))
	}
	_, err := first.Stop(t.Context())
	must(t, err)
	first.Role = "control"
	for i, n := range f.Nodes {
		must(t, n.Move(t.Context(), fmt.Sprintf("127.0.0.%d", i+2)))
	}
	hostsOf(f, first)
	must(t, f.Start(t.Context()))
	awaitWhole(t, f)
	expectAddresses(t, f, first)
	for i := range 20 {
		expectCount(t, f.Node("w2"), fmt.Sprintf("m%d", i), 1)
	}
}

// expectAddresses waits until the cluster, as seen by n, has the right address and role of every node.
func expectAddresses(t *testing.T, f *fleet.Fleet, n *fleet.Node) {
	t.Helper()
	must(t, fleet.Await(t.Context(), startMax, func(ctx context.Context) error {
		v, err := n.View(ctx)
		for _, got := range v.Nodes {
			if want := f.Node(got.ID); got.Address != want.Address || got.Role != want.Role {
				err = errors.Join(err, fmt.Errorf("node %s is a %s at %s, want a %s at %s", got.ID, got.Role,
					got.Address, want.Role, want.Address))
			}
		}
		return err
	}))
}

// TestAllNodesMove moves every node of a cluster to another host. The nodes report what they need, and only the control
// node is given the new addresses.
func TestAllNodesMove(t *testing.T) {
	t.Parallel()
	f := form(t, 2)
	write(t, f.Node("w1"), `{"metric_name":"m","value":1}`)
	for _, n := range f.Nodes {
		n.Kill()
	}
	for i, n := range f.Nodes {
		must(t, n.Move(t.Context(), fmt.Sprintf("127.0.0.%d", i+5)))
		must(t, n.Launch(t.Context()))
	}
	control := f.Node("c1")
	expectHealth(t, control, http.StatusServiceUnavailable, `"nodes_silent"`, "w1 at", "w2 at", "WORKER_HOSTS",
		"node add HOST:PORT")
	control.Kill()
	hostsOf(f, control)
	must(t, control.Launch(t.Context()))
	must(t, f.AwaitReady(t.Context()))
	awaitWhole(t, f)
	expectAddresses(t, f, f.Node("w2"))
	expectCount(t, f.Node("w2"), "m", 1)
}

// TestAnAddressThatOthersCannotReach has a worker advertise an address on which nothing listens.
func TestAnAddressThatOthersCannotReach(t *testing.T) {
	t.Parallel()
	f := form(t, 2)
	n, err := f.AddWorker(t.Context(), "w3")
	must(t, err)
	must(t, n.Launch(t.Context()))
	expectLog(t, n, "waits to be adopted")
	addNode(t, f.Node("w1"), n.Peers, http.StatusCreated)
	must(t, n.AwaitReady(t.Context()))
	_, err = n.Stop(t.Context())
	must(t, err)
	n.Environment = []string{"ADVERTISE_ADDR=127.0.0.9:1"}
	must(t, n.Restart(t.Context()))
	expectHealth(t, n, 0, `"unreachable"`, "127.0.0.9:1", "ADVERTISE_ADDR")
	expectLog(t, n, "other nodes can't reach node w3 at 127.0.0.9:1")
	addNode(t, f.Node("w1"), n.Peers, http.StatusOK)
	expectHealth(t, n, http.StatusOK, `"healthy"`)
	awaitWhole(t, f)
}

// addNode sends a request to add the node at address, and expects the status.
func addNode(t *testing.T, through *fleet.Node, address string, status int) {
	t.Helper()
	a, err := through.Client.Do(t.Context(), http.MethodPost, "/cluster/nodes", fmt.Sprintf(`{"address":%q}`, address))
	if err != nil || a.Status != status || !strings.Contains(a.Body, address) {
		t.Fatalf("POST /cluster/nodes with %s: %v %v, want %d with the address", address, a, err, status)
	}
}

func write(t *testing.T, n *fleet.Node, sample string) {
	t.Helper()
	if a, err := n.Client.Do(t.Context(), http.MethodPost, "/metrics", sample); err != nil ||
		a.Status != http.StatusCreated {
		t.Fatalf("write through %s: %v %v", n.Name, a, err)
	}
}

// expectCount waits until the node returns this sample count for the metric.
func expectCount(t *testing.T, n *fleet.Node, metric string, count int) {
	t.Helper()
	must(t, fleet.Await(t.Context(), startMax, func(ctx context.Context) error {
		a, err := n.Client.Do(ctx, http.MethodGet, "/aggregate?agg=count&metric="+metric, "")
		if err == nil && !strings.Contains(a.Body, fmt.Sprintf(`"count":%d}`, count)) {
			err = fmt.Errorf("%s returns %d %s, want %d samples", n.Name, a.Status, a.Body, count)
		}
		return err
	}))
}

// TestARemovedNodeEnds removes a running worker, and one that is down during its removal. Both exit again whenever they
// are restarted.
func TestARemovedNodeEnds(t *testing.T) {
	t.Parallel()
	f := form(t, 4)
	expectEnd := func(n *fleet.Node) {
		t.Helper()
		code, err := n.Process.Wait()
		if line := "this node was removed from the cluster"; err != nil || code != 0 ||
			strings.Count(n.Process.Log(), line) != 1 {
			t.Errorf("%s ended with code %d, %v, want 0 and one line %q:\n%s",
				n.Name, code, err, line, fleet.WithoutRequests(n.Process.Log()))
		}
		n.Kill()
	}
	for name, running := range map[string]bool{"w1": true, "w2": false} {
		n := f.Node(name)
		if !running {
			n.Kill()
		}
		must(t, fleet.Await(t.Context(), healMax, func(ctx context.Context) error {
			a, err := f.Node("w4").Client.Do(ctx, http.MethodDelete, "/cluster/nodes/"+name, "")
			if err == nil && a.Status != http.StatusNoContent {
				err = fmt.Errorf("removing %s: %d %s", name, a.Status, a.Body)
			}
			return err
		}))
		if running {
			expectEnd(n)
		}
		must(t, n.Launch(t.Context()))
		expectEnd(n)
	}
}
