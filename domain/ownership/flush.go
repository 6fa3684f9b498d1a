package ownership

import "github.com/raftmetrics/raftmetrics/domain/cluster"

// FlushState says whether a node can move recent samples from memory to its files. Each state is worse than the one
// before it. Nodes exchange its values.
type FlushState uint8

// The states of a node's flushes.
const (
	FlushWorking FlushState = iota
	FlushFailing            // the last flush of a shard failed, or a flush hangs
	FlushBlocked            // and the memtables are full
)

// UnflushedNodes returns the nodes whose flushes are in this state or a worse one. As in FullNodes, a node that is down
// counts as it last reported.
func (r Reports) UnflushedNodes(state FlushState) []cluster.NodeID {
	return r.nodesWith(func(report *Report) bool { return report.Flush >= state })
}

// IsFlushBlocked reports whether a live node is in the state FlushBlocked.
func (v *View) IsFlushBlocked(id cluster.NodeID) bool {
	n := v.find(id)
	return n != nil && n.Flush >= FlushBlocked
}
