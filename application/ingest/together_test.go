package ingest_test

import (
	"context"
	"sync/atomic"
	"testing"

	"github.com/raftmetrics/raftmetrics/application/ingest"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// batching is a node that takes commands together.
type batching struct {
	*node
	together atomic.Int64
}

func (l *batching) ProposeEach(ctx context.Context, commands []outbound.ShardCommand, answered func(int, []byte, error)) {
	l.together.Add(1)
	for i, c := range commands {
		outcome, err := l.node.Propose(ctx, c.Shard, c.Command)
		answered(i, outcome, err)
	}
}

// TestShardsAreProposedTogether has some shards of a write refuse it at first.
func TestShardsAreProposedTogether(t *testing.T) {
	t.Parallel()
	n := newNode(t, 8)
	o, local := n.options(), &batching{node: n}
	o.Batches = local
	var refused [8]atomic.Bool
	n.onPropose(func(_ context.Context, id shard.ID, _ []byte, applied bool) error {
		if !applied && id%4 < 2 && !refused[id].Swap(true) {
			return outbound.ErrNotProposed
		}
		return nil
	})
	batch := observations(t, 1000)
	reply, err := ingest.New(o).Record(t.Context(), inbound.RecordRequest{Observations: batch})
	if err != nil || reply.Stored != len(batch) {
		t.Fatalf("Record=%+v, %v", reply, err)
	}
	n.wantSamples(t, batch, 1)
	if local.together.Load() == 0 {
		t.Error("each shard had a proposal of its own")
	}
}
