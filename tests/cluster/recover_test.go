package cluster

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

// recovered starts the node in dir alone, and checks that it has what was acknowledged to the load.
func recovered(t *testing.T, dir string, l *fleet.Load) {
	t.Helper()
	single(t, dir, func(c *node.Client) {
		alone := fleet.External(fleet.Server{Name: "recovered", URL: c.URL()}).Nodes[0]
		defer alone.Client.Close()
		must(t, l.Check(t.Context(), alone))
		t.Logf("%d acknowledged samples are there", l.Acked())
	})
}

// content returns the bytes of all files below dir.
func content(t *testing.T, dir string) map[string]string {
	t.Helper()
	files := map[string]string{}
	must(t, filepath.WalkDir(dir, func(path string, d os.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		text, err := os.ReadFile(path)
		files[path] = string(text)
		return err
	}))
	return files
}

// TestRecoverOneOfThree loses two of three nodes with their disks, and later a part of the third.
func TestRecoverOneOfThree(t *testing.T) {
	t.Parallel()
	f := form(t, 2)
	l := load(t, f)
	ctx, cancel := context.WithTimeout(t.Context(), healMax)
	defer cancel()
	must(t, l.Stop(ctx))
	flush(t, f)
	verify(t, f.Node("c1")) // so that each node has all entries
	for _, n := range f.Nodes {
		n.Kill()
	}
	left, to := f.Node("w1").Dir, filepath.Join(t.TempDir(), "data")
	before := content(t, left)
	out := succeed(t, "recover", "--from", left, "--to", to, "--dry-run")
	for _, want := range []string{"8 of 8 shards have a replica", "Not here: c1, w2", "Nothing was changed"} {
		if !strings.Contains(out, want) {
			t.Errorf("no %q in\n%s", want, out)
		}
	}
	if _, err := os.Stat(to); err == nil {
		t.Error("the dry run made a directory")
	}
	t.Log(succeed(t, "recover", "--from", left, "--to", to))
	after := content(t, left)
	if len(after) != len(before) {
		t.Errorf("the source had %d files and has %d", len(before), len(after))
	}
	for path, text := range before {
		if after[path] != text {
			t.Errorf("%s was changed", path)
		}
	}
	recovered(t, to, l)

	must(t, os.RemoveAll(filepath.Join(left, "raftlog")))
	must(t, os.RemoveAll(filepath.Join(left, "shards", "3")))
	to = filepath.Join(t.TempDir(), "data")
	if code, out := run(t, "recover", "--from", left, "--to", to); code != 1 ||
		!strings.Contains(out, "replica of these shards: 3;") {
		t.Errorf("without a shard: %d %s, want 1 and its number", code, out)
	}
	succeed(t, "recover", "--from", left, "--to", to, "--allow-missing-shards")
	single(t, to, func(*node.Client) {})
}

// TestRecoverAllThree kills all nodes while they are written to, damages a part of each, and wants every acknowledged
// sample from what is left.
func TestRecoverAllThree(t *testing.T) {
	t.Parallel()
	f := form(t, 2)
	l := load(t, f)
	flush(t, f)
	_, err := l.AwaitEach(t.Context(), startMax) // what only the logs have
	must(t, err)
	for _, n := range f.Nodes {
		n.Kill()
	}
	l.Abandon()
	args := []string{"recover", "--to", filepath.Join(t.TempDir(), "data")}
	for i, n := range f.Nodes {
		args = append(args, "--from", n.Dir)
		files, err := filepath.Glob(filepath.Join(n.Dir, "shards", string(rune('0'+i)), "*.duckdb"))
		if err != nil || len(files) != 1 {
			t.Fatalf("files %v, %v", files, err)
		}
		must(t, os.WriteFile(files[0], []byte("damaged"), 0o600))
	}
	out := succeed(t, args...)
	t.Log(out)
	if !strings.Contains(out, "All nodes of the cluster are here") || !strings.Contains(out, "damaged") {
		t.Errorf("it printed\n%s", out)
	}
	recovered(t, args[2], l)
}
