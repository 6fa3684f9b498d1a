// Package faults enumerates I/O errors, power cuts and flipped bits on the real server. See DESIGN.md.
package faults

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"hash/fnv"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/node/nodetest"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
)

var (
	list        = flag.Bool("points", false, "print the names of the points instead of trying them")
	depth       = flag.Int("depth", 1, "how many calls of each operation fail once, each in a run of its own")
	shards      = flag.Int("shards", 1, "the number of shards")
	cache       = flag.String("cache", "0", "QUERY_CACHE_MEMORY_LIMIT; with 4KiB, recent chunks spill to files")
	clusters    = flag.Int("clusters", 1, "how many points of a phase run side by side")
	patience    = flag.Duration("patience", 90*time.Second, "how long nodes may take to work again")
	ignoreSyncs = flag.String("ignore-syncs", "", "a kind of file whose fsyncs have no effect")
)

// usualPercent is the share of the points that are tried, and a quarter of the share of the flipped bits.
const usualPercent = 3

func TestMain(m *testing.M) {
	if tier.SlowSuite() {
		debug.SetGCPercent(400) // Each fsync copies a file, into a small heap.
		os.Exit(nodetest.Run(m))
	}
}

// randomFor returns a generator that depends only on the seed and a name, and so not on which other points exist.
func (r *rig) randomFor(name string) *rand.Rand {
	hash := fnv.New64a()
	_, _ = hash.Write([]byte(name))
	return rand.New(rand.NewPCG(r.seed, hash.Sum64()))
}

// point is one fault at one place.
type point struct {
	name   string // begins with the kind of fault and a colon
	pinned bool   // it needs the addresses of the rig that discovered it
	try    step
}

// group is the points of a phase or of a kind of damage.
type group struct {
	name     string
	fixture  *fixture
	discover func(context.Context, *rig) ([]point, error)
	weight   int // in the sample; groups of few points need more
}

func TestFaults(t *testing.T) {
	t.Parallel()
	var groups []group
	for _, p := range slices.Concat(phases, sealedPhases) {
		groups = append(groups, group{p.name, p.fixture, p.discover, 1})
	}
	for _, d := range slices.Concat(damages, sealedDamages) {
		groups = append(groups, group{d.name, d.fixture, d.discover, 4})
	}
	results := &tally{}
	t.Cleanup(func() { fmt.Printf("Points:\n%s", results) })
	for _, g := range groups {
		t.Run(g.name, func(t *testing.T) {
			t.Parallel()
			g.run(t, results)
		})
	}
}

// TestIgnoredSyncsAreNoticed shows that power cuts find a missing fsync.
func TestIgnoredSyncsAreNoticed(t *testing.T) {
	t.Parallel()
	for kind, p := range map[string]phase{"data_raftlog_N.log": writePhase, "data_shards_N_N.duckdb": flushPhase} {
		r := openRig(t, p.fixture)
		must(t, r, r.prepare(t.Context(), p.fixture))
		cutAtEnd := func(ignored string) error {
			rec, err := p.record(t.Context(), r, ignored)
			must(t, r, err)
			return r.checkState(t.Context(), rec.cuts[len(rec.cuts)-1].state)
		}
		must(t, r, cutAtEnd(""))
		err := cutAtEnd(kind)
		if err == nil {
			t.Errorf("a power cut after a %s passes without the fsyncs of %s", p.name, kind)
		}
		t.Logf("without the fsyncs of %s: %v", kind, err)
	}
}

// run discovers the points, and tries those of the sample.
func (g group) run(t *testing.T, results *tally) {
	t.Helper()
	rigs := make([]*rig, *clusters)
	for i := range rigs {
		rigs[i] = openRig(t, g.fixture)
	}
	must(t, rigs[0], rigs[0].prepare(t.Context(), g.fixture))
	points, err := g.discover(t.Context(), rigs[0])
	must(t, rigs[0], err)
	results.add(g.name, "found", len(points))
	slices.SortFunc(points, func(a, b point) int { return strings.Compare(a.name, b.name) })
	var pinned []point
	queue := make(chan point, len(points))
	for _, p := range points {
		switch {
		case *list:
			fmt.Printf("%s/%s\n", t.Name(), p.name)
		case rigs[0].randomFor("sample"+g.name+p.name).IntN(100) >= testseed.Cases(t, usualPercent)*g.weight:
		case p.pinned:
			pinned = append(pinned, p)
		default:
			queue <- p
		}
	}
	close(queue)
	drain := func(r *rig) {
		for p := range queue {
			g.try(t, r, p, results)
		}
	}
	var others sync.WaitGroup
	defer others.Wait()
	for _, r := range rigs[1:] {
		others.Go(func() { drain(r) })
	}
	for _, p := range pinned {
		g.try(t, rigs[0], p, results)
	}
	drain(rigs[0])
}

func (g group) try(t *testing.T, r *rig, p point, results *tally) {
	t.Helper()
	t.Run(p.name, func(t *testing.T) {
		must(t, r, r.prepare(t.Context(), g.fixture))
		r.logs.Reset()
		err := p.try(r, t.Context())
		crash := r.kill(t.Context())
		if errors.Is(err, errNotReached) && crash == nil {
			results.add(g.name, "not reached", 1)
			t.Skip(err)
		}
		kind, _, _ := strings.Cut(p.name, ":")
		results.add(g.name, kind, 1)
		results.add(g.name, "tried", 1)
		if err := errors.Join(err, crash); err != nil {
			results.add(g.name, "failed", 1)
			t.Errorf("%v\nthis point alone: %s\n%s", err, testseed.Command(r.seed, t.Name()+"$"), &r.logs)
		}
	})
}

func openRig(t *testing.T, f *fixture) *rig {
	t.Helper()
	dir, err := filepath.EvalSymlinks(t.TempDir()) // as the hook sees it
	if err != nil {
		t.Fatal(err)
	}
	r, err := newRig(t.Context(), dir, f.nodes, f.options...)
	if err != nil {
		t.Fatal(err)
	}
	r.seed = testseed.Get(t)
	t.Cleanup(r.close)
	return r
}

// prepare sets the state from which points start, unless the rig has one.
func (r *rig) prepare(ctx context.Context, f *fixture) (err error) {
	if r.prepared.image == nil {
		r.prepared, err = f.prepare(ctx, r)
	}
	return err
}

func must(t *testing.T, r *rig, err error) {
	t.Helper()
	if err != nil {
		err = errors.Join(err, r.kill(t.Context()))
		t.Fatalf("without a fault: %v\n%s", err, &r.logs)
	}
}
