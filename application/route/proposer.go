package route

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

var _ outbound.BatchProposer = (*Proposer)(nil)

// Proposer sends commands and claims to the leader of their shard, on this node or another. It has no timeout of its
// own: a proposal that is merely slow would be sent, and replicated, again.
type Proposer struct {
	where   *Map
	peers   outbound.Peers
	outages outages
	offers  offers
}

// NewProposer returns a proposer.
func NewProposer(where *Map, peers outbound.Peers) *Proposer {
	p := &Proposer{where: where, peers: peers}
	p.offers.mu.open = map[*offer]struct{}{}
	return p
}

// LeaderChanges announces changes of leaders.
type LeaderChanges interface {
	// Changed returns a channel that is closed at the latest when a replica of this node has another leader.
	Changed() <-chan struct{}
}

// Run ends the proposals that wait for a replaced leader, until ctx ends. A link detects a frozen node only later.
func (p *Proposer) Run(ctx context.Context, leaders LeaderChanges) error {
	for {
		changed := leaders.Changed()
		for _, o := range p.offers.list() {
			o.endIfReplaced(p.where)
		}
		select {
		case <-ctx.Done():
			return nil
		case <-changed:
		}
	}
}

// Propose implements outbound.Proposer.
func (p *Proposer) Propose(ctx context.Context, id shard.ID, command []byte) ([]byte, error) {
	if err := p.outages.admit(ctx, id); err != nil {
		return nil, err
	}
	return p.send(ctx, p.where.writers(id), command, outbound.Node.Propose)
}

// Claim implements outbound.Proposer.
func (p *Proposer) Claim(ctx context.Context, id shard.ID, claim []byte) ([]byte, error) {
	if err := p.outages.admit(ctx, id); err != nil {
		return nil, err
	}
	return p.send(ctx, p.where.writers(id), claim, outbound.Node.Claim)
}

// method is the Node method that carries a command or claim.
type method func(node outbound.Node, ctx context.Context, id shard.ID, data []byte) (outcome []byte, err error)

// send offers data to the likeliest leader and, as long as it was certainly not proposed, to each other candidate once.
// Waiting for an election is left to the caller, which knows its deadline.
func (p *Proposer) send(ctx context.Context, to candidates, data []byte, by method) (outcome []byte, err error) {
	defer func() { p.outages.record(ctx, to.shard, err) }()
	err = outbound.ErrNotProposed
	for ; len(to.nodes) > 0; to = to.rest() {
		offered, cancel := context.WithCancel(ctx)
		o := p.offers.begin(p.where, to, cancel)
		outcome, err = by(p.peers.At(to.first()), offered, to.shard, data)
		p.offers.remove(o)
		cancel()
		if !p.handleResponse(ctx, to, err) {
			break
		}
	}
	return outcome, err
}

// leaderBatch holds the commands of a batch that have the same likeliest leader.
type leaderBatch struct {
	node     cluster.NodeID
	commands []outbound.ShardCommand
	indexes  []int        // in the batch
	to       []candidates // of each command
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
		to := p.where.writers(c.Shard)
		if len(to.nodes) == 0 {
			onResult(i, nil, outbound.ErrNotProposed)
			continue
		}
		k := slices.IndexFunc(batches, func(s leaderBatch) bool { return s.node == to.first() })
		if k < 0 {
			k, batches = len(batches), append(batches, leaderBatch{node: to.first()})
		}
		s := &batches[k]
		s.commands = append(s.commands, c)
		s.indexes = append(s.indexes, i)
		s.to = append(s.to, to)
	}
	for k, s := range batches {
		if k == len(batches)-1 {
			p.offerBatch(ctx, s, &work, onResult)
		} else {
			work.Go(func() { p.offerBatch(ctx, s, &work, onResult) })
		}
	}
}

// offerBatch sends commands to their node in one call. If one shard gets another leader, the others stay under way.
func (p *Proposer) offerBatch(
	ctx context.Context, s leaderBatch, work *sync.WaitGroup, onResult func(int, []byte, error),
) {
	offered, cancel := context.WithCancel(ctx)
	defer cancel()
	var open atomic.Int64
	open.Store(int64(len(s.commands)))
	ended := make([]sync.Once, len(s.commands))
	end := func(k int, outcome []byte, err error) {
		ended[k].Do(func() {
			if open.Add(-1) == 0 {
				cancel()
			}
			to := s.to[k]
			if !p.handleResponse(ctx, to, err) || len(to.nodes) == 1 {
				p.outages.record(ctx, to.shard, err)
				onResult(s.indexes[k], outcome, err)
				return
			}
			work.Go(func() {
				outcome, err := p.send(ctx, to.rest(), s.commands[k].Command, outbound.Node.Propose)
				onResult(s.indexes[k], outcome, err)
			})
		})
	}
	for k, to := range s.to {
		o := p.offers.begin(p.where, to, func() { end(k, nil, errLeaderReplaced) })
		defer p.offers.remove(o)
	}
	p.peers.At(s.node).ProposeEach(offered, s.commands, end)
}

// handleResponse updates the Map from the first candidate's response, and reports whether the next may be tried.
func (p *Proposer) handleResponse(ctx context.Context, to candidates, err error) (again bool) {
	switch {
	case err == nil:
		p.where.leads(to.shard, to.first())
	case errors.Is(err, outbound.ErrUnreachable):
		p.where.unreachable(to.first())
	}
	return ctx.Err() == nil && errors.Is(err, outbound.ErrNotProposed)
}
