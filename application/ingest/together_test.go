package ingest_test

import (
	"context"
	"sync/atomic"
	"testing"

	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// TestShardsAreProposedTogether has some shards of a write reject it at first.
func TestShardsAreProposedTogether(t *testing.T) {
	t.Parallel()
	n := newNode(t, 8)
	var rejected [8]atomic.Bool
	n.onPropose(func(_ context.Context, id shard.ID, _ []byte, applied bool) error {
		if !applied && id%4 < 2 && !rejected[id].Swap(true) {
			return outbound.ErrNotProposed
		}
		return nil
	})
	batch := observations(t, 1000)
	reply, err := n.recorder.Record(t.Context(), inbound.RecordRequest{Observations: batch})
	if err != nil || reply.Stored != len(batch) {
		t.Fatalf("Record=%+v, %v", reply, err)
	}
	n.wantSamples(t, batch, 1)
	if n.batches.Load() == 0 {
		t.Error("each shard had a proposal of its own")
	}
}
