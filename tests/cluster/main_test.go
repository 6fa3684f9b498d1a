// Package cluster runs a cluster of real processes, injects machine and network faults, and checks that every
// acknowledged write is stored exactly once.
package cluster

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node/nodetest"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
	"github.com/raftmetrics/raftmetrics/tests/support/tool"
)

var storageFlag = flag.String("storage", "duckdb", "STORAGE of the nodes where a test does not need files")

const (
	shards = 8
	spread = 8

	startMax = 60 * time.Second
	healMax  = 3 * time.Minute // on a busy machine
	lagMax   = 1000            // entries; writes go on while replicas are compared
)

// pace is how long a writer rests. The load takes most of a test's CPU time, so -short multiplies it by shortPace.
var pace = 10 * time.Millisecond

const shortPace = 5

// The cluster's latency bounds. They apply with LONG=1, on an idle machine. Otherwise they are multiplied by
// busySlack, because the tests then look for incorrect behaviour, not for slowness.
var (
	gapMedianMax   = 2500 * time.Millisecond
	gapWorstMax    = 5 * time.Second
	gracefulGapMax = 500 * time.Millisecond // during a graceful shutdown
	diskGapMax     = 10 * time.Second       // after a disk has stalled
	recoveryMax    = 15 * time.Second
	rejectionMax   = 5 * time.Second
	returnMax      = 5 * time.Second
	silenceMax     = 7 * time.Second // a link that drops packets is detected later than a closed one
)

const busySlack = 4

func TestMain(m *testing.M) {
	tier.SlowSuite(
		"TestKills", "TestReadYourWrites", "TestAggregatesAgreeWithSignals",
		"TestQuorumLoss", "TestDamage", "TestWrongClocksDeleteNothing",
		"TestBackupUnderLoad", "TestRecoverAllThree", "TestNodeWithoutWebhook",
	)
	if !tier.IsLong() {
		for _, limit := range []*time.Duration{
			&gapMedianMax, &gapWorstMax, &gracefulGapMax, &recoveryMax, &rejectionMax, &returnMax, &silenceMax,
			&diskGapMax,
		} {
			*limit *= busySlack
		}
	}
	if testing.Short() {
		pace *= shortPace
	}
	os.Exit(nodetest.Run(m))
}

// prepare returns a stopped fleet with small memory limits.
func prepare(tb testing.TB, workers int, environment ...string) *fleet.Fleet {
	tb.Helper()
	tool.NeedLinux(tb, "the simulated network")
	f, err := fleet.New(tb.Context(), fleet.Options{
		Binary: nodetest.Binary(), Folder: tb.TempDir(), Workers: workers,
		Environment: append([]string{"STORAGE=" + *storageFlag, "DUCKDB_MEMORY_LIMIT=256MiB", "DUCKDB_THREADS=1"},
			environment...),
	})
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() {
		if tb.Failed() {
			var logs strings.Builder
			f.Logs(&logs)
			tb.Logf("the nodes' logs:\n%s", logs.String())
		}
		if err := f.Close(); err != nil {
			tb.Error(err)
		}
	})
	return f
}

// form returns a running, fully replicated cluster.
func form(tb testing.TB, workers int, environment ...string) *fleet.Fleet {
	tb.Helper()
	f := prepare(tb, workers, environment...)
	if err := f.Start(tb.Context()); err != nil {
		tb.Fatal(err)
	}
	tb.Logf("formed, and whole %v after every node was ready", awaitWhole(tb, f).Round(time.Millisecond))
	return f
}

// awaitWhole waits until the nodes report a fully replicated cluster, and returns how long that took. Only the meta
// group's leader knows immediately.
func awaitWhole(tb testing.TB, f *fleet.Fleet) time.Duration {
	tb.Helper()
	began := time.Now()
	if err := fleet.Await(tb.Context(), healMax, func(ctx context.Context) error {
		var errs []error
		for _, n := range f.Nodes {
			if n.Process == nil {
				continue
			}
			v, err := n.View(ctx)
			if err == nil {
				err = v.Whole(3, lagMax)
			}
			if err == nil {
				return nil
			}
			errs = append(errs, fmt.Errorf("as %s sees it: %w", n.Name, err))
		}
		return errors.Join(errs...)
	}); err != nil {
		tb.Fatalf("the cluster is not whole: %v", err)
	}
	return time.Since(began)
}

// load starts eight writers.
func load(tb testing.TB, f *fleet.Fleet) *fleet.Load {
	tb.Helper()
	l, err := f.StartLoad(context.Background(),
		fleet.LoadOptions{Shards: shards, Spread: spread, Writers: 8, Pace: pace, Tag: "w"})
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(l.Abandon)
	if _, err := l.AwaitEach(tb.Context(), startMax); err != nil {
		tb.Fatal(err)
	}
	return l
}

// settle stops the load and checks through every node that what was acknowledged is stored once and
// nothing else is, and that all replicas are equal.
func settle(tb testing.TB, f *fleet.Fleet, l *fleet.Load) {
	tb.Helper()
	ctx, cancel := context.WithTimeout(tb.Context(), healMax)
	defer cancel()
	if err := l.Stop(ctx); err != nil {
		tb.Fatal(err)
	}
	for _, n := range f.Nodes {
		if n.Process == nil {
			continue
		}
		if err := l.Check(ctx, n); err != nil {
			tb.Fatal(err)
		}
	}
	awaitWhole(tb, f)
	verify(tb, f.Nodes[0])
	tb.Logf("%d samples acknowledged, each stored once, all replicas equal", l.Acked())
}

// verify has a node compare all replicas. It retries while some do not respond, since nodes may have just restarted.
func verify(tb testing.TB, n *fleet.Node) {
	tb.Helper()
	if err := fleet.Await(tb.Context(), healMax, func(ctx context.Context) error {
		err := n.Verify(ctx)
		if err != nil && !errors.Is(err, fleet.ErrMissing) {
			tb.Fatal(err)
		}
		return err
	}); err != nil {
		tb.Fatal(err)
	}
}

// wait lets the cluster run for a time.
func wait(t *testing.T, d time.Duration) {
	t.Helper()
	if err := fleet.Pause(t.Context(), d); err != nil {
		t.Fatal(err)
	}
}

// must fails the test at an error.
func must(tb testing.TB, err error) {
	tb.Helper()
	if err != nil {
		tb.Fatal(err)
	}
}
