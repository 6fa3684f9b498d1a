package upload

import (
	"context"

	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// changedTagGuard finds rows without IDs that are stored with another status or the like.
type changedTagGuard struct {
	// tags ignores the keys that it takes for dropped, so it pairs rows and samples by their other tags.
	tags tagGuard
	rows int
}

func newChangedTagGuard(target outbound.ImportTarget, identity inbound.ImportIdentity) *changedTagGuard {
	g := &changedTagGuard{tags: tagGuard{target: target}}
	if !identity.Adds && !identity.IsNew {
		g.tags.identity.DroppedTags = identity.ChangingTags
	}
	return g
}

// hasKeys reports whether there is anything to look for.
func (g *changedTagGuard) hasKeys() bool { return len(g.tags.identity.DroppedTags) > 0 }

func (g *changedTagGuard) add(ctx context.Context, r row) error {
	g.rows++
	return g.tags.add(ctx, r)
}

// finish checks the remaining rows. A source may also have a file for each status. Then the input lacks most stored
// samples, and has other rows.
func (g *changedTagGuard) finish(ctx context.Context) error {
	if err := g.tags.check(ctx); err != nil {
		return err
	}
	found := &g.tags.found
	pairs := found.Matches.Count
	repeated := found.Stored.Samples - pairs - found.Revised
	if pairs <= g.tags.lacked || (repeated == 0 && pairs < g.rows) {
		return nil
	}
	found.Doubling = inbound.ChangedTags
	return found
}
