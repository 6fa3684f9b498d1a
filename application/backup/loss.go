package backup

import (
	"fmt"
	"strings"

	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/shard"
)

// DescribeLoss returns a line for each thing that a salvaged shard lacks.
func DescribeLoss(id shard.ID, loss shard.Loss) string {
	var lines strings.Builder
	for _, g := range loss.Gaps {
		fmt.Fprintf(&lines, "Shard %v lacks %d samples between %v and %v, whose blocks are damaged.\n",
			id, g.Samples, g.From, g.To)
	}
	switch {
	case loss.HeadLost:
		fmt.Fprintf(&lines, "Shard %v has lost its head, and lacks its idempotency keys and everything that was "+
			"not sealed: recent days, late samples, and days of series that were corrected or partly deleted. "+
			"Deleted samples may have returned, so repeat recent deletions.\n", id)
	case loss.LogUnusable:
		fmt.Fprintf(&lines, "Shard %v lacks its idempotency keys, and the writes and deletions since its last "+
			"flush, which refer to damaged blocks.\n", id)
	}
	return lines.String()
}

// ArchiveAfterLoss returns the state of an enabled archive for a new cluster whose shards are incomplete.
func ArchiveAfterLoss(state archive.State, isStoreLost bool) archive.State {
	// Reopened days stay in the shards, which alone have what was written to them.
	state = state.WithoutFormer().Detached()
	state.RestoredStep = 0 // an uncommitted attempt may have the lost samples
	if !isStoreLost {
		state.Dropped = state.Written // only the archive has these days whole
	}
	return state
}

// DescribeArchiveAfterLoss returns a line for each effect of ArchiveAfterLoss.
func DescribeArchiveAfterLoss(state archive.State, isStoreLost bool) string {
	var lines strings.Builder
	if state.Dropped < state.Written && !isStoreLost {
		fmt.Fprintf(&lines, "The days before %v leave the shards, because the archive has them whole. "+
			"If %s is lost too, give --archive-lost.\n", state.Written, state.URL)
	}
	if len(state.Former) > 0 {
		fmt.Fprintf(&lines, "The days from %v on were reopened, and will lack the missing shards. The archive "+
			"has their earlier versions, which raftmetrics archive adopt offers.\n", state.Former[0].Day)
	}
	return lines.String()
}
