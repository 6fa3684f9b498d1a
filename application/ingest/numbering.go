package ingest

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/raftmetrics/raftmetrics/application/command"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// Numberer proposes the commands of other nodes' gateways, with series numbers in place of keys. It also serves
// gateways without a replica of the shard, whose writes come in an envelope: it returns the numbers of their series
// with the outcome, and rejects numbers that are not from its current epoch. From any gateway it rejects numbers that
// the shard has not assigned. It is safe for concurrent use.
type Numberer struct {
	outbound.BatchProposer

	replicas outbound.ReplicaStatus
	series   outbound.ShardWriter
	process  uint64    // see command.Epoch
	scratch  sync.Pool // of *command.SeriesNumbering
}

var _ outbound.BatchProposer = (*Numberer)(nil)

// NewNumberer returns a proposer in front of proposer; series knows what this node has applied.
func NewNumberer(
	proposer outbound.BatchProposer, replicas outbound.ReplicaStatus, series outbound.ShardWriter,
	entropy outbound.Entropy,
) *Numberer {
	c := &Numberer{BatchProposer: proposer, replicas: replicas, series: series, process: entropy.Uint64()}
	c.scratch.New = func() any { return &command.SeriesNumbering{} }
	return c
}

// staleNumbers is the outcome of a write whose numbers may be invalid. It makes the gateway send keys.
var staleNumbers = command.AppendOutcome(nil, command.Outcome{Verdict: command.SeriesRemoved})

// rejectStale responds to a write with such numbers. Only the leader returns an outcome: the gateway takes
// its sender for the leader, and the numbers may be valid on the real one.
func (c *Numberer) rejectStale(id shard.ID) ([]byte, error) {
	if status, _ := c.replicas.Shard(id); !status.Leader {
		return nil, outbound.ErrNotProposed
	}
	return staleNumbers, nil
}

// Propose implements outbound.Proposer.
func (c *Numberer) Propose(ctx context.Context, id shard.ID, data []byte) ([]byte, error) {
	p, ok := c.prepare(id, data)
	if !ok {
		return c.rejectStale(id)
	}
	outcome, err := c.BatchProposer.Propose(ctx, id, p.Command)
	if err != nil {
		return nil, fmt.Errorf("propose for another node: %w", err)
	}
	return c.withNumbers(&p, outcome), nil
}

// ProposeEach implements outbound.BatchProposer.
func (c *Numberer) ProposeEach(
	ctx context.Context, commands []outbound.ShardCommand, onResult func(int, []byte, error),
) {
	proposals, numbered := make([]proposal, 0, len(commands)), make([]outbound.ShardCommand, 0, len(commands))
	for i, one := range commands {
		p, ok := c.prepare(one.Shard, one.Command)
		if !ok {
			outcome, err := c.rejectStale(one.Shard)
			onResult(i, outcome, err)
			continue
		}
		p.index = i
		proposals, numbered = append(proposals, p), append(numbered, p.ShardCommand)
	}
	if len(numbered) == 0 {
		return
	}
	c.BatchProposer.ProposeEach(ctx, numbered, func(k int, outcome []byte, err error) {
		if err == nil {
			outcome = c.withNumbers(&proposals[k], outcome)
		}
		onResult(proposals[k].index, outcome, err)
	})
}

// proposal is a command as it enters the log, with what is needed to return the numbers of its series.
type proposal struct {
	outbound.ShardCommand

	index   int      // in its batch
	keys    []string // of its series, "" for those that came by number; nil if no numbers are to be returned
	numbers []uint32 // of keys
	epoch   uint32   // of numbers
}

// prepare unwraps a command and replaces its keys. It returns false if the command's numbers may be invalid.
func (c *Numberer) prepare(id shard.ID, data []byte) (p proposal, ok bool) {
	epoch, inner := command.Unwrap(data)
	if epoch != (command.Epoch{}) && epoch != (command.Epoch{Process: c.process, Local: c.series.SeriesEpoch(id)}) {
		return p, false
	}
	scratch, _ := c.scratch.Get().(*command.SeriesNumbering)
	defer c.scratch.Put(scratch)
	if highest := scratch.Highest(inner); highest > 0 && highest > c.series.SeriesNumbered(id) {
		return p, false // In the log, it would stop every replica.
	}
	p.Shard = id
	p.Command = scratch.Compact(inner, func(keys []string, numbers []uint32) {
		p.epoch = c.series.NumberSeries(id, keys, numbers)
		if command.IsForwarded(data) {
			p.keys, p.numbers = slices.Clone(keys), slices.Clone(numbers)
		}
	})
	return p, true
}

// withNumbers adds the numbers of a proposal's series to its outcome, if the gateway needs them.
func (c *Numberer) withNumbers(p *proposal, outcome []byte) []byte {
	for i, key := range p.keys {
		if key != "" && p.numbers[i] == 0 { // The write may have created the series.
			p.epoch = c.series.NumberSeries(p.Shard, p.keys, p.numbers)
			break
		}
	}
	if p.keys == nil || p.epoch == 0 {
		return outcome
	}
	return command.WrapOutcome(outcome, command.Epoch{Process: c.process, Local: p.epoch}, p.numbers)
}

// Own returns this node as its own gateway must see it. A node can become the leader of a shard after its gateway has
// put a write in an envelope. All other commands bypass the Numberer.
func (c *Numberer) Own(node outbound.Node) outbound.Node { return ownNode{Node: node, numberer: c} }

type ownNode struct {
	outbound.Node

	numberer *Numberer
}

// Propose implements outbound.Node.
func (n ownNode) Propose(ctx context.Context, id shard.ID, data []byte) ([]byte, error) {
	if command.IsForwarded(data) {
		return n.numberer.Propose(ctx, id, data)
	}
	return n.Node.Propose(ctx, id, data)
}

// ProposeEach implements outbound.Node.
func (n ownNode) ProposeEach(ctx context.Context, commands []outbound.ShardCommand, onResult func(int, []byte, error)) {
	if slices.ContainsFunc(commands, func(c outbound.ShardCommand) bool { return command.IsForwarded(c.Command) }) {
		n.numberer.ProposeEach(ctx, commands, onResult)
		return
	}
	n.Node.ProposeEach(ctx, commands, onResult)
}
