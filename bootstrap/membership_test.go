package bootstrap

import (
	"bytes"
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/raftmetrics/raftmetrics/adapters/rpc/link"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
)

const (
	clusterToken      = "the-cluster-token"
	rejectionHeardMax = 15 * time.Second
)

// testLog is a log that tests can wait on.
type testLog struct {
	mu struct {
		sync.Mutex
		text    bytes.Buffer
		changed chan struct{}
	}
}

func newTestLog() *testLog {
	b := &testLog{}
	b.mu.changed = make(chan struct{})
	return b
}

func (b *testLog) Write(line []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	close(b.mu.changed)
	b.mu.changed = make(chan struct{})
	return b.mu.text.Write(line)
}

func (b *testLog) read() (string, <-chan struct{}) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.mu.text.String(), b.mu.changed
}

// await returns once the log has a line with all parts.
func (b *testLog) await(t *testing.T, parts ...string) {
	t.Helper()
	deadline := time.After(rejectionHeardMax)
	for {
		text, changed := b.read()
		if b.count(parts...) > 0 {
			return
		}
		select {
		case <-changed:
		case <-deadline:
			t.Fatalf("no line with %q in the log:\n%s", parts, text)
		}
	}
}

// count returns how many lines have all parts.
func (b *testLog) count(parts ...string) int {
	text, _ := b.read()
	lines := 0
	for line := range strings.Lines(text) {
		has := true
		for _, p := range parts {
			has = has && strings.Contains(line, p)
		}
		if has {
			lines++
		}
	}
	return lines
}

// runLogged runs a node of a cluster on loopback until the test ends.
func runLogged(t *testing.T, id string, role cluster.Role, environment ...string) (*Node, *testLog) {
	t.Helper()
	merged := map[string]string{
		"NODE_ID": id, "NODE_ROLE": role.String(), "STORAGE": "memory", "BIND_ADDR": "127.0.0.1", "SHARDS": "1",
		"AUTH_TOKEN": clusterToken,
	}
	for i := 0; i < len(environment); i += 2 {
		merged[environment[i]] = environment[i+1]
	}
	c, err := load(merged, map[string]string{"PORT": "0"})
	if err != nil {
		t.Fatal(err)
	}
	book := newTestLog()
	n, err := NewNode(t.Context(), c, zerolog.New(book))
	if err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- n.Run(ctx) }()
	t.Cleanup(func() {
		stop()
		if err := <-ended; err != nil {
			t.Errorf("run %s: %v", id, err)
		}
	})
	return n, book
}

func (n *Node) message() string { return n.health.Health(context.Background()).Message }

func TestRepeatedNodeIDIsLoggedOnBothNodes(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	first, _ := runLogged(t, "worker-1", cluster.Worker)
	second, rejectedLog := runLogged(t, "worker-1", cluster.Worker)
	_, controlLog := runLogged(t, "control-1", cluster.Control, "WORKER_HOSTS",
		fmt.Sprintf("%s,%s", first.Addr(), second.Addr()))
	reason := fmt.Sprintf("NODE_ID worker-1 at %s belongs to the living node at %s", second.Addr(), first.Addr())
	rejectedLog.await(t, `"level":"warn"`, "this node was rejected", `"by":"control-1"`, reason)
	controlLog.await(t, "rejects a node: "+reason)
	if got := second.message(); !strings.Contains(got, "waits to be adopted by a control node; rejected: "+reason) {
		t.Errorf("the rejected node says %q", got)
	}
	if got := first.message(); strings.Contains(got, "rejected") {
		t.Errorf("the first node says %q", got)
	}
}

func TestWrongTokenIsLoggedOnBothNodes(t *testing.T) {
	t.Parallel()
	worker, workerLog := runLogged(t, "worker-1", cluster.Worker, "AUTH_TOKEN", "another-token")
	control, controlLog := runLogged(t, "control-1", cluster.Control, "WORKER_HOSTS", worker.Addr().String())
	const differs = "AUTH_TOKEN or CLUSTER_SECRET differs between node control-1"
	workerLog.await(t, `"level":"warn"`, differs, `"reason":"wrong_key"`)
	controlLog.await(t, worker.Addr().String(), differs)
	if got := control.message(); !strings.Contains(got, differs) {
		t.Errorf("the control node says %q", got)
	}
}

