package links

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/datadir"
	"github.com/raftmetrics/raftmetrics/adapters/rpc/link"
	"github.com/raftmetrics/raftmetrics/application/cluster/meta"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
)

// wantValidKeys checks that a link was opened, or rejected only because the member itself is running.
func wantValidKeys(t *testing.T, err error) {
	t.Helper()
	if err != nil && link.ReasonOf(err) != link.Busy {
		t.Fatalf("the keys in a member's directory are rejected, so this test shows nothing: %v", err)
	}
}

// TestRemovedNodeOpensNothing uses the directory of a node that was removed: under its own name, an invented one and
// that of a member. A link that the thief has opened before the removal is closed.
func TestRemovedNodeOpensNothing(t *testing.T) {
	t.Parallel()
	f := form(t, 2)
	control := f.Nodes[0]
	removed, err := f.AddWorker(t.Context(), "w3")
	must(t, err)
	must(t, removed.Launch(t.Context()))
	add(t, f, removed)
	stolen := copyRecords(t, removed)
	removed.Kill() // The copy is rejected while the member itself has links.
	var held *link.Conn
	must(t, fleet.Await(t.Context(), waitMax, func(ctx context.Context) (err error) {
		held, err = connect(ctx, t, stolen, "w3", control, link.Proposals) // which may be idle for any time
		return err
	}))
	t.Cleanup(func() { _ = held.Close() })
	must(t, fleet.Await(t.Context(), 2*waitMax, func(ctx context.Context) error {
		a, err := control.Client.Do(ctx, http.MethodDelete, "/cluster/nodes/w3", "")
		if err != nil || a.Status != http.StatusNoContent {
			return fmt.Errorf("remove w3: %d %s %w", a.Status, a.Body, err)
		}
		return nil
	}))
	for name, reason := range map[string]link.Reason{"w3": link.Removed, "ghost": link.Removed, "w1": link.NotAMember} {
		wantRejection(t, enter(t, stolen, name, control), reason)
		expectLog(t, control, "rejected a node's connection", `"peer":"`+name+`"`, `"reason":"`+string(reason)+`"`)
	}
	expectLog(t, control, "closed the connections of a node that is not a member of the cluster any more",
		`"peer":"w3"`)
	must(t, held.SetReadDeadline(time.Now().Add(waitMax)))
	if _, err := io.Copy(io.Discard, held); errors.Is(err, os.ErrDeadlineExceeded) {
		t.Error("the link that was opened before the removal is still open")
	}
}

// TestOldCopyOpensNothingAfterAKeyChange uses a copy of the directory of a present member, made before the cluster's
// key was changed. The change happens under load, of which no request fails.
func TestOldCopyOpensNothingAfterAKeyChange(t *testing.T) {
	t.Parallel()
	f := form(t, 2)
	control := f.Nodes[0]
	stolen := copyRecords(t, f.Node("w1"))
	wantValidKeys(t, enter(t, stolen, "w1", control))
	load, err := f.StartLoad(context.Background(),
		fleet.LoadOptions{Shards: 2, Spread: 8, Writers: 4, Pace: 5 * time.Millisecond, Tag: "k"})
	must(t, err)
	t.Cleanup(load.Abandon)
	_, err = load.AwaitEach(t.Context(), waitMax)
	must(t, err)
	failedBefore, _ := load.Failures()
	for range 2 {
		request(t, control, http.MethodPost, "/cluster/key", "", http.StatusOK, `"changed"`)
	}
	_, err = load.AwaitEach(t.Context(), waitMax)
	must(t, err)
	if failed, newest := load.Failures(); failed > failedBefore {
		t.Errorf("%d requests failed: %q", failed-failedBefore, newest)
	}
	must(t, load.Stop(t.Context()))
	t.Logf("%d writes were acknowledged, none failed", load.Acked())
	wantRejection(t, enter(t, stolen, "w1", control), link.WrongKey)
	expectLog(t, control, "rejected a node's connection", `"peer":"w1"`, `"reason":"wrong_key"`)

	// The members reach each other with the new key, also when they start again.
	worker := f.Node("w1")
	worker.Kill()
	must(t, worker.Restart(t.Context()))
	wantValidKeys(t, enter(t, copyRecords(t, worker), "w1", control))
}

// copyRecords copies what a thief of a node's directory needs.
func copyRecords(t *testing.T, n *fleet.Node) string {
	t.Helper()
	folder := t.TempDir()
	records, err := filepath.Glob(filepath.Join(n.Dir, "*.json"))
	must(t, err)
	for _, path := range records {
		content, err := os.ReadFile(path)
		must(t, err)
		must(t, os.WriteFile(filepath.Join(folder, filepath.Base(path)), content, 0o600))
	}
	return folder
}

// enter opens a link as connect does, and closes it.
func enter(t *testing.T, folder, name string, target *fleet.Node) error {
	t.Helper()
	conn, err := connect(t.Context(), t, folder, name, target, link.RPC)
	if err != nil {
		return err
	}
	return conn.Close()
}

// connect opens a link to target with a copied directory, under any name.
func connect(
	ctx context.Context, t *testing.T, folder, name string, target *fleet.Node, purpose link.Purpose,
) (*link.Conn, error) {
	t.Helper()
	d, err := datadir.Open(folder)
	must(t, err)
	defer func() { must(t, d.Close()) }()
	membership, _, err := d.Membership()
	must(t, err)
	encoded, err := d.State()
	must(t, err)
	state, err := meta.DecodeState(encoded)
	must(t, err)
	seed, err := d.NodeKey()
	must(t, err)
	id, err := cluster.NewNodeID(name)
	must(t, err)
	incarnation := cluster.Incarnation(1)
	if known, ok := state.Node(id); ok {
		incarnation = known.Incarnation()
	}
	self, err := cluster.NewNode(id, cluster.Worker, "localhost:1", incarnation)
	must(t, err)
	ring, err := link.NewKeyring(self, seed)
	must(t, err)
	must(t, ring.Join(membership.ClusterID, membership.Key))
	ring.Follow(func() *cluster.State { return state })
	targetID, err := cluster.NewNodeID(target.Name)
	must(t, err)
	return (&link.Dialer{Keyring: ring}).Dial(ctx, target.Peers, targetID, purpose)
}

// wantRejection expects that the remote node rejected the link. A rejection by this end would be no protection.
func wantRejection(t *testing.T, err error, reason link.Reason) {
	t.Helper()
	rejection, ok := errors.AsType[*link.RejectionError](err)
	if !ok || !rejection.Remote || rejection.Reason != reason {
		t.Errorf("err=%v, want a rejection by the other node (%s)", err, reason)
	}
}
