package cluster

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"net/http"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/node/nodetest"
)

var releaseFlag = flag.String("release", "",
	"the server of the last release, which TestUpgrade replaces by that of -binary; see upgrade.sh")

// TestUpgrade starts a cluster of the last release and replaces its nodes by a version with a higher format level, one
// by one, while clients write. Then it goes back, and forward again, and switches the new formats on. On the way it
// deletes, sends keyed writes again, separates senders, changes the cluster's key and makes a backup, which the release
// restores.
func TestUpgrade(t *testing.T) {
	if *releaseFlag == "" {
		t.Skip("needs two versions of the server: run make test-upgrade")
	}
	t.Parallel()
	release, next := *releaseFlag, nodetest.Binary()
	f := prepare(t, 2)
	for _, n := range f.Nodes {
		n.Binary = release
	}
	must(t, f.Start(t.Context()))
	awaitWhole(t, f)
	l := load(t, f)
	wait(t, time.Second)
	before, _ := l.Failures()
	fillSeries(t, f, 1)
	s := story{details: detailsOf(t, f.Node("c1").Client)}
	s.goOn(t, f, f.Node("w1"))
	senders := separatedJobs{begin: time.Now().Add(-10 * time.Minute).Truncate(time.Second)}
	senders.goOn(t, f)
	backup := filepath.Join(t.TempDir(), "backup.tar")
	for round, binary := range []string{next, release, next} {
		for i, n := range f.Nodes {
			began := time.Now()
			replace(t, f, n, binary)
			s.goOn(t, f, n)
			senders.goOn(t, f)
			failed, newest := l.Failures()
			t.Logf("%s runs %s: %d writes so far, %d failed; longest gap %v",
				n.Name, versionOf(t, n), l.Acked(), failed-before,
				fleet.Worst(l.Gaps(began, time.Now())).Length.Round(time.Millisecond))
			if failed > before {
				t.Fatalf("%d writes failed; the newest: %q", failed-before, newest)
			}
			if i < len(f.Nodes)-1 {
				expectUpgrade(t, n, http.StatusConflict, "version_behind", "which reads up to level")
			}
			if round == 0 && i == 0 {
				succeed(t, "backup", "create", backup, "--server", n.Client.URL(), "--token", node.Token)
				s.checkBackup(t, backup, release)
			}
		}
	}
	senders.remove(t, f, f.Node("w1"), http.StatusConflict)
	expectUpgrade(t, f.Node("w1"), http.StatusOK, `"format_level":`)
	senders.remove(t, f, f.Node("w1"), http.StatusNoContent)
	s.goOn(t, f, f.Node("w2"))
	settle(t, f, l)
	n := f.Node("w2")
	_, err := n.Stop(t.Context())
	must(t, err)
	n.Binary = release
	must(t, n.Launch(t.Context()))
	if code, err := n.Process.Wait(); err != nil || code != 1 ||
		!strings.Contains(n.Process.Log(), "start a newer version") {
		t.Errorf("the release ended with code %d, %v on data of a newer format level, want 1 and the reason:\n%s",
			code, err, n.Process.Log())
	}
	n.Kill()
}

// story is what TestUpgrade stores in addition to the load, in steps.
type story struct {
	steps   int
	details string // of what was there before
}

// detailsOf queries what fillSeries wrote. Versions read it from each other's files, which nodes write on shutdown.
func detailsOf(t *testing.T, c *node.Client) string {
	t.Helper()
	a, err := c.Do(t.Context(), http.MethodGet,
		"/aggregate?metric=filled&group_by=host&window=1m&agg=count,min,max,first,last,p95", "")
	if err != nil || a.Status != http.StatusOK {
		t.Fatalf("query %s for details: %d %s %v", c.URL(), a.Status, a.Body, err)
	}
	return a.Body
}