// outsider is a node that knows the secret and belongs to the named cluster, or to none.
func outsider(t *testing.T, clusterID string) *link.Dialer {
	t.Helper()
	id, err := cluster.NewNodeID("stranger")
	if err != nil {
		t.Fatal(err)
	}
	self, err := cluster.NewNode(id, cluster.Control, "stranger:1", 1)
	if err != nil {
		t.Fatal(err)
	}
	ring, err := link.NewKeyring(self, make([]byte, 32))
	if err != nil {
		t.Fatal(err)
	}
	if clusterID != "" {
		if err := ring.Join(clusterID, link.NewClusterKey()); err != nil {
			t.Fatal(err)
		}
	}
	return &link.Dialer{Keyring: ring}
}

func TestRejectedNodeReportsWhyUntilItJoins(t *testing.T) {
	t.Parallel()
	worker, workerLog := runLogged(t, "worker-1", cluster.Worker)
	reject := func(clusterID, reason string) {
		t.Helper()
		if err := outsider(t, clusterID).Reject(t.Context(), worker.Addr().String(), worker.adoptionKey,
			reason); err != nil {
			t.Fatal(err)
		}
	}
	for range 2 {
		reject("", "for a reason")
	}
	workerLog.await(t, "waits to be adopted")
	reject("", "for another")
	if got := worker.message(); !strings.HasSuffix(got, "; rejected: for another") {
		t.Errorf("the rejected node says %q", got)
	}
	if once, twice := workerLog.count("this node was rejected",
		"for a reason"), workerLog.count("this node was rejected"); once != 1 || twice != 2 {
		t.Errorf("%d lines of the first reason and %d in all, want 1 and 2", once, twice)
	}
	runLogged(t, "control-1", cluster.Control, "WORKER_HOSTS", worker.Addr().String())
	workerLog.await(t, "member of the cluster")
	if got := worker.message(); strings.Contains(got, "rejected") {
		t.Errorf("the adopted node says %q", got)
	}
	if got := worker.newcomer.Waiting(); strings.Contains(got, "rejected") {
		t.Errorf("the adopted node remembers %q", got)
	}
	for range 2 {
		reject("elsewhere", "it is a member of another")
	}
	asked := []string{
		"a node of another cluster tried to adopt this node", `"by":"stranger"`, `"address":"stranger:1"`,
		`"cluster":"elsewhere"`,
	}
	workerLog.await(t, asked...)
	reject(worker.keyring.ClusterID(), "too late")
	if n, late := workerLog.count(asked...), workerLog.count("too late"); n != 1 || late != 0 {
		t.Errorf("%d lines of the other cluster and %d of its own, want 1 and 0", n, late)
	}
}

// TestMembershipIsKnownBeforeServing starts a node twice. A cluster that has removed it must not take it for a new one
// while it opens its data.
func TestMembershipIsKnownBeforeServing(t *testing.T) {
	c, err := load(map[string]string{
		"NODE_ID": "one", "DATA_DIR": t.TempDir(), "BIND_ADDR": "127.0.0.1", "SHARDS": "1", "AUTH_TOKEN": clusterToken,
	}, map[string]string{"PORT": "0"})
	if err != nil {
		t.Fatal(err)
	}
	ended, end := context.WithCancel(t.Context())
	end()
	for range 2 {
		n, err := NewNode(t.Context(), c, zerolog.Nop())
		if err != nil {
			t.Fatal(err)
		}
		if n.keyring.ClusterID() == "" {
			t.Error("a member says before it runs that it belongs to no cluster")
		}
		if err := n.Run(ended); err != nil {
			t.Fatal(err)
		}
	}
}
