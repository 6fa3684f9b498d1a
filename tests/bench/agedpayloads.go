package main

import (
	"context"
	"os"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/bench/aged"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

// oneFile makes the fixed size of a shard's file count once.
const oneFile = "SHARDS=1"

// measureHistograms compares native histograms in a shard with Prometheus' TSDB and engine, which run in this process.
func (t *agedTrial) measureHistograms(ctx context.Context) error {
	h, err := aged.NewHistograms(ctx, t.seed, t.scale, t.folder)
	if err != nil {
		return err
	}
	defer func() { _ = h.Block.Close() }() // It was only read.
	return t.with(ctx, startNode, func(s *agedSystem) {
		if bytes := s.send(ctx, h.Load); s.err == nil {
			t.note("histogram: bytes", float64(bytes)/float64(h.Count()))
			t.note("histogram: bytes / Prometheus", float64(bytes)/float64(h.Block.Size()))
		}
		for _, q := range h.Queries() {
			s.repeated(ctx, q, "in shards")
			s.do("Prometheus", func() error {
				before := node.CPUOf(os.Getpid())
				for range t.rounds {
					if _, err := q.Expect(ctx); err != nil {
						return err
					}
				}
				t.note(cpuRow(q, "Prometheus"), (node.CPUOf(os.Getpid())-before).Seconds()*1e3/float64(t.rounds))
				return nil
			})
			t.noteRatio(q.Name+": CPU / Prometheus", cpuRow(q, "in shards"), cpuRow(q, "Prometheus"))
		}
	}, oneFile)
}

// measureDeltas measures the size of deltas in a shard.
func (t *agedTrial) measureDeltas(ctx context.Context) error {
	d := aged.NewDeltas(t.seed, time.Now())
	measure := func(row string, jitter time.Duration) error {
		return t.with(ctx, startNode, func(s *agedSystem) {
			s.data = d
			bytes := s.send(ctx, func(post aged.Post) error { return d.Load(post, jitter, aged.Orders) })
			if _, ok := s.run(ctx, d.DeltaTotal(), "a day", 0); ok {
				t.note(row, float64(bytes)/float64(d.Samples(aged.Orders)))
			}
		}, oneFile)
	}
	if err := measure("delta, regular times: bytes", 0); err != nil {
		return err
	}
	return measure("delta, 2 ms of jitter in nanoseconds: bytes", 2*time.Millisecond)
}
