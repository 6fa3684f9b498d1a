package promql

import (
	"context"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/storage"

	adapter "github.com/raftmetrics/raftmetrics/adapters/promql"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
)

// recentReads rejects reads of samples that reach back to the beginning of time.
type recentReads struct{ *store }

func (s recentReads) Samples(ctx context.Context, req inbound.SamplesRequest) (rawdata.Result, func(), error) {
	if req.Query.Selectors()[0].Range.From() == metric.TimestampMin {
		return nil, nil, rawdata.ErrTooMany
	}
	return s.store.Samples(ctx, req)
}

// TestTotalsBeginWithSums evaluates totals of fractions, several a millisecond, without their earlier samples. They
// must have the same bits wherever the read begins, or a recorded total could fall.
func TestTotalsBeginWithSums(t *testing.T) {
	t.Parallel()
	r := rand.New(rand.NewPCG(testseed.Get(t), 3))
	s := deltaStore(t)
	a, _ := s.AppenderV2(t.Context()).(*appender)
	// The tags of each series are among those of the next one, which ends earlier.
	for i, tags := range [][]string{{}, {"of", "a"}, {"of", "a", "pod", "p"}} {
		tags = append(tags, "__name__", "n_total", metric.TemporalityTag, metric.TemporalityDelta)
		series, err := seriesOf(labels.FromStrings(tags...))
		if err != nil {
			t.Fatal(err)
		}
		for at := int64(minute); at < int64(3-i)*hour; at += minute {
			values := []float64{float64(r.IntN(1000)) / 100, float64(r.IntN(1000)) / 100}
			a.batch(series).add(series, (deltaEpoch+at)*1000, values[r.IntN(2):])
		}
	}
	if err := a.Commit(); err != nil {
		t.Fatal(err)
	}
	engine := adapter.New(recentReads{s}, adapter.Options{})
	want := execQuery(t.Context(), engine, deltaQuery("n_total", 0, 3*hour, 7*minute))
	for at := int64(7 * minute); at < 3*hour; at += 7 * minute {
		one := execQuery(t.Context(), engine, deltaQuery("n_total", at, at, 0))
		if len(one.points) == 0 {
			t.Fatalf("no total at %d: %v", at, one.err)
		}
		for key, got := range one.points {
			if got != want.points[key] {
				t.Errorf("%s is %v, want %v", key, got, want.points[key])
			}
		}
	}
}

// TestTotalsWithoutSums evaluates totals that rollups cannot begin.
func TestTotalsWithoutSums(t *testing.T) {
	t.Parallel()
	s := deltaStore(t)
	storeDeltas(t, s, delta{"h", "a", 0, minute, 2}, delta{"h", "a", 0, hour, 3},
		delta{"huge", "a", 0, minute, math.MaxFloat64}, delta{"huge", "a", 0, 2 * minute, math.MaxFloat64},
		delta{"huge", "a", 0, hour, 1})
	a := s.AppenderV2(t.Context())
	ls := labels.FromStrings("__name__", "h", metric.TemporalityTag, metric.TemporalityDelta, "of", "a")
	if _, err := a.Append(0, ls, 0, deltaEpoch+61*minute, 7, nil, nil, storage.AppendV2Options{}); err != nil {
		t.Fatal(err)
	}
	if err := a.Commit(); err != nil {
		t.Fatal(err)
	}
	f := func(text string, want ...float64) {
		t.Helper()
		r := execQuery(t.Context(), adapter.New(s, adapter.Options{}), deltaQuery(text, hour, 61*minute, minute))
		if got := slices.Sorted(maps.Values(r.points)); r.err != nil || !slices.Equal(got, want) {
			t.Errorf("%s: %v, %v, want %v", text, got, r.err, want)
		}
	}
	f("histogram_count(h)", 5) // The series ends in a float, so it is not known to have histograms.
	f("abs(h)", 7)
	f("huge", math.Inf(1), math.Inf(1))
}
