package retention

import (
	"context"

	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/bytesize"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// estimateTrimmed estimates which days the size limit of a policy would expire, and records them in backlog. It assumes
// that this node's replicas are typical, and marks backlog as partial if there are none, or if they cannot be flushed
// and measured.
func (a *Admin) estimateTrimmed(
	ctx context.Context, policy metric.RetentionPolicy, shardsOnFullestNode int, now metric.Timestamp,
	backlog *inbound.RetentionBacklog,
) metric.Trimmed {
	state := a.config.View.State()
	if policy.Size == 0 || a.config.Files == nil || state.Archive().Enabled() {
		return metric.Trimmed{}
	}
	ctx, cancel := context.WithTimeout(ctx, flushMax)
	defer cancel()
	flushed := a.config.Flusher.Flush(ctx) == nil
	own := state.ShardsOn(a.config.Self)
	backlog.Estimated = true
	backlog.Partial = len(own) == 0 || !flushed
	budget := policy.Size / bytesize.Size(shardsOnFullestNode) * bytesize.Size(len(own))
	if len(own) > 0 && a.config.Files.Usage().Total() <= budget {
		return metric.Trimmed{}
	}
	data, err := measureShards(ctx, a.config.Files, own, policy, now)
	switch {
	case err != nil:
		backlog.Partial = true
		data = archive.Breakdown{History: a.config.Files.Usage()}
	case len(own) == 0:
		data = presumedData(state, now)
		budget = policy.Size * bytesize.Size(state.LoadMax()) / bytesize.Size(shardsOnFullestNode)
	}
	end := trimEnd(now)
	backlog.OverSize = daysCovering(data.History, data.Excess(budget, archive.DayMin, end), archive.DayMin, end)
	if backlog.OverSize == nil {
		return metric.Trimmed{}
	}
	return metric.Trimmed{Before: (backlog.OverSize.Last + 1).Start(), SparesForever: true}
}

// presumedData returns what a node without replicas knows of the fullest node: once the limit has expired a day, the
// later days fill it.
func presumedData(state *cluster.State, now metric.Timestamp) (b archive.Breakdown) {
	if p := state.Retention(); p.Trimmed.Before != 0 {
		b.History = archive.Usage{{First: archive.DayOf(p.Trimmed.Before), End: archive.DayOf(now) + 1, Bytes: p.Size}}
	}
	return b
}

// daysCovering returns the oldest days from first until before end that make up an excess, or nil if there are none.
func daysCovering(history archive.Usage, excess bytesize.Size, first, end archive.Day) *inbound.ExpiringDays {
	afterOldest, some := history.Covering(1, first, end)
	if excess <= 0 || !some {
		return nil
	}
	afterLast, _ := history.Covering(excess, first, end)
	return &inbound.ExpiringDays{First: afterOldest - 1, Last: afterLast - 1}
}
