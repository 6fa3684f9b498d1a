package duckdb_test

import (
	"math/rand/v2"
	"testing"

	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// The history has most of the samples and few of the bytes, so dividing the file by samples would blame it.
func TestMeasureWeighsFutureAndForever(t *testing.T) {
	p, random := newPair(t), rand.New(rand.NewPCG(1, 1))
	const today archive.Day = 20_000
	add := func(key string, day archive.Day, samples int64, value func() float64) archive.Breakdown {
		t.Helper()
		c := outbound.Columns{Keys: []string{key}, Series: make([]uint32, samples)}
		for i := range samples {
			c.Timestamps = append(c.Timestamps, int64(day.Start())+i*100_000)
			c.Values = append(c.Values, value())
		}
		p.append(c)
		p.flush()
		policy := metric.RetentionPolicy{Rules: []metric.RetentionRule{{Pattern: "bill*"}}}
		b, err := p.duck.Measure(t.Context(), 0, policy, today+1)
		if err != nil {
			t.Fatal(err)
		}
		return b
	}
	before := add(`cpu{a="b"}`, today, 600_000, func() float64 { return 1 })
	add(`billing{a="b"}`, today-100, 100_000, random.Float64)
	got := add(`billing{a="b"}`, today+1, 200_000, random.Float64)
	const block = 64 << 10
	if len(got.History) != 1 || got.History.Total() > before.Total()+block {
		t.Errorf("History=%v, want %v", got.History, before.History)
	}
	forever, future := got.Forever/100_000, got.Future/200_000
	if min(forever, future) < 6 || max(forever, future) > 9 {
		t.Errorf("%+v, want 6 to 9 bytes a sample", got)
	}
	if _, err := p.duck.Measure(t.Context(), 1, metric.RetentionPolicy{}, today); err == nil {
		t.Error("a shard that is not open is measured as empty")
	}
}
