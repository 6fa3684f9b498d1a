package sending

import (
	"context"
	"errors"
	"fmt"

	"github.com/raftmetrics/raftmetrics/application/command"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/outbox"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// errOutdated means that a cursor has changed since it was read.
var errOutdated = errors.New("the node's replica of the shard is behind")

// Outbox is that of outbound.Node.
func (s *Service) Outbox(_ context.Context, id shard.ID, wanted outbox.Range) (page outbox.Page, err error) {
	page = s.c.Machine.Outbox(id) // first, so that the records are at least as new
	page.Records, err = s.c.Outbox.Read(id, wanted)
	return page, err
}

// state returns the state of a shard's outbox, which may be outdated.
func (s *Service) state(ctx context.Context, id shard.ID) (outbox.Page, error) {
	if page := s.c.Machine.Outbox(id); page.HasReplica {
		return page, nil
	}
	leader := s.c.Owners.Leader(id)
	if leader == (cluster.NodeID{}) {
		return outbox.Page{}, outbound.ErrNotProposed
	}
	page, err := s.readFrom(ctx, leader, id, outbox.Range{})
	if err == nil && !page.HasReplica {
		err = outbound.ErrNotProposed
	}
	return page, err
}

func (s *Service) readFrom(ctx context.Context, node cluster.NodeID, id shard.ID, r outbox.Range) (outbox.Page, error) {
	if node == s.c.Self {
		return s.Outbox(ctx, id, r)
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	return s.c.Peers.At(node).Outbox(ctx, id, r)
}

// fetch returns the first records of a range that any node has. If they do not begin with the range, doubt says why a
// node may have the missing ones after all.
func (s *Service) fetch(ctx context.Context, id shard.ID, wanted outbox.Range) (first []outbox.Record, doubt error) {
	for _, node := range s.sources() {
		page, err := s.readFrom(ctx, node, id, wanted)
		if len(page.Records) > 0 && (first == nil || page.Records[0].From < first[0].From) {
			first = page.Records
		}
		switch {
		case first != nil && first[0].From == wanted.From:
			return first, nil
		case err != nil:
			doubt = err
		case page.HasReplica && page.State.End < wanted.Until && len(page.Records) == 0:
			doubt = fmt.Errorf("node %s is catching up", node)
		}
	}
	return first, doubt
}

// sources returns all members: this node first, and those that are down last.
func (s *Service) sources() []cluster.NodeID {
	live := map[cluster.NodeID]bool{}
	for _, r := range s.c.Owners.View().Live {
		live[r.Node] = true
	}
	nodes := []cluster.NodeID{s.c.Self}
	var down []cluster.NodeID
	for _, node := range s.c.Cluster.NodeIDs() {
		switch {
		case node == s.c.Self:
		case live[node]:
			nodes = append(nodes, node)
		default:
			down = append(down, node)
		}
	}
	return append(nodes, down...)
}

// move replicates a change of a cursor.
func (s *Service) move(ctx context.Context, id shard.ID, change outbox.Change) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	data, err := s.c.Proposer.Propose(ctx, id, command.EncodeMoveCursor(change))
	if err != nil {
		return fmt.Errorf("store the progress: %w", err)
	}
	outcome, err := command.DecodeOutcome(data)
	if err == nil && outcome.Verdict != command.Applied {
		return errOutdated
	}
	return err
}
