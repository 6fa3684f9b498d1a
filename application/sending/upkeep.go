package sending

import (
	"context"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/outbox"
	"github.com/raftmetrics/raftmetrics/domain/ownership"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

const (
	// refillPause follows a search for missing records that has left some missing.
	refillPause = 10 * time.Second
	// On a disk that is nearly full the outbox gives up one of shortDiskSteps parts at a time, down to shortDiskBytes,
	// which is enough for destinations that keep up.
	shortDiskSteps = 16
	shortDiskBytes = 16 << 20
)

// OutboxBytes returns, without blocking, the size of this node's outbox.
func (s *Service) OutboxBytes() (total int64) {
	for _, bytes := range s.c.Outbox.Sizes() {
		total += bytes
	}
	return total
}

// enforceLimit frees what the local replicas know to be done, and then what exceeds the limit. It waits for no other
// node.
func (s *Service) enforceLimit() {
	for id := range s.c.Outbox.Sizes() {
		if page := s.c.Machine.Outbox(id); page.HasReplica {
			s.c.Outbox.Trim(id, page.State.Floor())
		}
	}
	limit := s.c.BytesMax
	size := s.OutboxBytes()
	if s.c.Disk.IsShort() {
		limit = min(limit, max(size-size/shortDiskSteps, shortDiskBytes))
	}
	if size <= limit {
		return
	}
	s.c.Outbox.Shrink(limit)
	now := s.c.Clock.Monotonic()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mu.overflowedAt = &now
}

// runUpkeep does the maintenance that needs other nodes, until ctx ends.
func (s *Service) runUpkeep(ctx context.Context) {
	var unwanted map[ownership.Task]removal
	refillAt := map[shard.ID]time.Duration{}
	for outbound.Sleep(ctx, s.c.Beat, s.period()) {
		unwanted = s.removeCursors(ctx, unwanted)
		s.trimMoved(ctx)
		for _, id := range s.c.Shards {
			if s.c.Clock.Monotonic() < refillAt[id] {
				continue
			}
			if isComplete := s.refill(ctx, id); !isComplete {
				refillAt[id] = s.c.Clock.Monotonic() + refillPause
			}
		}
	}
}

// trimMoved frees what is done of the shards that have left this node.
func (s *Service) trimMoved(ctx context.Context) {
	for id := range s.c.Outbox.Sizes() {
		if s.c.Machine.Outbox(id).HasReplica {
			continue
		}
		if page, err := s.state(ctx, id); err == nil { // Otherwise the records stay until the shard has a leader.
			s.c.Outbox.Trim(id, page.State.Floor())
		}
	}
}

// refill copies the backlog that a replica lacks, as after a snapshot, from other nodes. It stops well below the limit,
// or it would fetch what enforceLimit has just removed.
func (s *Service) refill(ctx context.Context, id shard.ID) (isComplete bool) {
	gaps := func() []outbox.Range {
		state := s.c.Machine.Outbox(id).State
		return s.c.Outbox.Gaps(id, outbox.Range{From: state.Floor(), Until: state.End})
	}
	for _, gap := range gaps() {
		for gap.From < gap.Until && !s.c.Disk.IsShort() && s.OutboxBytes() < s.c.BytesMax/4*3 {
			records, _ := s.fetch(ctx, id, gap) // The stream reports what no node has.
			if len(records) == 0 {
				break
			}
			for _, r := range records {
				s.c.Outbox.Append(id, r)
				gap.From = r.Until
			}
		}
	}
	return len(gaps()) == 0
}
