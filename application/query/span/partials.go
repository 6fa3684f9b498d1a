package span

import (
	"context"
	"time"

	"github.com/raftmetrics/raftmetrics/application/query/cursor"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/reads"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// partials joins the tables of the nodes. Steps and newest samples need memory for each series there, so with too many
// series this node folds their samples instead.
func (a *attempt) partials(ctx context.Context, q aggregate.Query) (aggregate.Table, error) {
	memory := outbound.NewMemoryScope(q.MemoryBudget())
	table, err := a.joinPartials(ctx, q.WithMemoryBudget(memory))
	if cursor.IsTooLarge(err) && (q.HasSteps() || q.OnlyNewest()) {
		memory.Release()
		return a.foldAcross(ctx, q)
	}
	return table, err
}

func (a *attempt) joinPartials(ctx context.Context, q aggregate.Query) (aggregate.Table, error) {
	memory := outbound.NewMemoryScope(q.MemoryBudget())
	local, err := a.localPartials(ctx, q.WithMemoryBudget(memory))
	if err != nil {
		return aggregate.Table{}, err
	}
	if q.IsSettledBy(local) {
		return local, nil
	}
	view, err := a.archived(ctx, selectionOf(q))
	if err != nil {
		return aggregate.Table{}, err
	}
	joiner := aggregate.NewJoiner(q)
	op := reads.Partials{Query: q.WithoutLead().WithEdges()}
	if err := scan(ctx, a, a.divide(view, orderOf(q)), op, joiner.Add); err != nil {
		return aggregate.Table{}, err
	}
	memory.Release() // The joiner charges what it keeps.
	if err := joiner.Add(local); err != nil {
		return aggregate.Table{}, err
	}
	if err := a.findHeld(ctx, q, joiner); err != nil {
		return aggregate.Table{}, err
	}
	if err := a.findLeads(ctx, joiner.LeadQuery, joiner.AddLeads); err != nil {
		return aggregate.Table{}, err
	}
	if q.HasNeighbours() {
		return a.completeRates(ctx, q, joiner)
	}
	return joiner.Table()
}

// orderOf returns how the days of a query are divided.
func orderOf(q aggregate.Query) order {
	wholeDays := q.Window().IsZero() || q.Window().Width() >= (24*time.Hour).Microseconds()
	switch {
	case q.HasSteps() && !q.OnlyNewest():
		return consecutive
	case q.OnlyNewest(), q.Detail() == 0 && q.Where().IsZero() && wholeDays:
		return monthly
	}
	return anyOrder
}

// localPartials returns the shards' table for a Joiner.
func (a *attempt) localPartials(ctx context.Context, q aggregate.Query) (aggregate.Table, error) {
	local, some := q.Range().Since(a.boundary.Dropped)
	if !some {
		return aggregate.Table{}, nil
	}
	if q.Range().From() < a.boundary.Dropped || (q.HasHolds() && q.ActiveFrom() < a.boundary.Dropped) {
		q = q.WithoutLead()
	}
	return readShards(ctx, a, reads.Partials{Query: q.Within(local).WithEdges()})
}

// findHeld finds the series whose values may hold in the range of q because of samples outside it, where the shards
// alone could not tell.
func (a *attempt) findHeld(ctx context.Context, q aggregate.Query, joiner *aggregate.Joiner) error {
	if !q.HasHolds() {
		return nil
	}
	if active, some := joiner.ActiveQuery(); some && q.ActiveFrom() < a.boundary.Dropped {
		if err := a.eachTable(ctx, active, joiner.AddActive); err != nil {
			return err
		}
	}
	return a.findLater(ctx, q, joiner)
}

// findLater finds the series that continue after a range that ends in the archive.
func (a *attempt) findLater(ctx context.Context, q aggregate.Query, joiner *aggregate.Joiner) error {
	if later, some := joiner.LaterQuery(); some && q.Range().To() < a.boundary.Dropped {
		return a.eachTable(ctx, later, joiner.AddLater)
	}
	return nil
}

// eachTable passes the tables of a query for edges to take: that of the shards, and those of the archive.
func (a *attempt) eachTable(ctx context.Context, q aggregate.Query, take func(aggregate.Table) error) error {
	memory := outbound.NewMemoryScope(q.MemoryBudget())
	local, err := a.localPartials(ctx, q.WithMemoryBudget(memory))
	memory.Release() // take charges what it keeps
	if err != nil {
		return err
	}
	if err := take(local); err != nil {
		return err
	}
	view, err := a.archived(ctx, selectionOf(q))
	if err != nil {
		return err
	}
	return scan(ctx, a, a.divide(view, orderOf(q)), reads.Partials{Query: q}, take)
}

// selectionOf returns the part of the archive in the range of q.
func selectionOf(q aggregate.Query) selection {
	return selection{from: q.Range().From(), to: q.Range().To(), metrics: []metric.Metric{q.Metric()}}
}

// nearDays is how many archived days are searched for leads before all others are.
const nearDays = 2

// findLeads searches the archive for the leads of a query, which it gets again after taking some.
func (a *attempt) findLeads(
	ctx context.Context, query func() (aggregate.Query, bool), take func(aggregate.Table) error,
) error {
	q, needed := query()
	if !needed {
		return nil
	}
	view, err := a.archived(ctx, selectionOf(q))
	if err != nil {
		return err
	}
	near := max(0, len(view.Versions)-nearDays)
	for _, versions := range [][]archive.Version{view.Versions[near:], view.Versions[:near]} {
		view.Versions = versions
		if err := scan(ctx, a, a.divide(view, orderOf(q)), reads.Partials{Query: q}, take); err != nil {
			return err
		}
		if q, needed = query(); !needed {
			break
		}
	}
	return nil
}

// withKnown sets SeriesKnown if the metric has series only where the table was not read from.
func (a *attempt) withKnown(ctx context.Context, name metric.Metric, table aggregate.Table) (aggregate.Table, error) {
	if table.SeriesKnown || !a.hasArchive() || name.IsClusterState() {
		return table, nil
	}
	listing, err := metric.NewListing(metric.ListingSpec{Kind: metric.ListMetrics, Metric: name})
	if err != nil {
		return table, err
	}
	names, err := a.list(ctx, listing)
	table.SeriesKnown = len(names) > 0
	return table, err
}
