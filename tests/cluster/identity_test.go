package cluster

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
)

// awaitResponse repeats a request until its response has the status and the text.
func awaitResponse(t *testing.T, n *fleet.Node, request, body string, status int, text string) {
	t.Helper()
	method, path, _ := strings.Cut(request, " ")
	must(t, fleet.Await(t.Context(), healMax, func(ctx context.Context) error {
		a, err := n.Client.Do(ctx, method, path, body)
		if err == nil && (a.Status != status || !strings.Contains(a.Body, text)) {
			return fmt.Errorf("%s on %s: %d %s, want %d with %q", request, n.Name, a.Status, a.Body, status, text)
		}
		return err
	}))
}

func TestCloneIsRejected(t *testing.T) {
	t.Parallel()
	f := form(t, 2, "STORAGE=duckdb")
	original := f.Node("w1")
	clone, err := f.AddWorker(t.Context(), "clone")
	must(t, err)
	clone.Environment = []string{"NODE_ID=w1"}
	original.Kill()
	must(t, os.CopyFS(clone.Dir, os.DirFS(original.Dir)))
	must(t, original.Restart(t.Context()))
	must(t, clone.Launch(t.Context()))
	const named = "a second process runs as node w1"
	awaitResponse(t, clone, "GET /health", "", http.StatusServiceUnavailable, named)
	awaitResponse(t, f.Node("c1"), "GET /health", "", http.StatusOK, named)
	awaitResponse(t, f.Node("c1"), "GET /cluster", "", http.StatusOK, `"address":"`+original.Peers+`"`)
	l := load(t, f)
	clone.Kill()
	settle(t, f, l)
}

// TestSecondCluster replaces the control node by one without hosts, and then follows the manual.
func TestSecondCluster(t *testing.T) {
	t.Parallel()
	f := form(t, 2, "STORAGE=duckdb")
	control := f.Node("c1")
	withHosts := control.Environment
	replace := func(environment []string) {
		control.Kill()
		must(t, control.Wipe())
		control.Environment = environment
		must(t, control.Launch(t.Context()))
	}
	replace(nil)
	for _, n := range f.Nodes {
		awaitResponse(t, n, "GET /health", "", http.StatusServiceUnavailable, `"second_cluster"`)
	}
	const sample = `{"metric_name":"cpu","value":1}`
	awaitResponse(t, control, "GET /readyz", "", http.StatusServiceUnavailable, "")
	awaitResponse(t, control, "POST /metrics", sample, http.StatusServiceUnavailable, "second_cluster")
	awaitResponse(t, control, "GET /aggregate?metric=cpu", "", http.StatusServiceUnavailable, "second_cluster")
	awaitResponse(t, control, "GET /cluster/verify", "", http.StatusServiceUnavailable, "second_cluster")
	awaitResponse(t, f.Node("w1"), "POST /metrics", sample, http.StatusCreated, "")
	replace(withHosts)
	awaitResponse(t, control, "GET /aggregate?metric=cpu", "", http.StatusOK, "")
	for _, n := range f.Nodes {
		awaitResponse(t, n, "GET /health", "", http.StatusOK, "")
	}
}
