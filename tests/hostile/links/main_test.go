// Package links attacks the connections between nodes: from the network, with what clients hold, and with old data
// directories. Each attack must fail, and the operator must see a line about it.
package links

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node/nodetest"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
)

const waitMax = 60 * time.Second // generous, because machines are busy

func TestMain(m *testing.M) {
	if tier.SlowSuite() {
		os.Exit(nodetest.Run(m))
	}
}

// prepare returns a stopped fleet.
func prepare(t *testing.T, workers int, environment ...string) *fleet.Fleet {
	t.Helper()
	f, err := fleet.New(t.Context(), fleet.Options{
		Binary: nodetest.Binary(), Folder: t.TempDir(), Workers: workers, Direct: true,
		Environment: append([]string{"SHARDS=2", "DUCKDB_MEMORY_LIMIT=256MiB", "DUCKDB_THREADS=1"}, environment...),
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if t.Failed() {
			var logs strings.Builder
			f.Logs(&logs)
			t.Logf("the nodes' logs:\n%s", logs.String())
		}
		if err := f.Close(); err != nil {
			t.Error(err)
		}
	})
	return f
}

// form returns a fleet that is a cluster.
func form(t *testing.T, workers int, environment ...string) *fleet.Fleet {
	t.Helper()
	f := prepare(t, workers, environment...)
	must(t, f.Start(t.Context()))
	return f
}

// request sends a request with the client token, and expects status and text in the response.
func request(t *testing.T, n *fleet.Node, method, path, body string, status int, text string) {
	t.Helper()
	a, err := n.Client.Do(t.Context(), method, path, body)
	if err != nil || a.Status != status || !strings.Contains(a.Body, text) {
		t.Errorf("%s %s %s: %d %s %v, want %d with %q", method, path, body, a.Status, a.Body, err, status, text)
	}
}

// add has the cluster take a waiting node in.
func add(t *testing.T, f *fleet.Fleet, n *fleet.Node) {
	t.Helper()
	must(t, fleet.Await(t.Context(), waitMax, func(ctx context.Context) error {
		a, err := f.Nodes[0].Client.Do(ctx, http.MethodPost, "/cluster/nodes", fmt.Sprintf(`{"address":%q}`, n.Peers))
		if err != nil || a.Status >= 300 {
			return fmt.Errorf("add %s: %d %s %w", n.Name, a.Status, a.Body, err)
		}
		return nil
	}))
	must(t, n.AwaitReady(t.Context()))
}

// expectLog waits until one line of the node's log has all parts.
func expectLog(t *testing.T, n *fleet.Node, parts ...string) {
	t.Helper()
	if err := fleet.Await(t.Context(), waitMax, func(context.Context) error {
		for line := range strings.Lines(n.Process.Log()) {
			found := true
			for _, p := range parts {
				found = found && strings.Contains(line, p)
			}
			if found {
				t.Logf("the operator of %s sees: %s", n.Name, strings.TrimSpace(line))
				return nil
			}
		}
		return errors.New("no such line")
	}); err != nil {
		t.Errorf("the log of %s has no line with %q: %v", n.Name, parts, err)
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
