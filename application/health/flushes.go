package health

import (
	"github.com/raftmetrics/raftmetrics/domain/hang"
	"github.com/raftmetrics/raftmetrics/domain/ownership"
)

// Memtables that cannot be flushed may exceed their limit by a margin. It takes the writes that other nodes admit until
// they have this node's report, so that a shard whose replicas fill up together keeps its quorum for reads.
const (
	flushMarginDivisor  = 4
	flushMarginBytesMin = 64 << 20
)

// Flushes judges whether this node can free the memory of its recent samples. Its methods do not block.
type Flushes struct {
	Failures         *Failures
	Steps            LateSteps
	Storage          Storage
	MemtableBytesMax int64
}

// State returns what the node reports about its flushes.
func (f Flushes) State() ownership.FlushState {
	switch {
	case !f.Failures.exist() && !flushesHang(f.Steps.Late()):
		return ownership.FlushWorking
	case f.Storage.MemtableBytes() < f.MemtableBytesMax:
		return ownership.FlushFailing
	}
	return ownership.FlushBlocked
}

// IsOutOfMemory reports whether flushes fail or hang and the margin is used up, so that replicas must take no more
// entries.
func (f Flushes) IsOutOfMemory() bool {
	margin := max(f.MemtableBytesMax/flushMarginDivisor, flushMarginBytesMin)
	return f.Storage.MemtableBytes()-f.MemtableBytesMax >= margin && f.State() != ownership.FlushWorking
}

// flushesHang reports whether a hang keeps memory from being freed. A hung apply does so too, since cuts wait for it.
func flushesHang(steps hang.Steps) bool {
	return steps.IsOverdue(hang.Flush) || steps.IsOverdue(hang.Apply)
}
