package span_test

import (
	"context"
	"math"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/application/query/span"
	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/reads"
	"github.com/raftmetrics/raftmetrics/domain/rangefunc"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// watched is a world's nodes, which record the reads of the archive.
type watched struct {
	outbound.Node
	world *world

	mu      sync.Mutex
	spans   []metric.Interval // of pushdowns
	samples int               // reads of them
}

func (w *watched) At(cluster.NodeID) outbound.Node { return w }

func (w *watched) Read(ctx context.Context, target reads.Target, op reads.Op) (reads.Result, error) {
	w.mu.Lock()
	switch op := op.(type) {
	case reads.Pushdown:
		w.spans = append(w.spans, op.Samples().Selectors()[0].Range.Interval())
	case reads.Samples:
		w.samples++
	}
	w.mu.Unlock()
	return w.world.At(w.world.nodes[0]).Read(ctx, target, op)
}

// stat returns the table of a function of m over 18 days, and the reads of the archive that it took.
func (w *world) stat(ctx context.Context, f rangefunc.Function, end metric.Timestamp) (rangefunc.Table, *watched) {
	nodes := &watched{world: w}
	q := must(rangefunc.NewQuery(0, 1, rangefunc.Part{
		Metric: name, Function: f, Aggregation: rangefunc.Max, Without: true, Range: 18 * 24 * time.Hour,
		First: end.UnixMilli(),
	}))
	reader := span.New(span.Config{Shards: localOf(w.shard), Peers: nodes, View: w, Leader: w})
	return must(outbound.Read(ctx, reader, linearizable, reads.Pushdown{Query: q}))[0], nodes
}

const hour = metric.Timestamp(time.Hour / time.Microsecond)

func TestAStatMovesNoSamplesAndRepeatsItsSpans(t *testing.T) {
	t.Parallel()
	w := daily(t, 3)
	end := (firstDay + days - 1).Start() + hour
	table, first := w.stat(t.Context(), rangefunc.AvgOverTime, end)
	if got := table.Groups[0].Extremes[0]; got != 10.5 || first.samples > 0 || len(first.spans) < 3 {
		t.Errorf("%v from %d pushdowns and %d reads of samples, want the mean of 2 to 19 from blocks",
			got, len(first.spans), first.samples)
	}
	_, next := w.stat(t.Context(), rangefunc.AvgOverTime, end+hour)
	moved := slices.DeleteFunc(next.spans, func(s metric.Interval) bool { return slices.Contains(first.spans, s) })
	if len(moved) != 1 {
		t.Errorf("an hour later, the spans %v are new; want only the oldest", moved)
	}
	w.isOlder = true
	table, older := w.stat(t.Context(), rangefunc.AvgOverTime, end)
	if got := table.Groups[0].Extremes[0]; got != 10.5 || older.samples == 0 {
		t.Errorf("with older nodes: %v from %d reads of samples, want 10.5 from some", got, older.samples)
	}
}

func TestExtremesKeepTheEarlierZero(t *testing.T) {
	t.Parallel()
	negative := math.Copysign(0, -1)
	for _, zeros := range [][2]float64{{0, negative}, {negative, 0}} {
		samples := []sample{{"m", (firstDay + 3).Start(), zeros[0]}}
		for _, day := range []archive.Day{8, 15} {
			samples = append(samples, sample{"m", (firstDay + day).Start(), zeros[1]})
		}
		w := newWorld(t.Context(), samples, 10, 3)
		for _, f := range []rangefunc.Function{rangefunc.MinOverTime, rangefunc.MaxOverTime} {
			table, _ := w.stat(t.Context(), f, (firstDay + days).Start())
			if got := table.Groups[0].Extremes[0]; math.Signbit(got) != math.Signbit(zeros[0]) {
				t.Errorf("function %d of %v is %v, want the first", f, zeros, got)
			}
		}
	}
}
