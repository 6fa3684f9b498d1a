package cluster

import (
	"context"
	"fmt"
	"net/http"
	"os/exec"
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/node/nodetest"
)

// TestNodeWait asks under load whether a node can be stopped, while another is sound, behind, cut off and dead.
func TestNodeWait(t *testing.T) {
	t.Parallel()
	f := prepare(t, 2, "STORAGE=duckdb")
	asked, other := f.Nodes[0], f.Node("w2")
	other.Disk = &fleet.Disk{}
	must(t, f.Start(t.Context()))
	awaitWhole(t, f)
	l := load(t, f)
	expect := func(line string, wantCode int, want string) {
		t.Helper()
		cmd := exec.CommandContext(t.Context(), nodetest.Binary(), strings.Fields("node wait "+line)...)
		cmd.Env = []string{"RAFTMETRICS_SERVER=" + asked.Client.URL(), "AUTH_TOKEN=" + node.Token}
		out, err := cmd.CombinedOutput()
		t.Logf("node wait %s: exit code %d\n%s", line, cmd.ProcessState.ExitCode(), out)
		if cmd.ProcessState.ExitCode() != wantCode || !strings.Contains(string(out), want) {
			t.Fatalf("%v, want exit code %d and %q", err, wantCode, want)
		}
	}
	const stop = "w1 --until safe-to-stop"
	expect(stop, 0, "w1 can be stopped: every group keeps a quorum")

	other.Disk.SetDelay(fleet.Stalled)
	_, err := l.AwaitEach(t.Context(), healMax)
	must(t, err)
	expect(stop+" --timeout 10s", 1, "w2")
	expect("w2 --until caught-up --timeout 0", 1, "w2")
	other.Disk.SetDelay(0)
	expect("w2 --until caught-up", 0, "w2 has caught up")

	other.Kill()
	expect(stop+" --timeout 0", 1, "not safe to stop") // The cluster still calls it alive.
	expect(stop+" --timeout 10s", 1, "w2")
	expect("w2 --until safe-to-stop", 0, "w2 can be stopped")
	must(t, other.Launch(t.Context()))
	expect(stop, 0, "w1 can be stopped")

	f.Network.Cut(asked.Name, other.Name)
	awaitProblem(t, asked, "link_down")
	expect(stop+" --timeout 10s", 1, "cannot reach each other")
	f.Network.Restore()
	expect(stop, 0, "w1 can be stopped")
	settle(t, f, l)
}

// awaitProblem waits until a node's health has a problem.
func awaitProblem(t *testing.T, n *fleet.Node, code string) {
	t.Helper()
	must(t, fleet.Await(t.Context(), healMax, func(ctx context.Context) error {
		r, err := n.Client.Do(ctx, http.MethodGet, "/health", "")
		if err == nil && !strings.Contains(r.Body, `"code":"`+code+`"`) {
			err = fmt.Errorf("%s lacks the problem %s: %s", n.Name, code, r.Body)
		}
		return err
	}))
}