// goOn does a step through a node: it writes JSON and a line under keys, deletes a part and changes the cluster's key.
// Then it sends the writes of all steps again, each through another node, and checks that they count once and what was
// deleted is gone.
func (s *story) goOn(t *testing.T, f *fleet.Fleet, n *fleet.Node) {
	t.Helper()
	request := func(n *fleet.Node, status int, method, path, body string, header ...string) {
		t.Helper()
		if a, err := n.Client.Do(t.Context(), method, path, body, header...); err != nil || a.Status != status {
			t.Fatalf("%s %s through %s: %d %s %v, want %d", method, path, n.Name, a.Status, a.Body, err, status)
		}
	}
	write := func(n *fleet.Node, step int) {
		t.Helper()
		at, key := 1764237600+60*step, strconv.Itoa(step)
		kept, gone := time.Unix(int64(at), 0).UTC().Format(time.RFC3339),
			time.Unix(int64(at+30), 0).UTC().Format(time.RFC3339)
		request(n, http.StatusCreated, http.MethodPost, "/metrics",
			`[{"metric_name":"story","value":1,"timestamp":"`+kept+`"},
			{"metric_name":"story","value":100,"timestamp":"`+gone+`"}]`, "Idempotency-Key", "json-"+key)
		request(n, http.StatusNoContent, http.MethodPost, "/write?precision=s",
			fmt.Sprintf("story,form=line value=10 %d", at), "Idempotency-Key", "line-"+key)
		if step == s.steps {
			request(n, http.StatusNoContent, http.MethodDelete, "/metrics/story?from="+gone+"&to="+gone, "")
		}
	}
	write(n, s.steps)
	request(n, http.StatusOK, http.MethodPost, "/cluster/key", "")
	s.steps++
	for step := range s.steps {
		write(f.Nodes[step%len(f.Nodes)], step)
	}
	for _, n := range f.Nodes {
		s.check(t, n.Client)
	}
}

func (s *story) check(t *testing.T, c *node.Client) {
	t.Helper()
	var got node.Aggregate
	must(t, c.Get(t.Context(), "/aggregate", &got, "metric", "story", "agg", "count,sum"))
	if count, sum := *got.Aggregations["count"], *got.Aggregations["sum"]; count != float64(2*s.steps) ||
		sum != float64(11*s.steps) {
		t.Errorf("after %d steps %s has %v samples with the sum %v, want %d with %d",
			s.steps, c.URL(), count, sum, 2*s.steps, 11*s.steps)
	}
	if got := detailsOf(t, c); got != s.details {
		t.Errorf("after %d steps %s returns %.2000s, want %.2000s", s.steps, c.URL(), got, s.details)
	}
}

// checkBackup has a version of the server restore a backup and looks for the story in it.
func (s *story) checkBackup(t *testing.T, file, binary string) {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "data")
	if out, err := exec.CommandContext(t.Context(), binary, "backup", "restore", file, "--data-dir", dir).
		CombinedOutput(); err != nil {
		t.Fatalf("restore: %v\n%s", err, out)
	}
	p, err := node.Start(t.Context(), binary, dir, "DUCKDB_THREADS=1", "DUCKDB_MEMORY_LIMIT=256MiB")
	must(t, err)
	defer p.Kill()
	c := p.NewClient(1)
	defer c.Close()
	s.check(t, c)
}

// replace stops a node gracefully and starts it with another version of the server.
func replace(t *testing.T, f *fleet.Fleet, n *fleet.Node, binary string) {
	t.Helper()
	if log, err := n.Stop(t.Context()); err != nil {
		t.Fatalf("%v; its log:\n%s", err, log)
	}
	n.Binary = binary
	must(t, n.Restart(t.Context()))
	awaitWhole(t, f)
}

// versionOf waits for a healthy response. A node that has just started is handed shards, which have no leader for a
// moment.
func versionOf(t *testing.T, n *fleet.Node) string {
	t.Helper()
	var health struct{ Version string }
	must(t, fleet.Await(t.Context(), startMax, func(ctx context.Context) error {
		return n.Client.Get(ctx, "/health", &health)
	}))
	return health.Version
}

// expectUpgrade retries the format upgrade until it gets the expected response, since a node may not have reported its
// version yet.
func expectUpgrade(t *testing.T, n *fleet.Node, status int, parts ...string) {
	t.Helper()
	must(t, fleet.Await(t.Context(), startMax, func(ctx context.Context) error {
		a, err := n.Client.Do(ctx, http.MethodPost, "/cluster/upgrade", "")
		for _, part := range parts {
			if a.Status != status || !strings.Contains(a.Body, part) {
				err = errors.Join(err,
					fmt.Errorf("POST /cluster/upgrade: %d %s, want %d with %q", a.Status, a.Body, status, part))
			}
		}
		return err
	}))
}
