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

// add requests that the control node add a worker.
func add(t *testing.T, f *fleet.Fleet, worker *fleet.Node) (status int, body string) {
	t.Helper()
	a, err := f.Node("c1").Client.Do(t.Context(), http.MethodPost, "/cluster/nodes",
		fmt.Sprintf(`{"address":%q}`, worker.Peers))
	must(t, err)
	return a.Status, a.Body
}

// TestDeathWhileFilled kills a worker while replicas move to it, removes it, and expects full replication on the
// original nodes. Before that, a worker that could not start in this cluster is rejected.
func TestDeathWhileFilled(t *testing.T) {
	t.Parallel()
	f := form(t, 2, "REPAIR_AFTER=10s")
	misfit, err := f.AddWorker(t.Context(), "w8")
	must(t, err)
	misfit.Environment = []string{"SHARDS=4"}
	must(t, misfit.Launch(t.Context()))
	expectLog(t, misfit, "waits to be adopted")
	const why = "SHARDS is 4 on node w8"
	if status, body := add(t, f, misfit); status != http.StatusConflict || !strings.Contains(body, why) {
		t.Fatalf("adding a worker with other SHARDS: %d %s, want 409 that says why", status, body)
	}
	expectLog(t, misfit, why)
	misfit.Kill()

	victim, err := f.AddWorker(t.Context(), "w3")
	must(t, err)
	must(t, victim.Launch(t.Context()))
	expectLog(t, victim, "waits to be adopted")
	if status, body := add(t, f, victim); status != http.StatusCreated {
		t.Fatalf("adding a worker: %d %s", status, body)
	}
	must(t, fleet.Await(t.Context(), healMax, func(ctx context.Context) error {
		v, err := f.Node("c1").View(ctx)
		if err == nil && v.Holders()["w3"] == 0 {
			err = errors.New("no copy is on its way to w3")
		}
		return err
	}))
	victim.Kill()
	must(t, fleet.Await(t.Context(), healMax, func(ctx context.Context) error {
		a, err := f.Node("w1").Client.Do(ctx, http.MethodDelete, "/cluster/nodes/w3", "")
		if err == nil && a.Status != http.StatusNoContent {
			err = fmt.Errorf("removing the dead worker: %d %s, want 204 in the end", a.Status, a.Body)
		}
		return err
	}))
	awaitHolders(t, f, map[string]int{"c1": shards, "w1": shards, "w2": shards})
}
