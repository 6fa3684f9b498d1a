package span

import (
	"context"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/reads"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// surroundings implements aggregate.Surroundings for one search.
type surroundings struct {
	*attempt
	ctx context.Context //nolint:containedctx // lives for one call, and the domain has no contexts
}

func (s surroundings) IsArchived(at metric.Timestamp) bool { return at < s.boundary.Dropped }

func (s surroundings) EachTable(q aggregate.Query, take func(aggregate.Table) error) error {
	memory := outbound.NewMemoryScope(q.MemoryBudget())
	local, err := s.localPartials(s.ctx, q.WithMemoryBudget(memory))
	memory.Release() // take charges what it keeps
	if err != nil {
		return err
	}
	if err := take(local); err != nil {
		return err
	}
	view, err := s.archived(s.ctx, selectionOf(q))
	if err != nil {
		return err
	}
	return scan(s.ctx, s.attempt, s.divide(view, orderOf(q)), reads.Partials{Query: q}, take)
}

// nearDays is how many archived days are searched for leads before all others are.
const nearDays = 2

func (s surroundings) SearchArchive(query func() (aggregate.Query, bool), take func(aggregate.Table) error) error {
	q, needed := query()
	if !needed {
		return nil
	}
	view, err := s.archived(s.ctx, selectionOf(q))
	if err != nil {
		return err
	}
	near := max(0, len(view.Versions)-nearDays)
	for _, versions := range [][]archive.Version{view.Versions[near:], view.Versions[:near]} {
		view.Versions = versions
		if err := scan(s.ctx, s.attempt, s.divide(view, orderOf(q)), reads.Partials{Query: q}, take); err != nil {
			return err
		}
		if q, needed = query(); !needed {
			break
		}
	}
	return nil
}
