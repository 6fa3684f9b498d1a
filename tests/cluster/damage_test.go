package cluster

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
	"github.com/raftmetrics/raftmetrics/tests/support/tmpfs"
)

// TestDamage takes away or damages files of a node that does not run, under load: it heals from the
// others when it comes back, and nothing is lost.
//
//nolint:tparallel // one cluster heals from one damage after the other
func TestDamage(t *testing.T) {
	t.Parallel()
	seed := testseed.Get(t)
	for i, c := range []struct {
		name, node string
		damage     func(t *testing.T, n *fleet.Node, random *rand.Rand)
	}{
		{"a worker's data directory deleted", "w1", func(t *testing.T, n *fleet.Node, _ *rand.Rand) {
			t.Helper()
			must(t, n.Wipe())
		}},
		{"the control node's data directory deleted", "c1", func(t *testing.T, n *fleet.Node, _ *rand.Rand) {
			t.Helper()
			must(t, n.Wipe())
		}},
		{"a bit flipped in a DuckDB file", "w2", flipBit},
		{"a DuckDB file deleted", "w1", deleteShard},
		{"a DuckDB WAL cut short", "w2", cutWAL},
		{"the log's middle overwritten", "w1", overwriteLog},
		{"a table of the log cut short", "w2", cutTable},
		{"a bit flipped in a table of the log", "w1", flipTableBit},
		{"the log's last writes lost", "w2", cutLogEnd},
		{"a worker's disk set back", "w1", setBack},
		{"the control node's disk set back", "c1", setBack},
	} {
		t.Run(c.name, func(t *testing.T) {
			if c.name != "a bit flipped in a DuckDB file" {
				tier.Slow(t)
			}
			t.Parallel()
			random := rand.New(rand.NewPCG(seed, uint64(i)))
			f := form(t, 2, "STORAGE=duckdb")
			l := load(t, f)
			flush(t, f)
			n := f.Node(c.node)
			awaitNewEntries(t, n) // beyond the flush
			n.Kill()
			c.damage(t, n, random)
			began := time.Now()
			must(t, n.Restart(t.Context()))
			ready := time.Since(began)
			awaitWhole(t, f)
			t.Logf("%s ready after %v, whole after %v", n.Name, ready.Round(time.Millisecond),
				time.Since(began).Round(time.Millisecond))
			if _, err := l.AwaitEach(t.Context(), recoveryMax); err != nil {
				t.Fatal(err)
			}
			settle(t, f, l)
			awaitNoQuarantine(t, n)
		})
	}
}

// flush has every replica's samples written to its file.
func flush(t *testing.T, f *fleet.Fleet) {
	t.Helper()
	a, err := f.Nodes[0].Client.Do(t.Context(), http.MethodPost, "/cluster/flush", "")
	if err != nil || a.Status != http.StatusOK {
		t.Fatalf("flush: %d %s %v", a.Status, a.Body, err)
	}
}

// files returns the files in the node's data directory that match, the largest first.
func files(t *testing.T, n *fleet.Node, pattern string) []string {
	t.Helper()
	found, err := filepath.Glob(filepath.Join(n.Dir, filepath.FromSlash(pattern)))
	must(t, err)
	if len(found) == 0 {
		t.Fatalf("%s has no file %s", n.Name, pattern)
	}
	size := func(path string) int64 {
		info, err := os.Stat(path)
		must(t, err)
		return info.Size()
	}
	slices.SortFunc(found, func(a, b string) int { return int(size(b) - size(a)) })
	return found
}

// flipBit changes one bit in the second half of one shard's file.
func flipBit(t *testing.T, n *fleet.Node, random *rand.Rand) {
	t.Helper()
	path := files(t, n, "shards/*/*.duckdb")[0]
	content, err := os.ReadFile(path)
	must(t, err)
	at := len(content)/2 + random.IntN(len(content)/2)
	content[at] ^= 1 << random.IntN(8)
	must(t, os.WriteFile(path, content, 0o600))
	t.Logf("flipped a bit at %d of %d in %s", at, len(content), filepath.Base(filepath.Dir(path)))
}

