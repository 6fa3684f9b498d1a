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

// offerMax bounds one offer to another node. A node that froze is noticed by its connections only after
// seconds; by then the shard has another leader, which the caller's next attempt reaches.
const offerMax = 1500 * time.Millisecond

// Proposer sends commands and claims to the leader of their shard, on this node or another.
type Proposer struct {
	where *Map
	peers outbound.Peers
}

// NewProposer returns a proposer.
func NewProposer(where *Map, peers outbound.Peers) *Proposer {
	return &Proposer{where: where, peers: peers}
}

// Propose implements outbound.Proposer.
func (p *Proposer) Propose(ctx context.Context, id shard.ID, command []byte) ([]byte, error) {
	return p.send(ctx, p.where.writers(id), id, command, outbound.Node.Propose)
}

// Claim implements outbound.Proposer.
func (p *Proposer) Claim(ctx context.Context, id shard.ID, claim []byte) ([]byte, error) {
	return p.send(ctx, p.where.writers(id), id, claim, outbound.Node.Claim)
}

// method is what a node is asked by.
type method func(node outbound.Node, ctx context.Context, id shard.ID, data []byte) (outcome []byte, err error)

// send offers data to the likeliest leader of nodes and, while nobody can have taken it, to each other one once: that a leader is being
// elected is for the caller to wait for, who knows how long it may.
func (p *Proposer) send(ctx context.Context, nodes []cluster.NodeID, id shard.ID, data []byte, by method) ([]byte, error) {
	err := error(outbound.ErrNotProposed)
	for _, node := range nodes {
		bounded, end := p.bound(ctx, node)
		var outcome []byte
		outcome, err = by(p.peers.At(node), bounded, id, data)
		again, result := p.judge(ctx, bounded, node, id, err)
		if end(); !again {
			return outcome, result
		}
	}
	return nil, err
}

// share is those commands of a batch whose likeliest leader is one node.
type share struct {
	node     cluster.NodeID
	commands []outbound.ShardCommand
	indexes  []int              // in the batch
	others   [][]cluster.NodeID // who else may lead each shard
}

// ProposeEach implements outbound.BatchProposer. What a node does not take is offered to others as by Propose.
func (p *Proposer) ProposeEach(ctx context.Context, commands []outbound.ShardCommand, answered func(int, []byte, error)) {
	var shares []share
	for i, c := range commands {
		nodes := p.where.writers(c.Shard)
		if len(nodes) == 0 {
			answered(i, nil, outbound.ErrNotProposed)
			continue
		}
		k := slices.IndexFunc(shares, func(s share) bool { return s.node == nodes[0] })
		if k < 0 {
			k, shares = len(shares), append(shares, share{node: nodes[0]})
		}
		s := &shares[k]
		s.commands, s.indexes, s.others = append(s.commands, c), append(s.indexes, i), append(s.others, nodes[1:])
	}
	var work sync.WaitGroup
	defer work.Wait()
	for k, s := range shares {
		if k == len(shares)-1 {
			p.offerShare(ctx, s, &work, answered)
		} else {
			work.Go(func() { p.offerShare(ctx, s, &work, answered) })
		}
	}
}

func (p *Proposer) offerShare(ctx context.Context, s share, work *sync.WaitGroup, answered func(int, []byte, error)) {
	bounded, end := p.bound(ctx, s.node)
	defer end()
	p.peers.At(s.node).ProposeEach(bounded, s.commands, func(k int, outcome []byte, err error) {
		c := s.commands[k]
		if again, result := p.judge(ctx, bounded, s.node, c.Shard, err); !again || len(s.others[k]) == 0 {
			answered(s.indexes[k], outcome, result)
			return
		}
		work.Go(func() {
			outcome, err := p.send(ctx, s.others[k], c.Shard, c.Command, outbound.Node.Propose)
			answered(s.indexes[k], outcome, err)
		})
	})
}

// bound returns the context of an offer to a node.
func (p *Proposer) bound(ctx context.Context, node cluster.NodeID) (context.Context, context.CancelFunc) {
	if node == p.where.self { // which does not freeze alone
		return ctx, func() {}
	}
	return context.WithTimeout(ctx, offerMax)
}

// judge notes what the node's answer about a shard shows. It returns whether another node may be asked, and the caller's error.
func (p *Proposer) judge(ctx, bounded context.Context, node cluster.NodeID, id shard.ID, err error) (again bool, result error) {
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
