package span

import (
	"context"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/consistency"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// Partials implements outbound.ShardQuerier.
func (q *Querier) Partials(ctx context.Context, read consistency.Read, query aggregate.Query) (aggregate.Table, error) {
	if query.Metric().IsClusterState() {
		return q.config.Shards.Partials(ctx, read, query)
	}
	return run(ctx, q, read, func(a *attempt) (aggregate.Table, error) {
		table, err := a.partials(ctx, query)
		if err == nil && !table.SeriesKnown && a.hasArchive() {
			table.SeriesKnown, err = a.isKnown(ctx, query.Metric())
		}
		return table, err
	})
}

func (a *attempt) partials(ctx context.Context, q aggregate.Query) (aggregate.Table, error) {
	from := q.Range().From()
	if from >= a.boundary.Dropped && (!q.NeedsLead() || a.boundary.Dropped == metric.TimestampMin) {
		if q.NeedsLead() {
			from = metric.TimestampMin
		}
		return a.Shards.Partials(ctx, a.shardsFrom(from), q)
	}
	local, err := a.localPartials(ctx, q)
	if err != nil {
		return aggregate.Table{}, err
	}
	if q.IsSettledBy(local) {
		return local, nil
	}
	view, err := a.archived(ctx, selection{from: from, to: q.Range().To(), metrics: []metric.Metric{q.Metric()}})
	if err != nil {
		return aggregate.Table{}, err
	}
	how, joiner := anyOrder, aggregate.NewJoiner(q)
	if q.HasSteps() {
		how = consecutive
	}
	if err := a.scanPartials(ctx, a.divide(view, how), q.WithoutLead().WithEdges(), joiner.Add); err != nil {
		return aggregate.Table{}, err
	}
	if err := joiner.Add(local); err != nil {
		return aggregate.Table{}, err
	}
	if err := a.findLeads(ctx, joiner); err != nil {
		return aggregate.Table{}, err
	}
	return joiner.Table()
}

// localPartials returns the shards' table for a Joiner.
func (a *attempt) localPartials(ctx context.Context, q aggregate.Query) (aggregate.Table, error) {
	local, some := q.Range().Since(a.boundary.Dropped)
	if !some {
		return aggregate.Table{}, nil
	}
	if local != q.Range() {
		q = q.WithoutLead()
	}
	return a.Shards.Partials(ctx, a.shardsFrom(metric.TimestampMin), q.Within(local).WithEdges())
}

// scanPartials passes the tables of pieces to take. The memory of each is released afterwards.
func (a *attempt) scanPartials(
	ctx context.Context, pieces []piece, q aggregate.Query, take func(aggregate.Table) error,
) error {
	type charged struct {
		table  aggregate.Table
		memory *outbound.MemoryScope
	}
	all := outbound.NewMemoryScope(q.MemoryBudget())
	defer all.Release()
	call := func(ctx context.Context, node outbound.ArchiveQuerier, view archive.View) (charged, error) {
		memory := outbound.NewMemoryScope(all)
		table, err := node.ArchivePartials(ctx, view, q.WithMemoryBudget(memory))
		if err != nil {
			memory.Release()
		}
		return charged{table, memory}, err
	}
	return scan(ctx, a, pieces, call, func(c charged) error {
		defer c.memory.Release()
		return take(c.table)
	})
}

// nearDays is how many archived days are searched for leads before all others are.
const nearDays = 2

// findLeads searches the archive for the leads that the joiner lacks.
func (a *attempt) findLeads(ctx context.Context, joiner *aggregate.Joiner) error {
	q, needed := joiner.LeadQuery()
	if !needed {
		return nil
	}
	view, err := a.archived(ctx,
		selection{from: metric.TimestampMin, to: q.Range().To(), metrics: []metric.Metric{q.Metric()}})
	if err != nil {
		return err
	}
	take := func(t aggregate.Table) error {
		joiner.AddLeads(t)
		return nil
	}
	near := max(0, len(view.Versions)-nearDays)
	for _, versions := range [][]archive.Version{view.Versions[near:], view.Versions[:near]} {
		view.Versions = versions
		if err := a.scanPartials(ctx, a.divide(view, anyOrder), q, take); err != nil {
			return err
		}
		if q, needed = joiner.LeadQuery(); !needed {
			break
		}
	}
	return nil
}

// isKnown reports whether a metric has a series, when the tables that were read do not tell.
func (a *attempt) isKnown(ctx context.Context, name metric.Metric) (bool, error) {
	listing, err := metric.NewListing(metric.ListingSpec{Kind: metric.ListMetrics, Metric: name})
	if err != nil {
		return false, err
	}
	names, err := a.list(ctx, listing)
	return len(names) > 0, err
}