func deleteShard(t *testing.T, n *fleet.Node, _ *rand.Rand) {
	t.Helper()
	must(t, os.Remove(files(t, n, "shards/*/*.duckdb")[0]))
}

// cutWAL leaves half of a shard's write-ahead log, or, where there is none, half of one made of noise.
func cutWAL(t *testing.T, n *fleet.Node, random *rand.Rand) {
	t.Helper()
	path := files(t, n, "shards/*/*.duckdb")[0] + ".wal"
	content, err := os.ReadFile(path)
	if err != nil {
		content = make([]byte, 4096)
		for i := range content {
			content[i] = byte(random.Uint32())
		}
	}
	must(t, os.WriteFile(path, content[:len(content)/2], 0o600))
	t.Logf("left %d bytes of the write-ahead log (of the server's own: %v)", len(content)/2, err == nil)
}

// overwriteLog writes noise over the middle of the Raft log's newest file that is large enough.
func overwriteLog(t *testing.T, n *fleet.Node, random *rand.Rand) {
	t.Helper()
	path := files(t, n, "raftlog/*.log")[0]
	content, err := os.ReadFile(path)
	must(t, err)
	middle := content[len(content)/3 : len(content)/3+min(4096, len(content)/3)]
	for i := range middle {
		middle[i] = byte(random.Uint32())
	}
	must(t, os.WriteFile(path, content, 0o600))
	t.Logf("wrote %d bytes of noise into %d of %s", len(middle), len(content), filepath.Base(path))
}

// cutLogEnd removes the last writes from the Raft log, like a disk that loses synced data.
func cutLogEnd(t *testing.T, n *fleet.Node, _ *rand.Rand) {
	t.Helper()
	path := slices.Max(files(t, n, "raftlog/*.log")) // the newest
	info, err := os.Stat(path)
	must(t, err)
	const lost = 3000
	must(t, os.Truncate(path, max(0, info.Size()-lost)))
	t.Logf("took %d of %d bytes from %s", lost, info.Size(), filepath.Base(path))
}

// setBack replaces the data directory by a copy that is some seconds older, as a snapshot of the disk would be.
func setBack(t *testing.T, n *fleet.Node, _ *rand.Rand) {
	t.Helper()
	older := n.Dir + ".older"
	out, err := exec.CommandContext(t.Context(), "cp", "-a", n.Dir, older).CombinedOutput()
	if err != nil {
		t.Fatalf("copy the data directory: %v %s", err, out)
	}
	must(t, n.Restart(t.Context()))
	awaitNewEntries(t, n) // which the copy lacks
	n.Kill()
	must(t, n.Wipe())
	must(t, os.Rename(older, n.Dir))
}

// logTable returns the largest table of the Raft log, which the first start after a crash writes.
func logTable(t *testing.T, n *fleet.Node) string {
	t.Helper()
	must(t, n.Restart(t.Context()))
	n.Kill()
	return files(t, n, "raftlog/*.sst")[0]
}

// cutTable leaves half of a table.
func cutTable(t *testing.T, n *fleet.Node, _ *rand.Rand) {
	t.Helper()
	path := logTable(t, n)
	info, err := os.Stat(path)
	must(t, err)
	must(t, os.Truncate(path, info.Size()/2))
}

// flipTableBit changes one of the entries.
func flipTableBit(t *testing.T, n *fleet.Node, random *rand.Rand) {
	t.Helper()
	path := logTable(t, n)
	content, err := os.ReadFile(path)
	must(t, err)
	content[random.IntN(len(content)/2)] ^= 1 << random.IntN(8)
	must(t, os.WriteFile(path, content, 0o600))
}

const (
	smallDiskBytes = 800 << 20
	leftBytes      = 200 << 20 // less than a node wants to keep free
	diskBlockBytes = 1 << 20
)

