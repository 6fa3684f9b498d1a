package span

import (
	"context"
	"time"

	"github.com/raftmetrics/raftmetrics/application/query/cursor"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/reads"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// partials joins the tables of the nodes. Steps and newest samples need memory for each series there, so with too many
// series this node folds their samples instead.
func (a *attempt) partials(ctx context.Context, q aggregate.Query) (aggregate.Table, error) {
	if q.HasNeighbours() && q.ActiveFrom() < min(q.Range().From(), a.boundary.Dropped) {
		return a.foldAcross(ctx, q) // No table has the counters that are alive with only archived samples.
	}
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
	if err := joiner.FindLeads(surroundings{attempt: a, ctx: ctx}); err != nil {
		return aggregate.Table{}, err
	}
	if q.HasNeighbours() {
		if err := joiner.FindNeighbours(surroundings{attempt: a, ctx: ctx}); err != nil {
			return aggregate.Table{}, err
		}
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

// selectionOf returns the part of the archive in the range of q.
func selectionOf(q aggregate.Query) selection {
	return selection{from: q.Range().From(), to: q.Range().To(), metrics: []metric.Metric{q.Metric()}}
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
