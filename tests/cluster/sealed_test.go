package cluster

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

const (
	sealedDays   = 4
	agedHosts    = 20
	samplesOfDay = 100 // of each host

	// retainedEntries is more than a replica retains for its peers.
	retainedEntries = 150
)

// agedDay returns the start of a day of the metric aged.
func agedDay(day int) time.Time { return time.Date(2026, time.January, 1+day, 0, 0, 0, 0, time.UTC) }

// writeAged writes and flushes so many samples of each host on a day.
func writeAged(t *testing.T, f *fleet.Fleet, day, samples int) {
	t.Helper()
	var lines strings.Builder
	for i := range agedHosts * samples {
		fmt.Fprintf(&lines, "aged,host=h%d value=%d %d\n", i%agedHosts, day*10_000+i,
			agedDay(day).Unix()+int64(i/agedHosts))
	}
	post(t, f.Nodes[0].Client, "/write?precision=s", lines.String())
	flush(t, f)
}

// aged returns aggregates of the metric aged before a day, by host.
func aged(t *testing.T, c *node.Client, before int) (body string) {
	t.Helper()
	path := "/aggregate?metric=aged&group_by=host&agg=count,sum,first,last&to=" +
		agedDay(before).Add(-time.Second).Format(time.RFC3339)
	must(t, fleet.Await(t.Context(), healMax, func(ctx context.Context) error {
		a, err := c.Do(ctx, http.MethodGet, path, "")
		if err == nil && a.Status != http.StatusOK {
			err = fmt.Errorf("query the aged series: %d %s", a.Status, a.Body)
		}
		body = a.Body
		return err
	}))
	return body
}

// awaitSealedReports waits until GET /cluster has as many sealed files for each node as its directory.
func awaitSealedReports(t *testing.T, f *fleet.Fleet) {
	t.Helper()
	must(t, fleet.Await(t.Context(), healMax, func(ctx context.Context) error {
		var overview struct {
			Nodes []struct {
				ID     string
				Sealed struct{ Files int }
			}
		}
		if err := f.Nodes[0].Client.Get(ctx, "/cluster", &overview); err != nil {
			return err
		}
		for _, n := range overview.Nodes {
			if want := len(files(t, f.Node(n.ID), "shards/*/*.sealed")); n.Sealed.Files != want {
				return fmt.Errorf("%s reports %d sealed files, want %d", n.ID, n.Sealed.Files, want)
			}
		}
		return nil
	}))
}

// backUpThroughTwoNodes returns the second of two incremental backups, whose node gets only the heads from the first's.
func backUpThroughTwoNodes(t *testing.T, f *fleet.Fleet) (manifest string) {
	t.Helper()
	dir := t.TempDir()
	for _, n := range f.Nodes[:2] {
		succeed(t, "backup", "create", "--incremental", "--keep", "1", dir,
			"--server", "http://"+n.Address, "--token", node.Token)
	}
	found, err := filepath.Glob(filepath.Join(dir, "*", "*.json"))
	if err != nil || len(found) != 1 {
		t.Fatalf("manifests %v, %v, want one", found, err)
	}
	return found[0]
}

// lengthenLogs appends more entries to the logs of several shards than a replica always retains.
func lengthenLogs(t *testing.T, c *node.Client) {
	t.Helper()
	for i := range retainedEntries {
		post(t, c, "/write", fmt.Sprintf("filler,n=a value=%[1]d\nfiller,n=b value=%[1]d\n"+
			"filler,n=c value=%[1]d\nfiller,n=d value=%[1]d\nfiller,n=e value=%[1]d", i))
	}
}

// TestSealedHistorySurvives takes sealed files through the replacement of a node, a backup, resharding, and the loss
// of every head.
func TestSealedHistorySurvives(t *testing.T) {
	t.Parallel()
	f := form(t, 2, "STORAGE=duckdb", "SHARDS=2", "RAFT_LOG_RETENTION_LIMIT=0", "RAFTMETRICS_TEST_SEAL_BYTES=4096")
	for day := range sealedDays {
		writeAged(t, f, day, samplesOfDay)
	}
	writeAged(t, f, sealedDays, 1) // stays in the heads
	control := f.Node("c1")
	wantSealed, wantAll := aged(t, control.Client, sealedDays), aged(t, control.Client, sealedDays+1)
	if count := fmt.Sprintf(`"count":%d,`, sealedDays*samplesOfDay); strings.Count(wantSealed, count) != agedHosts {
		t.Fatalf("got %s, want %s for each host", wantSealed, count)
	}
	expect := func(when, want string) func(*node.Client) {
		return func(c *node.Client) {
			if got := aged(t, c, sealedDays+1); got != want {
				t.Errorf("%s: got %s, want %s", when, got, want)
			}
		}
	}

	// A log that still has its first entry would fill the new replicas without a snapshot, and spare recover the loss.
	lengthenLogs(t, control.Client)
	flush(t, f)
	replaced := f.Node("w2")
	replaced.Kill()
	must(t, replaced.Wipe())
	must(t, replaced.Restart(t.Context()))
	awaitWhole(t, f)
	verify(t, control)
	if sumOfMetric(t, replaced, "raftmetrics_snapshot_received_bytes") == 0 {
		t.Error("the new node has received no snapshot")
	}
	awaitSealedReports(t, f)
	expect("after a replacement", wantAll)(replaced.Client)

	file := filepath.Join(t.TempDir(), "backup.tar")
	succeed(t, "backup", "create", file, "--server", "http://"+replaced.Address, "--token", node.Token)
	succeed(t, "backup", "verify", file)
	for _, source := range []string{file, backUpThroughTwoNodes(t, f)} {
		for _, count := range []string{"2", "3"} {
			dir := filepath.Join(t.TempDir(), "data")
			succeed(t, "backup", "restore", source, "--data-dir", dir, "--shards", count)
			single(t, dir, expect(source+" restored with "+count+" shards", wantAll))
		}
	}

	recovered := filepath.Join(t.TempDir(), "data")
	args := []string{"recover", "--to", recovered}
	for _, n := range f.Nodes {
		n.Kill()
		args = append(args, "--from", n.Dir)
		for _, head := range files(t, n, "shards/*/*.duckdb") {
			if n == replaced {
				must(t, os.Remove(head))
			} else {
				must(t, os.WriteFile(head, []byte("damaged"), 0o600))
			}
		}
	}
	if code, out := run(t, args...); code != 1 || strings.Count(out, "Deleted samples may have returned") != 2 {
		t.Errorf("without heads recover ended with %d, want 1 and the loss of both shards:\n%s", code, out)
	}
	t.Log(succeed(t, append(args, "--allow-missing-shards")...))
	single(t, recovered, expect("recovered without heads", wantSealed))
}