// TestDiskFull fills a node's small disk. It keeps serving writes and reads, and recovers when space is freed.
func TestDiskFull(t *testing.T) {
	t.Parallel()
	f := prepare(t, 2, "STORAGE=duckdb")
	n := f.Node("w1")
	mountDisk(t, n, smallDiskBytes)
	must(t, f.Start(t.Context()))
	awaitWhole(t, f)
	l := load(t, f)
	filler := filepath.Join(n.Dir, "filler")
	fill(t, filler, smallDiskBytes-leftBytes)
	awaitProblem(t, n, "disk_full")
	if a, err := n.Client.Do(
		t.Context(),
		http.MethodPost,
		"/metrics",
		`{"metric_name":"full","value":1}`,
	); err != nil ||
		a.Status != http.StatusCreated {
		t.Errorf("write through the full node: %d %s %v, want 201", a.Status, a.Body, err)
	}
	if a, err := n.Client.Do(t.Context(), http.MethodGet, "/aggregate?metric="+fleet.LoadMetric, ""); err != nil ||
		a.Status != http.StatusOK {
		t.Errorf("read through the full node: %d %s %v, want 200", a.Status, a.Body, err)
	}
	if _, err := l.AwaitEach(t.Context(), recoveryMax); err != nil {
		t.Error(err)
	}
	must(t, os.Remove(filler))
	settle(t, f, l)
}

// TestStartOnFullDisk starts a node on a full disk. It serves /livez, reports what it waits for, shuts down on request,
// and becomes ready once there is space.
func TestStartOnFullDisk(t *testing.T) {
	t.Parallel()
	const diskBytes = 192 << 20
	f := prepare(t, 0, "STORAGE=duckdb")
	n := f.Nodes[0]
	mountDisk(t, n, diskBytes)
	must(t, n.Restart(t.Context()))
	n.Kill()
	filler := filepath.Join(n.Dir, "filler")
	if err := os.WriteFile(filler, make([]byte, diskBytes), 0o600); !errors.Is(err, syscall.ENOSPC) {
		t.Fatalf("filling the disk: %v, want ENOSPC", err)
	}
	launch := func() {
		t.Helper()
		must(t, n.Launch(t.Context()))
		must(t, fleet.Await(t.Context(), startMax, func(ctx context.Context) error {
			live, err := n.Client.WithTimeout(time.Second).Do(ctx, http.MethodGet, "/livez", "")
			if err != nil || live.Status != http.StatusOK {
				return fmt.Errorf("/livez: %d %w", live.Status, err)
			}
			health, err := n.Client.Do(ctx, http.MethodGet, "/health", "")
			if err != nil || !strings.Contains(health.Body, "waits for space") {
				return fmt.Errorf("/health: %s %w, want what the node waits for", health.Body, err)
			}
			return nil
		}))
	}
	launch()
	if _, err := n.Stop(t.Context()); err != nil {
		t.Fatal(err)
	}
	launch()
	must(t, os.Remove(filler))
	must(t, n.AwaitReady(t.Context()))
}

// mountDisk gives a node that does not run a disk of this size for its data, until the test ends.
func mountDisk(t *testing.T, n *fleet.Node, bytes int) {
	t.Helper()
	must(t, os.MkdirAll(n.Dir, 0o700))
	if err := tmpfs.Mount(n.Dir, bytes); err != nil {
		t.Skipf("no small disk can be mounted here (%v): what a full disk does was not tested", err)
	}
	t.Cleanup(func() {
		n.Kill()
		if err := syscall.Unmount(n.Dir, 0); err != nil {
			t.Errorf("unmount: %v", err)
		}
	})
}

// fill writes a file of so many bytes.
func fill(t *testing.T, path string, bytes int) {
	t.Helper()
	file, err := os.Create(path)
	must(t, err)
	block := make([]byte, diskBlockBytes)
	for range bytes / diskBlockBytes {
		_, err := file.Write(block)
		must(t, err)
	}
	must(t, file.Close())
}
