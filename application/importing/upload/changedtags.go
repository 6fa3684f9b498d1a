package upload

import (
	"context"

	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// checkChangedTags stops at rows without IDs that are stored with another status or the like.
func (u *upload) checkChangedTags(ctx context.Context, p *part) error {
	if len(u.identity.ChangingTags) == 0 || u.identity.Adds || u.identity.IsNew {
		return nil
	}
	// The guard ignores the keys that only one side has, so it pairs rows and samples by their other tags.
	g := &tagGuard{target: u.target, identity: inbound.ImportIdentity{DroppedTags: u.identity.ChangingTags}}
	rows := 0
	if _, err := eachWinner(p.sorter, func(r row) error {
		rows++
		return g.add(ctx, r)
	}); err != nil {
		return err
	}
	if err := g.check(ctx); err != nil {
		return err
	}
	// A source may also have a file for each status. Then the input lacks most stored samples, and has other rows.
	pairs := g.found.Matches.Count
	repeated := g.found.Stored.Samples - pairs - g.found.Revised
	if pairs <= g.lacked || (repeated == 0 && pairs < rows) {
		return nil
	}
	g.found.Doubling = inbound.ChangedTags
	return &g.found
}
