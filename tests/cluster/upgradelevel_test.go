package cluster

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io/fs"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node/nodetest"
)

// formAtLevel7 returns a running cluster of the last release, linked so that it reads no level above 7.
func formAtLevel7(t *testing.T) *fleet.Fleet {
	t.Helper()
	if *releaseFlag == "" {
		t.Skip("needs two versions of the server: run make test-upgrade")
	}
	f := prepare(t, 2)
	for _, n := range f.Nodes {
		n.Binary = *releaseFlag + "-level7"
	}
	must(t, f.Start(t.Context()))
	awaitWhole(t, f)
	return f
}

// TestUpgradeRaisesTheLevel replaces a node of a cluster at level 7 under load: first beside members that read no
// more, and then beside the last release. The other nodes follow, and then all return to the last release.
func TestUpgradeRaisesTheLevel(t *testing.T) {
	t.Parallel()
	f := formAtLevel7(t)
	l := load(t, f)
	n := f.Node("w1")
	_, err := n.Stop(t.Context())
	must(t, err)
	before := checksums(t, n.Dir)
	n.Binary = nodetest.Binary()
	must(t, n.Launch(t.Context()))
	if code, err := n.Process.Wait(); err != nil || code != 1 || !strings.Contains(n.Process.Log(), "stop all nodes") {
		t.Errorf("exit code %d, %v beside old members, want 1 and the steps:\n%s", code, err, n.Process.Log())
	}
	n.Kill()
	if after := checksums(t, n.Dir); !maps.Equal(after, before) {
		t.Errorf("the node has changed its files from %x to %x", before, after)
	}
	n.Binary = *releaseFlag
	must(t, n.Restart(t.Context()))
	awaitWhole(t, f)
	for _, other := range f.Others(n) {
		replace(t, f, other, *releaseFlag)
	}
	expectLevel(t, n, 7)
	replace(t, f, n, nodetest.Binary())
	expectLevel(t, n, 8)
	for _, other := range f.Others(n) {
		replace(t, f, other, nodetest.Binary())
	}
	for _, member := range f.Nodes {
		replace(t, f, member, *releaseFlag)
	}
	settle(t, f, l)
}

// TestUpgradeOfAKilledCluster starts the nodes of a cluster at level 7 with this version. The first has no quorum, and
// is killed while it waits. The third stays down until the others serve.
func TestUpgradeOfAKilledCluster(t *testing.T) {
	t.Parallel()
	f := formAtLevel7(t)
	var s story
	fillSeries(t, f, 1)
	s.details = detailsOf(t, f.Nodes[0].Client)
	s.goOn(t, f, f.Nodes[0])
	for _, n := range f.Nodes {
		n.Kill()
		n.Binary = nodetest.Binary()
	}
	first := f.Nodes[0]
	must(t, first.Launch(t.Context()))
	must(t, fleet.Await(t.Context(), startMax, func(ctx context.Context) error {
		a, err := first.Client.Do(ctx, http.MethodGet, "/health", "")
		if err == nil && !strings.Contains(a.Body, "rise from 7 to 8: that needs a majority") {
			err = fmt.Errorf("/health: %s", a.Body)
		}
		return err
	}))
	a, err := first.Client.Do(t.Context(), http.MethodPost, "/metrics", `{"metric_name":"story","value":1}`)
	if err != nil || a.Status != http.StatusServiceUnavailable {
		t.Errorf("a write before the raise: %+v, %v", a, err)
	}
	first.Kill()
	must(t, first.Launch(t.Context()))
	must(t, f.Nodes[1].Restart(t.Context()))
	must(t, first.AwaitReady(t.Context()))
	expectLevel(t, first, 8)
	must(t, f.Nodes[2].Restart(t.Context()))
	awaitWhole(t, f)
	s.goOn(t, f, f.Nodes[2])
}

func expectLevel(t *testing.T, n *fleet.Node, want int) {
	t.Helper()
	var view struct {
		Level int `json:"format_level"`
	}
	must(t, n.Client.Get(t.Context(), "/cluster", &view))
	if view.Level != want {
		t.Errorf("%s has format level %d, want %d", n.Name, view.Level, want)
	}
}

// checksums returns those of the files in a directory, by path.
func checksums(t *testing.T, directory string) map[string][sha256.Size]byte {
	t.Helper()
	sums := map[string][sha256.Size]byte{}
	must(t, filepath.WalkDir(directory, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		content, err := os.ReadFile(path)
		sums[path] = sha256.Sum256(content)
		return err
	}))
	return sums
}
