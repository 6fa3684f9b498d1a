package cluster

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

const (
	day  = 24 * time.Hour
	year = 365 * day
)

// wrongClocks is a cluster that keeps samples for 30 days, and whose nodes have clocks that the test sets.
type wrongClocks struct {
	*fleet.Fleet
	t       *testing.T
	folder  string
	samples int
	changes int // of the policy
}

// set applies a clock offset to nodes. Each file is replaced atomically, because the node may be reading it.
func (w *wrongClocks) set(offset time.Duration, nodes ...*fleet.Node) {
	w.t.Helper()
	for _, n := range nodes {
		path := filepath.Join(w.folder, n.Name)
		must(w.t, os.WriteFile(path+".new", []byte(offset.String()), 0o600))
		must(w.t, os.Rename(path+".new", path))
	}
}

func (w *wrongClocks) do(n *fleet.Node, status int, method, path, body string) {
	w.t.Helper()
	a, err := n.Client.Do(w.t.Context(), method, path, body)
	if err != nil || a.Status != status {
		w.t.Errorf("%s %s through %s: %d %v %s, want %d", method, path, n.Name, a.Status, err, a.Body, status)
	}
}

// write stores samples of the last 25 days, one a day, through each node that runs.
func (w *wrongClocks) write() {
	w.t.Helper()
	for _, n := range w.Nodes {
		if n.Process == nil {
			continue
		}
		var batch []string
		for days := range 25 {
			at := time.Now().Add(-time.Duration(days) * day).UTC().Truncate(time.Microsecond).Format(time.RFC3339Nano)
			batch = append(batch,
				fmt.Sprintf(`{"metric_name":"bill","value":1,"timestamp":%q,"tags":{"day":"%d"}}`, at, days))
		}
		w.do(n, http.StatusCreated, http.MethodPost, "/metrics", "["+strings.Join(batch, ",")+"]")
		w.samples += len(batch)
	}
}

// check writes correctly timestamped samples, forces new cut-offs on all shards, and counts the samples.
func (w *wrongClocks) check(when string) {
	w.t.Helper()
	w.write()
	for _, n := range w.Nodes {
		if n.Process == nil {
			continue
		}
		w.changes++
		policy := fmt.Sprintf(`{"default":"%dd"}`, 30+w.changes%2)
		must(w.t, fleet.Await(w.t.Context(), healMax, func(ctx context.Context) error {
			// 503 while a shard has no leader
			a, err := n.Client.Do(ctx, http.MethodPut, "/cluster/retention", policy)
			if err == nil && a.Status != http.StatusOK {
				err = fmt.Errorf("%s: PUT /cluster/retention through %s: %d %s", when, n.Name, a.Status, a.Body)
			}
			return err
		}))
		var got node.Aggregate
		if err := n.Client.Get(w.t.Context(), "/aggregate", &got, "metric", "bill", "agg", "count"); err != nil {
			w.t.Fatalf("%s: %v", when, err)
		}
		if count := int(*got.Aggregations["count"]); count != w.samples {
			w.t.Fatalf("%s: %d samples through %s, want %d", when, count, n.Name, w.samples)
		}
	}
}

// await waits until n reports a cluster time that is about so far from the true one.
func (w *wrongClocks) await(n *fleet.Node, offset time.Duration) {
	w.t.Helper()
	must(w.t, fleet.Await(w.t.Context(), healMax, func(ctx context.Context) error {
		var response struct {
			ClusterTime time.Time `json:"cluster_time"`
		}
		if err := n.Client.Get(ctx, "/cluster/retention/confirm", &response); err != nil {
			return err
		}
		if off := time.Until(response.ClusterTime) - offset; off.Abs() > time.Minute {
			return fmt.Errorf("the cluster time is %v, %v from what the clocks show", response.ClusterTime, off)
		}
		return nil
	}))
}

// TestWrongClocksDeleteNothing sets the clocks of one, half and all of the nodes forward and back, and restarts nodes
// with wrong clocks. All correctly timestamped samples are accepted and kept.
func TestWrongClocksDeleteNothing(t *testing.T) {
	t.Parallel()
	f := prepare(t, 2, "RETENTION=30d")
	w := &wrongClocks{Fleet: f, t: t, folder: t.TempDir()}
	w.set(0, f.Nodes...)
	for _, n := range f.Nodes {
		n.Environment = append(n.Environment, "CLOCK_OFFSET_FILE="+filepath.Join(w.folder, n.Name))
	}
	must(t, f.Start(t.Context()))
	awaitWhole(t, f)
	for _, n := range f.Nodes {
		w.await(n, 0)
	}
	w.check("with clocks that are right")
	for _, offset := range []time.Duration{20 * time.Minute, -day, 400 * day, -year} {
		w.set(offset, f.Nodes[1])
		w.check(fmt.Sprintf("with one clock %v off", offset))
		w.set(offset, f.Nodes...)
		for _, n := range f.Nodes {
			w.await(n, offset)
		}
		w.check(fmt.Sprintf("with all clocks %v off", offset))
		w.set(0, f.Nodes...)
		for _, n := range f.Nodes {
			w.await(n, 0)
		}
	}
	lost := f.Node("w2")
	lost.Kill()
	for _, offset := range []time.Duration{2 * day, -2 * day} {
		w.set(offset, f.Node("w1"))
		must(t, fleet.Await(t.Context(), healMax, func(ctx context.Context) error {
			// until the third clock does not count
			v, err := f.Node("c1").View(ctx)
			if err == nil && v.Whole(3, lagMax) == nil {
				err = fmt.Errorf("the cluster does not miss %s", lost.Name)
			}
			return err
		}))
		w.check(fmt.Sprintf("with half of the clocks %v off", offset))
	}
	for _, offset := range []time.Duration{year, -year} {
		for _, n := range f.Nodes {
			n.Kill()
		}
		w.set(offset, f.Nodes...)
		must(t, f.Start(t.Context()))
		for _, n := range f.Nodes {
			w.await(n, offset)
		}
		w.check(fmt.Sprintf("after a start with clocks %v off", offset))
	}
	w.set(0, f.Nodes...)
	for _, n := range f.Nodes {
		w.await(n, 0)
	}
	w.check("with clocks that are right again")
}
