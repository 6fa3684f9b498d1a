package route

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

var _ outbound.BatchProposer = (*Proposer)(nil)

// offerMax bounds one proposal to another node. Connections detect a frozen node only after seconds; by then the shard
// has another leader, which the caller's next attempt reaches.
const offerMax = 1500 * time.Millisecond

// slowOfferMax replaces offerMax while commits wait for a slow disk, since no attempt would see its outcome otherwise.
const slowOfferMax = 15 * time.Second

// Proposer sends commands and claims to the leader of their shard, on this node or another.
type Proposer struct {
	where   *Map
	peers   outbound.Peers
	outages outages
}

// NewProposer returns a proposer.
func NewProposer(where *Map, peers outbound.Peers) *Proposer {
	return &Proposer{where: where, peers: peers}
}

// Propose implements outbound.Proposer.
func (p *Proposer) Propose(ctx context.Context, id shard.ID, command []byte) ([]byte, error) {
	if err := p.outages.admit(ctx, id); err != nil {
		return nil, err
	}
	return p.send(ctx, p.where.writers(id), id, command, outbound.Node.Propose)
}

// Claim implements outbound.Proposer.
func (p *Proposer) Claim(ctx context.Context, id shard.ID, claim []byte) ([]byte, error) {
	if err := p.outages.admit(ctx, id); err != nil {
		return nil, err
	}
	return p.send(ctx, p.where.writers(id), id, claim, outbound.Node.Claim)
}

// method is the Node method that carries a command or claim.
type method func(node outbound.Node, ctx context.Context, id shard.ID, data []byte) (outcome []byte, err error)

// send offers data to the likeliest leader among nodes and, as long as it was certainly not proposed, to each other
// node once. Waiting for an election is left to the caller, which knows its deadline.
func (p *Proposer) send(
	ctx context.Context, nodes []cluster.NodeID, id shard.ID, data []byte, by method,
) (_ []byte, err error) {
	defer func() { p.outages.record(ctx, id, err) }()
	err = outbound.ErrNotProposed
	for _, node := range nodes {
		bounded, end := p.bound(ctx, node)
		var outcome []byte
		outcome, err = by(p.peers.At(node), bounded, id, data)
		again, result := p.handleResponse(ctx, bounded, node, id, err)
		end()
		if !again {
			return outcome, result
		}
	}
	return nil, err
}

// leaderBatch holds the commands of a batch that have the same likeliest leader.
type leaderBatch struct {
	node     cluster.NodeID
	commands []outbound.ShardCommand
	indexes  []int              // in the batch
	others   [][]cluster.NodeID // who else may lead each shard
}

// ProposeEach implements outbound.BatchProposer. What a node does not take is offered to others as by Propose.
func (p *Proposer) ProposeEach(
	ctx context.Context, commands []outbound.ShardCommand, onResult func(int, []byte, error),
) {
	var batches []leaderBatch
	var work sync.WaitGroup
	defer work.Wait()
	for i, c := range commands {
		if p.outages.of(c.Shard) != nil {
			work.Go(func() {
				outcome, err := p.Propose(ctx, c.Shard, c.Command)
				onResult(i, outcome, err)
			})
			continue
		}
		nodes := p.where.writers(c.Shard)
		if len(nodes) == 0 {
			onResult(i, nil, outbound.ErrNotProposed)
			continue
		}
		k := slices.IndexFunc(batches, func(s leaderBatch) bool { return s.node == nodes[0] })
		if k < 0 {
			k, batches = len(batches), append(batches, leaderBatch{node: nodes[0]})
		}
		s := &batches[k]
		s.commands, s.indexes, s.others = append(s.commands, c), append(s.indexes, i), append(s.others, nodes[1:])
	}
	for k, s := range batches {
		if k == len(batches)-1 {
			p.offerBatch(ctx, s, &work, onResult)
		} else {
			work.Go(func() { p.offerBatch(ctx, s, &work, onResult) })
		}
	}
}

func (p *Proposer) offerBatch(
	ctx context.Context, s leaderBatch, work *sync.WaitGroup, onResult func(int, []byte, error),
) {
	bounded, end := p.bound(ctx, s.node)
	defer end()
	p.peers.At(s.node).ProposeEach(bounded, s.commands, func(k int, outcome []byte, err error) {
		c := s.commands[k]
		if again, result := p.handleResponse(ctx, bounded, s.node, c.Shard, err); !again || len(s.others[k]) == 0 {
			p.outages.record(ctx, c.Shard, result)
			onResult(s.indexes[k], outcome, result)
			return
		}
		work.Go(func() {
			outcome, err := p.send(ctx, s.others[k], c.Shard, c.Command, outbound.Node.Propose)
			onResult(s.indexes[k], outcome, err)
		})
	})
}

// bound returns the context of an offer to a node.
func (p *Proposer) bound(ctx context.Context, node cluster.NodeID) (context.Context, context.CancelFunc) {
	if node == p.where.self { // which does not freeze alone
		return ctx, func() {}
	}
	if p.where.disks.NeedsSlowDisk() {
		return context.WithTimeout(ctx, slowOfferMax)
	}
	return context.WithTimeout(ctx, offerMax)
}

// handleResponse updates the Map from a node's response for a shard. It returns whether another node may be tried, and
// the caller's error.
func (p *Proposer) handleResponse(
	ctx, bounded context.Context, node cluster.NodeID, id shard.ID, err error,
) (again bool, result error) {
	switch {
	case err == nil:
		p.where.leads(id, node)
	case ctx.Err() != nil:
	case errors.Is(err, outbound.ErrNotProposed):
		return true, err
	case bounded.Err() != nil:
		p.where.failed(node)
		return false, outbound.ErrAmbiguous.WithCause(err)
	}
	return false, err
}
