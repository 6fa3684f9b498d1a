package ingest

import (
	"context"
	"fmt"
	"sync"

	"github.com/raftmetrics/raftmetrics/application/command"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// Numberer proposes commands of other nodes' gateways, with series numbers in place of keys. A gateway without a
// replica of the shard does not know the numbers. It is safe for concurrent use.
type Numberer struct {
	outbound.BatchProposer

	series  outbound.ShardWriter
	scratch sync.Pool // of *command.SeriesNumbering
}

var _ outbound.BatchProposer = (*Numberer)(nil)

// NewNumberer returns a proposer in front of proposer; series knows what this node has applied.
func NewNumberer(proposer outbound.BatchProposer, series outbound.ShardWriter) *Numberer {
	return &Numberer{BatchProposer: proposer, series: series, scratch: sync.Pool{New: func() any { return &command.SeriesNumbering{} }}}
}

// Propose implements outbound.Proposer.
func (c *Numberer) Propose(ctx context.Context, id shard.ID, data []byte) ([]byte, error) {
	outcome, err := c.BatchProposer.Propose(ctx, id, c.numbered(id, data))
	if err != nil {
		return nil, fmt.Errorf("propose for another node: %w", err)
	}
	return outcome, nil
}

// ProposeEach implements outbound.BatchProposer.
func (c *Numberer) ProposeEach(ctx context.Context, commands []outbound.ShardCommand, onResult func(int, []byte, error)) {
	numbered := make([]outbound.ShardCommand, len(commands))
	for i, one := range commands {
		numbered[i] = outbound.ShardCommand{Shard: one.Shard, Command: c.numbered(one.Shard, one.Command)}
	}
	c.BatchProposer.ProposeEach(ctx, numbered, onResult)
}

func (c *Numberer) numbered(id shard.ID, data []byte) []byte {
	scratch, _ := c.scratch.Get().(*command.SeriesNumbering)
	defer c.scratch.Put(scratch)
	return scratch.Compact(data, func(keys []string, numbers []uint32) { c.series.NumberSeries(id, keys, numbers) })
}
