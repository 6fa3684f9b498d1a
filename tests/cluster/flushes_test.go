package cluster

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
)

// TestFailingFlushes writes through a leader that cannot flush, far more than its memory may take. Then a second
// node cannot flush, and finally both can again.
func TestFailingFlushes(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	const boundBytes = (16 + 64 + 8) << 20 // the limit, its margin, and the entries in flight
	f := prepare(t, 2, "STORAGE=duckdb", "SHARDS=2", "MEMTABLE_MEMORY_LIMIT=16MiB")
	sound, first, second := f.Nodes[0], f.Node("w1"), f.Node("w2")
	first.Disk = &fleet.Disk{}
	second.Disk = &fleet.Disk{}
	must(t, f.Start(t.Context()))
	awaitLeads(t, first, 1)

	first.Disk.SetFailingShards(true)
	w := newNoiseWriter(t)
	for w.batches < 120 {
		if r := w.write(first); r.Status != http.StatusNoContent {
			t.Fatalf("batch %d: %+v", w.batches, r)
		}
		used := sumOfMetric(t, first, "raftmetrics_storage_memtable_bytes")
		if used > boundBytes || (used == 0 && w.batches > 30) {
			t.Fatalf("%d bytes in memory after %d batches, want 1 to %d", used, w.batches, boundBytes)
		}
		if w.batches%30 == 0 {
			memory, err := node.MemoryOf(first.Process.PID())
			must(t, err)
			t.Logf("%d batches: %d MiB of memtables, %d MiB in all", w.batches, used>>20, memory.Anon>>20)
			w.checkCount(first)
		}
	}
	awaitLeads(t, first, 0)
	awaitProblem(t, first, "catching_up")
	must(t, expectReady(t.Context(), first, true))

	second.Disk.SetFailingShards(true)
	for attempt := 0; !strings.Contains(w.write(sound).Body, "on w1, w2"); attempt++ {
		if attempt > 100 {
			t.Fatal("writes are accepted without a quorum that can flush")
		}
	}
	for _, n := range f.Nodes {
		r, err := n.Client.Do(t.Context(), http.MethodPost, "/metrics", `{"metric_name":"noise","value":1}`)
		must(t, err)
		if r.Status != http.StatusTooManyRequests || !strings.Contains(r.Body, "memtable_full") {
			t.Errorf("a write through %s: %+v, want 429", n.Name, r)
		}
		w.checkCount(n)
	}

	first.Disk.SetFailingShards(false)
	second.Disk.SetFailingShards(false)
	awaitLeads(t, first, 1)
	for _, n := range f.Nodes {
		if r := w.write(n); r.Status != http.StatusNoContent {
			t.Errorf("a write through %s after the repair: %+v", n.Name, r)
		}
		w.checkCount(n)
	}
	verify(t, sound)
}

// awaitLeads waits until a node leads a number of shards. A flush may be retried only after a minute.
func awaitLeads(t *testing.T, n *fleet.Node, want int) {
	t.Helper()
	must(t, fleet.Await(t.Context(), time.Minute+healMax, func(ctx context.Context) error {
		v, err := n.View(ctx)
		if err == nil && v.Leaders()[n.Name] != want {
			err = fmt.Errorf("the leaders are %v, want %d on %s", v.Leaders(), want, n.Name)
		}
		return err
	}))
}

// noiseWriter writes batches of values that do not compress.
type noiseWriter struct {
	t       *testing.T
	lines   string // with @ for the second
	batches int    // that were acknowledged
}

const noiseSamples = 100_000 // in a batch

func newNoiseWriter(t *testing.T) *noiseWriter {
	t.Helper()
	random := rand.New(rand.NewPCG(1, 2))
	var lines strings.Builder
	for i := range noiseSamples {
		fmt.Fprintf(&lines, "noise,h=%d value=%v @%03d%03d\n", i/1000, random.Float64(), i%1000, random.IntN(1000))
	}
	return &noiseWriter{t: t, lines: lines.String()}
}

// write repeats a batch that misses its deadline, as it may on a busy machine. Line protocol stores it once.
func (w *noiseWriter) write(n *fleet.Node) (r node.Response) {
	w.t.Helper()
	body := strings.ReplaceAll(w.lines, "@", strconv.Itoa(1_600_000_000+w.batches))
	must(w.t, fleet.Await(w.t.Context(), healMax, func(ctx context.Context) (err error) {
		r, err = n.Client.Do(ctx, http.MethodPost, "/write?precision=u", body)
		if err == nil && strings.Contains(r.Body, "deadline passed") {
			err = fmt.Errorf("batch %d has missed its deadline", w.batches)
			w.t.Log(err)
		}
		return err
	}))
	if r.Status == http.StatusNoContent {
		w.batches++
	}
	return r
}

func (w *noiseWriter) checkCount(n *fleet.Node) {
	w.t.Helper()
	var got struct{ Aggregations struct{ Count int } }
	must(w.t, n.Client.Get(w.t.Context(), "/aggregate", &got, "metric", "noise", "agg", "count"))
	if want := w.batches * noiseSamples; got.Aggregations.Count != want {
		w.t.Errorf("%s counts %d samples, want %d", n.Name, got.Aggregations.Count, want)
	}
}
