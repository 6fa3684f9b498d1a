package links

import (
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"testing"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
)

// TestTokenBringsNoNodeIn uses what a client may hold, the token, to have the cluster take in a node of its own.
func TestTokenBringsNoNodeIn(t *testing.T) {
	for _, c := range []struct{ name, secret, code string }{
		{"nodes with a secret", "CLUSTER_SECRET=a-secret-of-the-nodes", "wrong_key"},
		{"nodes without one", "CLUSTER_SECRET=", "cluster_secret_missing"},
	} {
		t.Run(c.name, func(t *testing.T) {
			f := form(t, 1, c.secret)
			rogue, err := f.AddWorker(t.Context(), "rogue")
			must(t, err)
			rogue.Environment = []string{"CLUSTER_SECRET="} // it has AUTH_TOKEN
			must(t, rogue.Launch(t.Context()))
			expectLog(t, rogue, "waiting to join a cluster")
			request(t, f.Nodes[0], http.MethodPost, "/cluster/nodes", fmt.Sprintf(`{"address":%q}`, rogue.Peers),
				http.StatusConflict, c.code)
			wantOutside(t, rogue)
		})
	}
}

// TestStrangerGetsNoWaitingWorker has a control node of a stranger, who holds the token, name a worker that waits for
// its own cluster.
func TestStrangerGetsNoWaitingWorker(t *testing.T) {
	t.Parallel()
	f := prepare(t, 1)
	worker, stranger := f.Node("w1"), f.Nodes[0]
	stranger.Environment = append(stranger.Environment, "CLUSTER_SECRET=") // it has AUTH_TOKEN
	must(t, worker.Launch(t.Context()))
	must(t, stranger.Launch(t.Context()))
	expectLog(t, worker, "rejected a node's connection", `"peer":"c1"`, `"reason":"wrong_key"`)
	wantOutside(t, worker)
}

// TestRequestsFindNoPorts tries to add addresses that are not nodes. A closed port and another server must produce the
// same response.
func TestRequestsFindNoPorts(t *testing.T) {
	t.Parallel()
	f := form(t, 1)
	closed, err := fleet.FreeAddress(t.Context(), "127.0.0.1")
	must(t, err)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	other := &http.Server{Handler: http.NotFoundHandler()}
	done := make(chan struct{})
	go func() {
		defer close(done)
		_ = other.Serve(l)
	}()
	defer func() {
		_ = other.Close()
		<-done
	}()
	const same = `{"error":{"code":"no_node","message":"no node responds at this address; ` +
		`the log of this node says more"}}`
	for _, address := range []string{closed, l.Addr().String()} {
		request(t, f.Nodes[0], http.MethodPost, "/cluster/nodes", fmt.Sprintf(`{"address":%q}`, address),
			http.StatusServiceUnavailable, same)
		expectLog(t, f.Nodes[0], "no node responds at an address that was to be added", address)
	}
}

// wantOutside expects that no cluster has taken the node in.
func wantOutside(t *testing.T, n *fleet.Node) {
	t.Helper()
	if _, err := os.Stat(filepath.Join(n.Dir, "membership.json")); !os.IsNotExist(err) {
		t.Errorf("%s has a membership (%v)", n.Name, err)
	}
}
