package span

import (
	"context"
	"errors"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/ports/optional"
)

const (
	warningUnread = "rate may omit series that have a gap at an end of the range, because the archive with their " +
		"neighbouring samples cannot be read; try again later"
	warningArchivedTails = "rate may omit series that report so rarely that their newest sample is both archived " +
		"and before the range; use a longer range"
)

// completeRates returns the table of a query that HasNeighbours. The joiner has all that an increase would need, so the
// query does not fail if the archive cannot give the rest.
func (a *attempt) completeRates(
	ctx context.Context, q aggregate.Query, joiner *aggregate.Joiner,
) (aggregate.Table, error) {
	var omissions optional.Archive
	if err := joiner.FindNeighbours(surroundings{attempt: a, ctx: omissions.Allow(ctx)}); errors.Is(err, errState) {
		omissions.Omit(err)
	} else if err != nil {
		return aggregate.Table{}, err
	}
	table, err := joiner.Table()
	if omissions.Omitted() != nil {
		table.Warnings = append(table.Warnings, warningUnread)
	}
	if q.ActiveFrom() < min(q.Range().From(), a.boundary.Dropped) {
		table.Warnings = append(table.Warnings, warningArchivedTails)
	}
	return table, err
}
