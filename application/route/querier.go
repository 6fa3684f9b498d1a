package route

import (
	"context"

	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/query/consistency"
	"github.com/raftmetrics/raftmetrics/domain/query/reads"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

var _ outbound.Reader = (*Querier)(nil)

// Querier splits a read over the nodes that hold its shards. It queries each chosen node once for all of its shards,
// all nodes concurrently, and fails the shards of a node that fails over to another one.
type Querier struct {
	where *Map
	peers outbound.Peers
	clock outbound.Clock
	timer outbound.Timer
}

// NewQuerier returns a querier.
func NewQuerier(where *Map, peers outbound.Peers, clock outbound.Clock, timer outbound.Timer) *Querier {
	return &Querier{where: where, peers: peers, clock: clock, timer: timer}
}

// Read implements outbound.Reader for shards.
func (q *Querier) Read(ctx context.Context, target reads.Target, op reads.Op) (reads.Result, error) {
	memory, _ := reads.MemoryOf(op)
	tables, ofNodes := outbound.NewMemoryScope(memory), op
	if _, isPartials := op.(reads.Partials); isPartials && memory != nil {
		ofNodes = reads.Charge(op, tables)
	}
	call := func(ctx context.Context, node cluster.NodeID, part consistency.Read) (reads.Result, error) {
		share := reads.Share(ofNodes, len(part.Shards), len(target.Shards))
		return q.peers.At(node).Read(ctx, reads.InShards(part), share)
	}
	results, err := q.spread(ctx, target.Read, call)
	if err != nil {
		return nil, err
	}
	if len(results) > 1 {
		tables.Release() // The merged table takes them over, and charges what it keeps.
	}
	return op.Merge(results)
}
