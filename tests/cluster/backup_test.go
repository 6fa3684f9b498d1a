package cluster

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/node/nodetest"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
)

// run executes a command of the program, and returns its exit code and what it printed.
func run(t *testing.T, args ...string) (code int, out string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), nodetest.Binary(), args...)
	cmd.Env = []string{"DUCKDB_THREADS=1", "DUCKDB_MEMORY_LIMIT=256MiB"}
	text, err := cmd.CombinedOutput()
	if cmd.ProcessState == nil {
		t.Fatal(err)
	}
	return cmd.ProcessState.ExitCode(), string(text)
}

// succeed is run for commands that must succeed.
func succeed(t *testing.T, args ...string) (out string) {
	t.Helper()
	code, out := run(t, args...)
	if code != 0 {
		t.Fatalf("%v ended with %d: %s", args, code, out)
	}
	return out
}

// single starts a single node on restored data, calls check, and stops the node.
func single(t *testing.T, dir string, check func(*node.Client)) {
	t.Helper()
	p, err := node.Start(t.Context(), nodetest.Binary(), dir, "DUCKDB_THREADS=1", "DUCKDB_MEMORY_LIMIT=256MiB")
	must(t, err)
	defer p.Kill()
	client := p.NewClient(1)
	defer client.Close()
	check(client)
	if _, err := p.Stop(); err != nil {
		t.Error(err)
	}
}

// TestBackupUnderLoad backs up a cluster during writes. The backup is restored as a single node, with another number of
// shards, and into a directory that then grows into a cluster. LONG=1 adds 3 million samples.
func TestBackupUnderLoad(t *testing.T) {
	t.Parallel()
	f := form(t, 2, "RETENTION=0,debug_*=7d")
	batches := 1
	if tier.IsLong() {
		batches = 60
	}
	fillSeries(t, f, batches)
	l := load(t, f)
	file := filepath.Join(t.TempDir(), "backup.tar")
	acks, began := l.Acks(), time.Now()
	t.Log(succeed(t, "backup", "create", file, "--server", "http://"+f.Node("w1").Address, "--token", node.Token))
	t.Logf("it took %v; meanwhile no shard took no write for longer than %v", time.Since(began).Round(time.Millisecond),
		fleet.Worst(l.Gaps(began, time.Now())).Length.Round(time.Millisecond))
	if _, err := l.AwaitEach(t.Context(), healMax); err != nil {
		t.Fatal(err)
	}
	ctx := t.Context()
	must(t, l.Stop(ctx))
	original := f.Node("c1").Client
	check := func(copied *node.Client) {
		t.Helper()
		samples, err := l.CheckCopy(ctx, copied, original, acks)
		if err != nil {
			t.Error(err)
		}
		t.Logf("%d samples of the load in the copy, %d in the end", samples, l.Acked())
		if got, want := filled(ctx, t, copied), filled(ctx, t, original); got != want {
			t.Errorf("the copy returns %s, the original %s", got, want)
		}
	}

	restoreSingle := func(options ...string) {
		dir := filepath.Join(t.TempDir(), "data")
		succeed(t, append([]string{"backup", "restore", file, "--data-dir", dir}, options...)...)
		single(t, dir, check)
	}
	restoreSingle()
	if testing.Short() {
		return
	}
	restoreSingle("--shards", "3")

	grown := prepare(t, 2)
	control := grown.Node("c1")
	options := filepath.Join(t.TempDir(), "options") // Without its address, the workers would try the default port.
	must(t, os.WriteFile(options, []byte("ADVERTISE_ADDR="+control.Peers+"\n"), 0o600))
	succeed(t, "backup", "restore", file, "--data-dir", control.Dir, "--node-id", control.Name,
		"--config-file", options)
	must(t, grown.Start(t.Context()))
	awaitWhole(t, grown)
	check(grown.Node("w2").Client)
	verify(t, control)
	var retention struct {
		Rules []struct{ Keep string }
	}
	must(t, control.Client.Get(ctx, "/cluster/retention", &retention))
	if len(retention.Rules) != 1 || retention.Rules[0].Keep != "7d" {
		t.Errorf("retention %+v, want that of the original", retention)
	}
	second := fleet.LoadOptions{Shards: shards, Spread: spread, Writers: shards, Pace: pace, Tag: "later"}
	later, err := grown.StartLoad(context.Background(), second)
	must(t, err)
	t.Cleanup(later.Abandon)
	_, err = later.AwaitEach(t.Context(), startMax)
	must(t, err)
	settle(t, grown, later)

	damageFound(t, file)
}

// fillSeries writes batches of 50,000 samples: 500 series with random values.
func fillSeries(t *testing.T, f *fleet.Fleet, batches int) {
	t.Helper()
	random := rand.New(rand.NewPCG(1, 2))
	for batch := range batches {
		var lines strings.Builder
		for i := range 50_000 {
			fmt.Fprintf(&lines, "filled,host=h%d,core=%d value=%.2f %d\n", i%100, i/100%5, random.Float64()*100,
				1_767_225_600+batch*100+i/500)
		}
		must(t, fleet.Await(t.Context(), healMax, func(ctx context.Context) error {
			// a busy machine may elect leaders again
			a, err := f.Node("c1").Client.Do(ctx, http.MethodPost, "/write?precision=s", lines.String())
			if err == nil && a.Status != http.StatusNoContent {
				err = fmt.Errorf("fill with samples: %d %s", a.Status, a.Body)
			}
			return err
		}))
	}
}

// filled returns aggregates of what fillSeries wrote, by series.
func filled(ctx context.Context, t *testing.T, c *node.Client) string {
	t.Helper()
	a, err := c.Do(ctx, http.MethodGet,
		"/aggregate?metric=filled&group_by=host,core&agg=count,sum,min,max,first,last,p95", "")
	if err != nil || a.Status != http.StatusOK {
		t.Fatalf("query the filled series: %d %s %v", a.Status, a.Body, err)
	}
	return a.Body
}

// damageFound checks that a backup with a changed byte, and a truncated one, are detected.
func damageFound(t *testing.T, file string) {
	t.Helper()
	whole, err := os.ReadFile(file)
	must(t, err)
	f := func(content []byte, want string) {
		t.Helper()
		must(t, os.WriteFile(file, content, 0o600))
		code, out := run(t, "backup", "verify", file)
		if code != 1 || !strings.Contains(out, want) {
			t.Errorf("verify ended with %d: %s; want 1 and %q", code, out, want)
		}
		dir := filepath.Join(t.TempDir(), "data")
		if code, out := run(t, "backup", "restore", file, "--data-dir", dir); code != 1 {
			t.Errorf("restore ended with %d: %s; want 1", code, out)
		}
	}
	if out := succeed(t, "backup", "verify", file); !strings.Contains(out, "8 of 8 checksums right") {
		t.Error(out)
	}
	whole[len(whole)/2] ^= 1
	f(whole, "7 of 8 checksums right")
	f(whole[:len(whole)/2], "incomplete")
}
