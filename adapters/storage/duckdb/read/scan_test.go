package read

import (
	"context"
	"errors"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/raftmetrics/raftmetrics/adapters/storage/chunk"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
	"github.com/raftmetrics/raftmetrics/adapters/storage/memtable"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/tests/support/property"
)

func scanQuery(t interface{ Fatal(args ...any) }, spec aggregate.QuerySpec) (aggregate.Query, metric.Series) {
	series, err := metric.ParseSeriesKey("m")
	if err != nil {
		t.Fatal(err)
	}
	spec.Metric = series.Name()
	q, err := aggregate.NewQuery(spec)
	if err != nil {
		t.Fatal(err)
	}
	return q, series
}

// TestScanStops cancels a scan before a chunk.
func TestScanStops(t *testing.T) {
	q, series := scanQuery(t, aggregate.QuerySpec{})
	b := aggregate.NewBuilder(q)
	fold, err := b.Fold(series)
	if err != nil {
		t.Fatal(err)
	}
	s := newScanner(q, b, false)
	s.fold = fold
	var encoder chunk.Encoder
	for h, data := range encoder.Chunks([]int64{0}, []float64{1}) {
		s.chunks = []shardfile.Chunk{{Count: h.Count, Data: data}}
	}
	ctx, cancel := context.WithCancelCause(t.Context())
	gone := errors.New("the client went away")
	cancel(gone)
	if err := s.addChunks(ctx); !errors.Is(err, gone) {
		t.Errorf("err=%v, want %v", err, gone)
	}
}

// TestScanOverlays merges stored samples with memtable samples in every possible interleaving, and compares the result
// with a single list of all samples. The requested details depend on the order.
func TestScanOverlays(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		q, series := scanQuery(t, aggregate.QuerySpec{Detail: aggregate.DetailEnds | aggregate.DetailSteps})
		points := func(label string) []memtable.Point {
			drawn := rapid.SliceOfN(rapid.Int64Range(0, 20), 0, 12).Draw(t, label)
			slices.Sort(drawn)
			var all []memtable.Point
			for _, at := range drawn {
				all = append(all, memtable.Point{At: at, Value: float64(rapid.IntRange(0, 3).Draw(t, "value"))})
			}
			return all
		}
		stored, recent := points("stored"), points("recent")
		var effects []memtable.Effect
		if rapid.Bool().Draw(t, "replacing") {
			all := make([]memtable.Effect, len(recent))
			for i := range all {
				all[i] = memtable.Effect(rapid.IntRange(0, int(memtable.Replaces)).Draw(t, "effect"))
			}
			recent, effects = memtable.Resolve(recent, all)
		}
		want := aggregate.NewBuilder(q)
		fold, err := want.Fold(series)
		if err != nil {
			t.Fatal(err)
		}
		for _, p := range memtable.Overlay(nil, stored, recent, effects) {
			if err := fold.Add(metric.Timestamp(p.At), p.Value); err != nil {
				t.Fatal(err)
			}
		}

		got := aggregate.NewBuilder(q)
		s := newScanner(q, got, true)
		s.recent, s.effects = recent, effects
		if s.fold, err = got.Fold(series); err != nil {
			t.Fatal(err)
		}
		cut := rapid.IntRange(0, len(stored)).Draw(t, "cut")
		for cut > 0 && cut < len(stored) && stored[cut].At == stored[cut-1].At {
			cut++ // Samples of one time lie in one piece.
		}
		for _, piece := range [][]memtable.Point{stored[:cut], stored[cut:]} {
			var samples chunk.Samples
			memtable.SetSamples(&samples, piece)
			if err := s.addPiece(samples); err != nil {
				t.Fatal(err)
			}
		}
		if err := s.addPoints(s.recent); err != nil {
			t.Fatal(err)
		}
		a, b := got.Table(), want.Table()
		if len(a.Groups) != len(b.Groups) {
			t.Fatalf("%d groups, want %d", len(a.Groups), len(b.Groups))
		}
		if len(a.Groups) == 0 {
			return
		}
		x, y := a.Groups[0].Cells[0].Partial, b.Groups[0].Cells[0].Partial
		if x.Parts() != y.Parts() || *x.Details().Ends != *y.Details().Ends ||
			*x.Details().Steps != *y.Details().Steps {
			t.Fatalf("%+v %+v, want %+v %+v", x.Parts(), x.Details().Ends, y.Parts(), y.Details().Ends)
		}
	})
}
